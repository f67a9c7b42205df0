// Mutate plants small defects in the core packages, and reports which of them the tests catch.
// Run it in the root of the module. See "Mutation testing" in docs/dev/testing.md.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

var corePackages = []string{
	"./corosyncconf",
	"./quorum",
	"./cluster/votes/votequorum",
	"./cluster/votes/quorumcheck",
	"./cluster/model/view",
	"./cluster/advice",
	"./cluster/change/planner",
	"./cluster/assess/splitbrain",
	"./cluster/assess/status",
	"./cluster/operation",
	"./cluster/operation/foreign",
	"./cluster/operation/session",
	"./cluster/operation/verify",
	"./cluster/workload/pve",
	"./cluster/workload/pve/guest",
	"./cluster/workload/pve/ha",
	"./cluster/workload/pve/harm",
	"./cluster/workload/pve/migration",
	"./cluster/workload/pve/pmxcfs",
	"./cluster/workload/pve/pveconf",
	"./cluster/workload/pve/transfer",
	"./cluster/operation/watch",
}

const testedPackages = "./corosyncconf ./quorum ./cluster/... ./cmd/clusterctl ./test/sim ./test/oracle"

// An outcome is the first word of a defect's line in the report.
type outcome string

const (
	caught    outcome = "caught"
	survived  outcome = "survived"  // every test that reaches the defect passes
	unreached outcome = "unreached" // the defect makes no difference in any test
	undecided outcome = "undecided" // the budget ran out before a test failed
)

type options struct {
	seed       uint64
	count      int
	only       regexp.Regexp
	again      string
	tests      string
	testNames  regexp.Regexp
	budget     time.Duration
	minPercent int
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "the seed of the sample")
	flag.IntVar(&o.count, "n", 200, "the size of the sample")
	flag.TextVar(&o.only, "only", regexp.MustCompile(""), "draw only defects whose position matches this `regexp`")
	flag.StringVar(&o.again, "again", "", "draw only defects that were not caught in this earlier `report`")
	flag.StringVar(&o.tests, "tests", testedPackages, "the `packages` whose tests run")
	flag.TextVar(&o.testNames, "run", regexp.MustCompile(""), "try the defects only on tests whose name matches this `regexp`")
	flag.DurationVar(&o.budget, "budget", 10*time.Minute, "the processor time for the tests of one defect")
	flag.IntVar(&o.minPercent, "min", 0, "fail if less than this `percentage` is caught")
	flag.Parse()

	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(o options) error {
	workDir, err := filepath.Abs("dist/mutate")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(workDir, 0o755); err != nil {
		return err
	}
	defects, err := plant(corePackages, workDir)
	if err != nil {
		return err
	}
	sample, err := draw(defects, o)
	if err != nil {
		return err
	}
	tests, err := buildTests(strings.Fields(o.tests), workDir)
	if err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(t test) bool { return !o.testNames.MatchString(t.Name) })
	reaching := testsByDefect(tests)

	counts := map[outcome]int{}
	for _, d := range sample {
		result, detail, err := try(d, reaching[d.id], o.budget)
		if err != nil {
			return err
		}
		counts[result]++
		fmt.Printf("%s\t%s\t%s\n", result, d.name, detail)
	}

	percent := 100 * counts[caught] / len(sample)
	fmt.Printf("seed %d: %d of %d caught (%d%%), %d survived, %d unreached, %d undecided\n",
		o.seed, counts[caught], len(sample), percent, counts[survived], counts[unreached], counts[undecided])
	fmt.Printf("the tests reach %d of all %d defects\n", len(reaching), len(defects))
	if percent < o.minPercent {
		return fmt.Errorf("the tests caught less than %d%% of the defects", o.minPercent)
	}
	return nil
}

// draw returns a uniform sample of the defects that the options allow.
func draw(defects []defect, o options) ([]defect, error) {
	sample := slices.DeleteFunc(slices.Clone(defects), func(d defect) bool { return !o.only.MatchString(d.name) })
	if o.again != "" {
		report, err := os.ReadFile(o.again)
		if err != nil {
			return nil, err
		}
		isMissed := map[string]bool{}
		for line := range strings.Lines(string(report)) {
			if fields := strings.Split(strings.TrimSpace(line), "\t"); len(fields) > 1 {
				isMissed[fields[1]] = outcome(fields[0]) != caught
			}
		}
		sample = slices.DeleteFunc(sample, func(d defect) bool { return !isMissed[d.name] })
	}
	if len(sample) == 0 || o.count < 1 {
		return nil, errors.New("no defect was selected")
	}

	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(sample), func(i, j int) { sample[i], sample[j] = sample[j], sample[i] })
	return sample[:min(o.count, len(sample))], nil
}

// testsByDefect returns the tests that reach each defect, the cheapest first.
func testsByDefect(tests []test) map[int][]*test {
	slices.SortStableFunc(tests, func(a, b test) int { return cmp.Compare(a.Cost, b.Cost) })
	reaching := map[int][]*test{}
	for _, t := range tests {
		// A test that starts several processes reports a defect several times.
		slices.Sort(t.Reaches)
		for _, id := range slices.Compact(t.Reaches) {
			reaching[id] = append(reaching[id], &t)
		}
	}
	return reaching
}

// try runs tests with a defect until one of them fails.
func try(d defect, tests []*test, budget time.Duration) (result outcome, detail string, err error) {
	if len(tests) == 0 {
		return unreached, "", nil
	}
	for i, t := range tests {
		if budget -= t.Cost; budget < 0 {
			return undecided, fmt.Sprintf("%d of %d tests ran", i, len(tests)), nil
		}
		isCaught, err := t.catches(d)
		if err != nil {
			return "", "", err
		}
		if isCaught {
			return caught, t.Dir + " " + t.Name, nil
		}
	}
	return survived, fmt.Sprintf("%d tests ran", len(tests)), nil
}
