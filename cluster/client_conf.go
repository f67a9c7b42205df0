package cluster

import (
	"bytes"
	"context"

	"clusterctl/cluster/access/local"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/internal/howto"
)

// ChangeConf changes the corosync.conf of a running cluster, on every node or on none.
func (c *Client) ChangeConf(ctx context.Context, seeds []node.PlanNode, s planner.ConfSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planConfWithKey(s, v) })
}

func planConfWithKey(s planner.ConfSpec, v *view.View) (*node.Plan, error) {
	s.FirstKey = local.KeyOrNew(s.FirstKey)
	return planner.Conf(s, v)
}

// ReplaceConf is ChangeConf for a text that was made from the file base. It is refused if the
// cluster has another file by now.
func (c *Client) ReplaceConf(ctx context.Context, seeds []node.PlanNode, base []byte, s planner.ConfSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) {
		if !bytes.Equal(v.Conf.Bytes(), base) {
			return nil, problem.Refusal(problem.CodeChanged, "", howto.Step("Make your changes again in the current file"),
				"the cluster's corosync.conf changed while you were editing it")
		}
		return planConfWithKey(s, v)
	})
}

// SyncConf gives every node that answers the cluster's corosync.conf and key.
func (c *Client) SyncConf(ctx context.Context, seeds []node.PlanNode, s planner.SyncSpec) (*Task, error) {
	return c.withLateRollback(ctx, seeds, func() (*Task, error) { return c.syncConf(ctx, seeds, s) })
}

func (c *Client) syncConf(ctx context.Context, seeds []node.PlanNode, s planner.SyncSpec) (*Task, error) {
	return c.changeDespiteSplitBrain(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		key, err := planner.SyncKey(ctx, s, v, nodes)
		if err != nil {
			return nil, err
		}
		return planner.Sync(s, v, key)
	})
}

// RestoreConf returns a running cluster to a corosync.conf that History lists, named by its
// Label. The What, Edit and Text of s are ignored.
func (c *Client) RestoreConf(ctx context.Context, seeds []node.PlanNode, label string, s planner.ConfSpec) (*Task, error) {
	return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		all, err := planner.History(ctx, v, nodes)
		if err != nil {
			return nil, err
		}
		earlier, err := planner.FindVersion(all, label)
		if err != nil {
			return nil, err
		}
		return planner.Restore(earlier, s, v)
	})
}

// RotateKey gives a running cluster another authkey. If key is empty, it makes one.
func (c *Client) RotateKey(ctx context.Context, seeds []node.PlanNode, key []byte) (*Task, error) {
	key = local.KeyOrNew(key)
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.RotateKey(key, v) })
}

// AddLink adds a link to a running cluster.
func (c *Client) AddLink(ctx context.Context, seeds []node.PlanNode, s planner.LinkChange) (*Task, error) {
	return c.changeLink(ctx, seeds, s, planner.AddLink)
}

// RemoveLink removes a link. Another link must connect all members.
func (c *Client) RemoveLink(ctx context.Context, seeds []node.PlanNode, s planner.LinkChange) (*Task, error) {
	return c.changeLink(ctx, seeds, s, planner.RemoveLink)
}

// SetLink gives a link other addresses, another port or another priority.
func (c *Client) SetLink(ctx context.Context, seeds []node.PlanNode, s planner.LinkChange) (*Task, error) {
	return c.changeLink(ctx, seeds, s, planner.SetLink)
}

// changeLink carries out the plan for a link. Nodes that do not answer may have their new address already.
func (c *Client) changeLink(
	ctx context.Context, seeds []node.PlanNode, s planner.LinkChange, makePlan func(planner.LinkChange, *view.View) (*node.Plan, error),
) (*Task, error) {
	return c.changeDespiteSplitBrain(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		if len(s.Addrs) > 0 {
			c.Connector.Fresh().ReadNewAddresses(ctx, s.Addrs, v, nodes) // a jump host would lead to the old addresses
		}
		p, err := makePlan(s, v)
		if err == nil {
			splitbrain.WarnOfRepair(v, p, nil)
		}
		return p, err
	})
}

// SetMigration changes how Proxmox VE migrates guests, and returns the new settings.
func (c *Client) SetMigration(ctx context.Context, seeds []node.PlanNode, s migration.Spec) (*Task, migration.Settings, error) {
	var after migration.Settings
	t, err := c.changeBy(ctx, seeds, func(v *view.View) (p *node.Plan, err error) {
		p, after, err = migration.Plan(s, v)
		return p, err
	})
	return t, after, err
}
