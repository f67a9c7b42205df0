package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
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

// harmsOf returns the kind of harm for each word that a command needs.
func (s *scriptedCluster) harmsOf(line string) map[string]problem.HarmKind {
	s.t.Helper()
	kinds := map[string]problem.HarmKind{}
	for _, p := range s.problemsOf(line+" --dry-run", "warnings") {
		for _, word := range p.Harm.Words() {
			kinds[word] = p.Kind
		}
	}
	return kinds
}

// checkOutdated checks that status and doctor blame only these nodes for their files, and that the first advice is one start.
func (s *scriptedCluster) checkOutdated(names ...string) {
	s.t.Helper()
	for line, key := range map[string]string{"status": "problems", "doctor": "causes"} {
		ps := problem.Problems(s.problemsOf(line, key)).Errors()
		if !slices.ContainsFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeBehind }) {
			s.t.Fatalf("%s reports %v", line, ps)
		}

		isMisleading := func(p problem.Problem) bool {
			return slices.Contains([]problem.Code{problem.CodeKeyDrift, problem.CodeConfigDrift, problem.CodePartition}, p.Code)
		}
		if slices.ContainsFunc(ps, isMisleading) {
			s.t.Errorf("%s reports %v", line, ps)
		}
		first, _, _ := strings.Cut(s.firstAdviceOf(line), " -")
		if want := "start " + strings.Join(names, " "); first != want {
			s.t.Errorf("%s advises %q first, want %q", line, first, want)
		}
	}
}

// firstAdviceOf returns the first clusterctl command that a command prints, without the flags that precede its name.
func (s *scriptedCluster) firstAdviceOf(line string) string {
	s.t.Helper()
	_, output := s.run(line)
	for text := range strings.Lines(output) {
		if command, isCommand := strings.CutPrefix(strings.TrimLeft(strings.TrimSpace(text), "$ "), "clusterctl -H "); isCommand {
			_, command, _ = strings.Cut(command, " --ssh false ")
			return command
		}
	}
	return ""
}

// lockOut rotates the key without nodes that are off.
func (s *scriptedCluster) lockOut() {
	s.t.Helper()
	s.expect(1, "key rotate --yes")
	s.expect(0, "key rotate --accept second-quorum")
}

func TestANodeThatMissesAChangeKeepsItsKeyAndReturnsInOneCommand(t *testing.T) {
	const setToken = "conf set totem.token 5000"
	for name, test := range map[string]struct {
		changes []string
		back    string
		install []func(*sim.Machine)
	}{
		"conf set":   {changes: []string{setToken}, back: "start n5"},
		"delnode":    {changes: []string{"delnode n4 --keep-key"}, back: "start n5"},
		"add":        {changes: []string{"delnode n4 --keep-key", "add n4 --accept owed:n5"}, back: "doctor --fix --yes"},
		"link":       {changes: []string{"link add 1 10.0.1.0/24 --address n5=10.0.1.5"}, back: "start --all"},
		"park":       {changes: []string{"park n4 --yes", "start n4 --accept owed:n5"}, back: "start n5"},
		"Proxmox VE": {changes: []string{setToken + " --accept owed:n5"}, back: "start n5", install: []func(*sim.Machine){(*sim.Machine).Virtualize}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 5, "", test.install...)
			s.powerOff("n5")
			for _, line := range test.changes {
				s.expect(0, line)
			}
			if !s.hasKeyOfN1("n5") {
				t.Error("n5 is locked out")
			}

			s.powerOn("n5")
			s.checkOutdated("n5")
			s.expect(0, test.back)
			s.expect(0, "status")
		})
	}
}

func TestAMissedChangeNeedsConsentOnlyIfTheNodeWouldDisturb(t *testing.T) {
	const setToken = "conf set totem.token 5000"
	withDevice := func(names ...string) func(*scriptedCluster) {
		return func(s *scriptedCluster) {
			if err := s.Device("ffsplit", names...); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	onEach := func(change func(*sim.Machine)) func(*scriptedCluster) {
		return func(s *scriptedCluster) {
			for _, m := range s.Machines() {
				change(m)
			}
		}
	}
	withoutN3 := func(s *scriptedCluster) { s.expect(0, "delnode n3") }
	withDLM := func(s *scriptedCluster) {
		s.wrap = func(_ string, n node.Node) node.Node { return changedNode{n, func(f *node.Facts) { f.DLM = true }} }
	}
	withFixedDLM := func(s *scriptedCluster) {
		withDLM(s)
		onEach(func(m *sim.Machine) { m.Install(node.Version{Major: 3, Minor: 2}) })(s)
	}

	for name, test := range map[string]struct {
		size    int // the last node is off
		quorum  string
		prepare func(*scriptedCluster)
		line    string
		want    problem.HarmKind
	}{
		"it exits":                      {size: 3, line: setToken},
		"it exits beside Pacemaker":     {size: 3, line: setToken, prepare: withPolicy("ignore")},
		"it waits for all":              {size: 2, quorum: " two_node: 1\n", line: setToken},
		"it rejoins":                    {size: 3, line: setToken, prepare: (*scriptedCluster).dropVersion},
		"it knows all members":          {size: 5, line: "delnode n3 --keep-key"},
		"dlm can hang":                  {size: 3, line: setToken, prepare: withDLM, want: problem.Outage},
		"dlm with corosync 3.2":         {size: 3, line: setToken, prepare: withFixedDLM},
		"sbd resets it":                 {size: 3, line: setToken, prepare: onEach((*sim.Machine).Sbd), want: problem.Reset},
		"it does not know a member":     {size: 5, line: "add n3", prepare: withoutN3, want: problem.Outage},
		"it takes over, and then exits": {size: 2, line: setToken, prepare: withDevice("n1", "n2"), want: problem.Outage},
		"it keeps the device's vote":    {size: 2, line: "qdevice remove", prepare: withDevice("n1", "n2"), want: problem.SecondQuorum},
		"it has another hash, and the device's vote": {
			size: 2, line: "conf set totem.crypto_hash sha512", prepare: withDevice("n1", "n2"), want: problem.SecondQuorum,
		},
		"it meets another offline node first": {
			size: 7, line: "delnode n3 --keep-key", prepare: func(s *scriptedCluster) { s.powerOff("n6") }, want: problem.SecondQuorum,
		},
		"it freezes the arbiter":      {size: 5, line: "delnode n4", prepare: withDevice("n1", "n2", "n3", "n4", "n5"), want: problem.Outage},
		"it rejoins with other votes": {size: 5, line: "delnode n4", prepare: (*scriptedCluster).dropVersion, want: problem.SecondQuorum},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, test.size, test.quorum)
			if test.prepare != nil {
				test.prepare(s)
			}
			absent := fmt.Sprint("n", test.size)
			s.powerOff(absent)

			if got := s.harmsOf(test.line)["owed:"+absent]; got != test.want {
				t.Errorf("the harm is %q, want %q", got, test.want)
			}
		})
	}
}

// changedNode changes the facts of a node, for what the simulator does not model.
type changedNode struct {
	node.Node
	change func(*node.Facts)
}

func (n changedNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		n.change(f)
	}
	return f, err
}

// dropVersion restarts the cluster without a config_version, as pcs writes the file.
func (s *scriptedCluster) dropVersion() {
	for _, m := range s.Machines() {
		m.SetFile(node.ConfPath, strings.Replace(m.File(node.ConfPath), " config_version: 1\n", "", 1))
	}
	s.cutPower()
	for _, m := range s.Machines() {
		s.powerOn(m.Name())
	}
}

func (s *scriptedCluster) cutPower() {
	for _, m := range s.Machines() {
		if m.Up() {
			m.Crash()
		}
	}
	s.Settle()
}

func TestANodeWithoutAConfigVersionRejoinsAndKeepsQuorum(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.dropVersion()
	s.powerOff("n3")
	s.expect(0, "conf set totem.token 5000")
	s.powerOn("n3")
	s.powerOff("n2")
	if !s.Machine("n1").Runtime().Quorum.Quorate {
		t.Error("n1 and n3 have no quorum")
	}
}

func TestStartBringsBackMoreOutdatedNodesThanThereAreCurrentOnes(t *testing.T) {
	for _, locksOut := range []bool{false, true} {
		for _, back := range []string{"start n4 n5", "doctor --fix --yes"} {
			t.Run(fmt.Sprint(back, ", locked out: ", locksOut), func(t *testing.T) {
				s := newScriptedCluster(t, 5, "")
				s.powerOff("n4")
				s.powerOff("n5")
				s.expect(0, "conf set totem.token 5000")
				if locksOut {
					s.lockOut()
				}
				s.cutPower()
				for _, name := range []string{"n1", "n4", "n5"} {
					s.powerOn(name)
				}
				current := s.Machine("n1").File(node.ConfPath)

				s.checkOutdated("n4", "n5")
				s.run(back)
				for _, name := range []string{"n1", "n4", "n5"} {
					m := s.Machine(name)
					if rt := m.Runtime(); rt == nil || !rt.Quorum.Quorate || m.File(node.ConfPath) != current {
						t.Errorf("%s has no quorum, or not the current file", name)
					}
				}
			})
		}
	}
}

func TestStartBringsBackALockedOutNodeWhoseFileWasCopiedByHand(t *testing.T) {
	for name, off := range map[string][]string{"with quorum": nil, "without": {"n2"}} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 3, "")
			s.powerOff("n3")
			s.lockOut()
			s.powerOn("n3")
			s.Machine("n3").SetFile(node.ConfPath, s.Machine("n1").File(node.ConfPath))
			for _, name := range off {
				s.powerOff(name)
			}

			s.checkOutdated("n3")
			s.expect(0, "start n3")
			if !s.hasKeyOfN1("n3") || !s.Machine("n3").Runtime().Quorum.Quorate {
				t.Error("n3 is not back")
			}
		})
	}
}

func TestStartDoesNotSpreadAnEditThatHasNeverRun(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.expect(0, "conf set totem.token 5000")
	s.expect(0, "stop --all --yes")
	n1, before := s.Machine("n1"), s.Machine("n2").File(node.ConfPath)
	n1.SetFile(node.ConfPath, strings.Replace(before, "config_version: 2", "config_version: 3", 1))

	s.expect(1, "start --all")
	if s.Machine("n2").File(node.ConfPath) != before {
		t.Error("n2 has got the edit")
	}
}

func TestStartDoesNotLetMoreNodesOutvoteANewerFile(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.expect(0, "stop --all --yes")
	n1 := s.Machine("n1")
	n1.SetFile(node.ConfPath, strings.Replace(n1.File(node.ConfPath), "config_version: 1", "config_version: 9", 1))

	s.expect(1, "start n2 n3")
	s.expect(0, s.firstAdviceOf("start n2 n3")+" --yes")
	s.expect(0, "start --all")
}

func TestStartLeavesNoNodesRunningThatWouldJoinWithAnOldFile(t *testing.T) {
	s := newScriptedCluster(t, 5, "")
	s.powerOff("n4")
	s.powerOff("n5")
	s.expect(0, "conf set totem.token 5000")
	s.expect(0, "disable n1")
	s.cutPower()
	for _, name := range []string{"n1", "n4", "n5"} {
		s.powerOn(name)
	}

	s.expect(1, "start n1")
	s.expect(0, s.firstAdviceOf("start n1"))
	if s.Machine("n4").File(node.ConfPath) != s.Machine("n1").File(node.ConfPath) {
		t.Error("n4 has joined with the old file")
	}
}

func TestAChangeBesideAnOutdatedNodeHasOneErrorAndOneRepair(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.lockOut()
	s.powerOn("n3")

	const line = "conf set totem.token 5000"
	var document struct {
		Error struct{ Problems problem.Problems }
	}
	if err := json.Unmarshal([]byte(s.expect(1, line+" -o json")), &document); err != nil {
		t.Fatal(err)
	}
	if ps := document.Error.Problems; len(ps) != 1 || !ps.HasCode(problem.CodeBehind, "n3") {
		t.Errorf("the problems are %v", ps)
	}
	s.expect(0, s.firstAdviceOf(line))
	s.expect(0, line)
}

func TestStartOfAllNodesExitsWith3IfOneIsOff(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.lockOut()
	s.powerOn("n3")
	s.powerOff("n2")

	s.expect(3, "start --all")
	if !s.Machine("n3").Runtime().Quorum.Quorate {
		t.Error("n3 has no quorum")
	}
}

func TestOtherNodesStartBesideOneThatIsLockedOut(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.lockOut()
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
	s.failOnce("n2", op.KindCheckKeyReload)
	s.expect(3, "delnode n4")

	s = newScriptedCluster(t, 5, "")
	s.powerOff("n3")
	s.expect(3, "delnode n4")
	s.powerOn("n3")
	s.expect(0, "start n3")
	s.expect(3, "status")
	s.expect(0, "key rotate")
	s.expect(0, "status")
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

func TestANodeThatMissesARollbackIsNamed(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.failOnce("n2", op.KindSwapFile)
	if output := s.expect(1, "conf set totem.token 5000"); !strings.Contains(output, "missed the rollback") || !s.hasKeyOfN1("n3") {
		t.Error("the report does not name n3, or the key has changed")
	}

	s.powerOn("n3")
	s.checkOutdated("n3")
	s.expect(0, "start n3")
	s.expect(0, "status")
}

func TestANodeThatLosesPowerDuringAChangeReturnsInOneCommand(t *testing.T) {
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

				s.powerOn("n3")
				s.checkOutdated("n3")
				s.expect(0, back)
				if back == "conf sync" { // it starts no stopped node
					s.expect(0, "start n3")
				}
				s.expect(0, "status")
			})
		})
	}
}

func TestKeyRotateLocksOutNoNodeThatCouldActAlone(t *testing.T) {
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
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, test.size, test.quorum)
			if test.prepare != nil {
				test.prepare(s)
			}
			for _, name := range test.offline {
				s.powerOff(name)
			}

			if code, _ := s.run("key rotate --accept second-quorum"); (code == 0) != test.locksOut || s.hasKeyOfN1(test.offline[0]) == test.locksOut {
				t.Errorf("the exit code is %d", code)
			}
		})
	}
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

// Nodes miss changes, the power fails, and somebody forces quorum on those that boot first. Then the others boot. The control
// run differs only in that all nodes have the same key.
func TestNoForcedQuorumOutlastsTheReturnOfTheOthers(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			got, control := playPowerCut(t, seed, false), playPowerCut(t, seed, true)
			if got.quorums > 1 || got.quorateNodes < control.quorateNodes {
				t.Errorf("the outcome is %+v, and %+v if nobody is locked out", got, control)
			}
		})
	}
}

type powerCutOutcome struct{ quorums, quorateNodes int }

func playPowerCut(t *testing.T, seed uint64, sharesKey bool) powerCutOutcome {
	random := rand.New(rand.NewPCG(seed, 0))
	var install []func(*sim.Machine)
	isPVE := random.IntN(4) == 0
	if isPVE {
		install = append(install, (*sim.Machine).Virtualize)
	}
	s := newScriptedCluster(t, 3+random.IntN(3), "", install...)
	if !isPVE && random.IntN(3) == 0 {
		s.dropVersion()
	}

	machines := slices.Clone(s.Machines())
	random.Shuffle(len(machines), func(i, j int) { machines[i], machines[j] = machines[j], machines[i] })
	member := machines[len(machines)-1]
	for i, m := range machines[:1+random.IntN((len(machines)-1)/2)] {
		s.powerOff(m.Name())
		s.host = member.Name()
		s.expect(0, fmt.Sprint("conf set totem.token ", 5000+i, " --accept owed"))
	}
	if sharesKey {
		for _, m := range machines {
			m.SetFile(node.KeyPath, member.File(node.KeyPath))
		}
	}

	s.cutPower()
	first := machines[random.IntN(2)]
	s.powerOn(first.Name())
	s.host = first.Name()
	s.expect(0, "expected 1 --yes")
	for _, i := range random.Perm(len(machines)) {
		if !machines[i].Up() {
			s.powerOn(machines[i].Name())
		}
	}

	var outcome powerCutOutcome
	for _, m := range machines {
		if rt := m.Runtime(); rt != nil && rt.Quorum.Quorate {
			outcome.quorateNodes++
			if rt.Quorum.Members[0].NodeID == rt.Quorum.NodeID {
				outcome.quorums++
			}
		}
	}
	return outcome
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
