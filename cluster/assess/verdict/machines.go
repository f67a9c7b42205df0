package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/ssh"
)

// Machine is what goes down with a machine, beyond the cluster's own services.
type Machine struct {
	Guests []string // the running guests of Proxmox VE, such as vm:101
	Ceph   ceph.Host

	CephRefusals problem.Problems // why Ceph cannot do without it now, together with the other nodes of its stop

	EnabledUnits []string // resources of Pacemaker that also start at boot; read only if it may boot
	EnabledErr   error    // why they are not known
}

// Machines maps node names to their machines.
type Machines map[string]Machine

// ParseMachine reads the answer of look_at_work or look_at_reboot.
func ParseMachine(sec map[string]node.Section) Machine {
	// Unchecked: bash lists the guests without a tool.
	m := Machine{Guests: strings.Fields(sec["guests"].Unchecked()), Ceph: ceph.ParseHost(sec)}

	r := node.NewReader(sec)
	m.EnabledUnits = strings.Fields(r.Optional("enabled", "crm_node or cibadmin"))
	m.EnabledErr = r.Err()
	return m
}

// isAboutMachines reports whether the verdict on a stop covers what goes down with the machines.
// If only the cluster's services stop, it does so only with --no-outage.
func isAboutMachines(s risk.Stop) bool {
	return !s.IsWholeCluster && (s.Drains() || s.NoOutage)
}

// stopsMachines reports whether the verdict also covers Ceph. A drain does not affect Ceph.
func stopsMachines(s risk.Stop) bool {
	return isAboutMachines(s) && s.Purpose != risk.Drain
}

// readMachines reads the machines that a sequence of stops affects, and asks Ceph about them.
func readMachines(ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node) (Machines, error) {
	var names []string
	for _, s := range stops {
		if stopsMachines(s) || leavesPVE(v, s) {
			names = append(names, s.Nodes...)
		}
	}

	entry := "look_at_work"
	if slices.ContainsFunc(stops, bootsAgain) {
		entry = "look_at_reboot"
	}
	answers, err := ReadEach(ctx, names, nodes, entry)
	if err != nil {
		return nil, err
	}

	machines := Machines{}
	for name, sec := range answers {
		machines[name] = ParseMachine(sec)
	}

	err = machines.askCeph(ctx, stops, nodes)
	return machines, err
}

// askCeph sets CephRefusals. It never asks about a stop of the whole cluster, which may be running on a UPS.
func (machines Machines) askCeph(ctx context.Context, stops []risk.Stop, nodes map[string]node.Node) error {
	var groups []ceph.Hosts
	for _, s := range stops {
		if !stopsMachines(s) {
			continue
		}
		hosts := ceph.Hosts{}
		for _, name := range s.Nodes {
			hosts[name] = machines[name].Ceph.AtRisk(s.SparesMachine)
		}
		groups = append(groups, hosts)
	}

	refusals, err := ceph.AskToStop(ctx, groups, nodes)
	for _, p := range refusals {
		m := machines[p.Node]
		m.CephRefusals = append(m.CephRefusals, p)
		machines[p.Node] = m
	}
	return err
}

// leavesPVE reports whether the nodes lose the cluster's /etc/pve. Elsewhere Ceph does not depend on corosync.
func leavesPVE(v *view.View, s risk.Stop) bool { return s.Purpose == risk.Leave && v.IsPVE() }

// judgeCeph records Ceph's own refusals, and reports what happens to daemons whose node does not come back.
func (j *judge) judgeCeph(n *view.Node) {
	m := j.evidence.Machines[n.Name]
	j.Refusals = append(j.Refusals, m.CephRefusals...)

	switch {
	case leavesPVE(j.v, j.stop) && j.stop.IsWholeCluster:
		ceph.WarnOfDestroy(&j.Warnings, n.Name, m.Ceph)
	case leavesPVE(j.v, j.stop):
		j.check(func(ps *problem.Problems) { ceph.CheckRemoval(ps, n.Name, m.Ceph) })
	case j.stop.Purpose == risk.PowerOff || j.stop.Purpose == risk.Park:
		ceph.WarnOfPowerOff(&j.Warnings, n.Name, m.Ceph)
	}
}

// ReadEach runs an entry point of script/upgrade_look.sh on those of the nodes that were reached.
// It returns the sections of each answer by node name.
func ReadEach(
	ctx context.Context, names []string, nodes map[string]node.Node, entry string,
) (map[string]map[string]node.Section, error) {
	command := ssh.Command{Script: script.Named("upgrade-look"), Args: []string{entry}, Timeout: readTimeout}
	return remote.Collect(remote.Connected(names, nodes), func(name string) (remote.Sections, error) {
		sec, err := remote.Read(ctx, nodes[name], command)
		if err != nil {
			return nil, node.WrapError(name, fmt.Errorf("failed to query packages and workloads: %w", err))
		}
		return sec, nil
	})
}

// readTimeout leaves time for a slow mirror.
const readTimeout = 10 * time.Minute

// ReadLostMachines asks whether Ceph can do without each of several groups of machines. No node may be in two of them.
func ReadLostMachines(ctx context.Context, v *view.View, groups [][]string, nodes map[string]node.Node) (Machines, error) {
	var stops []risk.Stop
	for _, group := range groups {
		stops = append(stops, risk.Stop{Purpose: risk.PowerOff, Nodes: group})
	}
	return readMachines(ctx, v, stops, nodes)
}
