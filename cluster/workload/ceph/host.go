// Package ceph has what clusterctl must know about Ceph: the daemons of a node, which nodes can ask Ceph about them,
// whether they may stop, and the steps around a reboot. script/ceph.sh reads the answers of the program ceph, because
// the nodes also need them while they wait.
package ceph

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// Host is what a node has of Ceph on its own disks. Reading it asks Ceph nothing, so a Ceph that hangs does not delay it.
type Host struct {
	Daemons []string // OSDs, monitors and metadata servers, such as osd.3
	FSIDs   []string // of the Ceph cluster that they belong to; cephadm may have left those of earlier clusters
}

// Hosts are by the name of the node.
type Hosts map[string]Host

var fsidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// ParseHost reads Ceph's part of the answer of look_at_work.
func ParseHost(sec map[string]node.Section) Host {
	// Unchecked: bash itself lists the daemons. grep fails if it finds no fsid, and then the node's own client is asked for it.
	fsids := fsidPattern.FindAllString(strings.ToLower(sec["ceph-fsids"].Unchecked()), -1)
	return Host{Daemons: parseDaemons([]byte(sec["ceph-daemons"].Unchecked())), FSIDs: lists.SortedSet(fsids)}
}

// parseDaemons leaves out lines that name no daemon, because the names are passed on to other nodes.
func parseDaemons(out []byte) []string {
	var daemons []string
	for line := range strings.Lines(string(out)) {
		if name := strings.TrimSpace(line); op.IsCephDaemon(name) && !slices.Contains(daemons, name) {
			daemons = append(daemons, name)
		}
	}
	return daemons
}

// HasDaemons reports whether the node has daemons of Ceph.
func (h Host) HasDaemons() bool { return len(h.Daemons) > 0 }

// HasMonitor reports whether one of them is a monitor.
func (h Host) HasMonitor() bool { return len(ofKinds(h.Daemons, "mon")) > 0 }

// AtRisk returns the daemons that Ceph must be able to do without. A metadata server is among them only if the machine may go down.
func (h Host) AtRisk(sparesMachine bool) Host {
	if sparesMachine {
		h.Daemons = ofKinds(h.Daemons, "osd", "mon")
	}
	return h
}

// withDaemons returns the names of the nodes that have daemons.
func (hs Hosts) withDaemons() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(hs)), func(name string) bool { return !hs[name].HasDaemons() })
}

// ofKinds returns the daemons of some kinds, such as "osd".
func ofKinds(daemons []string, kinds ...string) []string {
	return lists.Filter(daemons, func(name string) bool {
		kind, _, _ := strings.Cut(name, ".")
		return slices.Contains(kinds, kind)
	})
}
