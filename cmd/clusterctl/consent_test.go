package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/sim"
)

// expectHarm checks that a script is refused for want of exactly these words, even with --yes, and that both the refusal and
// the dry run print them.
func (s *scriptedCluster) expectHarm(line string, words ...string) {
	s.t.Helper()
	var refusal struct {
		Error struct{ Problems problem.Problems }
	}
	lines := strings.Split(strings.TrimSpace(s.expect(cli.ExitFailed, line+" --yes -o json")), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &refusal); err != nil {
		s.t.Fatal(err)
	}
	if ps := refusal.Error.Problems; !slices.Equal(ps.AcceptWords(), words) || !ps.HasCode(problem.CodeNeedsAccept, "") {
		s.t.Errorf("%s is refused for %q, want %q", line, ps.AcceptWords(), words)
	}

	flag := "--accept " + strings.Join(words, ",")
	for option, code := range map[string]int{" --yes": cli.ExitFailed, " --dry-run": cli.ExitOK} {
		if output := s.expect(code, line+option); !strings.Contains(output, flag) {
			s.t.Errorf("%s does not print %s", line+option, flag)
		}
	}
}

func TestAScriptCannotCauseASplitBrain(t *testing.T) {
	t.Run("qdevice remove --host-gone", func(t *testing.T) {
		s := newScriptedCluster(t, 2, "", (*sim.Machine).Virtualize)
		s.addDevice()
		s.Machine("n1").Stop("corosync-qdevice") // n2 keeps the arbiter's vote
		s.isolate("n2")
		s.expectHarm("qdevice remove --host-gone", "owed:n2", "second-quorum:n2")
		s.checkOneQuorumAtMost()
	})
	t.Run("qdevice remove", func(t *testing.T) {
		s := newScriptedCluster(t, 2, "", (*sim.Machine).Virtualize)
		s.addDevice()
		s.isolate("n2")
		s.expect(cli.ExitFailed, "qdevice remove --yes")
		s.checkOneQuorumAtMost()
	})
	for _, line := range []string{"start n1", "doctor --fix"} {
		t.Run(line, func(t *testing.T) {
			s := newScriptedCluster(t, 2, " two_node: 1\n wait_for_all: 0\n")
			s.Machine("n1").Stop("corosync")
			s.isolate("n2")
			if code, output := s.run(line + " --yes"); code == cli.ExitOK || !strings.Contains(output, "--accept second-quorum:n2") {
				t.Errorf("exit code %d, or the words for --accept are missing", code)
			}
			s.checkOneQuorumAtMost()

			s.Machine("n2").Bury()
			s.run(line + " --yes --accept second-quorum:n2")
			if !s.Machine("n1").Active("corosync") {
				t.Error("n1 was not started, although the admin has confirmed that n2 is off")
			}
		})
	}
}

// storedCIBNode has a CIB on disk, in which fencing is enabled or not.
type storedCIBNode struct {
	node.Node
	isFencingOff bool
}

func (n storedCIBNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		f.CIB, f.HasStoredFencingOff = true, n.isFencingOff
	}
	return f, err
}

func TestStartupFencingNeedsConsentOnlyIfFencingMayBeEnabled(t *testing.T) {
	s := withResourcePinnedToN3(t)
	for _, m := range s.Machines() {
		m.Stop("pacemaker")
		m.Stop("corosync")
	}
	s.Settle()

	s.wrap = func(_ string, n node.Node) node.Node { return storedCIBNode{n, false} }
	s.expectHarm("start n1 n2", "fence:n3")

	s.wrap = func(_ string, n node.Node) node.Node { return storedCIBNode{n, true} }
	s.expect(cli.ExitOK, "start n1 n2 --wait=false")
}

func TestStopAllDoesNotGetAProxmoxNodeReset(t *testing.T) {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
	for _, m := range s.Machines() {
		m.Guard()
	}
	n3 := s.Machine("n3")
	n3.Deaf = true

	s.expectHarm("stop --all", "fence:n3")
	s.Settle()
	if !n3.Runtime().Quorum.Quorate {
		t.Error("n3 has lost quorum with an armed watchdog, and will be reset with all its guests")
	}
}

// pinnedNode has a Pacemaker whose resource db can run only on n3.
type pinnedNode struct {
	node.Node
	w *sim.World
}

func (n pinnedNode) state(isUp func(string) bool) *crm.State {
	state := &crm.State{DC: "n1", Fencing: true, Version: "2.1.5", Resources: []crm.Resource{{ID: "db", Role: "Stopped", Managed: true}}}
	for _, id := range []string{"1", "2", "3"} {
		state.Nodes = append(state.Nodes, crm.Node{Name: "n" + id, ID: id, Type: "member", Online: isUp("n" + id)})
	}
	if isUp("n3") {
		state.Resources[0].Role, state.Resources[0].Nodes = "Started", []string{"n3"}
	}
	return state
}

func (n pinnedNode) runsPacemaker(name string) bool { return n.w.Machine(name).Active("pacemaker") }

func (n pinnedNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil && n.runsPacemaker(f.Node) {
		f.Fencing, f.Pacemaker = node.FencingOn, n.state(n.runsPacemaker)
	}
	return f, err
}

func (n pinnedNode) LookAtPacemaker(context.Context, string) (node.PacemakerLook, error) {
	return node.PacemakerLook{Unit: node.Unit{Active: "active"}, IsIdle: true, State: n.state(n.runsPacemaker)}, nil
}

func (n pinnedNode) SimulatePacemaker(_ context.Context, phases []crm.Phase) ([]*crm.State, error) {
	states := []*crm.State{n.state(n.runsPacemaker)}
	for _, p := range phases {
		states = append(states, n.state(func(name string) bool { return p.Starts || !slices.Contains(p.Nodes, name) }))
	}
	return states, nil
}

func (pinnedNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	return unforeseeableNode{}.RunScript(ctx, c)
}

func withResourcePinnedToN3(t *testing.T) *scriptedCluster {
	s := newScriptedCluster(t, 3, "")
	for _, m := range s.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	s.wrap = func(_ string, n node.Node) node.Node { return pinnedNode{n, s.World} }
	return s
}

func TestAScriptCannotLeaveAResourceWithoutANode(t *testing.T) {
	for _, line := range []string{"stop n3", "delnode n3", "restart n3", "drain n3", "park n3"} {
		t.Run(line, func(t *testing.T) {
			s := withResourcePinnedToN3(t)
			s.expectHarm(line, "resource:db")
			if !s.Machine("n3").Active("pacemaker") {
				t.Error("db is down, and nobody has agreed to that")
			}
		})
	}
}

func TestAHarmIsAcceptedByItsNameOrItsCode(t *testing.T) {
	for words, isCovered := range map[string]bool{
		"resource:db": true, "resource": true, "fence:n1,resource:db": true, "resource:web": false, "fence": false, "resource:": false,
	} {
		t.Run(words, func(t *testing.T) {
			s := withResourcePinnedToN3(t)
			code, _ := s.run("stop n3 --accept " + words)
			if isStopped := !s.Machine("n3").Active("pacemaker"); isStopped != isCovered || (code == cli.ExitOK) != isCovered {
				t.Errorf("exit code %d, stopped: %t", code, isStopped)
			}
		})
	}
}

func TestApplyDoesNotTakeAnUnreachableNodeForDead(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.isolate("n3")
	file := filepath.Join(t.TempDir(), "prod.yaml")
	if err := os.WriteFile(file, []byte("cluster: prod\nnodes: {n1: , n2: }"), 0o600); err != nil {
		t.Fatal(err)
	}
	listsN3 := func() bool { return strings.Contains(s.Machine("n1").File(node.ConfPath), "n3") }

	s.expectHarm("apply --prune "+file, "offline:n3")
	if !listsN3() {
		t.Fatal("n3 is still running, and nobody has said that it is off")
	}

	s.expect(cli.ExitUsage, "apply --prune --accept offline:n3 "+file)
	s.expect(cli.ExitOK, "apply --prune --yes --accept offline:n3 "+file)
	if listsN3() {
		t.Error("n3 was not removed")
	}
}

// killAt makes the next command die when it sends an Op to a node. It needs withFakeClock.
func (s *scriptedCluster) killAt(name string, isLast func(op.Op) bool) {
	time.Sleep(time.Minute) // on the fake clock; the operation must not get the id of the one before
	s.Machine(name).Fail = func(_ node.Note, o op.Op) error {
		if isLast(o) {
			s.Machine(name).Fail = nil
			s.admin.Die()
		}
		return nil
	}
}

func (s *scriptedCluster) failToStart(name string) {
	s.Machine(name).Fail = func(_ node.Note, o op.Op) error {
		if startsCorosync(o) {
			return errors.New("it broke")
		}
		return nil
	}
}

func startsCorosync(o op.Op) bool { return o.Unit == "corosync" && op.Means(op.StartsUnit, o) }

func TestUndoingAKilledCreateNeedsNoConsent(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := &scriptedCluster{World: sim.New("n1"), t: t}
		s.killAt("n1", startsCorosync)
		s.expect(cli.ExitPartial, "create prod n1 --link 10.0.0.0/24 --timeout 10m")
		s.Settle()
		if rt := s.Machine("n1").Runtime(); rt == nil || !rt.Quorum.Quorate {
			t.Fatal("the cluster has not formed")
		}

		s.expect(cli.ExitOK, "op undo --yes")
		if s.Machine("n1").Active("corosync") {
			t.Error("corosync still runs")
		}
	})
}

func stoppedPacemakerCluster(t *testing.T, size int, stop string) *scriptedCluster {
	s := newScriptedCluster(t, size, "")
	for _, m := range s.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	s.expect(cli.ExitOK, "stop --yes "+stop)
	return s
}

func TestANodeThatFailsToStartBesideARunningPacemakerHoldsNobodyUp(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := stoppedPacemakerCluster(t, 5, "n4 n5")
		s.failToStart("n5")
		s.run("start --all --timeout 10m")
		if !s.Machine("n4").Active("pacemaker") {
			t.Error("Pacemaker has not started on n4")
		}
	})
}

func TestAResumedStartStopsBeforeAFencingAndCanBeRepeated(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := stoppedPacemakerCluster(t, 3, "--all")
		s.killAt("n1", startsCorosync)
		s.expect(cli.ExitPartial, "start --all --timeout 10m")
		s.Machine("n3").Stop("corosync")
		s.failToStart("n3")

		_, output := s.run("op resume --yes --timeout 10m -o json")
		var failure struct {
			Error struct{ Problems problem.Problems }
		}
		if err := json.Unmarshal([]byte(output[strings.LastIndex(output, `{"schema"`):]), &failure); err != nil {
			t.Fatal(err)
		}
		refusal := failure.Error.Problems
		if !slices.Equal(refusal.AcceptWords(), []string{"fence:n3"}) || s.Machine("n1").Active("pacemaker") {
			t.Fatalf("the start has not stopped for fence:n3: %v", refusal)
		}

		s.run("start --all --accept fence:n3 --timeout 10m")
		if !s.Machine("n1").Active("pacemaker") {
			t.Error("Pacemaker has not started on n1")
		}
	})
}
