package suite

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"clusterctl/internal/lists"
)

// Limits for the declared durations of node tests.
const (
	CILimit      = 28 * time.Minute // the set "ci"
	NightlyLimit = 30 * time.Minute // one share of the set "nightly"
)

// The Debian releases of the nodes.
const (
	Debian12 = "bookworm"
	Debian13 = "trixie"
)

// labs is how many tests run at a time. With three on two processors, corosync loses its token.
const labs = 2

// Choose returns the tests of a suite, or of one of these sets:
//
//	short    the short set
//	long     the other container tests
//	ci       what CI runs after the short set
//	nightly  the container tests that CI leaves out
//	release  every test
func Choose(tests []Test, name string) []Test {
	long := lists.Filter(tests, func(t Test) bool { return t.Suite == Containers && !t.IsShort })
	again := On(Debian13, lists.Filter(tests, func(t Test) bool { return t.IsOnBoth }))

	switch name {
	case "short":
		return lists.Filter(tests, func(t Test) bool { return t.IsShort })
	case "long":
		return long
	case "ci":
		return slices.Concat(lists.Filter(long, Test.IsInEveryCIRun), again)
	case "nightly":
		return lists.Filter(long, func(t Test) bool { return !t.IsInEveryCIRun() })
	case "release":
		return slices.Concat(On(Debian12, tests), again)
	}
	return lists.Filter(tests, func(t Test) bool { return t.Suite == Suite(name) })
}

// On returns the tests with a Debian release on their nodes. A test that needs a particular release ignores that.
func On(debian string, tests []Test) []Test {
	tests = slices.Clone(tests)
	for i := range tests {
		tests[i].Debian = debian
	}
	return tests
}

// Nights returns what to run in consecutive nights: shares of the set "nightly" on Debian 12, and then shares of all
// container tests on Debian 13. No share takes longer than the limit.
func Nights(tests []Test, limit time.Duration) ([][]Test, error) {
	older, err := divide(On(Debian12, Choose(tests, "nightly")), limit)
	if err != nil {
		return nil, err
	}
	newer, err := divide(On(Debian13, Choose(tests, string(Containers))), limit)
	if err != nil {
		return nil, err
	}
	return slices.Concat(older, newer), nil
}

// divide makes as few shares of about the same duration as it takes to keep each within the limit.
func divide(tests []Test, limit time.Duration) ([][]Test, error) {
	tests = inOrder(tests)
	for count := 1; count <= len(tests); count++ {
		shares := make([][]Test, count)
		loads := make([]time.Duration, count)
		for _, t := range tests {
			i := leastLoaded(loads)
			shares[i] = append(shares[i], t)
			loads[i] = Estimate(shares[i])
		}
		if slices.Max(loads) <= limit {
			return shares, nil
		}
	}
	return nil, fmt.Errorf("the tests cannot be divided into shares of at most %v", limit)
}

// Estimate returns how long a Runner takes for the tests, by their declared durations.
func Estimate(tests []Test) time.Duration {
	var alone time.Duration
	loads := make([]time.Duration, labs)
	for _, t := range inOrder(tests) {
		if t.IsAlone {
			alone += t.Duration
		} else {
			loads[leastLoaded(loads)] += t.Duration
		}
	}
	return alone + slices.Max(loads)
}

// inOrder puts the tests first that occupy the labs longest, so that no lab is idle for long at the end.
func inOrder(tests []Test) []Test {
	return slices.SortedStableFunc(slices.Values(tests), func(a, b Test) int { return cmp.Compare(b.labTime(), a.labTime()) })
}

func (t Test) labTime() time.Duration {
	if t.IsAlone {
		return labs * t.Duration
	}
	return t.Duration
}

func leastLoaded(loads []time.Duration) int { return slices.Index(loads, slices.Min(loads)) }
