package status

import (
	"slices"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

// FindServiceFaults returns the services of a node that should be running, but are not. Most of them need corosync or
// /etc/pve, so while those are down, only the suspended ones count, and the masked ones that a start of the node needs.
func FindServiceFaults(v *view.View, n *view.Node) []node.ServiceFault {
	if n.Conf == nil || !n.IsRead() || n.Facts.Holder != nil || v.IsNewMachine(n) { // an operation may be restarting services
		return nil
	}

	isReady := view.IsActive(n) && (n.Facts.PVE == nil || n.Facts.PVE.Writable && !n.Facts.HasLonePmxcfs())
	faults := slices.DeleteFunc(slices.Clone(n.Facts.ServiceFaults), func(fault node.ServiceFault) bool {
		lacksFault := func(f *node.Facts) bool { return !slices.Contains(f.ServiceFaults, fault) }
		isKeptOff := fault.State == node.ServiceMasked || fault.State == node.ServiceSkipped
		isUnwanted := isKeptOff && !slices.ContainsFunc(v.ReachedFacts(), lacksFault)
		return isUnwanted || !isReady && fault.State != node.ServiceSuspended
	})
	for _, unit := range coreUnits {
		if n.Facts.Units[unit].Masked && lacksUnit(v, n, unit) {
			faults = append(faults, node.ServiceFault{Unit: unit, State: node.ServiceMasked})
		}
	}
	return faults
}

var (
	// coreUnits are the services that only a plan starts, because their order matters.
	coreUnits = []string{"pve-cluster", "corosync", "corosync-qdevice", pacemaker.Unit, ha.CrmUnit, ha.LrmUnit}
	// conveniences are the services that no resource or guest needs.
	conveniences = []string{"corosync-notifyd", "pcsd", "pve-notify-worker", "spiceproxy"}
)

// lacksUnit reports whether a node needs one of the coreUnits to start. corosync must be able to, even while it runs.
func lacksUnit(v *view.View, n *view.Node, unit string) bool {
	isUsed := slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Units[unit].Running() || f.Units[unit].Enabled })
	switch unit {
	case "corosync":
		return true
	case "corosync-qdevice":
		isUsed = v.HasDevice()
	case pacemaker.Unit:
		isUsed = n.Facts.CIB && (isUsed || pacemaker.IsAnsweringNowhere(v))
	}
	return isUsed && !n.Facts.Units[unit].Running()
}

// checkServices finds the services that are not as after a good boot.
func checkServices(v *view.View) []finding.Finding {
	var found []finding.Finding
	for i := range v.Nodes {
		n := &v.Nodes[i]
		for _, fault := range FindServiceFaults(v, n) {
			f := finding.Of(problem.New(codeOf(n, fault), n.Name, HowToRestore(v, n, fault), "%s.service %s", fault.Unit, fault.State))
			f.Check, f.Unit = finding.CheckOfUnit(fault.Unit), fault.Unit
			if slices.Contains(conveniences, fault.Unit) {
				f.Severity = problem.Warning
			}
			found = append(found, f)
		}
	}
	return found
}

func codeOf(n *view.Node, fault node.ServiceFault) problem.Code {
	switch {
	case fault.Unit == "corosync" && fault.State == node.ServiceMasked:
		return problem.CodeMasked
	case fault.Unit == "corosync":
		return problem.CodeHung
	case fault.Unit == pacemaker.Unit && fault.State == node.ServiceMasked:
		return problem.CodePacemaker
	case n.Facts.PVE != nil:
		return problem.CodeUnusable
	}
	return problem.CodeServiceDown
}

// HowToRestore returns the remedy for a service. It has several steps if the first is for a person.
func HowToRestore(v *view.View, n *view.Node, fault node.ServiceFault) howto.Remedy {
	systemctl := func(verb string) howto.Command { return view.CommandOnNode(n, "systemctl "+verb+" "+fault.Unit) }
	fix := howto.Tool("doctor", "--fix")
	letRun := func(sentence string, command howto.Command) howto.Remedy {
		if (fault.Unit == "corosync" || fault.Unit == "pve-cluster") && !canRejoin(v, n) { // the latter pulls corosync in
			return howto.If("The node could get a quorum of its own. Only if it can reach the other nodes, and has their "+
				"corosync.conf and authkey, let corosync run", command)
		}
		return howto.Step(sentence, command)
	}

	switch {
	case fault.State == node.ServiceMasked && slices.Contains(coreUnits, fault.Unit):
		return letRun("Unmask the unit, then start the node's services", systemctl("unmask"))
	case fault.Unit == "corosync":
		return letRun("Resume the process, and find out why it was suspended", systemctl("kill --signal=CONT"))
	case fault.State == node.ServiceStuck:
		return howto.Join(howto.Step("Find out what the unit is waiting for", systemctl("status")),
			howto.If("Once that is fixed, restart it", systemctl("restart")))
	case fault.Unit == "pve-guests" && n.Facts.PVE != nil && len(n.Facts.PVE.StoppedSinceBoot) > 0:
		return howto.Join(howto.Step("The unit would also start the guests that were stopped after the boot ("+
			problem.AndList(n.Facts.PVE.StoppedSinceBoot)+"). Start them, or turn off their onboot option"),
			howto.If("Then restore the node's services", fix))
	case fault.State == node.ServiceMasked:
		return howto.Step("Unmask and start the node's services", fix)
	}
	return howto.Step("Restore the node's services", fix)
}

// canRejoin reports whether corosync may run on a node without the checks of a start. A mask may be all that keeps a node with
// other files from starting at boot. A suspended process continues with the votes that it had, even if its links are down by now.
func canRejoin(v *view.View, n *view.Node) bool {
	isSuspended := slices.Contains(n.Facts.ServiceFaults, node.ServiceFault{Unit: "corosync", State: node.ServiceSuspended})
	if isSuspended && v.QuorumModel().CouldHaveQuorum([]string{n.Name}, false) {
		return false
	}
	return v.HasClusterFile(n.Facts) && len(v.NamesByKey()) <= 1 && len(view.Partitions(v)) <= 1
}
