package pve

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// parseInactiveStorage reads the tables of pvesm status, whose columns begin with the name, the type and the status.
func parseInactiveStorage(sec map[string]node.Section) (ids []string, err error) {
	r := script.NewReader(sec)
	for line := range strings.Lines(r.Optional("storage", "pvesm status")) {
		if columns := strings.Fields(line); len(columns) > 2 && columns[2] == "inactive" {
			ids = append(ids, columns[0])
		}
	}
	return ids, r.Err()
}

// findMissingStorage finds the local storage that is listed for a node, but is not there. A pool that has failed looks
// the same, so the faults have no Script for --fix.
func (members Members) findMissingStorage(v *view.View, name string) (faults []Fault) {
	n := v.Node(name)
	for _, e := range parseEntries(n.Facts.PVE.Files[storageFile]) {
		if !slices.Contains(members[name].inactiveStorage, e.id) {
			continue
		}
		unlist := howto.If("If no node is meant to have the storage, disable it",
			view.CommandOnNode(n, ssh.Quote("pvesm", "set", e.id, "--disable", "1")))
		if others := members.nodesWithStorage(v, e); len(others) > 0 {
			unlist = howto.If("If the node is not meant to have the storage, restrict it to the nodes that do",
				view.CommandOnNode(n, ssh.Quote("pvesm", "set", e.id, "--nodes", strings.Join(others, ","))))
		}
		faults = append(faults, Fault{
			Code: problem.CodeUnusable, Node: name, IsWarning: true,
			Message:  fmt.Sprintf("local storage %s is listed for this node, but does not exist there or cannot be activated", e.id),
			Evidence: []string{fmt.Sprintf("pvesm status: %s %s inactive", e.id, e.kind)},
			Remedy:   howto.Join(unlist, howto.Or("Otherwise, create or repair the storage on the node")),
		})
	}
	return faults
}

// nodesWithStorage returns the nodes for which a storage is listed, except those that are known to lack it.
func (members Members) nodesWithStorage(v *view.View, e entry) []string {
	listed := splitNodeList(e.text("nodes"))
	if len(listed) == 0 {
		listed = namesWithParked(v)
	}
	return lists.Filter(listed, func(name string) bool {
		return members[name] == nil || !slices.Contains(members[name].inactiveStorage, e.id)
	})
}

func namesWithParked(v *view.View) []string {
	names := slices.Clone(v.Names())
	for _, n := range view.ParkedIn(v.Conf) {
		names = append(names, n.Label())
	}
	return lists.SortedSet(names)
}
