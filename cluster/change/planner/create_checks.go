package planner

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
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
		remedy := howto.Step("Use up to 63 letters, digits, '-', '_' and '.', starting with a letter or digit")
		if machine.IsAddress(s.Name) {
			remedy = howto.Join(howto.Step("Specify the cluster name before the nodes"), remedy)
		}
		ps.Add(problem.CodeBadName, "", remedy, "invalid cluster name %q", s.Name)
	}

	s.checkChoices(&ps)
	s.checkOptions(&ps)

	votes := 0
	for _, n := range s.Nodes {
		votes += requestedVotes(n)
	}

	if len(s.Nodes) > 0 && votes == 0 {
		ps.Add(problem.CodeBadVotes, "", howto.Step("Give at least one node a vote"),
			"no node has a vote, so the cluster could never be quorate")
	}
	return ps
}

// checkChoices checks the options that take one of a fixed set of values.
func (s CreateSpec) checkChoices(ps *problem.Problems) {
	oneOf := func(option, value string, allowed ...string) {
		if !slices.Contains(allowed, value) {
			ps.Add(problem.CodeBadOption, "", howto.Say("Use "+problem.OrList(allowed)+"."), "invalid value %q for --%s", value, option)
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

// checkCanEncrypt refuses to drop the encryption that the request asks for, by default or explicitly.
func (s CreateSpec) checkCanEncrypt(ps *problem.Problems, facts []*node.Facts) {
	if node.OldestRelease(facts) == corosyncconf.V24 || cmp.Or(s.Transport, "knet") == "knet" || s.CryptoCipher == "none" {
		return
	}
	ps.Add(problem.CodeVersion, "", howto.Join(
		howto.Step("Use the knet transport"),
		howto.Or("To run without encryption, add --crypto-cipher none, or set totem.secauth to off in a cluster file")),
		"corosync 3 can neither encrypt nor authenticate its traffic with transport %s", s.Transport)
}

// checkOptions checks the ranges of numbers, and options that exclude each other.
func (s CreateSpec) checkOptions(ps *problem.Problems) {
	if s.CryptoCipher != "none" && s.CryptoHash == "none" {
		ps.Add(problem.CodeBadOption, "", howto.Step("Choose a hash such as sha256, or use --crypto-cipher none to disable encryption"),
			"--crypto-hash none cannot be used with encryption")
	}
	if s.Token != 0 && s.Token < 30 {
		ps.Add(problem.CodeBadOption, "",
			howto.Step("Use at least 30 ms (the default is 3000 ms since corosync 3.1, and 1000 ms in earlier versions)"),
			"--token %d is too short", s.Token)
	}
	if c := s.TokenCoefficient; c != nil && (*c < 0 || *c > math.MaxInt32) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify a value in milliseconds, for example 125"),
			"--token-coefficient %d is out of range", *c)
	}
	if s.Pacemaker && s.NoStart {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit one of the two options"),
			"--pacemaker and --no-start cannot be used together")
	}
	if s.TwoNode == "yes" && len(s.Nodes) != 2 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Use --two-node auto instead"),
			"--two-node yes requires exactly 2 nodes, but the cluster would have %s", problem.CountOf(len(s.Nodes), "node"))
	}

	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		prio := s.Priorities[link]
		if prio < 0 || prio > 255 {
			ps.Add(problem.CodeBadLink, "", howto.Step("Use a priority from 0 to 255 (the link with the highest priority is preferred)"),
				"link %d: priority %d is out of range", link, prio)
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
	join := s.joining(facts)
	for i, f := range facts {
		machine.CheckName(ps, s.Nodes[i], f, nil)
		checkNewNode(ps, f, s.Nodes[i].Name, join)
		if !join.Dissolves(f) {
			s.checkFree(ps, f)
		}
		if s.Pacemaker {
			pacemaker.CheckFounder(ps, f)
		}
	}

	s.Databases.FindConflicts(join)
	companion.CheckJoin(ps, join)
	machine.CheckSideBySide(ps, facts)
	machine.CheckBuild(ps, facts, s.Transport, s.isEncrypted())
	return s, s.placeNodes(ps, facts)
}

func (s CreateSpec) joining(facts []*node.Facts) *view.Joining {
	j := view.NewJoining(nil, facts)
	j.KeepsGuests = s.KeepGuests
	j.GuestIDs = s.GuestIDs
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
		ps.Add(problem.CodeVersion, "", howto.Step("With corosync 3, use --link-mode to control how multiple links are used"),
			"--rrp-mode is only supported by corosync 2")
	}
	if s.Transport == "knet" {
		return s
	}

	s.CryptoCipher = "none"
	s.CryptoHash = "none"
	for _, link := range s.linkNumbers() {
		if link != 0 {
			ps.Add(problem.CodeVersion, "", howto.Step("Use --transport knet if you need multiple links"),
				"cannot use link %d: corosync 3 supports only link 0 with transport %s", link, s.Transport)
		}
	}
	return s
}

func (s CreateSpec) forCorosync2(ps *problem.Problems) CreateSpec {
	refuse := func(remedy, format string, args ...any) {
		ps.Add(problem.CodeVersion, "", howto.Say(remedy), format, args...)
	}

	s.Transport = cmp.Or(s.Transport, "udpu")
	if s.Transport == "knet" {
		refuse("Omit --transport to use the default, or choose udpu or udp.", "--transport knet is not supported by corosync 2")
	}
	if s.LinkMode != "passive" || len(s.Priorities) > 0 {
		refuse("Use --rrp-mode instead.", "--link-mode and link priorities require corosync 3")
	}

	links := s.linkNumbers()
	for _, link := range links {
		if link > 1 {
			refuse("Use link 0 or 1.", "cannot use link %d: corosync 2 supports only rings 0 and 1", link)
		}
	}

	switch {
	case len(links) < 2:
		s.RRPMode = cmp.Or(s.RRPMode, "none")
	case s.RRPMode == "none":
		refuse("Use --rrp-mode passive instead.", "--rrp-mode none cannot be used with two rings, which require passive or active mode")
	case s.RRPMode == "active":
		ps.AddNote(problem.Harmless("the admin has asked for this mode by name, and corosync 2 runs with it"),
			problem.CodeVersion, "", howto.Step("Use --rrp-mode passive instead"),
			"--rrp-mode active is not supported by the corosync project")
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
	s.TokenCoefficient = cmp.Or(s.TokenCoefficient, new(ha.TokenCoefficient))
	if s.NoStart {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit --no-start"),
			"--no-start is not supported on Proxmox VE: pmxcfs needs corosync running to import the configuration")
	}
}

func warnOfMulticast(ps *problem.Problems, name string) {
	ps.AddNote(problem.Harmless("the admin has chosen multicast and the name, and no such cluster is known"),
		problem.CodeMulticastName, "", howto.Step("Make sure that no other cluster on the same networks has this name"),
		"the multicast address is derived from the cluster name, so another cluster named %s would interfere with this one",
		name)
}

// checkFree checks that a node is in no cluster yet.
func (s CreateSpec) checkFree(ps *problem.Problems, f *node.Facts) {
	own, live := ClusterOf(f)
	hasSameName := own != "" && own == s.Name
	if hasSameName && (live > 0 || !s.Force) {
		remedy := howto.Join(
			howto.Step("Use --if-missing to accept an existing cluster that matches the request"),
			howto.Or("Otherwise, remove the node from that cluster first"))
		if live == 0 {
			remedy = howto.Join(
				howto.Step("Choose a different name"),
				howto.Or("Use --if-missing to accept an existing cluster that matches the request"),
				howto.Or("Use --force to replace a stopped cluster (its files are renamed to .bak)"))
		}
		ps.Add(problem.CodeExists, f.Node, remedy, "cluster %s already exists (configured in %s)", own, node.ConfPath)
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
	case !f.Conf.Exists, f.Conf.IsFromPackage():
	case f.Conf.IsDefault():
		ps.AddNote(problem.Harmless("the file belongs to no cluster, and is kept"),
			problem.CodeOtherCluster, f.Node, howto.None, "the existing single-node corosync.conf will be renamed to corosync.conf.bak")
	case live > 0:
		ps.Add(problem.CodeLiveMember, f.Node, howto.Step("Remove the node from that cluster first"),
			"already running as a member of cluster %s with %s", own, problem.CountOf(live, "other node"))
	case force:
		ps.AddNote(problem.Harmless("--force asks for this, the node is no live member, and the file is kept"),
			problem.CodeOtherCluster, f.Node, howto.None,
			"the existing configuration for cluster %s will be renamed to %s.bak", own, node.ConfPath)
	case own == ours:
		ps.Add(problem.CodeOtherCluster, f.Node, howto.Step("Use --force to replace the old files (they are renamed to .bak)"),
			"the node already has %s for cluster %s, but is not in the cluster's nodelist", node.ConfPath, own)
	default:
		ps.Add(problem.CodeOtherCluster, f.Node,
			howto.Join(howto.Step("Remove the node from that cluster first"),
				howto.Or("Alternatively, use --force to replace its files (they are renamed to .bak)")),
			"%s belongs to another cluster (%s)", node.ConfPath, own)
	}

	if !f.Key.Exists || !keyed {
		return
	}

	switch {
	case force:
		ps.AddNote(problem.Harmless("--force asks for this, and the key is kept"),
			problem.CodeKeyExists, f.Node, howto.None, "the existing authkey will be renamed to %s.bak", node.KeyPath)
	case own == "":
		ps.Add(problem.CodeKeyExists, f.Node, howto.Step("Use --force to rename the existing authkey to .bak and continue"),
			"an authkey already exists at %s", node.KeyPath)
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
