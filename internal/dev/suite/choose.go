package suite

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// CILimit is how long the node tests of a CI run may take after the short set, by their declared durations.
const CILimit = 20 * time.Minute

// labs is how many tests run at a time. With three on two processors, corosync loses its token.
const labs = 2

// Choose returns the tests of a suite. The names "short" and "long" mean the short set and the other container tests.
func Choose(tests []Test, name string) []Test {
	return filter(tests, func(t Test) bool {
		switch name {
		case "short":
			return t.IsShort
		case "long":
			return t.Suite == Containers && !t.IsShort
		}
		return t.Suite == Suite(name)
	})
}

// Shares divides the long set into shares of about the same duration, so that none takes longer than the limit.
// The tests of commands are in every share, and each other test is in one.
func Shares(tests []Test, limit time.Duration) ([][]Test, error) {
	long := inOrder(Choose(tests, "long"))
	always := filter(long, Test.IsInEveryCIRun)
	others := filter(long, func(t Test) bool { return !t.IsInEveryCIRun() })
	for count := 1; count <= max(1, len(others)); count++ {
		shares, loads := make([][]Test, count), make([]time.Duration, count)
		for i := range shares {
			shares[i], loads[i] = slices.Clone(always), Estimate(always)
		}
		for _, t := range others {
			i := leastLoaded(loads)
			shares[i] = append(shares[i], t)
			loads[i] = Estimate(shares[i])
		}
		if slices.Max(loads) <= limit {
			return shares, nil
		}
	}
	return nil, fmt.Errorf("the tests of commands take %v, and with the longest other test more than %v", Estimate(always), limit)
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

func filter(tests []Test, isWanted func(Test) bool) []Test {
	return slices.DeleteFunc(slices.Clone(tests), func(t Test) bool { return !isWanted(t) })
}
