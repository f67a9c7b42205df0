package sim

import (
	"context"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
)

// The sample of --keep-guests has the hashes of these files, so they must stay as they are.
const (
	sampledGuestFile = "nodes/n3/qemu-server/100.conf"
	sampledGuest     = "scsi0: tank:100/vm-100-disk-0.raw\n"
	sampledStorage   = "dir: tank\n\tpath /srv/tank\n\tcontent images,rootdir\n\n"
)

// sampledGuestJoin is the scenario in which n3 joins with a guest and its storage. haResources may be empty.
func sampledGuestJoin(name, haResources string) Scenario {
	addGuest := func(w *World) {
		w.Machine("n3").SetShared("storage.cfg", sampledStorage)
		w.Machine("n3").SetShared(sampledGuestFile, sampledGuest)
		if haResources != "" {
			w.Machine("n3").SetShared(haResourcesFile, haResources)
		}
	}
	add := func(ctx context.Context, c *cluster.Client) error {
		answerScripts(c.Connector, answerJoinScripts)
		connect := c.Connector.Connect
		c.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			n, err := connect(ctx, target)
			if shell, ok := n.(*conn); ok && target.Name == "n3" {
				return sampledGuestHost{shell}, err
			}
			return n, err
		}

		request := requestFor("n3")
		_, err := c.Add(ctx, nodeTargets("n1"), planner.AddSpec{Nodes: request.Nodes, Links: request.Links, KeepGuests: true}, false)
		return err
	}
	return Scenario{Name: name, Machines: 3, Members: 2, PVE: true, Plan: expecting(preparing(addGuest, add), areListed(true, []string{"n3"}))}
}

// sampledGuestHost is a connection to n3 that lists its guest.
type sampledGuestHost struct{ *conn }

func (h sampledGuestHost) Facts(ctx context.Context, addresses []string) (*node.Facts, error) {
	f, err := h.conn.Facts(ctx, addresses)
	if err == nil && f.PVE != nil {
		f.PVE.Guests = []string{"100"}
	}
	return f, err
}
