package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/sim"
)

// stampedNode adds rows with their last write to the node's pmxcfs database.
type stampedNode struct {
	node.Node
	rows string
}

func (n stampedNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	out, err := n.Node.RunScript(ctx, c)
	if slices.Contains(c.Args, "print_pve") {
		out = append(out, n.rows...)
	}
	return out, err
}

// stampedRow returns a row of print_pve. The name "" stands for the whole database.
func stampedRow(name, content string, version, writer int) string {
	return fmt.Sprintf("%x|%x|%d|%d|%d\n", name, content, version, 1000+version, writer)
}

const guestOfN3 = "nodes/n3/qemu-server/101.conf"

// withGuestOnlyOnN3 returns a cluster whose stopped n3 has written a guest. The last write that all nodes share has version 100.
func withGuestOnlyOnN3(t *testing.T, version int) *scriptedCluster {
	const config = "memory: 512\n"
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
	s.expect(cli.ExitOK, "stop n3 --yes")
	s.Machine("n3").SetShared(guestOfN3, config)
	for i := range 10 {
		s.Machine("n1").SetShared("nodes/n1/lrm_status", fmt.Sprint(i))
	}

	common := stampedRow("nodes/n3/lrm_status", "stopped", 100, 3)
	s.wrap = func(name string, n node.Node) node.Node {
		if name == "n3" {
			return stampedNode{n, common + stampedRow(guestOfN3, config, version, 3) + stampedRow("", "", max(version, 100), 3)}
		}
		return stampedNode{n, common + stampedRow("nodes/n1/lrm_status", "9", 110, 1) + stampedRow("", "", 110, 1)}
	}
	return s
}

func TestStartKeepsAGuestThatWasCreatedWithoutHA(t *testing.T) {
	s := withGuestOnlyOnN3(t, 101)
	s.expectHarm("start n3", "diverged:vm:101")
	s.expect(cli.ExitOK, "add n3 --keep-guests")
	s.Settle()
	if s.Machine("n1").Shared(guestOfN3) == "" {
		t.Error("the remedy has not given the cluster the configuration of vm:101")
	}

	withGuestOnlyOnN3(t, 101).expect(cli.ExitOK, "start n3 --accept diverged:vm:101")
}

func TestStartNeedsNoConsentForAGuestThatTheClusterHasDeleted(t *testing.T) {
	withGuestOnlyOnN3(t, 99).expect(cli.ExitOK, "start n3")
}

// withHAGuest gives HA a guest on one node. more is added to manager_status.
func (s *scriptedCluster) withHAGuest(home, more string) *scriptedCluster {
	n1 := s.Machine("n1")
	n1.SetShared("nodes/"+home+"/qemu-server/100.conf", "memory: 512\n")
	n1.SetShared("ha/resources.cfg", "vm: 100\n\tstate started\n")
	n1.SetShared("ha/manager_status", `{"master_node":"n1","node_status":{"n1":"online","n2":"online","n3":"online"},`+
		`"service_status":{"vm:100":{"node":"`+home+`","state":"started","running":1}}`+more+`}`)
	return s
}

func TestAStopNeedsConsentWhileHAIgnoresItsGuests(t *testing.T) {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize).withHAGuest("n3", `,"disarm":{"mode":"ignore","state":"disarmed"}`)
	s.expectHarm("stop n3", "ha-disarmed:vm:100")
	s.expectHarm("stop --all", "ha-disarmed:vm:100")
	s.expect(cli.ExitOK, "stop n2")
}

// HA has just given n1 a guest, so its idle pve-ha-lrm takes the watchdog in its next round.
func TestNoCommandTakesQuorumFromANodeWithHAGuests(t *testing.T) {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize).withHAGuest("n1", "")
	s.Machine("n2").Bury()
	s.Settle()
	output := s.expect(cli.ExitFailed, "delnode n3 --force --yes --accept two-node -o json")
	if !strings.Contains(output, `"`+string(problem.CodeFence)+`"`) {
		t.Error("the refusal is not about the watchdog")
	}
	for _, line := range []string{"stop n3", "stop n3 --poweroff", "restart n3", "reboot n3", "park n3", "separate n3"} {
		s.expect(cli.ExitFailed, line+" --yes --accept quorum,two-node,fence,owed --dry-run")
	}
}

// faultyNode has services that are not running until an Op restores them.
type faultyNode struct {
	node.Node
	faults *[]node.ServiceFault
}

func (n faultyNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		f.ServiceFaults = slices.Clone(*n.faults)
	}
	return f, err
}

func (n faultyNode) Examine(ctx context.Context) (*node.Facts, error) { return n.Facts(ctx, nil) }

func (n faultyNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	if slices.ContainsFunc(ops, func(o op.Op) bool { return o.Kind == op.KindRestoreService }) {
		*n.faults = slices.DeleteFunc(*n.faults, func(f node.ServiceFault) bool { return slices.Contains(ops, op.RestoreService(f.Unit)) })
	}
	return n.Node.Do(ctx, id, note, ops, limit)
}

func TestFixUnmasksAServiceOnlyWithConsent(t *testing.T) {
	for _, masked := range []string{"pveproxy", "spiceproxy"} {
		s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
		faults := []node.ServiceFault{{Unit: masked, State: node.ServiceMasked}, {Unit: "pvestatd", State: node.ServiceFailed}}
		s.wrap = func(name string, n node.Node) node.Node {
			if name == "n2" {
				return faultyNode{n, &faults}
			}
			return n
		}

		s.expect(cli.ExitBad, "doctor --fix --yes")
		if len(faults) != 1 || faults[0].Unit != masked {
			t.Errorf("without consent, these faults are left: %v", faults)
		}
		output := s.expect(cli.ExitOK, "doctor --fix --yes --accept masked:"+masked+"@n2")
		if len(faults) > 0 || strings.Contains(output, "does not match") {
			t.Errorf("with consent, these faults are left: %v", faults)
		}
	}
}
