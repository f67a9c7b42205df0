package planner

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// Present reports whether the cluster exists already and is as asked. If it
// exists but is different, the result is false, with Problems. If it does not
// exist, the result is false, without Problems.
func (s CreateSpec) Present(facts []*node.Facts) (bool, problem.Problems) {
	at := slices.IndexFunc(facts, func(f *node.Facts) bool {
		own, _ := ClusterOf(f)
		return own == s.Name
	})
	if at < 0 {
		return false, nil
	}

	ps := splitbrain.Find(view.FromFacts(facts))
	s.checkSameCluster(&ps, facts, facts[at])
	if len(ps) == 0 {
		s.checkSameConf(&ps, facts, facts[at])
	}
	return len(ps) == 0, ps
}

// checkSameCluster checks that all nodes have the same corosync.conf as the first one that is
// in the cluster, and have quorum.
func (s CreateSpec) checkSameCluster(ps *problem.Problems, facts []*node.Facts, first *node.Facts) {
	differs := func(name string, remedy howto.Remedy, format string, args ...any) {
		ps.Add(problem.CodeDifferent, name, remedy, format, args...)
	}
	files := view.FileJudge{Cluster: s.Name, Hash: view.FileID(first)}
	for _, f := range facts {
		switch files.Verdict(f) {
		case view.FileMissing, view.FileDefault, view.FileForeign:
			differs(f.Node, howto.Step("Add the node to the cluster", howto.Tool("-H", first.Node, "add", f.Node)),
				"cluster %s already exists, but does not include this node", s.Name)
		case view.FileInvalid:
			differs(f.Node, howto.Step("Fix the error in corosync.conf"), "%v", f.Conf.Err)
		case view.FileDiffers:
			differs(f.Node, howToSeeStatus(), "corosync.conf differs from the copy on %s", first.Node)
		default: // it has the same file
			noAnswer := f.NoAnswer()
			isQuorate := f.Runtime != nil && f.Runtime.Quorum.Quorate
			switch {
			case !s.NoStart && noAnswer != nil:
				*ps = append(*ps, *noAnswer)
			case !s.NoStart && !isQuorate:
				differs(f.Node, howToSeeStatus(), "corosync is not running or has no quorum")
			case s.Pacemaker && !f.Units["pacemaker"].Running():
				differs(f.Node, howToSeeStatus(), "Pacemaker is not running")
			}
		}
	}
}

// checkSameConf checks that the cluster has the nodes and the settings that were asked for.
func (s CreateSpec) checkSameConf(ps *problem.Problems, facts []*node.Facts, first *node.Facts) {
	differs := func(name string, remedy howto.Remedy, format string, args ...any) {
		ps.Add(problem.CodeDifferent, name, remedy, format, args...)
	}
	have := first.Conf.File.ConfigIn(node.OldestRelease(facts))
	var none problem.Problems
	s = s.forCorosyncOf(&none, facts)
	want := s.placeNodes(&none, facts)
	isRequested := map[int]bool{} // by position in the nodelist
	for i, n := range s.Nodes {
		j := slices.IndexFunc(have.Nodes, func(h corosyncconf.Node) bool {
			return node.SameHost(h.Name, n.Name) || h.Name == "" && slices.Contains(view.AddressTexts(facts[i]), hosts.Key(h.Addrs[0]))
		})
		isRequested[j] = true
		if j < 0 {
			differs(n.Name, howto.Step("Add the node to the cluster", howto.Tool("-H", first.Node, "add", n.Name)),
				"not in the nodelist of the existing cluster")
			continue
		}
		checkSameEntry(n, ps, have.Nodes[j])

		addrs := have.Nodes[j].Addrs
		asksForLinks := len(n.Links)+len(s.Links) > 0
		if asksForLinks && !maps.Equal(want[i].Addrs, addrs) {
			differs(n.Name, howto.None, "the node is configured with %s, but %s was requested", addrList(addrs), addrList(want[i].Addrs))
		}
	}

	for j, h := range have.Nodes {
		if !isRequested[j] && !s.MayHaveGrown {
			differs(h.Label(), howto.Step("List all of the cluster's nodes in the command"),
				"the node is in the existing cluster, but was not listed in the request")
		}
	}

	s.checkSameTotem(ps, have.Totem)
	s.checkSameChoices(ps, have)
}

// checkSameChoices compares the settings that count only if the request has chosen a value.
func (s CreateSpec) checkSameChoices(ps *problem.Problems, have corosyncconf.Config) {
	differs := func(format string, args ...any) { ps.Add(problem.CodeDifferent, "", howto.None, format, args...) }

	mode := cmp.Or(have.Totem.LinkMode, "passive")
	wantedMode := cmp.Or(s.LinkMode, "passive")
	isModeChosen := s.IsLinkModeSet || wantedMode != "passive"
	if isModeChosen && mode != wantedMode {
		differs("the existing cluster uses link mode %s, but %s was requested", mode, wantedMode)
	}
	if s.TwoNode == "yes" && !have.Quorum.TwoNode || s.TwoNode == "no" && have.Quorum.TwoNode {
		differs("the two_node setting of the existing cluster does not match --two-node %s", s.TwoNode)
	}

	priorities := map[int]int{}
	for _, i := range have.Interfaces {
		priorities[i.Number] = i.Priority
	}

	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		if is, want := max(priorities[link], 1), max(s.Priorities[link], 1); is != want {
			differs("link %d has priority %d in the existing cluster, but %d was requested", link, is, want)
		}
	}
}

// checkSameTotem refuses a request for other settings than the cluster has.
func (s CreateSpec) checkSameTotem(ps *problem.Problems, have corosyncconf.Totem) {
	differs := func(format string, args ...any) { ps.Add(problem.CodeDifferent, "", howto.None, format, args...) }
	if have.Transport != s.Transport {
		differs("the existing cluster uses transport %s, but %s was requested", have.Transport, s.Transport)
	}
	if have.RRPMode != s.RRPMode {
		differs("the existing cluster uses rrp_mode %q, but %q was requested", have.RRPMode, s.RRPMode)
	}

	cipher, hash := have.Crypto()
	if cipher != s.CryptoCipher || hash != s.CryptoHash {
		differs("the existing cluster uses %s/%s for encryption, but %s/%s was requested", cipher, hash, s.CryptoCipher, s.CryptoHash)
	}
	if s.Token != 0 && have.Token != s.Token {
		differs("the existing cluster has a token timeout of %d ms, but %d ms was requested", have.Token, s.Token)
	}
	if s.TokenCoefficient != nil && have.TokenCoefficient != *s.TokenCoefficient {
		differs("the existing cluster has a token coefficient of %d ms, but %d ms was requested", have.TokenCoefficient, *s.TokenCoefficient)
	}
}

func addrList(addrs map[int]string) string {
	var parts []string
	for _, link := range slices.Sorted(maps.Keys(addrs)) {
		parts = append(parts, fmt.Sprintf("link%d=%s", link, addrs[link]))
	}
	return strings.Join(parts, " ")
}

// Present reports whether the cluster already has the nodes as asked: listed,
// members, and with their votes. missing lists the nodes that it does not have.
// ps reports the nodes that it has, but not as asked.
func (s AddSpec) Present(v *view.View) (missing []machine.NodeSpec, ps problem.Problems) {
	for _, asked := range s.Nodes {
		n := v.ListedNode(cmp.Or(asked.NodeName, asked.Name))
		if n == nil || machine.IsUnnamed(asked) || isLocalNamesake(asked, n) || mayReturn(n, v) {
			missing = append(missing, asked)
			continue
		}
		checkSameEntry(asked, &ps, *n.Conf)
		checkSameLinks(asked, &ps, s.Links, n)
		checkMembership(n, &ps, v, asked)
	}
	return missing, ps
}

// isLocalNamesake reports whether this machine was given by one of its addresses, and only shares its name with a node.
func isLocalNamesake(asked machine.NodeSpec, listed *view.Node) bool {
	address, isIP := machine.TypedIP(asked)
	if !isIP || asked.SSH != "" || listed.Facts == nil {
		return false
	}
	return !slices.ContainsFunc(listed.Facts.Addrs, func(p netip.Prefix) bool { return p.Addr() == address })
}

// checkSameEntry refuses a request for another node id or other votes than the
// node's entry has.
func checkSameEntry(n machine.NodeSpec, ps *problem.Problems, entry corosyncconf.Node) {
	differs := func(format string, args ...any) {
		ps.Add(problem.CodeDifferent, n.Name, howto.Step("Specify the node's current value, or omit the option"), format, args...)
	}
	if n.ID != 0 && n.ID != entry.ID {
		differs("the node already has id %d, but %d was requested", entry.ID, n.ID)
	}
	if n.Votes != nil && *n.Votes != entry.Votes {
		differs("the node already has %s, but the request specifies %d", problem.CountOf(entry.Votes, "vote"), *n.Votes)
	}
}

// checkSameLinks refuses a request for other addresses than the node has. links are the
// networks that were asked for.
func checkSameLinks(n machine.NodeSpec, ps *problem.Problems, links []machine.LinkSpec, listed *view.Node) {
	differs := func(format string, args ...any) {
		ps.Add(problem.CodeDifferent, n.Name, howto.Step("Specify the node's current value, or omit the option"), format, args...)
	}
	have := listed.Conf.Addrs
	for _, link := range slices.Sorted(maps.Keys(n.Links)) {
		if hosts.Key(n.Links[link]) != hosts.Key(have[link]) {
			differs("link %d already uses address %s, but %s was requested", link, have[link], n.Links[link])
		}
	}

	for _, l := range links {
		switch {
		case l.Interface != "":
			isRing := func(a netip.Addr) bool { return listed.Facts.IsRingAddress(have[l.Number], a) }
			_, isOverridden := n.Links[l.Number]
			if !isOverridden && listed.Facts != nil && !slices.ContainsFunc(machine.OnLink(listed.Facts, l), isRing) {
				differs("link %d already uses address %s, which is not on interface %s", l.Number, have[l.Number], l.Interface)
			}
		case !isInNetwork(listed, have[l.Number], l.Network):
			differs("link %d already uses address %s, which is not in network %s", l.Number, have[l.Number], l.Network)
		}
	}
}

// isInNetwork reports whether a ring address of the node, which may be a name, is in the
// network.
func isInNetwork(n *view.Node, ring string, network netip.Prefix) bool {
	if n.Facts == nil {
		a, err := netip.ParseAddr(ring)
		return err == nil && network.Contains(a)
	}
	return slices.ContainsFunc(n.Facts.Addrs, func(p netip.Prefix) bool {
		return network.Contains(p.Addr()) && n.Facts.IsRingAddress(ring, p.Addr())
	})
}

// checkMembership checks that a listed node is a member of its cluster. It may
// have been reinstalled, another machine may have its name, or an operation may
// still be adding it.
func checkMembership(n *view.Node, ps *problem.Problems, v *view.View, asked machine.NodeSpec) {
	if n.Facts == nil {
		*ps = append(*ps, problem.OfNode(n.Name, n.Err))
		return
	}

	var busy problem.Problems
	advice.CheckIdle(&busy, n.Facts, n.Name)
	if len(busy) > 0 {
		*ps = append(*ps, busy...)
		return
	}

	var differs problem.Problems
	advice.NewFileChecker(v).Check(&differs, n)
	if len(differs) > 0 {
		differs[0].Code = problem.CodeDifferent
		*ps = append(*ps, differs...)
		return
	}

	isMember := slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool {
		return p.IsQuorate() && slices.Contains(p.IDs, n.Conf.ID) && slices.Contains(p.Seen, n)
	})
	switch {
	case !view.IsActive(n):
		ps.Add(problem.CodeDifferent, n.Name, howto.Step("Start the node", howto.Tool("start", n.Name)),
			"already in the cluster, but corosync is not running")
	case !isMember:
		ps.Add(problem.CodeDifferent, n.Name, howToSeeStatus(),
			"already in the cluster, but not in the quorate partition")
	case n.Conf.Votes == 0 && asked.Votes == nil:
		ps.Add(problem.CodeDifferent, n.Name, howto.Step("If this is intended, specify votes=0 for the node"),
			"already in the cluster, but has no vote")
	}
}
