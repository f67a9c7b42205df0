package sim_test

import (
	"flag"
	"hash/crc32"
	"os"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/test/sim"
	"clusterctl/test/tally"
)

var (
	seeds = flag.Uint64("seeds", 0, "how many random schedules to run; 0: a few seconds' worth")
	first = flag.Uint64("first", 1, "the seed of the first of them")
	whole = flag.Bool("whole", false, "run every single fault, and not only a part of them")
	every = flag.Int("every", 7919, "without -whole, run one in so many single faults; -first shifts the sample")
	most  = flag.Int("most", 10, "how many failures to go on after")
	only  = flag.String("only", "", "run only scenarios with this in their names")
	fault = flag.String("fault", "", "run only the single faults of this kind")
	play  = flag.String("play", "", "a schedule to run and to tell about")
)

// A schedule is much garbage and next to no memory.
func TestMain(m *testing.M) {
	debug.SetGCPercent(1500)
	m.Run()
}

// fails says what is wrong with a schedule and how it went.
func fails(t *testing.T, s sim.Schedule, o sim.Outcome) {
	t.Helper()
	if len(o.Troubles) > 0 {
		t.Errorf("%s\n  %s\n    %s", s, strings.Join(o.Troubles, "\n  "), strings.ReplaceAll(strings.Join(o.Log, "\n"), "\n", "\n    "))
	}
}

func withoutFaults(sc sim.Scenario) sim.Schedule {
	return sim.Schedule{Scenario: sc.Name, Seed: 1, Verb: "undo"}
}

// faultlessOutcomes has the results of runWithoutFaults, by the name of the scenario.
var faultlessOutcomes sync.Map

// runWithoutFaults runs a scenario once for all tests.
func runWithoutFaults(t *testing.T, sc sim.Scenario) sim.Outcome {
	if o, isKnown := faultlessOutcomes.Load(sc.Name); isKnown {
		return o.(sim.Outcome)
	}
	o := sim.Run(t, withoutFaults(sc))
	faultlessOutcomes.Store(sc.Name, o)
	return o
}

// traces are the calls of every scenario without faults.
func traces(t *testing.T) map[string][]sim.Call {
	all := map[string][]sim.Call{}
	for _, sc := range sim.Scenarios() {
		if !strings.Contains(sc.Name, *only) {
			continue
		}
		all[sc.Name] = runWithoutFaults(t, sc).Trace
	}
	return all
}

// Without faults every scenario ends as planned, or is refused.
func TestWithoutFaultsAllGoesAsPlanned(t *testing.T) {
	for _, sc := range sim.Scenarios() {
		t.Run(sc.Name, func(t *testing.T) {
			t.Parallel()
			o := runWithoutFaults(t, sc)
			fails(t, withoutFaults(sc), o)
			if done := strings.HasSuffix(o.Log[0], ": <nil>"); done == sc.Refused {
				t.Errorf("done: %v: %s", done, o.Log[0])
			}
		})
	}
}

// addOutcome counts what clusterctl has said in a schedule, and the calls that it has made.
func addOutcome(answers *tally.Tally, s sim.Schedule, o sim.Outcome) {
	answers.Case(s.String())
	for _, line := range o.Said {
		topic, text, _ := strings.Cut(line, ": ")
		answers.Add(topic, text)
	}
	for _, call := range o.Trace {
		kind, _, _ := strings.Cut(call.What, " ")
		answers.Add("call", kind)
	}
}

func TestReportsWithoutFaults(t *testing.T) {
	answers := tally.New(t)
	for _, sc := range sim.Scenarios() {
		addOutcome(answers, withoutFaults(sc), runWithoutFaults(t, sc))
	}
	answers.Compare("testdata/scenarios.tally")
}

// each runs schedules on all processors, and stops after some failures.
func each(t *testing.T, next func() (sim.Schedule, bool)) (count int) {
	t.Helper()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var failures atomic.Int32
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for int(failures.Load()) < *most {
				mu.Lock()
				s, ok := next()
				if ok {
					count++
				}
				mu.Unlock()
				if !ok {
					return
				}
				o := sim.Run(t, s)
				if len(o.Troubles) > 0 {
					failures.Add(1)
				}
				fails(t, s, o)
			}
		})
	}
	wg.Wait()
	return count
}

// Every single fault at every small step of every call on every node, whoever
// ends it and how. A plain run takes every so-manieth.
func TestEverySingleFault(t *testing.T) {
	stride := *every
	if *whole {
		stride = 1
	}
	all := traces(t)
	for _, sc := range sim.Scenarios() {
		t.Run(sc.Name, func(t *testing.T) {
			t.Parallel()
			schedules := slices.DeleteFunc(sim.Singles(sc.Name, all[sc.Name]), func(s sim.Schedule) bool {
				return *fault != "" && string(s.Faults[0].Kind) != *fault
			})
			// All scenarios begin with the same calls, so a common offset would try the same fault in each.
			offset := int((*first + uint64(crc32.ChecksumIEEE([]byte(sc.Name)))) % uint64(stride))
			at := offset - stride
			n := each(t, func() (sim.Schedule, bool) {
				at += stride
				if at >= len(schedules) {
					return sim.Schedule{}, false
				}
				return schedules[at], true
			})
			t.Logf("%d of %d, from offset %d", n, len(schedules), offset)
		})
	}
}

// What is broken on purpose is noticed: by a schedule made for it or, where almost
// any does, by one of the first.
func TestDefectsAreNoticed(t *testing.T) {
	all := traces(t)
	made := map[sim.Defect]string{
		sim.NoLock: "pve-guests-restart 1 undo, rival n1 0.0 1s, freeze n1 2.0 1s", // both have a plan, and one is late for the locks
		// Two rivals are done when one that had planned before comes to lock.
		sim.NoLook:   "conf-sync-down 1 undo, freeze n1 2.0 15s, rival n1 2.0 1s, rival n1 2.0 1s",
		sim.NoTest:   "conf-set-picky 1 undo",
		sim.NoKeep:   "add-2-3 1 undo, edit n1 14.0 50s",
		sim.NoReturn: "net-add-severs 1 undo",
		sim.NoGuard:  "add-3-5 1 undo, die n2 14.0 40s", // while the new nodes get their votes

		sim.NoFailure: "conf-set-rolling-balks 1 undo",
		sim.NoResume:  "conf-set 1 resume, kill n1 5.1 1s",
		sim.NoQueue:   "restart 1 undo, queue n1 4.0 2m30s",

		sim.NoStopOrder:   "pacemaker-stop-one 1 undo",
		sim.NoMaintenance: "pacemaker-keep-resources 1 undo",
		sim.NoUndrain:     "pacemaker-upgrade 1 undo",
		sim.NoFencing:     "pacemaker-stop-one 1 undo, halt n3 0.0 1s",

		sim.NoCephWait:    "ceph-upgrade 1 undo",
		sim.NoNoout:       "ceph-upgrade 1 undo",
		sim.NoNooutEnd:    "cephadm-upgrade 1 undo",
		sim.NoPowerOrder:  "ceph-poweroff-all 1 undo",
		sim.NoTaskWait:    "pve-guests-poweroff 1 undo",
		sim.NoGuestStop:   "pve-guests-poweroff-all 1 undo",
		sim.NoHAGuestStop: "pve-guests-poweroff-all 1 undo",
		sim.NoReceipts:    "pve-guests-owners 1 undo",
		sim.NoNameCheck:   "pve-guests-rename-same 1 undo",
	}
	for _, d := range sim.Defects() {
		t.Run(string(d), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(2000) {
				s := sim.Random(seed, all)
				if line := made[d]; line != "" {
					var err error
					if s, err = sim.ParseSchedule(line); err != nil {
						t.Fatal(err)
					}
				}
				s.Broken = []sim.Defect{d}
				o := sim.Run(t, s)
				if len(o.Troubles) == 0 && made[d] == "" {
					continue
				}
				if len(o.Troubles) == 0 {
					break
				}
				t.Logf("%s: %s", s, o.Troubles[0])
				s.Broken = nil
				fails(t, s, sim.Run(t, s)) // it is the defect that makes it wrong
				return
			}
			t.Errorf("nothing is seen to be wrong when %s", d)
		})
	}
}

// No scenario passes if its command only says that it has succeeded.
func TestEachScenarioChecksItsEffect(t *testing.T) {
	t.Parallel()
	for _, sc := range sim.Scenarios() {
		o := sim.Run(t, sim.Schedule{Scenario: sc.Name, Seed: 1, Verb: "undo", Broken: []sim.Defect{sim.NoSteps}})
		if !sc.Refused && len(o.Troubles) == 0 {
			t.Errorf("%s passes although nothing was done", sc.Name)
		}
	}
}

func TestRandomSchedules(t *testing.T) {
	n := *seeds
	if n == 0 {
		n = 100
	}
	all := traces(t)
	hasWorkload := map[string]bool{}
	for _, sc := range sim.Scenarios() {
		hasWorkload[sc.Name] = sc.HasWorkload()
	}
	from := *first
	seed, withWorkload := from, 0
	ran := each(t, func() (sim.Schedule, bool) {
		if seed == from+n {
			return sim.Schedule{}, false
		}
		s := sim.Random(seed, all)
		if seed++; hasWorkload[s.Scenario] {
			withWorkload++
		}
		return s, true
	})
	t.Logf("seeds %d to %d: %d of %d schedules have a workload (%d%%)", from, seed-1, withWorkload, ran, 100*withWorkload/ran)
	if isSample := *only == "" && ran >= 100; isSample && 3*withWorkload < ran {
		t.Error("less than a third of the schedules have a workload")
	}
}

// A schedule happens in the same way each time.
func TestASeedIsASchedule(t *testing.T) {
	t.Parallel()
	all := traces(t)
	for seed := range uint64(40) {
		s := sim.Random(seed, all)
		a, b := sim.Run(t, s), sim.Run(t, s)
		if !reflect.DeepEqual(a, b) { // cmp takes longer than the schedule
			t.Errorf("%s (-once +again):\n%s", s, cmp.Diff(a, b))
		}
	}
}

// Schedules that once went wrong.
func TestRegressions(t *testing.T) {
	t.Parallel()
	answers := tally.New(t)
	text, err := os.ReadFile("testdata/schedules.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		s, err := sim.ParseSchedule(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		o := sim.Run(t, s)
		fails(t, s, o)
		addOutcome(answers, s, o)
	}
	answers.Compare("testdata/schedules.tally")
}

// With -play a schedule is told about.
func TestPlay(t *testing.T) {
	if *play == "" {
		return
	}
	s, err := sim.ParseSchedule(*play)
	if err != nil {
		t.Fatal(err)
	}
	s.Verbose = true
	o := sim.Run(t, s)
	t.Logf("%s\n%s", s, strings.Join(o.Log, "\n"))
	fails(t, s, o)
}
