package ceph

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// client is a node as a client of Ceph. With cephadm, only hosts with the label _admin have ceph.conf and a key.
type client struct {
	conn  node.Node
	fsid  string // of the cluster that answers it
	fault string // why none does
}

// clients are by the name of the node.
type clients map[string]client

// findClients tries on all nodes whether Ceph answers.
func findClients(ctx context.Context, nodes map[string]node.Node) clients {
	return remote.CollectAll(remote.Connected(slices.Collect(maps.Keys(nodes)), nodes), func(name string) client {
		c := client{conn: nodes[name]}
		if sec, err := c.readSections(ctx, "look_at_access"); err != nil {
			c.fault = err.Error()
		} else {
			c.fsid, c.fault = fsidPattern.FindString(textOf(sec["fsid"])), textOf(sec["unknown"])
		}
		return c
	})
}

// readSections runs an entry point of script/ceph_look.sh.
func (c client) readSections(ctx context.Context, entry string, daemons ...string) (map[string]node.Section, error) {
	sec, err := remote.Read(ctx, c.conn, ssh.Command{
		Script: script.Named("ceph-look"), Args: append([]string{entry}, daemons...), Timeout: op.TimeLimit(),
	})
	if err != nil {
		return nil, fmt.Errorf("failed to query Ceph: %w", err)
	}
	return sec, nil
}

func textOf(s node.Section) string {
	// Unchecked: the script records a failure as the section "no" or "unknown".
	return strings.TrimSpace(s.Unchecked())
}

// askers returns the nodes that can ask about the daemons of a node, that node first. A client of another Ceph cluster
// cannot: it would answer for other daemons with the same names.
func (cs clients) askers(name string, h Host) []string {
	fsids := h.FSIDs
	if len(fsids) == 0 {
		fsids = []string{cs[name].fsid}
	}
	var names []string
	for _, other := range slices.Sorted(maps.Keys(cs)) {
		switch fsid := cs[other].fsid; {
		case fsid == "" || !slices.Contains(fsids, fsid):
		case other == name:
			names = slices.Insert(names, 0, name)
		default:
			names = append(names, other)
		}
	}
	return names
}

// whyNoAsker explains why askers has found none.
func (cs clients) whyNoAsker(name string) string {
	own := cs[name]
	if own.fsid != "" {
		return fmt.Sprintf("the node's ceph.conf belongs to a different Ceph cluster (%s)", own.fsid)
	}
	return cmp.Or(own.fault, "ceph fsid did not respond")
}
