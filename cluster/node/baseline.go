package node

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/quorum"
)

// Baseline is the part of a node's state that only the check after a rollback needs. The
// rest is in Seen. Every journal has the baselines of all nodes, so none may grow with the cluster.
type Baseline struct {
	// Content is the hash of corosync.conf without its config_version, which a rollback raises.
	Content     string `json:"content"`
	IsInCluster bool   `json:"in_cluster,omitempty"` // it has a corosync.conf other than that of the package
	IsLoaded    bool   `json:"loaded,omitempty"`     // corosync runs the config_version of that file
	IsPublished bool   `json:"published,omitempty"`  // /etc/pve has the same file
	IsMounted   bool   `json:"mounted,omitempty"`    // pmxcfs answers

	Running []string     `json:"running,omitempty"` // units
	Enabled []string     `json:"enabled,omitempty"` // units
	Addrs   []netip.Addr `json:"addrs,omitempty"`

	ID         ID           `json:"id,omitempty"`
	Membership string       `json:"membership,omitempty"` // the same on nodes that see the same members
	Members    int          `json:"members,omitempty"`
	Expected   int          `json:"expected,omitempty"` // votes
	HasDevice  bool         `json:"device,omitempty"`   // the quorum device votes there
	Links      map[int][]ID `json:"links,omitempty"`    // for each link, the members that it does not reach
}

// Baseline returns the baseline of the node. It is costly, so SeenState leaves it out.
func (f *Facts) Baseline() *Baseline {
	b := &Baseline{Content: hashWithoutVersion(f.Conf.Bytes), IsInCluster: f.Conf.File != nil && !f.Conf.IsDefault()}
	if f.PVE != nil {
		b.IsMounted = f.PVE.Mounted
		b.IsPublished = f.PVE.Conf.Exists && f.PVE.Conf.Hash == f.Conf.Hash
	}
	for _, unit := range managedUnits() {
		state := f.Units[unit]
		if state.Active == "active" || state.Active == "reloading" {
			b.Running = append(b.Running, unit)
		}
		if state.Enabled {
			b.Enabled = append(b.Enabled, unit)
		}
	}
	for _, p := range f.Addrs {
		if !p.Addr().IsLoopback() {
			b.Addrs = append(b.Addrs, p.Addr())
		}
	}
	if rt := f.Runtime; rt != nil && rt.Err == nil {
		version, _ := rt.Cmap.Uint("totem.config_version")
		b.IsLoaded = f.Conf.File != nil && f.Conf.File.ConfigVersion() == version
		b.noteMembers(rt)
	}
	return b
}

func (b *Baseline) noteMembers(rt *Runtime) {
	var ids []ID
	for _, m := range rt.Quorum.Members {
		ids = append(ids, m.NodeID)
	}
	slices.Sort(ids)
	b.ID, b.Members, b.Membership = rt.Quorum.NodeID, len(ids), Hash(fmt.Append(nil, ids))[:12]
	b.Expected, b.HasDevice = rt.Quorum.Expected, HasDeviceVote(rt.Quorum)
	b.Links = map[int][]ID{}
	for _, link := range rt.Links.Links {
		stateTo := LinkStates(rt, link.Number)
		var unreached []ID
		for _, id := range ids {
			if id != b.ID && stateTo(id) != quorum.Connected {
				unreached = append(unreached, id)
			}
		}
		if len(unreached) < len(ids)-1 { // a link that reaches nobody is left out
			b.Links[link.Number] = unreached
		}
	}
}

func hashWithoutVersion(conf []byte) string {
	var rest []byte
	for line := range bytes.Lines(conf) {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte("config_version")) {
			rest = append(rest, line...)
		}
	}
	return Hash(rest)
}
