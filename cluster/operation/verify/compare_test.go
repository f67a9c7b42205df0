package verify

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// healthy returns the state of a member of a cluster of two, with a quorum device and Proxmox VE.
func healthy(id node.ID) node.Seen {
	return node.Seen{Active: true, Quorate: true, Version: 1, Members: []node.ID{1, 2}, Baseline: &node.Baseline{
		IsInCluster: true, IsLoaded: true, IsPublished: true, IsMounted: true, HasDevice: true,
		Running: []string{"corosync", "corosync-qdevice"}, Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.1")},
		ID: id, Membership: "both", Members: 2, Expected: 3,
	}}
}

func TestStatesAreCompared(t *testing.T) {
	both := []string{"n1", "n2"}
	trial := []node.Step{{Do: node.ActOn(both, op.Op{Kind: op.KindTryNetwork})}}
	dropsDevice := []node.Step{{Do: node.ActOn(both, op.StopUnit("corosync-qdevice")), CommitPoint: "the device is gone"}, {}}
	for _, c := range []struct {
		name   string
		steps  []node.Step
		change func(*NodeState)
		want   string // "": no difference
	}{
		{"nothing", trial, func(*NodeState) {}, ""},
		{"an address", trial, func(s *NodeState) { s.Baseline.Addrs = nil }, "no longer has the address 192.0.2.1"},
		{"an address that a resource has moved", dropsDevice[1:], func(s *NodeState) { s.Baseline.Addrs = nil }, ""},
		{"the expected votes", trial, func(s *NodeState) { s.Baseline.Expected = 4 }, "clusterctl expected 3"},
		{"the vote of the device", trial, func(s *NodeState) { s.Baseline.HasDevice = false }, "no longer providing a vote"},
		{"the version that runs", trial, func(s *NodeState) { s.Baseline.IsLoaded = false }, "running config_version does not match"},
		{"a setting that runs", trial, func(s *NodeState) { s.Baseline.Unloaded = "a hash" }, "running configuration does not match"},
		{"/etc/pve", trial, func(s *NodeState) { s.Baseline.IsPublished = false }, "/etc/pve/corosync.conf differs"},
		{"tools that time out", trial, func(s *NodeState) { s.err = errors.New("no answer") }, "the state of the node is unknown"},
		{"what a milestone has stopped", dropsDevice, func(s *NodeState) { s.Baseline.Running = []string{"corosync"} }, ""},
		{"what it has not stopped", dropsDevice, func(s *NodeState) { s.Baseline.Running = nil }, "n2: corosync is no longer running"},
		{"what a later operation did", trial, func(s *NodeState) { s.Baseline.Running, s.IsSuperseded = nil, true }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}, {Name: "n2"}}, Steps: c.steps}
			plan.Seen = map[string]node.Seen{"n1": healthy(1), "n2": healthy(2)}
			changed := NodeState{Seen: healthy(2)}
			c.change(&changed)
			states := map[string]NodeState{"n1": {Seen: healthy(1)}, "n2": changed}
			rollback := Rollback{ID: "ID", Plan: plan, Last: len(c.steps) - 1}
			said := rollback.Compare(states).Problems().Error()
			if !strings.Contains(said, c.want) || c.want == "" && said != "" {
				t.Errorf("got %q, want %q", said, c.want)
			}
		})
	}
}
