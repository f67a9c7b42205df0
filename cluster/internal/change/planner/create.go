package planner

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/assess/netcheck"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// Names returns the names that the nodes have to resolve before Create.
func (s CreateSpec) Names() []string {
	names := map[string]bool{}
	for _, n := range s.Nodes {
		if _, isIP := machine.TypedIP(n); !isIP && len(n.Links)+len(s.Links) == 0 {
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

func warnOfMulticast(ps *problem.Problems, name string) {
	ps.Warn(problem.CodeMulticastName, "", "make sure that no cluster in its networks has that name",
		"with multicast the name %s stands for the address at which the nodes hear each other: another cluster of that name would be heard, too",
		name)
}

// Create plans a new cluster. The facts are those of s.Nodes, in that
// order. The key is a new authkey. The error, if any, is Problems, with every
// reason why the cluster cannot be created.
func Create(s CreateSpec, facts []*node.Facts, key []byte) (*node.Plan, error) {
	ps := s.Check()
	s, nodes := CheckFounders(s, &ps, facts)
	s.adaptToPVE(&ps, facts)
	join := s.joining(facts)
	s.databases.CheckJoin(&ps, join)
	if s.Transport == "udp" {
		warnOfMulticast(&ps, s.Name)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	conf, err := s.writeEditedConf(&ps, nodes, facts)
	if err != nil {
		return nil, err
	}
	for i, n := range nodes {
		machine.WarnOfSharedNICs(&ps, n, facts[i])
	}
	pve.CheckFirstToken(&ps, conf, facts)
	checkFoundingVotes(&ps, facts, conf.Config())
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := &node.Plan{Cluster: s.Name, Notes: ps, Diff: corosyncconf.UnifiedDiff("/dev/null", node.ConfPath, nil, conf.Bytes())}
	p.RelyOn(facts...)
	p.Quorum.After = view.WholeQuorum(conf.Config())
	f := newFounding(s, p, conf, nodes, facts)
	f.join.Transfers = join.Transfers
	join.AddTransfers(p)
	p.Steps = slices.Concat(
		planDefaultStop(f.running),
		companion.BeforeJoin(&p.Notes, f.join),
		f.writeFiles(key),
		f.startCorosync(),
		f.startCompanions(),
	)
	return p, nil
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
	return netcheck.Founding{Nodes: nodes, Transport: request.Transport, HasNames: len(request.Names()) > 0, Problems: ps}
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
	refuse := func(remedy, format string, args ...any) { ps.Add(problem.CodeVersion, "", remedy, format, args...) }
	links := map[int]bool{}
	for _, l := range s.Links {
		links[l.Number] = true
	}
	for _, n := range s.Nodes {
		for l := range n.Links {
			links[l] = true
		}
	}
	if node.OldestRelease(facts) != corosyncconf.V24 {
		s.Transport = cmp.Or(s.Transport, "knet")
		if s.RRPMode != "" {
			refuse("with corosync 3 several links are used as --link-mode says", "--rrp-mode is for corosync 2")
		}
		if s.Transport != "knet" {
			s.CryptoCipher, s.CryptoHash = "none", "none"
			for _, l := range slices.Sorted(maps.Keys(links)) {
				if l != 0 {
					refuse("use --transport knet for several links", "link %d: corosync 3 has one link, number 0, with transport %s", l, s.Transport)
				}
			}
		}
		return s
	}
	s.Transport = cmp.Or(s.Transport, "udpu")
	if s.Transport == "knet" {
		refuse("leave out --transport, or use udpu or udp", "--transport knet: corosync 2 does not have it")
	}
	if s.LinkMode != "passive" || len(s.Priorities) > 0 {
		refuse("use --rrp-mode", "--link-mode and link priorities are for corosync 3")
	}
	for _, l := range slices.Sorted(maps.Keys(links)) {
		if l > 1 {
			refuse("use links 0 and 1", "link %d: corosync 2 has two links, its rings 0 and 1", l)
		}
	}
	switch {
	case len(links) < 2:
		s.RRPMode = cmp.Or(s.RRPMode, "none")
	case s.RRPMode == "none":
		refuse("use --rrp-mode passive", "--rrp-mode none: two rings need passive or active")
	case s.RRPMode == "active":
		ps.Warn(problem.CodeVersion, "", "use --rrp-mode passive", "--rrp-mode active is not supported by corosync's authors")
	}
	s.RRPMode = cmp.Or(s.RRPMode, "passive")
	return s
}

func (s CreateSpec) isEncrypted() bool { return s.CryptoCipher+s.CryptoHash != "nonenone" }

// checkFree checks that a node is in no cluster yet.
func (s CreateSpec) checkFree(ps *problem.Problems, f *node.Facts) {
	if own, live := ClusterOf(f); own != "" && own == s.Name && (live > 0 || !s.Force) {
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
	if live == 0 && f.Runtime != nil && f.Runtime.Quorum.Quorate && len(f.Conf.ParsedConfig().Nodes) > 1 {
		live = len(f.Conf.ParsedConfig().Nodes) - 1 // the others are offline, and the node is quorate without them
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
		ps.Warn(problem.CodeOtherCluster, f.Node, "", "the configuration of cluster %s is set aside as %s.bak", own, node.ConfPath)
	case own == ours:
		ps.Add(problem.CodeOtherCluster, f.Node, "--force sets its old files aside",
			"it has a %s of cluster %s already, whose list it is not on", node.ConfPath, own)
	default:
		ps.Add(problem.CodeOtherCluster, f.Node, "remove it from that cluster first; --force sets its old files aside",
			"%s is that of another cluster, %s", node.ConfPath, own)
	}
	switch {
	case !f.Key.Exists || !keyed:
	case force:
		ps.Warn(problem.CodeKeyExists, f.Node, "", "the old key is set aside as %s.bak", node.KeyPath)
	case own == "":
		ps.Add(problem.CodeKeyExists, f.Node, "--force sets it aside", "there is a cluster key already: %s", node.KeyPath)
	}
}

// placeNodes gives every node its id, votes and addresses.
func (s CreateSpec) placeNodes(ps *problem.Problems, facts []*node.Facts) []corosyncconf.Node {
	taken := map[uint32]bool{}
	for _, n := range s.Nodes {
		taken[n.ID] = true
	}
	next := uint32(0)
	nodes := make([]corosyncconf.Node, len(s.Nodes))
	for i, n := range s.Nodes {
		id := n.ID
		for id == 0 {
			if next++; !taken[next] {
				id = next
			}
		}
		votes := 1
		if n.Votes != nil {
			votes = *n.Votes
		}
		nodes[i] = corosyncconf.Node{Index: i, Name: n.Name, ID: id, Votes: votes, Addrs: machine.PickAddresses(n, ps, s.Links, facts[i], facts)}
	}
	machine.CheckEvenLinks(ps, nodes)
	machine.CheckMTUs(ps, nodes, nil, facts)
	return nodes
}

// writeConf returns the new cluster's corosync.conf.
func (s CreateSpec) writeConf(nodes []corosyncconf.Node, facts []*node.Facts) (*corosyncconf.File, error) {
	version := uint64(0)
	for _, f := range facts {
		if f.Conf.File != nil {
			version = max(version, f.Conf.File.ConfigVersion())
		}
	}
	head := "# Written by clusterctl, which keeps comments and formatting when it edits this file.\n"
	if s.isLikePvecm {
		head = ""
	}
	f, err := corosyncconf.Parse(node.ConfPath, []byte(head))
	if err != nil {
		return nil, fmt.Errorf("write corosync.conf: %w", err)
	}
	w := confWriter{}
	totem := f.Root().AddSection("totem")
	w.set(totem, "version", "2")
	w.set(totem, "cluster_name", s.Name)
	w.set(totem, "config_version", strconv.FormatUint(version+1, 10))
	w.set(totem, "transport", s.Transport)
	if s.Transport == "knet" {
		w.set(totem, "link_mode", s.LinkMode)
	}
	if s.RRPMode != "" {
		w.set(totem, "rrp_mode", s.RRPMode)
	}
	w.set(totem, "crypto_cipher", s.CryptoCipher)
	w.set(totem, "crypto_hash", s.CryptoHash)
	if s.isLikePvecm && s.CryptoCipher != "none" { // pvecm status reads only this key
		w.set(totem, "secauth", "on")
	}
	if s.Token > 0 {
		w.set(totem, "token", strconv.Itoa(s.Token))
	}
	if s.TokenCoefficient != nil {
		w.set(totem, "token_coefficient", strconv.Itoa(*s.TokenCoefficient))
	}
	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		iface := totem.AddSection("interface")
		w.set(iface, "linknumber", strconv.Itoa(link))
		w.set(iface, "knet_link_priority", strconv.Itoa(s.Priorities[link]))
	}
	f.Root().AddSection("nodelist")
	for _, n := range nodes {
		err := f.AddNode(n)
		if err == nil && s.isLikePvecm { // Proxmox VE counts no vote for a node without the line
			err = f.SetNodeVotes(n.ID, n.Votes)
		}
		if err != nil {
			return nil, fmt.Errorf("write corosync.conf: %w", err)
		}
	}
	q := f.Root().AddSection("quorum")
	w.set(q, "provider", "corosync_votequorum")
	switch setup := setupOf(facts); {
	case s.TwoNode == "yes", s.TwoNode == "auto" && len(nodes) == 2 && !setup.avoidsTwoNode():
		w.set(q, "two_node", "1")
	case setup.wantsTieBreaker(f.Config()):
		w.set(q, "auto_tie_breaker", "1")
	}
	logging := f.Root().AddSection("logging")
	w.set(logging, "to_syslog", "yes")
	if w.err != nil {
		return nil, fmt.Errorf("write corosync.conf: %w", w.err)
	}
	if f, err = corosyncconf.Parse(node.ConfPath, f.Bytes()); err != nil {
		return nil, fmt.Errorf("write corosync.conf: %w", err)
	}
	return f, nil
}

// confWriter sets keys. After the first error it does nothing more.
type confWriter struct{ err error }

func (w *confWriter) set(s *corosyncconf.Section, key, value string) {
	if w.err == nil {
		w.err = s.Set(key, value)
	}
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
		ps.Add(problem.CodeBadOption, "", "leave it out", "--no-start: pmxcfs takes the configuration over only when corosync runs")
	}
}

// CreateSpec is everything that create was asked for.
type CreateSpec struct {
	Name         string
	Nodes        []machine.NodeSpec
	Links        []machine.LinkSpec
	Priorities   map[int]int // knet_link_priority by link number
	Transport    string      // knet, udpu or udp; empty: knet, or udpu with corosync 2
	LinkMode     string      // passive, active or rr; only for knet
	RRPMode      string      // passive, active or none; only for corosync 2; empty: passive if there are two links
	CryptoCipher string
	CryptoHash   string
	Token        int    // ms; 0: corosync's default
	TwoNode      string // auto, yes or no
	NoStart      bool
	NoEnable     bool
	Force        bool
	IfMissing    bool

	TokenCoefficient *int // ms; nil: corosync's default, or pvecm's on Proxmox VE

	IsLinkModeSet bool // with IfMissing, the cluster must have this link mode even if it is the default

	edit func(*corosyncconf.File) error // see WithEdit

	databases pve.Databases // see CreateWithDatabases

	// adaptToPVE sets this.
	isLikePvecm bool // corosync.conf has the keys that the tools of Proxmox VE read, and no comments

	Wait      bool // return when pacemaker has joined and is idle
	Pacemaker bool // all nodes run pacemaker: it is required, started, enabled like corosync, and waited for

	KeepGuests bool // all machines bring their guests of Proxmox VE, and not only the first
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
	if s.CryptoCipher != "none" && s.CryptoHash == "none" {
		ps.Add(problem.CodeBadOption, "", "choose a hash, for example sha256, or --crypto-cipher none",
			"--crypto-hash none: encryption needs a hash")
	}
	if s.Token != 0 && s.Token < 30 {
		ps.Add(problem.CodeBadOption, "", "corosync takes 30 ms and more; 3000 is its default", "--token %d: too short", s.Token)
	}
	if c := s.TokenCoefficient; c != nil && (*c < 0 || *c > math.MaxInt32) {
		ps.Add(problem.CodeBadOption, "", "give milliseconds, as in 125", "--token-coefficient %d: out of range", *c)
	}
	if s.Pacemaker && s.NoStart {
		ps.Add(problem.CodeBadOption, "", "leave one of them out", "--pacemaker starts Pacemaker, and --no-start starts nothing")
	}
	if s.TwoNode == "yes" && len(s.Nodes) != 2 {
		ps.Add(problem.CodeBadOption, "", "leave it to --two-node auto",
			"--two-node yes: the cluster has %s, not 2", problem.CountOf(len(s.Nodes), "node"))
	}
	for _, link := range slices.Sorted(maps.Keys(s.Priorities)) {
		prio := s.Priorities[link]
		if prio < 0 || prio > 255 {
			ps.Add(problem.CodeBadLink, "", "use 0 to 255; a higher number is preferred", "link %d: priority %d is not within 0..255", link, prio)
		}
	}
	votes := 0
	for _, n := range s.Nodes {
		if n.Votes == nil {
			votes++
		} else {
			votes += *n.Votes
		}
	}
	if len(s.Nodes) > 0 && votes == 0 {
		ps.Add(problem.CodeBadVotes, "", "leave at least one node its vote", "no node has a vote: the cluster could never be quorate")
	}
	return ps
}
