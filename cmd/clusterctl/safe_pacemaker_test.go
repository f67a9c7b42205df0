package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// tunedNode is a pinnedNode whose Pacemaker has other settings. Its fence device has a host list.
type tunedNode struct {
	pinnedNode
	tune  func(*crm.State)
	hosts string
}

func (n tunedNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.pinnedNode.Facts(ctx, names)
	if err == nil && f.Pacemaker != nil {
		n.tune(f.Pacemaker)
		f.Maintenance = f.Pacemaker.Maintenance
	}
	return f, err
}

func (n tunedNode) LookAtPacemaker(ctx context.Context, dc string) (node.PacemakerLook, error) {
	look, err := n.pinnedNode.LookAtPacemaker(ctx, dc)
	n.tune(look.State)
	return look, err
}

func (n tunedNode) SimulatePacemaker(ctx context.Context, phases []crm.Phase) ([]*crm.State, error) {
	states, err := n.pinnedNode.SimulatePacemaker(ctx, phases)
	for _, s := range states {
		n.tune(s)
	}
	return states, err
}

func (n tunedNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	if !slices.Contains(c.Args, "put_fence_answers") {
		return n.pinnedNode.RunScript(ctx, c)
	}

	var answer strings.Builder
	device := nodetest.FenceDevice("power", "fence_switch", "pcmk_host_list="+n.hosts)
	for name, text := range nodetest.FenceAnswers(c.Args[1:], device, "power") {
		answer.WriteString(nodetest.Section(name, 0, text))
	}
	return []byte(answer.String() + nodetest.EmptySections("end")), nil
}

func withTunedPacemaker(t *testing.T, hosts string, tune func(*crm.State)) *scriptedCluster {
	s := withResourcePinnedToN3(t)
	s.wrap = func(_ string, n node.Node) node.Node { return tunedNode{pinnedNode{n, s.World}, tune, hosts} }
	return s
}

func leaveDBUnmanaged(s *crm.State) {
	s.Resources = []crm.Resource{{ID: "db", Role: "Started", Nodes: []string{"n3"}}}
}

func TestAStopThatLeavesAResourceRunningNeedsConsent(t *testing.T) {
	clusterMaintenance := func(s *crm.State) { leaveDBUnmanaged(s); s.Maintenance = true }
	nodeMaintenance := func(s *crm.State) { leaveDBUnmanaged(s); s.Nodes[2].Maintenance = true }
	withoutFencing := func(s *crm.State) { clusterMaintenance(s); s.Fencing = false }

	for _, tt := range []struct {
		name          string
		tune          func(*crm.State)
		harmful, safe []string
	}{
		{"the cluster is in maintenance mode", clusterMaintenance,
			[]string{"stop n3", "delnode n3"}, []string{"stop n2", "restart --all", "stop --all", "delnode n3 --force"}},
		{"the node is in maintenance mode", nodeMaintenance, []string{"stop n3"}, []string{"restart n3"}},
		{"the resource is unmanaged", leaveDBUnmanaged, []string{"stop n3"}, []string{"restart n3"}},
		{"the cluster is in maintenance mode, without fencing", withoutFencing,
			[]string{"stop --all"}, []string{"restart n3", "restart --all --keep-resources"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := withTunedPacemaker(t, "", tt.tune)
			for _, line := range tt.safe {
				if plan := s.expect(cli.ExitOK, line+" --dry-run"); strings.Contains(plan, "--accept") {
					t.Errorf("%s needs consent", line)
				}
			}
			for _, line := range tt.harmful {
				s.expectHarm(line, "unmanaged:db")
			}
			if !s.Machine("n3").Active("pacemaker") {
				t.Error("Pacemaker has stopped without consent")
			}
			s.expect(cli.ExitOK, tt.harmful[0]+" --yes --accept unmanaged:db")
		})
	}
}

func TestANodeThatCannotBeFencedStaysInStandby(t *testing.T) {
	for _, way := range [][2]string{{"delnode n2 --keep-key", "add n2,id=2 --skip-check"}, {"park n2 --yes", "start n2"}} {
		for hosts, isCovered := range map[string]bool{"n1,n3": false, "n1,n2,n3": true} {
			t.Run(way[1]+" with a device for "+hosts, func(t *testing.T) {
				s := withTunedPacemaker(t, hosts, func(*crm.State) {})
				s.expect(cli.ExitOK, way[0])

				var isInStandby bool
				for _, m := range s.Machines() {
					m.Fail = func(_ node.Note, o op.Op) error {
						isInStandby = isInStandby && o.Kind != op.KindUndrain || o == op.PresetStandby(2, true) && !s.Machine("n2").Active("pacemaker")
						return nil
					}
				}
				if isCovered {
					s.expect(cli.ExitOK, way[1])
				} else {
					s.expectUndone(way[1], problem.CodeCannotFence, "n2")
				}

				n2 := s.Machine("n2")
				if !n2.Active("pacemaker") || isInStandby == isCovered || n2.Facts().IsDrainedByHand == isCovered {
					t.Errorf("Pacemaker runs: %t, standby: %t, drained: %t", n2.Active("pacemaker"), isInStandby, n2.Facts().IsDrainedByHand)
				}
			})
		}
	}
}
