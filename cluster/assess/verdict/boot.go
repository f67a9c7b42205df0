package verdict

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// bootsAgain reports whether the machines of a stop may go through a boot, sooner or later.
func bootsAgain(s risk.Stop) bool {
	return !s.IsWholeCluster && (mayReboot(s) || s.Purpose == risk.PowerOff)
}

// judgeBootUnits adds a harm for each resource that a node would also start at boot.
// Pacemaker then finds two copies of the resource, and restarts it.
func (j *judge) judgeBootUnits(n *view.Node) {
	if !bootsAgain(j.stop) {
		return
	}

	machine := Machines{n.Name: j.evidence.Machines[n.Name]}
	for _, r := range machine.BootRisks(j.v) {
		j.addRisk(n.Name, r)
	}
}

// ReadBootUnits reads which resources of Pacemaker the nodes start at boot. A node that fails gets an EnabledErr.
func ReadBootUnits(ctx context.Context, names []string, nodes map[string]node.Node) Machines {
	return remote.CollectAll(names, func(name string) Machine {
		answers, err := ReadEach(ctx, []string{name}, nodes, "look_at_reboot")
		m := ParseMachine(answers[name])
		if err != nil {
			m.EnabledErr = err
		}
		return m
	})
}

// BootRisks returns a risk for each unit that Pacemaker manages and machines start at boot, and for each machine
// where that is not known.
func (machines Machines) BootRisks(v *view.View) []risk.Risk {
	var risks []risk.Risk
	enabledOn := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(machines)) {
		for _, unit := range machines[name].EnabledUnits {
			enabledOn[unit] = append(enabledOn[unit], name)
		}
		if err := machines[name].EnabledErr; err != nil {
			risks = append(risks, risk.Risk{
				Code: problem.CodeNoAnswer, Kind: problem.RunsTwice, Subject: name, Node: name, IsUnknown: true,
				Remedy:  howto.Step("On "+name+", check that the CIB can be read", howto.On(name, "cibadmin --query")),
				Message: fmt.Sprintf("cannot determine whether any Pacemaker resource is also enabled at boot on %s: %v", name, err),
			})
		}
	}

	for _, unit := range slices.Sorted(maps.Keys(enabledOn)) {
		names := enabledOn[unit]
		disable := ssh.Quote("systemctl", "disable", unit)
		r := risk.Risk{
			Code: problem.CodeLeftToDo, Kind: problem.RunsTwice, Subject: unit, IsFault: true,
			Remedy: howto.Step("On each of these nodes, disable the unit", howto.OnEach(names, disable)...),
			Message: fmt.Sprintf(
				"%s is a Pacemaker resource, but is also enabled at boot on %s, so a reboot would start it outside the cluster's control",
				unit, problem.NamesOrCount(names)),
		}
		if len(names) == 1 {
			r.Node = names[0]
			r.Remedy = howto.Step("Disable the unit", view.CommandOnNode(v.Node(names[0]), disable))
		}
		risks = append(risks, r)
	}
	return risks
}

// mayReboot reports whether the machines of a stop may boot, and are then expected back.
func mayReboot(s risk.Stop) bool {
	return s.Purpose == risk.Shutdown || (s.Purpose == risk.Maintain && !s.SparesMachine)
}

// readBootNetworks reads the network configuration with which the stopped machines would boot.
func readBootNetworks(
	ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node,
) map[string]bootnet.Config {
	var names []string
	for _, s := range stops {
		powersOffSomeNodes := s.Purpose == risk.PowerOff && !s.IsWholeCluster
		if mayReboot(s) || powersOffSomeNodes {
			names = append(names, s.Nodes...)
		}
	}

	goingDown := lists.Filter(v.Nodes, func(n view.Node) bool { return slices.Contains(names, n.Name) })
	return bootnet.Read(ctx, goingDown, nodes)
}

// judgeBootAddresses refuses to reboot a node that would come back without a ring address.
// A power-off may be urgent, so it gets only a warning.
func (j *judge) judgeBootAddresses(n *view.Node) {
	config := j.evidence.BootNetworks[n.Name]
	rings := bootnet.RingAddresses(n)

	if mayReboot(j.stop) {
		j.check(func(ps *problem.Problems) { config.Refuse(ps, n, rings...) })
		return
	}
	for _, loss := range config.Describe(n, rings...) {
		j.Warnings = append(j.Warnings, loss.AsNote(problem.Harmless("the admin wants the machine off, and its next boot is the same either way")))
	}
}
