package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/text"
)

// Status is the state of a cluster, combined from the reports of all its nodes. Its JSON is
// that of `status -o json`.
type Status struct {
	Schema     int              `json:"schema"`
	Cluster    Cluster          `json:"cluster"`
	Quorum     Quorum           `json:"quorum"`
	Nodes      []Node           `json:"nodes"`
	Partitions [][]string       `json:"partitions"`
	Problems   problem.Problems `json:"problems"`
	Impact     []Impact         `json:"impact,omitempty"` // what is down for a client

	HA *HA `json:"ha,omitempty"` // nil: not Proxmox VE, or its HA was never used

	Pacemaker *crm.State `json:"pacemaker,omitempty"` // nil: it answers on no node
}

// Cluster has the settings of the whole cluster.
type Cluster struct {
	Name          string `json:"name"`
	Layout        string `json:"layout"` // corosync or pve
	Transport     string `json:"transport"`
	ConfigVersion uint64 `json:"config_version"` // the highest that a node runs
	CryptoCipher  string `json:"crypto_cipher"`
	CryptoHash    string `json:"crypto_hash"`
	Links         int    `json:"links"` // number of links
}

// Quorum is the quorum state as the largest quorate partition sees it. If no
// partition is quorate, it is that of the largest one.
type Quorum struct {
	Quorate         bool     `json:"quorate"`
	Provider        string   `json:"provider"`
	Nodes           int      `json:"nodes"`
	NodeID          node.ID  `json:"node_id"` // the node that reports this state
	RingID          string   `json:"ring_id"`
	ExpectedVotes   int      `json:"expected_votes"`
	HighestExpected int      `json:"highest_expected"`
	TotalVotes      int      `json:"total_votes"`
	Quorum          int      `json:"quorum"`
	Survives        int      `json:"survives"` // how many more single failures leave the partition quorate
	Flags           []string `json:"flags"`

	// Caveat says why a resource or guest may not survive such a failure although quorum does. It has only what the facts show.
	Caveat string `json:"caveat,omitempty"`

	// Known is false if no node reports quorum, and corosync could not be queried on nodes that may have it.
	// Quorate is false then, and means nothing.
	Known bool `json:"known"`
	// Unknown is the opposite of Known.
	Unknown bool `json:"unknown,omitempty"`

	// QuoratePartitions counts the partitions that report quorum. More than one is a split brain.
	QuoratePartitions int `json:"quorate_partitions"`

	Device *DeviceSummary `json:"device,omitempty"` // nil: there is no quorum device
}

// DeviceSummary is the quorum device in short. DeviceStatus has the rest.
type DeviceSummary struct {
	Host      string      `json:"host"` // how the nodes reach it
	Algorithm string      `json:"algorithm"`
	Votes     int         `json:"votes"`
	State     DeviceState `json:"state"`
}

// Node is the state of one node.
type Node struct {
	Name                 string  `json:"name"`
	ID                   node.ID `json:"id"`
	Votes                int     `json:"votes"`
	Member               bool    `json:"member"` // the node is in the partition that Quorum describes
	Local                bool    `json:"local"`  // the node is the machine on which clusterctl runs
	Reachable            bool    `json:"reachable"`
	Reinstalled          bool    `json:"reinstalled"` // the machine has no files of this cluster any more
	Drained              bool    `json:"drained"`     // clusterctl has moved its work away, and not brought it back
	Parked               bool    `json:"parked"`      // it is out of service, and was not asked
	Corosync             string  `json:"corosync"`    // active, inactive, failed, unknown
	Version              string  `json:"version"`     // of corosync
	ConfigVersionFile    uint64  `json:"config_version_file"`
	ConfigVersionRunning uint64  `json:"config_version_running"`
	ConfigSHA256         string  `json:"config_sha256"`
	Links                []Link  `json:"links"`

	// Incomplete is set if the node was reached, but could not be read in full. Empty fields may be unknown then.
	Incomplete bool `json:"incomplete,omitempty"`

	Pmxcfs *Pmxcfs `json:"pmxcfs,omitempty"` // nil: not a node of Proxmox VE
}

// Pmxcfs is the state of Proxmox VE's cluster file system on a node.
type Pmxcfs struct {
	Mounted       bool           `json:"mounted"`
	Quorate       bool           `json:"quorate"`        // /etc/pve can be written there
	ConfigVersion uint64         `json:"config_version"` // config_version of the corosync.conf in /etc/pve
	Peers         []node.PVEPeer `json:"peers"`          // the nodes that pmxcfs knows
}

// Link is one link of a node, with its state to each other node.
type Link struct {
	Number  int    `json:"number"`
	Address string `json:"address"`
	Peers   Peers  `json:"peers"`
}

// New makes the Status of a View.
func New(v *view.View) *Status {
	s, _ := Diagnose(v)
	return s
}

// Diagnose runs the rules that need only the facts, and returns their findings beside the Status. doctor adds the other rules.
func Diagnose(v *view.View) (*Status, []finding.Finding) {
	conf := v.EffectiveConfig()
	s := &Status{Schema: 1, Partitions: [][]string{}}
	s.Cluster = Cluster{
		Name: conf.Totem.ClusterName, Layout: "corosync", Transport: conf.Totem.Transport,
		Links: len(conf.Links()),
	}
	s.Cluster.CryptoCipher, s.Cluster.CryptoHash = conf.Totem.Crypto()
	names := map[node.ID]string{}
	for _, n := range conf.Nodes {
		names[n.ID] = n.Label()
	}
	parts := view.Partitions(v)
	for _, p := range parts {
		s.Partitions = append(s.Partitions, idNames(p.IDs, names))
	}
	var main *view.Partition
	var model *quorumcheck.Cluster
	if len(parts) > 0 {
		main, model = parts[0], v.QuorumModel()
		s.Quorum = quorumView(main)
		s.Quorum.Survives = model.PartitionOf(main.IDs).CountSurvivable()
	} else {
		all := view.WholeQuorum(conf)
		s.Quorum = Quorum{Provider: conf.Quorum.Provider, ExpectedVotes: all.Expected, Quorum: all.Quorum, Flags: []string{}}
	}
	s.Quorum.QuoratePartitions = len(view.QuoratePartitions(parts))
	s.Quorum.Unknown = v.QuorumState() == view.UnknownQuorum
	s.Quorum.Known = !s.Quorum.Unknown
	if d := conf.Quorum.Device; d != nil {
		s.Quorum.Device = &DeviceSummary{d.Host, d.Algorithm, conf.DeviceVotes(), deviceState(v)}
	}
	for i := range v.Nodes {
		node := newNode(&v.Nodes[i], conf, names, main)
		node.Reinstalled = v.IsNewMachine(&v.Nodes[i])
		node.Drained = isDrained(v, &v.Nodes[i])
		s.Nodes = append(s.Nodes, node)
		if f := v.Nodes[i].Facts; f != nil && f.PVE != nil {
			s.Cluster.Layout = "pve"
		}
	}
	for _, n := range s.Nodes {
		s.Cluster.ConfigVersion = max(s.Cluster.ConfigVersion, n.ConfigVersionRunning)
	}
	found := findCorosyncFaults(v, s, conf, names, parts)
	for _, n := range view.ParkedIn(v.Conf) {
		s.Nodes = append(s.Nodes, Node{Name: n.Label(), ID: n.ID, Parked: true, Corosync: "unknown", Links: []Link{}})
	}

	ofClients := problem.Findings{Problems: machine.FindUndelivered(v)}
	if len(ofClients.Problems) > 0 {
		s.Quorum.Survives = 0
	}
	haState := ha.Read(v)
	s.addHA(v, haState)
	ha.Diagnose(&ofClients, v, haState)
	pve.DiagnoseMissedStarts(&ofClients, v)
	guest.DiagnoseRecovered(&ofClients, v)
	if s.Quorum.Survives > 0 {
		s.Quorum.Caveat = cmp.Or(describeUnmodelled(model), pacemaker.FindCaveat(v), guest.FindCaveat(v))
	}
	pacemaker.Diagnose(&ofClients, v)
	ofClients.Append(ceph.FindHeldOSDs(v)...)
	if on := pacemaker.Contact(v); on != nil {
		s.Pacemaker = on.Facts.Pacemaker
	}

	found = slices.Concat(found, checkServices(v), finding.OfAll(ofClients.Problems))
	s.Problems = finding.AsProblems(found)
	if len(found) > 0 { // otherwise, what is stopped is so by the admin's rules
		s.Impact = FindImpact(v)
	}
	return s, found
}

// describeUnmodelled returns the caveat for settings of quorum that the count of survivable failures ignores, or "".
func describeUnmodelled(model *quorumcheck.Cluster) string {
	return text.OrNothing("clusterctl does not know the effect of ", problem.AndList(model.Unmodelled()))
}

func idNames(ids []node.ID, names map[node.ID]string) []string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = nameOf(id, names)
	}
	return out
}

func nameOf(id node.ID, names map[node.ID]string) string {
	if n := names[id]; n != "" {
		return n
	}
	return fmt.Sprintf("node id %d", id)
}

func quorumView(p *view.Partition) Quorum {
	q := p.QuorumStatus()
	return Quorum{
		Quorate: q.Quorate, Provider: q.Provider, Nodes: q.Nodes, NodeID: q.NodeID, RingID: q.RingID,
		ExpectedVotes: q.Expected, HighestExpected: q.Highest, TotalVotes: q.Total, Quorum: q.Quorum,
		Flags: append([]string{}, q.Flags...),
	}
}

func newNode(n *view.Node, conf corosyncconf.Config, names map[node.ID]string, main *view.Partition) Node {
	s := Node{Name: n.Name, Local: n.Local, Corosync: "unknown", Links: []Link{}}
	s.Reachable = n.IsLoggedIn()
	s.Incomplete = len(advice.WhyNodeUnknown(n)) > 0
	if n.Conf != nil {
		s.ID, s.Votes = n.Conf.ID, n.Conf.Votes
	}
	s.Member = main != nil && slices.Contains(main.IDs, s.ID)
	var rt *node.Runtime
	if f := n.Facts; f != nil {
		if !f.RunsDefault() { // a default configuration says nothing of this cluster
			rt = f.Runtime
		}
		switch u := f.Units["corosync"]; {
		case f.NoAnswer() != nil: // it stays unknown
		case u.Running(), rt != nil:
			s.Corosync = "active"
		case u.Active == "failed":
			s.Corosync = "failed"
		default:
			s.Corosync = "inactive"
		}
		if f.Corosync.Major > 0 {
			s.Version = f.Corosync.String()
		}
		if p := f.PVE; p != nil && f.Knows(node.PartPmxcfs) {
			s.Pmxcfs = &Pmxcfs{p.Mounted, p.Writable, p.Version, append([]node.PVEPeer{}, p.Peers...)}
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
		l := Link{Number: link, Address: n.Conf.Addrs[link], Peers: Peers{}}
		to := node.LinkStates(rt, link)
		for _, other := range conf.Nodes {
			if other.ID != s.ID {
				l.Peers[names[other.ID]] = to(other.ID).String()
			}
		}
		s.Links = append(s.Links, l)
	}
	return s
}

// isDrained reports whether a node waits for undrain or start. An admin may have ended its standby with another tool.
func isDrained(v *view.View, n *view.Node) bool {
	switch f := n.Facts; {
	case f == nil || n.Conf == nil:
		return false
	case f.Pacemaker != nil:
		return (f.IsDrained || f.IsDrainedByHand) && pacemaker.IsInStandby(n)
	case f.PVE != nil:
		return f.IsDrainedByHand || len(guest.WantedBack(f)) > 0 || f.IsDrained && ha.Read(v).IsInMaintenance(n.Name)
	}
	return n.Facts.IsDrainedByHand
}

// HA is the state of Proxmox VE's HA manager.
type HA struct {
	Master   string     `json:"master"`
	Disarmed string     `json:"disarmed"` // freeze or ignore; "": it is armed
	Nodes    []HANode   `json:"nodes"`
	Guests   []ha.Guest `json:"guests"`
}

// HANode is a node as HA sees it.
type HANode struct {
	Name        string `json:"name"`
	State       string `json:"state"` // online, maintenance, unknown, fence or gone
	Maintenance bool   `json:"maintenance"`
	Drained     bool   `json:"drained"` // it is in maintenance mode, and its HA guests have moved away

	Drain string `json:"-"` // how far they have moved, in words
}

// addHA adds the state of HA, if this is Proxmox VE.
func (s *Status) addHA(v *view.View, haState ha.State) {
	if haState.Master == "" {
		return
	}
	s.HA = &HA{Master: haState.Master, Disarmed: haState.Disarm, Nodes: []HANode{}, Guests: append([]ha.Guest{}, haState.Guests...)}
	for _, name := range v.Names() {
		n := HANode{Name: name, State: haState.Nodes[name].State, Maintenance: haState.IsInMaintenance(name), Drained: haState.IsDrained(name)}
		if n.State == "" {
			n.State = "unknown"
		}
		if n.Maintenance {
			n.Drain = haState.DescribeDrain(name)
		}
		s.HA.Nodes = append(s.HA.Nodes, n)
	}
}
