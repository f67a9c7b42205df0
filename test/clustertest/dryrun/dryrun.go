// Package dryrun gets plans from a cluster.Client, as --dry-run does. So a test sees the checks of the Client as well
// as those of the planner.
//
// The nodes answer with the facts that they have in a View, which a test may have edited. They run no scripts.
package dryrun

import (
	"context"
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
)

// method is a method of Client that changes a cluster.
type method[Spec, Result any] func(*cluster.Client, context.Context, []node.PlanNode, Spec) (Result, error)

// planOn calls a method, and declines the plan.
func planOn[Spec, Result any](m machines, call method[Spec, Result], s Spec) (*node.Plan, error) {
	var plan *node.Plan
	c := &cluster.Client{Connector: &cluster.Connector{Connect: m.connect}, SkipReachTest: true}
	c.Approve = func(_ context.Context, t *cluster.Task) (bool, error) {
		plan = t.Plan
		return false, nil
	}
	_, err := call(c, context.Background(), m.seeds(), s)
	return plan, err
}

// Create plans a cluster of the machines with these facts. Its key is random.
func Create(s cluster.CreateSpec, facts []*node.Facts) (*node.Plan, error) {
	s.Nodes = slices.Clone(s.Nodes) // the Client renames them
	create := func(c *cluster.Client, ctx context.Context, _ []node.PlanNode, s cluster.CreateSpec) (*cluster.Task, error) {
		return c.Create(ctx, s)
	}
	return planOn(machines{view: &cluster.View{}, newcomers: facts}, create, s)
}

// Add plans to add the machines with these facts. key is the authkey of the members.
func Add(s cluster.AddSpec, v *cluster.View, newcomers []*node.Facts, key []byte) (*node.Plan, error) {
	s.Nodes = slices.Clone(s.Nodes) // the Client renames them
	add := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode, s cluster.AddSpec) (*cluster.Task, error) {
		return c.Add(ctx, seeds, s, false)
	}
	return planOn(machines{view: v, newcomers: newcomers, key: key}, add, s)
}

// Delete plans to remove nodes. The key changes only if s has a NewKey, so that the plan is the same each time.
func Delete(s cluster.DeleteSpec, v *cluster.View) (*node.Plan, error) {
	s.KeepKey = s.KeepKey || s.NewKey == nil
	return planOn(machinesOf(v), (*cluster.Client).Delete, s)
}

// SyncConf plans conf sync. key is the authkey of the node that it copies from.
func SyncConf(s cluster.SyncSpec, v *cluster.View, key []byte) (*node.Plan, error) {
	return planOn(machines{view: v, key: key}, (*cluster.Client).SyncConf, s)
}

// SetMigration also returns the setting that the plan would write.
func SetMigration(s cluster.MigrationSpec, v *cluster.View) (*node.Plan, cluster.Migration, error) {
	var after cluster.Migration
	set := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode, s cluster.MigrationSpec) (t *cluster.Task, err error) {
		t, after, err = c.SetMigration(ctx, seeds, s)
		return t, err
	}
	plan, err := planOn(machinesOf(v), set, s)
	return plan, after, err
}

func Separate(name string, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Separate, name)
}

func SeparateWith(s cluster.SeparateSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).SeparateWith, s)
}

func ChangeConf(s cluster.ConfSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).ChangeConf, s)
}

func RotateKey(key []byte, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).RotateKey, key)
}

func AddLink(s cluster.LinkChange, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).AddLink, s)
}

func SetLink(s cluster.LinkChange, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).SetLink, s)
}

func RemoveLink(s cluster.LinkChange, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).RemoveLink, s)
}

func Start(s cluster.ServiceSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Start, s)
}

func Stop(s cluster.ServiceSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Stop, s)
}

func Restart(s cluster.ServiceSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Restart, s)
}

func Enable(s cluster.ServiceSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Enable, s)
}

func Disable(s cluster.ServiceSpec, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Disable, s)
}

func SetIPv6(s cluster.IPv6Change, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).SetIPv6, s)
}

func Expected(votes int, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).Expected, votes)
}

func RemoveDevice(hostGone bool, v *cluster.View) (*node.Plan, error) {
	return planOn(machinesOf(v), (*cluster.Client).RemoveDevice, hostGone)
}
