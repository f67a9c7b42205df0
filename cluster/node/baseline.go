package node

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/cmap"
	"clusterctl/corosyncconf"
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
	// Unloaded is a hash of the keys that were edited without a new config_version, and that corosync
	// has not loaded; "" if there are none.
	Unloaded string `json:"unloaded,omitempty"`

	Running []string     `json:"running,omitempty"` // units
	Enabled []string     `json:"enabled,omitempty"` // units
	Addrs   []netip.Addr `json:"addrs,omitempty"`   // a change of the network keeps only those that cannot move

	ID         ID           `json:"id,omitempty"`
	Membership string       `json:"membership,omitempty"` // the same on nodes that see the same members
	Members    int          `json:"members,omitempty"`
	Expected   int          `json:"expected,omitempty"` // votes
	HasDevice  bool         `json:"device,omitempty"`   // the quorum device votes there
	Links      map[int][]ID `json:"links,omitempty"`    // for each link, the members that it does not reach
}

// Baseline returns the baseline of the node. It is costly, so SeenState leaves it out.
func (f *Facts) Baseline() *Baseline { return f.baseline(unloadedHashes{}) }

func (f *Facts) baseline(known unloadedHashes) *Baseline {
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
		if b.IsLoaded {
			b.Unloaded = known.of(f)
		}
		b.noteMembers(rt)
	}
	return b
}

// unloadedHashes has Baseline.Unloaded for each corosync.conf and running configuration. Most
// nodes share both, and with hundreds of nodes one comparison for each would take half a minute.
type unloadedHashes map[runningConf]string

// runningConf is the same for nodes that have one file and run one configuration.
type runningConf struct {
	file    string
	release corosyncconf.Release
	cmap    uint64
}

func (known unloadedHashes) of(f *Facts) string {
	running := runningConf{file: f.Conf.Hash, release: OldestRelease([]*Facts{f})}
	running.cmap = cmap.Fingerprint(f.Runtime.CmapValues())
	if _, isKnown := known[running]; !isKnown {
		known[running] = f.hashUnloaded()
	}
	return known[running]
}

// hashUnloaded returns Baseline.Unloaded. Ring addresses are left out: a name may stand for the
// same address, and another address shows as a lost link.
func (f *Facts) hashUnloaded() string {
	if _, isWhole := f.Runtime.CmapValue("totem.version"); !isWhole {
		return ""
	}
	db := cmap.Settings(f.Runtime.CmapValues())
	var paths []string
	for _, change := range corosyncconf.Unloaded(db, f.Conf.File, OldestRelease([]*Facts{f})) {
		if !strings.HasSuffix(change.Path, "_addr") {
			paths = append(paths, change.Path)
		}
	}
	if len(paths) == 0 {
		return ""
	}
	slices.Sort(paths)
	return Hash(fmt.Append(nil, paths))[:12]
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
