package network

import (
	"net/netip"
	"slices"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// A change answers only for the findings that it brings into a file.

// newFaults returns the faults of the new file that none of the earlier ones has.
func (c *nodeChange) newFaults(earlier ...*ifupdown.File) []ifupdown.Finding {
	faults := c.checkFile(c.file)
	for _, file := range earlier {
		known := map[faultKey]int{}
		for _, f := range c.checkFile(file) {
			known[c.keyOfFault(f)]++
		}
		faults = slices.DeleteFunc(faults, func(f ifupdown.Finding) bool {
			key := c.keyOfFault(f)
			known[key]--
			return known[key] >= 0
		})
	}
	return faults
}

// faultKey is what makes a fault the same one before and after a change. Its addresses and
// its line may differ.
type faultKey struct {
	code     ifupdown.Code
	severity ifupdown.Severity
	names    [2]string // the interface and the subject, in any order
}

func (c *nodeChange) keyOfFault(f ifupdown.Finding) faultKey {
	key := faultKey{f.Code, f.Severity, [2]string{f.Interface, f.Subject}}
	for i, name := range key.names {
		if name == c.taken.from { // its faults move with its addresses
			key.names[i] = c.taken.to
		}
	}
	slices.Sort(key.names[:])
	return key
}

// checkFaults returns the faults that the change brings into the file. Errors are harms if mayAccept is set, and else refusals.
func (c *nodeChange) checkFaults(t task, mayAccept bool) problem.Problems {
	earlier := []*ifupdown.File{c.File}
	if t.stage && c.Pending != nil { // its faults were accepted when it was staged
		earlier = append(earlier, c.Pending)
	}
	var ps problem.Problems
	for _, f := range c.newFaults(earlier...) {
		switch remedy := howto.Say(f.Remedy); {
		case f.Severity != ifupdown.Bad:
			ps.AddNote(problem.Harmless("a finding is an error unless the network works as the file says"),
				problem.CodeInterfaces, c.Node, remedy, "%s", f.Message)
		case mayAccept:
			ps.AddHarm(problem.Outage, problem.CodeInterfaces, []string{c.Node}, c.Node, remedy, "%s", f.Message)
		default:
			ps.Add(problem.CodeNetwork, c.Node, remedy, "%s", f.Message)
		}
	}
	return ps
}

// acceptFaults gives the consent that --force stands for: to errors in the interfaces file, and to nothing else.
func acceptFaults(p *node.Plan) { p.Accept(string(problem.CodeInterfaces)) }

// checkLinkPorts refuses a new port that a link of corosync needs for something else. The file has
// a finding for that too, but findings can be accepted.
func (c *nodeChange) checkLinkPorts() error {
	was, is := c.read(c.File), c.read(c.file)
	for _, name := range c.changed {
		master, old := is.Interface(name), was.Interface(name)
		if master == nil {
			continue
		}
		for _, port := range master.Ports {
			if old != nil && slices.Contains(old.Ports, port) {
				continue
			}
			for link := range view.MaxLink + 1 {
				if c.carriesLink(port, link) && c.hasOtherUse(is, port, name, link) {
					remedy := howto.Join(howto.Step("Use a different port"),
						howto.Or("Alternatively, use --take to move the address to the new interface, or --under to replace the ports of a bridge"))
					return c.refuse(remedy,
						"corosync link %d uses %s and would fail if that interface became a port of %s", link, port, name)
				}
			}
		}
	}
	return nil
}

// hasOtherUse reports whether a file gives a port of master the address of a link, or a second master.
func (c *nodeChange) hasOtherUse(file *reading, port, master string, link int) bool {
	isPort := func(name string) bool { return c.deviceName(name) == c.deviceName(port) }
	isOfLink := func(p netip.Prefix) bool { return c.isLinkAddress(link, p.Addr()) }
	return slices.ContainsFunc(file.Interfaces(), func(i ifupdown.Interface) bool {
		return i.Name != master && slices.ContainsFunc(i.Ports, isPort) ||
			isPort(i.Name) && slices.ContainsFunc(i.Addresses, isOfLink)
	})
}
