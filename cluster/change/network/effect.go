package network

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// nodeChange is the change of one node's network.
type nodeChange struct {
	*Host
	view       *view.Node
	file       *ifupdown.File            // the new one
	changed    []string                  // interfaces that are new, differ, or go
	touched    []string                  // those among them that are in use now
	hasRemoval bool                      // one of them goes
	gained     []deviceAddress           // new addresses by which the node reaches other machines
	movesTo    netip.Addr                // where SSH reaches the node afterwards; the zero Addr: where it does now
	taken      struct{ from, to string } // the interfaces between which --take moves the addresses
}

// prepare makes the new file of a node, and returns what is wrong with it. change edits it.
func (c *nodeChange) prepare(t task, change func(*nodeChange) error) problem.Problems {
	if err := c.makeFile(change); err != nil {
		if c.Manager != "" && t.byHand != nil {
			err = c.refuse(t.byHand(c), "%w", err)
		}
		return problem.Problems{c.asProblem(err)}
	}
	c.findChanged()
	c.findGained()
	c.findMove()
	for _, check := range []func() error{ // none of these can be accepted
		c.checkKnownKinds, c.checkLosses, c.checkIfupdown, c.checkLinkPorts, c.checkRunsAsWritten, c.checkTrialShowsAll,
		c.checkOtherAddresses, c.checkGuestVLANs,
	} {
		if err := check(); err != nil {
			return append(c.checkFaults(t, false), c.asProblem(err)) // a fault in the file may be the reason
		}
	}
	return c.checkFaults(t, true)
}

func (c *nodeChange) makeFile(change func(*nodeChange) error) error {
	if err := c.CheckSupported(); err != nil {
		return err
	}
	if c.File == nil {
		return c.refuse(howto.Step("Create the file and add the node's current network configuration"), "%s does not exist", node.InterfacesPath)
	}
	if c.file == nil {
		c.file = c.File.Clone()
	}
	return change(c)
}

// refuse returns an error with a remedy that may contain commands.
func (c *nodeChange) refuse(remedy howto.Remedy, format string, args ...any) error {
	return (&problem.NodeError{Node: c.Node, Code: problem.CodeNetwork, Err: fmt.Errorf(format, args...)}).With(remedy)
}

// asProblem returns why the node's network cannot be changed.
func (c *nodeChange) asProblem(err error) problem.Problem {
	refused, ok := errors.AsType[*problem.NodeError](err)
	if !ok {
		refused = &problem.NodeError{Node: c.Node, Code: problem.CodeNetwork, Err: err}
	}
	return problem.OfNode(c.Node, refused)
}

// refuseEdit refuses a change that the admin has to write into the file.
func (c *nodeChange) refuseEdit(format string, args ...any) error {
	command := howto.Tool("net", "apply", "FILE", "--node", c.Node)
	return c.refuse(howto.Step("Edit a copy of the interfaces file manually, then apply it", command), format, args...)
}

func (c *nodeChange) refuseForPending() error {
	remedy := howto.Join(applyPending(), howto.Or("Alternatively, delete that file to discard them"))
	return c.refuse(remedy, "there are pending network changes in %s", PendingPath)
}

func applyPending() howto.Remedy {
	return howto.Step("Apply the pending changes", howto.Tool("net", "apply"))
}

// enablesForwarding matches the commands that --routed adds. They interrupt nothing. Any other
// command may.
var enablesForwarding = regexp.MustCompile(`^echo 1 > /proc/sys/net/ipv4/(ip_forward|conf/\S+/proxy_arp)$`)

func withoutForwarding(i ifupdown.Interface) *ifupdown.Interface {
	i.Options = lists.Filter(i.Options, func(o ifupdown.Option) bool { return !enablesForwarding.MatchString(o.Value) })
	return &i
}

// findChanged finds the interfaces that differ between the old and the new file, and those
// among them that are in use.
func (c *nodeChange) findChanged() {
	was, is := c.read(c.File), c.read(c.file)
	noteUse := func(name string) {
		if slices.ContainsFunc(c.devicesOn(name), c.isInUse) && !slices.Contains(c.touched, name) {
			c.touched = append(c.touched, name)
		}
	}
	for _, i := range is.Interfaces() {
		old := was.Interface(i.Name)
		if old != nil && old.Equal(&i) {
			continue
		}
		c.changed = append(c.changed, i.Name)
		if old == nil || !withoutForwarding(*old).Equal(withoutForwarding(i)) {
			noteUse(i.Name)
		}
		for _, port := range i.Ports {
			if old == nil || !slices.Contains(old.Ports, port) {
				noteUse(port)
			}
		}
	}
	for _, i := range was.Interfaces() {
		if is.Interface(i.Name) == nil {
			c.changed = append(c.changed, i.Name)
			c.hasRemoval = true
			noteUse(i.Name)
		}
	}
}

func (c *nodeChange) isInUse(d *Device) bool {
	return len(d.Addresses) > 0 || d.Master != "" || len(c.guestsOn(d.Name)) > 0
}

// guestsOn returns the interfaces of guests that are ports of a bridge.
func (c *nodeChange) guestsOn(bridge string) []string {
	var names []string
	for _, d := range c.Devices {
		if d.Master == bridge && d.IsOfGuest() {
			names = append(names, d.Name)
		}
	}
	return names
}

// devicesOn returns a device, and those that are built on it: the bridge or bond that it is a
// port of, and VLANs.
func (c *nodeChange) devicesOn(name string) []*Device {
	d := c.FindDevice(name)
	if d == nil {
		return nil
	}
	all := []*Device{d}
	for i := 0; i < len(all); i++ {
		for k := range c.Devices {
			if o := &c.Devices[k]; (o.Name == all[i].Master || o.Parent == all[i].Name) && !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

// carriesLink reports whether a link of corosync goes over an interface.
func (c *nodeChange) carriesLink(name string, link int) bool {
	return slices.ContainsFunc(c.devicesOn(name), func(d *Device) bool {
		return slices.ContainsFunc(d.Addresses, func(p netip.Prefix) bool { return c.isLinkAddress(link, p.Addr()) })
	})
}

// isLinkInterrupted reports whether a link of corosync goes over an interface that the change touches.
func (c *nodeChange) isLinkInterrupted(link int) bool {
	return slices.ContainsFunc(c.touched, func(name string) bool { return c.carriesLink(name, link) })
}

// linksThatStay returns those links of corosync that the change does not interrupt.
func (c *nodeChange) linksThatStay(links []int) []int {
	return lists.Filter(links, func(link int) bool { return !c.isLinkInterrupted(link) })
}

// warnOfEffects warns of what the admin has to know about a change that is accepted.
func (c *nodeChange) warnOfEffects(ps *problem.Problems) {
	if c.movesTo.IsValid() {
		ps.AddNote(problem.Harmless("the admin has asked for the address, and the node keeps it only if clusterctl can log in there"),
			problem.CodeAddress, c.Node, howto.Step("Afterwards, update DNS, /etc/hosts and your SSH configuration"),
			"the node's SSH address will change from %s to %s", c.loginAddress(), c.movesTo)
	}
	for _, bond := range c.read(c.file).Interfaces() {
		mode := ifupdown.BondMode(bond.Value("bond-mode"))
		if bond.Kind != ifupdown.Bond || mode == "active-backup" || !slices.Contains(c.changed, bond.Name) {
			continue
		}
		for link := range view.MaxLink + 1 {
			if slices.ContainsFunc(bond.Ports, func(port string) bool { return c.carriesLink(port, link) }) {
				ps.AddNote(problem.Harmless("the admin has asked for the mode, and the node keeps it only if the link works"),
					problem.CodeBond, c.Node, howto.Say(netcheck.BondRemedy),
					"link %d will use bond %s in %s mode, which is not recommended for corosync", link, bond.Name, mode)
			}
		}
	}
}
