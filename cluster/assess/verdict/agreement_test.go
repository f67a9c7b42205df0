package verdict_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
)

var clusters = flag.Uint64("clusters", 100, "how many random clusters to ask; make test-sim and make sim ask more")

// randomSite returns a cluster of two to five nodes, with any of the things that may keep a node from stopping. n1 runs.
func randomSite(t *testing.T, rng *rand.Rand) *site {
	sometimes := func(n int) bool { return rng.IntN(n) == 0 }
	size := 2 + rng.IntN(4)
	anyNode := func() string { return fmt.Sprint("n", 1+rng.IntN(size)) }
	var s *site
	if sometimes(5) {
		s = &site{World: clustertest.WithPVE(t, size, size), guests: map[string]string{}}
		for _, m := range s.Machines() {
			m.Guard()
		}
		if sometimes(2) {
			s.guests[anyNode()] = "vm:900"
		}
	} else {
		rules := [][]string{
			nil, {"quorum.wait_for_all=0"}, {"quorum.wait_for_all=1"}, {"quorum.two_node="},
			{"quorum.two_node=", "nodelist.node[n1].quorum_votes=2"}, {"quorum.two_node=", "quorum.auto_tie_breaker=1", "quorum.wait_for_all=1"},
		}
		s = newSite(t, size, rules[rng.IntN(len(rules))]...)
		if !sometimes(4) {
			addRandomPacemaker(t, s, rng, anyNode)
		}
	}
	if sometimes(10) {
		s.cephRefusal = map[string]string{anyNode(): "unsafe"}
	}
	s.Trouble = nil
	for i := 2; i <= size; i++ {
		if name := fmt.Sprint("n", i); sometimes(6) {
			s.Machine(name).Stop("pacemaker")
			s.Machine(name).Stop("corosync")
			s.Machine(name).Deaf = sometimes(2)
		}
	}
	s.Settle()
	return s
}

func addRandomPacemaker(t *testing.T, s *site, rng *rand.Rand, anyNode func() string) {
	sometimes := func(n int) bool { return rng.IntN(n) == 0 }
	var resources []resource
	for i := range rng.IntN(3) {
		r := resource{id: fmt.Sprint("r", i), bans: map[string]string{}, isPromotable: sometimes(2)}
		for range rng.IntN(2 * len(s.Machines())) {
			r.bans[anyNode()] = "ban"
		}
		resources = append(resources, r)
	}
	s.withPacemaker(t, resources...)
	if sometimes(4) {
		s.standby = []string{anyNode()}
	}
	if sometimes(8) {
		s.featureSets = map[string]string{anyNode(): "3.11.0"}
	}
	if sometimes(15) {
		s.simulateErr = errors.New("timed out")
	}
	hasSBD, withDLM, isUnmanaged, isBusy := sometimes(5), anyNode(), sometimes(10), sometimes(15)
	if !sometimes(10) {
		withDLM = ""
	}
	s.edit = func(f *node.Facts) {
		if f.Pacemaker == nil {
			return
		}
		if f.DLM = f.Node == withDLM; hasSBD {
			f.Units["sbd"] = node.Unit{Loaded: true, Enabled: true, Active: "active"}
		}
		if len(f.Pacemaker.Resources) > 0 {
			f.Pacemaker.Resources[0].Managed = !isUnmanaged
		}
		if len(f.Pacemaker.Resources) > 0 && isBusy {
			f.Pacemaker.Resources[0].Pending = "Starting"
		}
	}
}

// harmIn returns the kinds of harm that reasons foresee and that no command may do.
func harmIn(reasons problem.Problems) []string {
	var harm []string
	for _, p := range reasons {
		switch {
		case p.Code == problem.CodeQuorum:
			harm = append(harm, "quorum")
		case p.Code == problem.CodeFence:
			harm = append(harm, "reset")
		case strings.Contains(p.Message, "data may be lost"):
			harm = append(harm, "data")
		}
	}
	return harm
}

// delnode takes a node's vote away before it stops it, and the node need not come back. So it is not bound by these two answers.
func withoutWhatDelnodeAvoids(reasons problem.Problems) problem.Problems {
	return lists.Filter(reasons, func(p problem.Problem) bool {
		return p.Code != problem.CodeQuorum && p.Code != problem.CodeVersion
	})
}

// A restart of corosync leaves the guests running, and a turn on a pair shifts the majority first.
func withoutWhatATurnAvoids(reasons problem.Problems, command string, isPair bool) problem.Problems {
	return lists.Filter(reasons, func(p problem.Problem) bool {
		return (p.Code != problem.CodeQuorum || !isPair) && (p.Code != problem.CodeGuests || command != "restart")
	})
}

func isAboutAResource(word string) bool { return strings.HasPrefix(word, "resource:") }

func TestEveryCommandObeysOKToStop(t *testing.T) {
	seen := map[string]int{}
	for seed := range *clusters {
		rng := rand.New(rand.NewPCG(seed, 0x570b))
		s := randomSite(t, rng)
		running := lists.Filter(s.Machines(), func(m *sim.Machine) bool { return m.Active("corosync") })
		name := running[rng.IntN(len(running))].Name()
		reasons := s.okToStop(t, name)
		for _, harm := range harmIn(reasons) {
			seen[harm]++
		}
		seen[map[bool]string{true: "yes", false: "no"}[len(reasons) == 0]]++

		isPVE := s.Facts()[0].PVE != nil
		rules := s.Facts()[0].Conf.File.Config().Quorum
		isPair := len(s.Machines()) == 2 && len(running) == 2 && !rules.TwoNode && !rules.WaitForAll && !rules.AutoTieBreaker
		for _, command := range stoppingCommands {
			binding := reasons
			if command == "delnode" {
				binding = withoutWhatDelnodeAvoids(reasons)
			}
			if (isPVE || isPair) && (command == "restart" || command == "reboot") {
				binding = withoutWhatATurnAvoids(reasons, command, isPair)
			}
			p, err := s.plan(t, command, name, asUsual)
			needsConsent := len(harmIn(binding)) > 0 || slices.ContainsFunc(binding.AcceptWords(), isAboutAResource)
			if err == nil && len(p.Harms()) == 0 && needsConsent {
				t.Errorf("seed %d: %s %s goes ahead against: %v", seed, command, name, reasons)
			}
			goesAhead := err == nil && !p.Harms().HasCode(problem.CodeQuorum, "")
			if goesAhead && p.WasQuorate() && command == "delnode" && p.Quorum.Lowest.Votes < p.Quorum.Lowest.Quorum && len(running) > 2 {
				t.Errorf("seed %d: delnode %s loses quorum: %+v", seed, name, p.Quorum)
			}
			_, strictErr := s.plan(t, command, name, noOutage)
			hasOwnRefusal := command == "delnode" && err != nil // it also changes corosync.conf
			if (strictErr == nil) != (len(binding) == 0) && !hasOwnRefusal {
				t.Errorf("seed %d: %s %s --no-outage: %v\nok-to-stop: %v", seed, command, name, strictErr, reasons)
			}
		}
		for _, command := range []string{"restart --all", "conf set --restart"} {
			if s.refusal(t, command, name, asUsual) == nil && len(harmIn(withoutWhatATurnAvoids(reasons, command, isPair))) > 0 {
				t.Errorf("seed %d: %s goes ahead against: %v", seed, command, reasons)
			}
		}
		checkQuorumForecast(t, seed, s, name, reasons)
		if t.Failed() {
			return
		}
	}
	t.Logf("%d clusters: %v", *clusters, seen)
	for _, answer := range []string{"yes", "no", "quorum", "reset", "data"} {
		if seen[answer] < int(*clusters)/100 {
			t.Errorf("too few clusters with the answer %q: %v", answer, seen)
		}
	}
}

// checkQuorumForecast stops the node, and compares the simulated corosync with what ok-to-stop has said of quorum.
func checkQuorumForecast(t *testing.T, seed uint64, s *site, name string, reasons problem.Problems) {
	isQuorate := func() bool {
		return slices.ContainsFunc(s.Facts(), func(f *node.Facts) bool { return f.SeenState().Quorate })
	}
	was := isQuorate()
	s.Machine(name).Stop("corosync")
	if isLost := was && !isQuorate(); isLost != slices.Contains(harmIn(reasons), "quorum") {
		t.Errorf("seed %d: without %s quorum is lost: %t; ok-to-stop: %v", seed, name, isLost, reasons)
	}
}
