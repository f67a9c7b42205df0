package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

// Status is the state of a cluster, combined from the reports of all its nodes. Its JSON is
// that of `status -o json`.
type Status struct {
	Schema     int           `json:"schema"`
	Cluster    StatusCluster `json:"cluster"`
	Quorum     StatusQuorum  `json:"quorum"`
	Nodes      []StatusNode  `json:"nodes"`
	Partitions [][]string    `json:"partitions"`
	Problems   Problems      `json:"problems"`
}

// StatusCluster has the settings of the whole cluster.
type StatusCluster struct {
	Name          string `json:"name"`
	Layout        string `json:"layout"` // corosync or pve
	Transport     string `json:"transport"`
	ConfigVersion uint64 `json:"config_version"` // the highest that a node runs
	CryptoCipher  string `json:"crypto_cipher"`
	CryptoHash    string `json:"crypto_hash"`
	Links         int    `json:"links"` // number of links
}

// StatusQuorum is the quorum state as the largest quorate partition sees it. If no
// partition is quorate, it is that of the largest one.
type StatusQuorum struct {
	Quorate         bool     `json:"quorate"`
	Provider        string   `json:"provider"`
	Nodes           int      `json:"nodes"`
	NodeID          ID       `json:"node_id"` // the node that reports this state
	RingID          string   `json:"ring_id"`
	ExpectedVotes   int      `json:"expected_votes"`
	HighestExpected int      `json:"highest_expected"`
	TotalVotes      int      `json:"total_votes"`
	Quorum          int      `json:"quorum"`
	Survives        int      `json:"survives"` // how many more single failures leave the partition quorate
	Flags           []string `json:"flags"`

	// Unknown is set if no node reports quorum, and corosync did not answer in time on nodes
	// that may have it. Quorate is false then.
	Unknown bool `json:"unknown,omitempty"`

	Device *StatusDevice `json:"device,omitempty"` // nil: there is no quorum device
}

// StatusDevice is the quorum device in short. DeviceStatus has the rest.
type StatusDevice struct {
	Host      string      `json:"host"` // how the nodes reach it
	Algorithm string      `json:"algorithm"`
	Votes     int         `json:"votes"`
	State     DeviceState `json:"state"`
}

// StatusNode is the state of one node.
type StatusNode struct {
	Name                 string       `json:"name"`
	ID                   ID           `json:"id"`
	Votes                int          `json:"votes"`
	Member               bool         `json:"member"` // the node is in the partition that Quorum describes
	Local                bool         `json:"local"`  // the node is the machine on which clusterctl runs
	Reachable            bool         `json:"reachable"`
	Reinstalled          bool         `json:"reinstalled"` // the machine has no files of this cluster any more
	Corosync             string       `json:"corosync"`    // active, inactive, failed, unknown
	Version              string       `json:"version"`     // of corosync
	ConfigVersionFile    uint64       `json:"config_version_file"`
	ConfigVersionRunning uint64       `json:"config_version_running"`
	ConfigSHA256         string       `json:"config_sha256"`
	Links                []StatusLink `json:"links"`

	Pmxcfs *StatusPmxcfs `json:"pmxcfs,omitempty"` // nil: not a node of Proxmox VE
}

// StatusPmxcfs is the state of Proxmox VE's cluster file system on a node.
type StatusPmxcfs struct {
	Mounted       bool      `json:"mounted"`
	Quorate       bool      `json:"quorate"`        // /etc/pve can be written there
	ConfigVersion uint64    `json:"config_version"` // config_version of the corosync.conf in /etc/pve
	Peers         []PVEPeer `json:"peers"`          // the nodes that pmxcfs knows
}

// StatusLink is one link of a node, with its state to each other node.
type StatusLink struct {
	Number  int    `json:"number"`
	Address string `json:"address"`
	Peers   Peers  `json:"peers"`
}

// partition is one membership that active nodes report.
type partition struct {
	ids  []ID        // sorted
	seen []*ViewNode // the nodes that report it
}

// NewStatus makes the Status of a View.
func NewStatus(v *View) *Status {
	conf := v.effectiveConfig()
	s := &Status{Schema: 1, Partitions: [][]string{}, Problems: Problems{}}
	s.Cluster = StatusCluster{
		Name: conf.Totem.ClusterName, Layout: "corosync", Transport: conf.Totem.Transport,
		Links: len(conf.Links()),
	}
	s.Cluster.CryptoCipher, s.Cluster.CryptoHash = conf.Totem.Crypto()
	names := map[ID]string{}
	for _, n := range conf.Nodes {
		names[n.ID] = n.Label()
	}
	parts := partitions(v)
	for _, p := range parts {
		s.Partitions = append(s.Partitions, idNames(p.ids, names))
	}
	var main *partition
	if len(parts) > 0 {
		main = parts[0]
		s.Quorum = quorumView(main, conf)
	} else {
		all := WholeQuorum(conf)
		s.Quorum = StatusQuorum{Provider: conf.Quorum.Provider, ExpectedVotes: all.Expected, Quorum: all.Quorum, Flags: []string{}}
	}
	s.Quorum.Unknown = isQuorumUnknown(v)
	if d := conf.Quorum.Device; d != nil {
		s.Quorum.Device = &StatusDevice{d.Host, d.Algorithm, votingRules(conf).Device, v.deviceState()}
	}
	for i := range v.Nodes {
		node := statusNode(&v.Nodes[i], conf, names, main)
		node.Reinstalled = v.isNewMachine(&v.Nodes[i])
		s.Nodes = append(s.Nodes, node)
		if f := v.Nodes[i].Facts; f != nil && f.PVE != nil {
			s.Cluster.Layout = "pve"
		}
	}
	for _, n := range s.Nodes {
		s.Cluster.ConfigVersion = max(s.Cluster.ConfigVersion, n.ConfigVersionRunning)
	}
	s.Problems = append(s.Problems, findProblems(v, s, conf, names, parts)...)
	return s
}

// partitions returns the memberships that the active nodes report. Quorate ones come first,
// and larger ones before smaller ones.
func partitions(v *View) []*partition {
	var parts []*partition
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Facts == nil || n.Facts.Runtime == nil || n.Facts.Runtime.Err != nil || n.Facts.RunsDefault() {
			continue
		}
		var ids []ID
		for _, m := range n.Facts.Runtime.Quorum.Members {
			ids = append(ids, m.NodeID)
		}
		slices.Sort(ids)
		at := slices.IndexFunc(parts, func(p *partition) bool { return slices.Equal(p.ids, ids) })
		if at < 0 {
			parts = append(parts, &partition{ids: ids})
			at = len(parts) - 1
		}
		parts[at].seen = append(parts[at].seen, n)
	}
	slices.SortStableFunc(parts, func(a, b *partition) int {
		if a.isQuorate() != b.isQuorate() {
			if a.isQuorate() {
				return -1
			}
			return 1
		}
		return cmp.Compare(len(b.ids), len(a.ids))
	})
	return parts
}

func (p *partition) quorumStatus() quorum.Status { return p.seen[0].Facts.Runtime.Quorum }
func (p *partition) isQuorate() bool             { return p.quorumStatus().Quorate }

func idNames(ids []ID, names map[ID]string) []string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = nameOf(id, names)
	}
	return out
}

func nameOf(id ID, names map[ID]string) string {
	if n := names[id]; n != "" {
		return n
	}
	return fmt.Sprintf("node id %d", id)
}

func quorumView(p *partition, conf corosyncconf.Config) StatusQuorum {
	q := p.quorumStatus()
	return StatusQuorum{
		Quorate: q.Quorate, Provider: q.Provider, Nodes: q.Nodes, NodeID: q.NodeID, RingID: q.RingID,
		ExpectedVotes: q.Expected, HighestExpected: q.Highest, TotalVotes: q.Total, Quorum: q.Quorum,
		Survives: votesOf(conf, q).Survives(), Flags: append([]string{}, q.Flags...),
	}
}

// votingRules returns the votes and voting rules of conf, with no node present.
func votingRules(conf corosyncconf.Config) quorum.Votes {
	v := quorum.Votes{TwoNode: conf.Quorum.TwoNode, WaitForAll: conf.Quorum.WaitForAll, LastManStanding: conf.Quorum.LastManStanding}
	if conf.Quorum.AutoTieBreaker {
		v.AutoTieBreaker = cmp.Or(conf.Quorum.AutoTieBreakerNode, "lowest")
	}
	v.Device = conf.DeviceVotes()
	for _, n := range conf.Nodes {
		v.Nodes = append(v.Nodes, quorum.Voter{ID: n.ID, Votes: n.Votes})
	}
	return v
}

// votesAfter returns the votes right after conf takes effect, if members are present and
// quorate.
func votesAfter(conf corosyncconf.Config, members []Member) quorum.Votes {
	v := votingRules(conf)
	present := 0
	for i, n := range v.Nodes {
		if slices.ContainsFunc(members, func(m Member) bool { return m.ID == n.ID }) {
			v.Nodes[i].Present = true
			present += n.Votes
		}
	}
	v.Expected, v.Quorate = conf.ExpectedVotesWith(present), true
	return v
}

// votesOf returns the votes as a node reports them, with the voting rules of conf.
func votesOf(conf corosyncconf.Config, q quorum.Status) quorum.Votes {
	v := votingRules(conf)
	v.Expected, v.Quorate = q.Expected, q.Quorate
	for _, m := range q.Members {
		i := slices.IndexFunc(v.Nodes, func(n quorum.Voter) bool { return n.ID == m.NodeID })
		if i < 0 {
			v.Nodes = append(v.Nodes, quorum.Voter{ID: m.NodeID})
			i = len(v.Nodes) - 1
		}
		v.Nodes[i].Present, v.Nodes[i].Votes = true, m.Votes
		v.Nodes[i].Device = strings.HasPrefix(m.Qdevice, "A,V")
	}
	return v
}

func statusNode(n *ViewNode, conf corosyncconf.Config, names map[ID]string, main *partition) StatusNode {
	s := StatusNode{Name: n.Name, Local: n.Local, Reachable: n.Facts != nil, Corosync: "unknown", Links: []StatusLink{}}
	if n.Conf != nil {
		s.ID, s.Votes = n.Conf.ID, n.Conf.Votes
	}
	s.Member = main != nil && slices.Contains(main.ids, s.ID)
	var rt *Runtime
	if f := n.Facts; f != nil {
		if !f.RunsDefault() { // a default configuration says nothing of this cluster
			rt = f.Runtime
		}
		switch u := f.Units["corosync"]; {
		case f.NoAnswer() != nil: // it stays unknown
		case u.Running():
			s.Corosync = "active"
		case u.Active == "failed":
			s.Corosync = "failed"
		default:
			s.Corosync = "inactive"
		}
		if f.Corosync.Major > 0 {
			s.Version = f.Corosync.String()
		}
		if p := f.PVE; p != nil {
			s.Pmxcfs = &StatusPmxcfs{p.Mounted, p.Writable, p.Version, append([]PVEPeer{}, p.Peers...)}
		}
		if f.Conf.Exists {
			s.ConfigSHA256 = f.Conf.Hash
			s.ConfigVersionFile = f.Conf.File.ConfigVersion()
		}
	}
	if rt != nil && rt.Err == nil {
		s.ConfigVersionRunning, _ = rt.Cmap.Uint("totem.config_version")
		for _, m := range rt.Quorum.Members {
			if m.NodeID == s.ID {
				s.Votes = m.Votes
			}
		}
	}
	if n.Conf == nil {
		return s
	}
	for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
		l := StatusLink{Number: link, Address: n.Conf.Addrs[link], Peers: Peers{map[string]quorum.PeerState{}}}
		to := node.LinkStates(rt, link)
		for _, other := range conf.Nodes {
			if other.ID != s.ID {
				l.Peers.states[names[other.ID]] = to(other.ID)
			}
		}
		s.Links = append(s.Links, l)
	}
	return s
}
