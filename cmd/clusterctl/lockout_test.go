package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/quorum"
	"clusterctl/test/sim"
)

// problemsOf runs a command with JSON output, and returns the problems that it lists under a key.
func (s *scriptedCluster) problemsOf(line, key string) []problem.Problem {
	s.t.Helper()
	_, output := s.run(line + " -o json")
	var document map[string]json.RawMessage
	var ps []problem.Problem
	if err := json.NewDecoder(strings.NewReader(output[strings.Index(output, "{"):])).Decode(&document); err != nil {
		s.t.Fatal(err)
	}
	if plan, isPlan := document["plan"]; isPlan {
		if err := json.Unmarshal(plan, &document); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := json.Unmarshal(document[key], &ps); err != nil {
		s.t.Fatalf("%s: %v", key, err)
	}
	return ps
}

func (s *scriptedCluster) powerOff(name string) {
	s.Machine(name).Crash()
	s.Settle()
}

func (s *scriptedCluster) powerOn(name string) {
	s.Machine(name).Boot()
	s.Settle()
}

func (s *scriptedCluster) hasKeyOfN1(name string) bool {
	return s.Machine(name).File(node.KeyPath) == s.Machine("n1").File(node.KeyPath)
}

// checkLockedOut boots a node, and checks that it runs alone, and that status and doctor say why.
func (s *scriptedCluster) checkLockedOut(name string) {
	s.t.Helper()
	s.powerOn(name)
	if rt := s.Machine(name).Runtime(); s.hasKeyOfN1(name) || rt == nil || rt.Quorum.Nodes != 1 || rt.Quorum.Quorate {
		s.t.Fatalf("%s is not locked out: %+v", name, rt)
	}

	for line, key := range map[string]string{"status": "problems", "doctor": "causes"} {
		ps := problem.Problems(s.problemsOf(line, key)).Errors()
		if len(ps) != 1 || ps[0].Code != problem.CodeBehind || ps[0].Node != name {
			s.t.Errorf("%s reports %v", line, ps)
		}
		if _, output := s.run(line); !strings.Contains(output, "start "+name) || strings.Contains(output, "conf sync") {
			s.t.Errorf("%s does not advise one start", line)
		}
	}
}

func TestANodeThatMissesAChangeIsLockedOutAndReturnsInOneCommand(t *testing.T) {
	for name, test := range map[string]struct {
		changes []string
		back    string
		install []func(*sim.Machine)
	}{
		"conf set":   {changes: []string{"conf set totem.token 5000"}, back: "start n5"},
		"delnode":    {changes: []string{"delnode n4"}, back: "conf sync"},
		"add":        {changes: []string{"delnode n4", "add n4"}, back: "doctor --fix --yes"},
		"link":       {changes: []string{"link add 1 10.0.1.0/24 --address n5=10.0.1.5"}, back: "start --all"},
		"park":       {changes: []string{"park n4 --yes", "start n4"}, back: "start n5"},
		"Proxmox VE": {changes: []string{"conf set totem.token 5000"}, back: "conf sync", install: []func(*sim.Machine){(*sim.Machine).Virtualize}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 5, "", test.install...)
			s.powerOff("n5")
			for _, line := range test.changes {
				if output := s.expect(0, line); !strings.Contains(output, "start n5") {
					t.Errorf("%s does not say how n5 returns", line)
				}
			}

			s.checkLockedOut("n5")
			s.expect(0, test.back)
			s.expect(0, "status")
		})
	}
}

func TestOtherNodesStartBesideOneThatIsLockedOut(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.expect(0, "conf set totem.token 5000")
	s.powerOn("n3")
	s.expect(0, "stop --all --yes")

	s.expect(0, "start n1 n2")
	s.expect(0, "start n3")
	s.expect(0, "status")
}

func TestOneOfTwoNodesReturnsAlthoughTheOtherWaitsForIt(t *testing.T) {
	s := newScriptedCluster(t, 2, " auto_tie_breaker: 1\n wait_for_all: 1\n")
	s.powerOff("n2")
	s.expect(0, "conf set totem.token 5000")
	s.powerOff("n1")
	s.powerOn("n1")
	s.powerOn("n2")

	s.expect(0, "start n2")
	s.expect(0, "status")
}

func TestDelnodeNamesAKeyThatItCannotRotate(t *testing.T) {
	old := func(m *sim.Machine) { m.Install(node.Version{Major: 3, Minor: 0, Patch: 4}) }
	newScriptedCluster(t, 4, "", old).expect(3, "delnode n4")
	newScriptedCluster(t, 4, "", old).expect(0, "delnode n4 --keep-key")

	s := newScriptedCluster(t, 4, "")
	s.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindCheckKeyReload {
			return errors.New("it broke")
		}
		return nil
	}
	s.expect(3, "delnode n4")
}

// failOnce makes the first Op of a kind fail on a node.
func (s *scriptedCluster) failOnce(name string, kind op.Kind) {
	m := s.Machine(name)
	m.Fail = func(_ node.Note, o op.Op) error {
		if o.Kind != kind {
			return nil
		}
		m.Fail = nil
		return errors.New("it broke")
	}
}

func TestANodeThatMissesARollbackIsLockedOut(t *testing.T) {
	for name, kind := range map[string]op.Kind{"in the change": op.KindSwapFile, "in the lock-out": op.KindRetransmitAtOnce} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 5, "")
			s.expect(0, "delnode n4")
			s.powerOff("n5")
			s.failOnce("n2", kind)
			s.expect(1, "add n4")
			s.checkLockedOut("n5")
			s.expect(0, "start n5")
			s.expect(0, "status")
		})
	}
}

func TestANodeThatLosesPowerDuringAChangeIsLockedOut(t *testing.T) {
	for _, back := range []string{"start n3", "conf sync", "doctor --fix --yes"} {
		t.Run(back, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) { // the rollback waits for n3
				s := newScriptedCluster(t, 4, "")
				s.Machine("n4").Fail = func(_ node.Note, o op.Op) error {
					if op.Means(op.StopsCorosync, o) {
						s.Machine("n3").Crash()
					}
					return nil
				}
				s.expect(5, "delnode n4 --timeout 10m")
				s.Machine("n4").Fail = nil

				s.checkLockedOut("n3")
				s.expect(0, back)
				s.expect(0, "status")
			})
		})
	}
}

func TestARollbackNamesTheNodeThatItCannotLockOut(t *testing.T) {
	s := newScriptedCluster(t, 2, " two_node: 1\n wait_for_all: 0\n")
	s.powerOff("n2")
	s.failOnce("n1", op.KindReloadConf)
	output := s.expect(1, "conf set totem.token 5000 --accept owed:n2,second-quorum")
	if !s.hasKeyOfN1("n2") || !strings.Contains(output, "missed the rollback") {
		t.Error("the key has changed, or the report does not name n2")
	}
}

func TestANodeThatCouldActAloneIsNotLockedOut(t *testing.T) {
	withDevice := func(algorithm string, names ...string) func(*scriptedCluster) {
		return func(s *scriptedCluster) {
			if err := s.Device(algorithm, names...); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	for name, test := range map[string]struct {
		size     int
		quorum   string
		prepare  func(*scriptedCluster)
		offline  []string
		locksOut bool
	}{
		"one of three":             {size: 3, offline: []string{"n3"}, locksOut: true},
		"two_node":                 {size: 2, quorum: " two_node: 1\n", offline: []string{"n2"}},
		"auto_tie_breaker":         {size: 2, quorum: " auto_tie_breaker: 1\n", offline: []string{"n2"}, locksOut: true},
		"wait_for_all: 0":          {size: 2, quorum: " two_node: 1\n wait_for_all: 0\n", offline: []string{"n2"}},
		"ffsplit, one of two":      {size: 2, prepare: withDevice("ffsplit", "n1", "n2"), offline: []string{"n2"}},
		"lms, one of two":          {size: 2, prepare: withDevice("lms", "n1", "n2"), offline: []string{"n2"}},
		"lms, one of three":        {size: 3, prepare: withDevice("lms", "n1", "n2", "n3"), offline: []string{"n3"}},
		"ffsplit, one of four":     {size: 4, prepare: withDevice("ffsplit", "n1", "n2", "n3", "n4"), offline: []string{"n4"}, locksOut: true},
		"ffsplit, two of four":     {size: 4, prepare: withDevice("ffsplit", "n1", "n2", "n3", "n4"), offline: []string{"n3", "n4"}},
		"Pacemaker needs quorum":   {size: 3, prepare: withPolicy("stop"), offline: []string{"n3"}, locksOut: true},
		"Pacemaker ignores quorum": {size: 3, prepare: withPolicy("ignore"), offline: []string{"n3"}},
		"no encryption": {size: 3, offline: []string{"n3"}, prepare: func(s *scriptedCluster) {
			s.expect(0, "conf set totem.crypto_cipher none totem.crypto_hash none --restart --yes --accept config-invalid")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, test.size, test.quorum)
			if test.prepare != nil {
				test.prepare(s)
			}
			for _, name := range test.offline {
				s.powerOff(name)
			}

			notes := s.problemsOf("conf set totem.token 5000 --dry-run", "warnings")
			for _, name := range test.offline {
				isHarm := func(p problem.Problem) bool { return string(p.Harm) == "owed:"+name }
				if slices.ContainsFunc(notes, isHarm) == test.locksOut {
					t.Errorf("the notes are %v", notes)
				}
			}

			if !test.locksOut {
				s.expect(1, "conf set totem.token 5000 --yes --accept second-quorum")
			}
			s.expect(0, "conf set totem.token 5000 --accept owed,second-quorum")
			if s.hasKeyOfN1(test.offline[0]) == test.locksOut {
				t.Errorf("the key has changed: %v", !test.locksOut)
			}
		})
	}
}

// needsConsentFor checks that a command has the harm owed for a node, and keeps the key once that is accepted.
func (s *scriptedCluster) needsConsentFor(name, line string) {
	s.t.Helper()
	if words := problem.Problems(s.problemsOf(line+" --dry-run", "warnings")).AcceptWords(); !slices.Contains(words, "owed:"+name) {
		s.t.Errorf("%s needs consent to %v", line, words)
	}
	s.run(line + " --accept owed,second-quorum")
	if !s.hasKeyOfN1(name) {
		s.t.Errorf("%s has locked out %s", line, name)
	}
}

func TestANodeThatIsCutOffWithQuorumKeepsTheKey(t *testing.T) {
	s := newScriptedCluster(t, 2, " two_node: 1\n")
	s.isolate("n2")
	s.failOnce("n1", op.KindReloadConf)
	s.expect(1, "conf set totem.token 4000 --accept owed,second-quorum")
	if !s.hasKeyOfN1("n2") {
		t.Error("the rollback has locked out n2")
	}

	s = newScriptedCluster(t, 2, " two_node: 1\n")
	s.isolate("n2")
	s.needsConsentFor("n2", "conf set totem.token 5000")
}

func TestAStoppedOrDeadNodeOfAPairNeedsNoConsent(t *testing.T) {
	s := newScriptedCluster(t, 2, " two_node: 1\n")
	s.expect(0, "stop n2")
	s.expect(0, "conf set totem.token 5000")
	s.powerOff("n2")
	s.expect(0, "delnode n2 --offline --yes")
	if s.hasKeyOfN1("n2") {
		t.Error("the removed node has the key")
	}
}

func TestANodeWithAnotherNodelistIsNotLockedOutBesideFFSplit(t *testing.T) {
	s := newScriptedCluster(t, 5, "")
	if err := s.Device("ffsplit", "n1", "n2", "n3", "n4", "n5"); err != nil {
		t.Fatal(err)
	}
	s.powerOff("n5")
	s.needsConsentFor("n5", "delnode n4")
}

// rememberingNode reports, as corosync does, that n4 ran config_version 1 when it left.
type rememberingNode struct{ node.Node }

func (n rememberingNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil && f.Runtime != nil {
		f.Runtime.Cmap["runtime.members.4.config_version"] = quorum.Value{Type: "u64", Text: "1"}
	}
	return f, err
}

func TestANodeThatHasMissedAnEarlierChangeIsNotJudgedByThePresentFile(t *testing.T) {
	withoutN4 := func() *scriptedCluster {
		s := newScriptedCluster(t, 4, "")
		s.powerOff("n4")
		s.wrap = func(_ string, n node.Node) node.Node { return rememberingNode{n} }
		return s
	}

	s := withoutN4()
	s.expect(0, "delnode n3 --keep-key --accept owed:n4")
	s.needsConsentFor("n4", "conf set totem.token 5000")

	s = withoutN4()
	s.expect(0, "delnode n3") // it locks n4 out
	s.expect(0, "conf set totem.token 5000")

	s = newScriptedCluster(t, 2, "")
	s.addDevice()
	s.powerOff("n2")
	s.expect(0, "qdevice remove --accept owed:n2,second-quorum:n2")
	s.needsConsentFor("n2", "conf set totem.token 5000")
}

func TestANodeThatMissesARollbackIsJudgedByTheFilesOfTheFailedPlan(t *testing.T) {
	withFakeClock(t, func(t *testing.T) { // the rollback waits for n3
		s := newScriptedCluster(t, 5, "")
		if err := s.Device("ffsplit", "n1", "n2", "n3", "n4", "n5"); err != nil {
			t.Fatal(err)
		}
		n3, hasFailed := s.Machine("n3"), false
		for _, m := range s.Machines() {
			m.Fail = func(_ node.Note, o op.Op) error {
				if hasFailed || o.Kind != op.KindReloadConf || strings.Contains(n3.File(node.ConfPath), "name: n5") {
					return nil
				}
				hasFailed = true
				n3.Crash()
				return errors.New("it broke")
			}
		}
		_, output := s.run("delnode n5 --timeout 10m")
		if !hasFailed || !s.hasKeyOfN1("n3") || !strings.Contains(output, "missed the rollback") {
			t.Error("the key has changed, or the report does not name n3")
		}
	})
}

// withFakeClock is synctest.Test for commands. The runtime's goroutine for signals has to start outside the bubble.
func withFakeClock(t *testing.T, test func(*testing.T)) {
	t.Helper()
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	stop()
	synctest.Test(t, test)
}

// withPolicy makes the members report a Pacemaker with this no-quorum-policy.
func withPolicy(policy string) func(*scriptedCluster) {
	return func(s *scriptedCluster) {
		s.wrap = func(_ string, n node.Node) node.Node { return policyNode{n, policy} }
	}
}

type policyNode struct {
	node.Node
	policy string
}

func (n policyNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		f.Pacemaker, err = crm.Parse([]byte(`<pacemaker-result><summary><cluster_options no-quorum-policy="` + n.policy + `"/></summary></pacemaker-result>`))
	}
	return f, err
}
