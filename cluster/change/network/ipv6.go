package network

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// IPv6State says whether a node has IPv6, and what uses it.
type IPv6State struct {
	IsMissing bool // the kernel has none, or was started with ipv6.disable=1
	IsOff     bool
	HasFile   bool
	File      string   // the text at IPv6Path
	Peers     []string // the other ends of its TCP connections over IPv6
}

// parseIPv6 reads a part of the output of script/network.sh.
func parseIPv6(r, sockets *node.Reader) IPv6State {
	setting := strings.TrimSpace(r.Optional("ipv6off", "read disable_ipv6", 1)) // a kernel without IPv6 has no such file
	s := IPv6State{IsMissing: setting == "", IsOff: setting != "0", HasFile: r.Has("ipv6file"), File: r.Optional("ipv6file", "read "+node.IPv6Path)}
	if s.IsMissing {
		return s
	}
	for words := range node.RowsOf(sockets.Text("ipv6used", "ss -6"), 4) {
		if a, err := netip.ParseAddr(node.HostOf(words[3])); err == nil && !a.Is4In6() && !a.IsLoopback() {
			s.Peers = append(s.Peers, words[3])
		}
	}
	return s
}

// IPv6Change is the request of net ipv6.
type IPv6Change struct {
	Off     bool
	Nodes   []string      // names or node ids; empty: all nodes
	Confirm time.Duration // how long a node waits for clusterctl before it returns to its old network
	Force   bool          // turn IPv6 off although the interfaces file configures it
}

// Check returns the errors that the request has whatever the cluster is like.
func (s IPv6Change) Check() error {
	var ps problem.Problems
	checkConfirm(&ps, s.Confirm)
	return ps.Err()
}

// PlanIPv6 plans to turn IPv6 on or off, now and at each start. It is turned off only if nothing
// uses it. So all nodes try that at once.
func PlanIPv6(s IPv6Change, v *view.View, networks []Host) (*node.Plan, error) {
	var ps problem.Problems
	p := v.NewPlan()
	forgetFloatingAddresses(p, v, networks)
	var trials []op.Trial
	for _, c := range chooseNetworks(v, &ps, task{command: "net ipv6", nodes: s.Nodes}, networks) {
		text, err := c.editIPv6(s.Off)
		if err != nil {
			ps = append(ps, c.asProblem(err))
			continue
		}
		if s.Off && text != c.IPv6.File {
			c.checkIPv6NotConfigured(&ps)
		}
		old, base := []byte(c.IPv6.File), node.Absent
		if c.IPv6.HasFile {
			base = node.Hash(old)
		}
		if text != c.IPv6.File {
			trials = append(trials, newTrial(p, c.Node, node.IPv6Path, base, old, []byte(text), s.Confirm))
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes, p.Quorum = ps, v.UnchangedQuorum(v.Conf.Config())
	if s.Force {
		acceptFaults(p)
	}
	if len(trials) > 0 {
		try, keep := trialSteps(v, 1, trials, s.Confirm)
		p.Steps = []node.Step{try, keep}
	}
	return p, nil
}

// ipv6Lines are the lines at IPv6Path that net ipv6 replaces.
var ipv6Lines = regexp.MustCompile(`(?m)^[ \t-]*net[./]ipv6[./]conf[./](all|default|lo)[./]disable_ipv6[ \t]*=.*\n?`)

// editIPv6 returns the text that the node is to have at IPv6Path.
func (c *nodeChange) editIPv6(off bool) (string, error) {
	if err := c.CheckSupported(); err != nil {
		return "", err
	}
	now := c.IPv6
	text := ipv6Lines.ReplaceAllString(now.File, "")
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	value := map[bool]string{false: "0", true: "1"}[off]
	text += "net.ipv6.conf.all.disable_ipv6 = " + value + "\nnet.ipv6.conf.default.disable_ipv6 = " + value + "\n" // start_sysctl reads these
	switch {
	case now.IsMissing && !off:
		return "", c.refuse(howto.Step("Remove ipv6.disable=1 from the kernel command line and reboot the node"),
			"IPv6 is not available in the running kernel")
	case now.IsMissing, !off && !now.IsOff && !now.HasFile:
		return now.File, nil
	case text == now.File && now.IsOff != off:
		remedy := howto.Step("Find out what is overriding the disable_ipv6 setting, then reapply the file on the node",
			howto.Shell("sysctl -p "+node.IPv6Path))
		return "", c.refuse(remedy, "%s already contains this setting, but it has been overridden at runtime", node.IPv6Path)
	case off && text != now.File:
		return text, c.checkIPv6Unused()
	}
	return text, nil
}

// checkIPv6NotConfigured adds a harm for each interface to which the file gives an IPv6 address.
func (c *nodeChange) checkIPv6NotConfigured(ps *problem.Problems) {
	if c.survey.WithSources == nil {
		return
	}
	remedy := howto.Step("Remove the IPv6 address first. With IPv6 disabled, it cannot be assigned at the next boot")
	for _, i := range c.survey.WithSources.Interfaces() {
		if i.IsDynamic(true) || slices.ContainsFunc(i.Addresses, func(p netip.Prefix) bool { return p.Addr().Is6() }) {
			ps.AddHarm(problem.Outage, problem.CodeInterfaces, []string{c.Node}, c.Node, remedy,
				"%s has an IPv6 address in %s", i.Name, node.InterfacesPath)
		}
	}
}

// checkIPv6Unused refuses to turn IPv6 off while the node uses it.
func (c *nodeChange) checkIPv6Unused() error {
	for _, d := range c.Devices {
		for _, p := range d.Addresses {
			if err := c.checkAddressUnused(p.Addr()); err != nil && p.Addr().Is6() {
				return err
			}
		}
	}
	if len(c.IPv6.Peers) > 0 {
		return c.refuse(howto.Step("Switch these connections to IPv4 first. To list them, run this on the node", howto.Shell("ss -6 -tp")),
			"the node has open IPv6 connections to %s", text.ShortList(c.IPv6.Peers))
	}
	return nil
}
