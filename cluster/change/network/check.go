package network

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Finding is a fault in the network of a node.
type Finding struct {
	ifupdown.Finding
	Node string

	steps howto.Remedy
}

// HowTo returns the remedy as a value.
func (f Finding) HowTo() howto.Remedy { return cmp.Or(f.steps, howto.Say(f.Remedy)).For(f.Node) }

// Check finds what is wrong with the networks of the nodes: faults in each file, and
// what only the machines show. A node that was not read, or that has another program for its
// network, has one finding that says so.
func Check(v *view.View, all []Host) []Finding {
	var found []Finding
	owners := map[netip.Addr]string{}
	for k := range all {
		n := &all[k]
		if err := n.CheckSupported(); err != nil {
			found = append(found,
				n.finding(ifupdown.CodeUnsupported, ifupdown.Bad, howto.Step("Check the node's network configuration manually"),
					"%v", err))
			continue
		}
		found = append(found, n.findSharedAddresses(owners)...)
		if n.Pending != nil {
			found = append(found, n.finding(ifupdown.CodePending, ifupdown.Warning,
				howto.Join(applyPending(),
					howto.Or("Alternatively, revert them in the Proxmox VE GUI. Otherwise they will take effect at the next boot")),
				"there are pending network changes in %s", PendingPath))
		}
		if n.File == nil {
			continue
		}
		for _, f := range n.checkFile(n.File) {
			found = append(found, Finding{Finding: f, Node: n.Node})
		}
		for _, i := range n.File.Read(n.Programs[0]).Interfaces() {
			found = append(found, n.compareInterface(i)...)
		}
	}
	for _, p := range findBadUse(v, all) {
		found = append(found, Finding{
			ifupdown.Finding{
				Code: ifupdown.Code(p.Code), Severity: ifupdown.Severity(p.Severity()), Message: p.Message, Remedy: p.Remedy.String(),
			}, p.Node, p.Remedy,
		})
	}
	return found
}

// checkFile returns the faults that a file has on this node. An alternative name of one of its
// devices may be longer than a first name.
func (n *Host) checkFile(file *ifupdown.File) []ifupdown.Finding {
	return slices.DeleteFunc(file.Check(n.programTarget()), func(f ifupdown.Finding) bool {
		hasName := func(d Device) bool { return slices.Contains(d.AltNames, f.Interface) }
		return f.Code == ifupdown.CodeName && f.Subject == "length" && slices.ContainsFunc(n.Devices, hasName)
	})
}

// findBadUse finds what check finds without a measurement: bonds and other traffic under the links
// of corosync, and MTUs that differ within a network.
func findBadUse(v *view.View, all []Host) problem.Problems {
	var ps problem.Findings
	surveys := map[string]*netcheck.Survey{}
	mtus := map[netip.Prefix]map[int][]string{}
	for k := range all {
		n := &all[k]
		surveys[n.Node] = &n.survey
		for d, address := range n.outerAddresses() {
			if address.IsSingleIP() { // it says nothing about who is on the same network
				continue
			}
			network := address.Masked()
			if mtus[network] == nil {
				mtus[network] = map[int][]string{}
			}
			mtus[network][d.MTU] = lists.AppendNew(mtus[network][d.MTU], n.Node)
		}
	}
	netcheck.CheckLinkDevices(&ps, v, surveys)
	for _, network := range slices.SortedFunc(maps.Keys(mtus), netip.Prefix.Compare) {
		netcheck.FindMTUs(&ps, problem.Error, "network "+network.String(), mtus[network])
	}
	return ps.Problems
}

// outerAddresses returns the addresses by which the node reaches other machines. A bridge without
// ports reaches none, so each node may have the same address there. The addresses in a VRF are a
// world of their own.
func (n *Host) outerAddresses() iter.Seq2[Device, netip.Prefix] {
	return func(yield func(Device, netip.Prefix) bool) {
		for _, d := range n.Devices {
			if len(d.Addresses) == 0 || n.isInnerDevice(d) {
				continue
			}
			for _, address := range d.Addresses {
				if !yield(d, address) {
					return
				}
			}
		}
	}
}

func (n *Host) isInnerDevice(d Device) bool {
	switch d.Kind {
	case "vrf":
		return true
	case "bridge":
		if !slices.ContainsFunc(n.Devices, func(p Device) bool { return p.Master == d.Name && !p.IsOfGuest() }) {
			return true
		}
	case "openvswitch": // Linux does not show its ports
		if n.survey.WithSources != nil {
			i := n.survey.WithSources.Interface(d.Name)
			return i != nil && i.Value("ovs-type") == "OVSBridge" && i.Value("ovs-ports") == ""
		}
	}
	master := n.FindDevice(d.Master)
	return d.Name == "lo" || master != nil && master.Kind == "vrf"
}

func (n *Host) finding(code ifupdown.Code, severity ifupdown.Severity, remedy howto.Remedy, format string, args ...any) Finding {
	found := ifupdown.Finding{Code: code, Severity: severity, Message: fmt.Sprintf(format, args...), Remedy: remedy.String()}
	return Finding{found, n.Node, remedy}
}

// findSharedAddresses finds addresses of the node that another node has. owners has the
// nodes of the addresses so far.
func (n *Host) findSharedAddresses(owners map[netip.Addr]string) []Finding {
	var found []Finding
	for d, p := range n.outerAddresses() {
		if other := owners[p.Addr()]; other != "" && other != n.Node {
			found = append(found, n.finding(ifupdown.CodeAddressTwice, ifupdown.Bad,
				howto.Step("Assign a different address to one of the nodes"),
				"%s: the address %s is also in use on node %s", d.Name, p.Addr(), other))
		}
		owners[p.Addr()] = n.Node
	}
	return found
}

// compareInterface compares an interface of the file with what the node has.
func (n *Host) compareInterface(i ifupdown.Interface) []Finding {
	var found []Finding
	device := n.FindDevice(i.Name)
	if device == nil && !i.Auto {
		return nil // it is not meant to run
	}
	for _, name := range i.NamedPorts() {
		switch port := n.FindDevice(name); {
		case port == nil:
			found = append(found, n.finding(ifupdown.CodePortMissing, ifupdown.Bad,
				howto.Step("Correct the port name. It may have changed after a hardware or kernel upgrade"), "%s: port %s does not exist",
				i.Name, name))
		case device != nil && device.Kind == "bond" && port.Master != device.Name:
			found = append(found, n.finding(ifupdown.Code(problem.CodeBondDegraded), ifupdown.Warning,
				howto.Step("Check the node's kernel log for messages about the port"),
				"bond %s is running without port %s", i.Name, name))
		}
	}
	isInUse := i.Auto || len(device.Addresses) > 0 // as after allow-hotplug
	for _, p := range globalAddresses(&i) {
		isIt := func(has netip.Prefix) bool { return has == p || has.Addr() == p.Addr() && i.Value("pointopoint") != "" }
		if isInUse && (device == nil || !slices.ContainsFunc(device.Addresses, isIt)) {
			found = append(found, n.finding(ifupdown.CodeNotActive, ifupdown.Warning,
				howto.Step("On the node, reload the network configuration and check for errors", howto.Shell("ifreload -a")),
				"%s: the address %s is configured but not active", i.Name, p))
		}
	}
	return found
}
