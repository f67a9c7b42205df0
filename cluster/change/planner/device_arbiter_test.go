package planner_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// No node can reach a corosync-qnetd that does not run yet. That is tested after its start.
func TestAnArbiterThatDoesNotRunYet(t *testing.T) {
	for name, tt := range map[string]struct {
		arbiter node.Arbiter
		refusal string
	}{
		"as its RPM installs it": {},
		"stopped":                {arbiter: node.Arbiter{Authority: "its own"}},
		"without systemd":        {node.Arbiter{NoUnit: true}, "cannot be started through systemd"},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 2, 2, nil)
			p, err := w.PlanDevice(t, func(_ *planner.DeviceSpec, q *node.Arbiter, seen map[string]*node.DeviceMember) {
				q.Active, q.TLS, q.Authority, q.NoUnit = false, "", tt.arbiter.Authority, tt.arbiter.NoUnit
				seen["n1"].Reached, seen["n2"].Reached = false, false
			})
			if tt.refusal == "" {
				w.MustRun(t, p, err)
			} else if err == nil || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// The unit of corosync-qdevice requires corosync, and would start it at boot.
func TestAQuorumDeviceStartsAtBootOnlyWithCorosync(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	p, err := dryrun.Disable(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t))
	w.MustRun(t, p, err)
	p, err = w.PlanDevice(t, nil)
	w.MustRun(t, p, err)
	if n1, n2 := w.Machine("n1").Enabled("corosync-qdevice"), w.Machine("n2").Enabled("corosync-qdevice"); !n1 || n2 {
		t.Errorf("enabled on n1: %v, on n2: %v", n1, n2)
	}
}
