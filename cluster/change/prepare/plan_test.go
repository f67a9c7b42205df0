package prepare

import (
	"testing"

	"clusterctl/cluster/node"
)

func TestProgressSaysWhichMachineGetsWhichPackage(t *testing.T) {
	var machines Machines
	for _, name := range []string{"n1", "n2", "q1"} {
		machines.all = append(machines.all, &bareMachine{facts: &node.Facts{Node: name}})
	}
	packages := map[string]string{"n1": "corosync-qdevice", "n2": "corosync-qdevice", "q1": "corosync-qnetd"}

	var p Preparation
	p.addStep("install", machines, func(m *bareMachine) []change { return []change{{what: "install " + packages[m.facts.Node]}} })

	want := "install corosync-qdevice on n1, n2; install corosync-qnetd on q1"
	if got := p.plan.Steps[0].PhaseName(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
