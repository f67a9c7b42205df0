package planner

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/assess/netcheck"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// Names returns the names that the nodes have to resolve before Create.
func (s CreateSpec) Names() []string {
	names := map[string]bool{}
	for _, n := range s.Nodes {
		_, isIP := machine.TypedIP(n)
		if !isIP && len(n.Links)+len(s.Links) == 0 {
			names[machine.TypedHost(n)] = true
		}
		for _, addr := range n.Links {
			if _, err := netip.ParseAddr(addr); err != nil {
				names[addr] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// Check returns the mistakes in the request that can be found without asking a
// node.
func (s CreateSpec) Check() problem.Problems {
	var ps problem.Problems
	if !machine.IsClusterName(s.Name) {
		remedy := "use letters, digits, '-', '_' and '.', at most 63, starting with a letter or digit"
		if machine.IsAddress(s.Name) {
			remedy = "put the cluster's name before the nodes; " + remedy
		}
		ps.Add(problem.CodeBadName, "", remedy, "%q is not a cluster name", s.Name)
	}

	s.checkChoices(&ps)
	s.checkOptions(&ps)

	votes := 0
	for _, n := range s.Nodes {
		votes += requestedVotes(n)
	}

	if len(s.Nodes) > 0 && votes == 0 {
		ps.Add(problem.CodeBadVotes, "", "leave at least one node its vote",
			"no node has a vote: the cluster could never be quorate")
	}
	return ps
}

// checkChoices checks the options that take one of a fixed set of values.
func (s CreateSpec) checkChoices(ps *problem.Problems) {
	oneOf := func(option, value string, allowed ...string) {
		if !slices.Contains(allowed, value) {
			ps.Add(problem.CodeBadOption, "", "use "+problem.OrList(allowed), "--%s %s: no such value", option, value)
		}
	}

	if s.Transport != "" {
		oneOf("transport", s.Transport, "knet", "udpu", "udp")
	}
	if s.RRPMode != "" {
		oneOf("rrp-mode", s.RRPMode, "passive", "active", "none")
	}

	oneOf("link-mode", s.LinkMode, "passive", "active", "rr")
	oneOf("two-node", s.TwoNode, "auto", "yes", "no")
	oneOf("crypto-cipher", s.CryptoCipher, "none", "aes256", "aes192", "aes128")
	oneOf("crypto-hash", s.CryptoHash, "none", "md5", "sha1", "sha256", "sha384", "sha512")
}

// checkOptions checks the ranges of numbers, and options that exclude each other.
func (s CreateSpec) checkOptions(ps *problem.Problems) {
	if s.CryptoCipher != "none" && s.CryptoHash == "none" {
		ps.Add(problem.CodeBadOption, "", "choose a hash, for example sha256, or --crypto-cipher none",
			"--crypto-hash none: encryption needs a hash")
	}
	if s.Token != 0 && s.Token < 30 {
		ps.Add(problem.CodeBadOption, "", "corosync takes 30 ms and more; 3000 is its default",
			"--token %d: too short", s.Token)
	}
	if c := s.TokenCoefficient; c != nil && (*c < 0 || *c > math.MaxInt32) {
		ps.Add(problem.CodeBadOption, "", "give milliseconds, as in 125", "--token-coefficient %d: out of range", *c)
	}
	if s.Pacemaker && s.NoStart {
		ps.Add(problem.CodeBadOption, "", "leave one of them out",
			"--pacemaker starts Pacemaker, and --no-start starts nothing")
	}
	if s.TwoNode == "yes" && len(s.Nodes) != 2 {
		ps.Add(problem.CodeBadOption, "", "leave it to --two-node auto",
			"--two-node yes: the cluster has %s, not 2", problem.CountOf(len(s.Nodes), "node"))
	}

	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		prio := s.Priorities[link]
		if prio < 0 || prio > 255 {
			ps.Add(problem.CodeBadLink, "", "use 0 to 255; a higher number is preferred",
				"link %d: priority %d is not within 0..255", link, prio)
		}
	}
}

// Founding returns what create would make of the machines of a network check.
func Founding(check netcheck.Spec, facts []*node.Facts) netcheck.Founding {
	request := CreateSpec{
		Nodes:        check.Nodes,
		Links:        check.Links,
		Transport:    check.Transport,
		LinkMode:     "passive",
		CryptoCipher: "aes256",
		CryptoHash:   "sha256",
	}
	var ps problem.Problems
	request, nodes := CheckFounders(request, &ps, facts)
	return netcheck.Founding{
		Nodes:     nodes,
		Transport: request.Transport,
		HasNames:  len(request.Names()) > 0,
		Problems:  ps,
	}
}

// CheckFounders checks that the nodes can become the cluster that was asked for.
// It returns the request with its defaults filled in, and the entries of the
// new nodelist.
func CheckFounders(s CreateSpec, ps *problem.Problems, facts []*node.Facts) (CreateSpec, []corosyncconf.Node) {
	s = s.forCorosyncOf(ps, facts)
	s.Wait = s.Wait || s.Pacemaker
	for i, f := range facts {
		checkNewNode(ps, f, s.Nodes[i].Name)
		s.checkFree(ps, f)
		if s.Pacemaker {
			pacemaker.CheckFounder(ps, f)
		}
	}

	companion.CheckJoin(ps, s.joining(facts))
	machine.CheckSideBySide(ps, facts)
	machine.CheckBuild(ps, facts, s.Transport, s.isEncrypted())
	return s, s.placeNodes(ps, facts)
}

func (s CreateSpec) joining(facts []*node.Facts) *view.Joining {
	j := view.NewJoining(nil, facts)
	j.KeepsGuests = s.KeepGuests
	return j
}

// forCorosyncOf fills in what depends on the nodes' release of corosync, and
// refuses options that this release does not support. Corosync 2 has no knet.
// Its other transports can have two rings, and can encrypt. In corosync 3 those
// transports have one link and cannot encrypt.
func (s CreateSpec) forCorosyncOf(ps *problem.Problems, facts []*node.Facts) CreateSpec {
	if node.OldestRelease(facts) == corosyncconf.V24 {
		return s.forCorosync2(ps)
	}
	return s.forCorosync3(ps)
}

func (s CreateSpec) forCorosync3(ps *problem.Problems) CreateSpec {
	s.Transport = cmp.Or(s.Transport, "knet")
	if s.RRPMode != "" {
		ps.Add(problem.CodeVersion, "", "with corosync 3 several links are used as --link-mode says",
			"--rrp-mode is for corosync 2")
	}
	if s.Transport == "knet" {
		return s
	}

	s.CryptoCipher = "none"
	s.CryptoHash = "none"
	for _, link := range s.linkNumbers() {
		if link != 0 {
			ps.Add(problem.CodeVersion, "", "use --transport knet for several links",
				"link %d: corosync 3 has one link, number 0, with transport %s", link, s.Transport)
		}
	}
	return s
}

func (s CreateSpec) forCorosync2(ps *problem.Problems) CreateSpec {
	refuse := func(remedy, format string, args ...any) { ps.Add(problem.CodeVersion, "", remedy, format, args...) }

	s.Transport = cmp.Or(s.Transport, "udpu")
	if s.Transport == "knet" {
		refuse("leave out --transport, or use udpu or udp", "--transport knet: corosync 2 does not have it")
	}
	if s.LinkMode != "passive" || len(s.Priorities) > 0 {
		refuse("use --rrp-mode", "--link-mode and link priorities are for corosync 3")
	}

	links := s.linkNumbers()
	for _, link := range links {
		if link > 1 {
			refuse("use links 0 and 1", "link %d: corosync 2 has two links, its rings 0 and 1", link)
		}
	}

	switch {
	case len(links) < 2:
		s.RRPMode = cmp.Or(s.RRPMode, "none")
	case s.RRPMode == "none":
		refuse("use --rrp-mode passive", "--rrp-mode none: two rings need passive or active")
	case s.RRPMode == "active":
		ps.Warn(problem.CodeVersion, "", "use --rrp-mode passive",
			"--rrp-mode active is not supported by corosync's authors")
	}

	s.RRPMode = cmp.Or(s.RRPMode, "passive")
	return s
}

// linkNumbers returns the links that the request mentions, in order.
func (s CreateSpec) linkNumbers() []int {
	var numbers []int
	for _, link := range s.Links {
		numbers = append(numbers, link.Number)
	}
	for _, n := range s.Nodes {
		numbers = slices.AppendSeq(numbers, maps.Keys(n.Links))
	}
	return lists.SortedSet(numbers)
}

// adaptToPVE makes corosync.conf as pvecm writes it, if the nodes have Proxmox VE.
func (s *CreateSpec) adaptToPVE(ps *problem.Problems, facts []*node.Facts) {
	if len(facts) == 0 || facts[0].PVE == nil {
		return
	}
	s.isLikePvecm = true
	// With corosync's default, the token timeout of more than 30 nodes is so long that HA's watchdogs may fire.
	s.TokenCoefficient = cmp.Or(s.TokenCoefficient, new(pve.TokenCoefficient))
	if s.NoStart {
		ps.Add(problem.CodeBadOption, "", "leave it out",
			"--no-start: pmxcfs takes the configuration over only when corosync runs")
	}
}

func warnOfMulticast(ps *problem.Problems, name string) {
	ps.Warn(problem.CodeMulticastName, "", "make sure that no cluster in its networks has that name",
		"with multicast the name %s stands for the address at which the nodes hear each other: another cluster of that name would be heard, too",
		name)
}

// checkFree checks that a node is in no cluster yet.
func (s CreateSpec) checkFree(ps *problem.Problems, f *node.Facts) {
	own, live := ClusterOf(f)
	hasSameName := own != "" && own == s.Name
	if hasSameName && (live > 0 || !s.Force) {
		ps.Add(problem.CodeExists, f.Node,
			"choose another name; --if-missing accepts a cluster that is as asked; --force sets the files of one that does not run aside",
			"cluster %s exists already: %s", own, node.ConfPath)
		return
	}
	checkUnused(ps, f, "", s.Force, s.isEncrypted())
}

// ClusterOf returns the name of the cluster whose configuration a node has, and
// the number of other nodes that it runs with. The name is "" if the node has
// no configuration, or the default one.
func ClusterOf(f *node.Facts) (own string, live int) {
	if !f.Conf.IsOfCluster() {
		return "", 0
	}

	live = machine.LiveWith(f)
	isQuorateAlone := live == 0 && f.Runtime != nil && f.Runtime.Quorum.Quorate
	if isQuorateAlone && len(f.Conf.ParsedConfig().Nodes) > 1 {
		live = len(f.Conf.ParsedConfig().Nodes) - 1 // the offline nodes count too
	}
	return f.Conf.ClusterName(), live
}

// checkUnused refuses a node that has the files of a cluster. With force it
// only warns that the files are set aside, unless the node runs as a member.
// ours is the name of the cluster that the node joins, or "" if that is a new
// one. keyed reports whether an old key matters.
func checkUnused(ps *problem.Problems, f *node.Facts, ours string, force, keyed bool) {
	own, live := ClusterOf(f)
	switch {
	case f.Conf.Exists && f.Conf.IsDefault():
		ps.Warn(problem.CodeOtherCluster, f.Node, "", "the default corosync.conf is set aside as corosync.conf.bak")
	case !f.Conf.Exists:
	case live > 0:
		ps.Add(problem.CodeLiveMember, f.Node, "remove it from that cluster first",
			"it is running as a member of cluster %s with %s", own, problem.CountOf(live, "other node"))
	case force:
		ps.Warn(problem.CodeOtherCluster, f.Node, "",
			"the configuration of cluster %s is set aside as %s.bak", own, node.ConfPath)
	case own == ours:
		ps.Add(problem.CodeOtherCluster, f.Node, "--force sets its old files aside",
			"it has a %s of cluster %s already, whose list it is not on", node.ConfPath, own)
	default:
		ps.Add(problem.CodeOtherCluster, f.Node, "remove it from that cluster first; --force sets its old files aside",
			"%s is that of another cluster, %s", node.ConfPath, own)
	}

	if !f.Key.Exists || !keyed {
		return
	}

	switch {
	case force:
		ps.Warn(problem.CodeKeyExists, f.Node, "", "the old key is set aside as %s.bak", node.KeyPath)
	case own == "":
		ps.Add(problem.CodeKeyExists, f.Node, "--force sets it aside",
			"there is a cluster key already: %s", node.KeyPath)
	}
}

// placeNodes gives every node its id, votes and addresses.
func (s CreateSpec) placeNodes(ps *problem.Problems, facts []*node.Facts) []corosyncconf.Node {
	requested := map[uint32]bool{}
	for _, n := range s.Nodes {
		requested[n.ID] = true
	}

	lastID := uint32(0)
	nodes := make([]corosyncconf.Node, len(s.Nodes))
	for i, n := range s.Nodes {
		id := n.ID
		if id == 0 {
			lastID++
			for requested[lastID] {
				lastID++
			}
			id = lastID
		}

		addrs := machine.PickAddresses(n, ps, s.Links, facts[i], facts)
		nodes[i] = corosyncconf.Node{Index: i, Name: n.Name, ID: id, Votes: requestedVotes(n), Addrs: addrs}
	}

	machine.CheckEvenLinks(ps, nodes)
	machine.CheckMTUs(ps, nodes, nil, facts)
	return nodes
}
