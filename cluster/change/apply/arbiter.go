package apply

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

// keepDeviceAddress fills in the address of the quorum device, if the file leaves it out and its host
// is the cluster's arbiter under another name.
func (f *forecaster) keepDeviceAddress(ctx context.Context) error {
	have, want := f.view.EffectiveConfig().Quorum.Device, f.File.Device
	if have == nil || have.Host == "" || want == nil || want.Address != "" {
		return nil
	}
	if spec := want.Spec(); desired.SameAddress(f.view, have.Host, spec.Address) || f.isArbiter(ctx, spec.Host, have.Host) {
		file, device := *f.File, *want
		device.Address, file.Device = have.Host, &device
		f.File = &file
	}
	return context.Cause(ctx)
}

// isArbiter reports whether a host has the address of the quorum device, or serves the nodes. One
// that does not answer counts as another host. The plan that adds it then fails before anything is changed.
func (f *forecaster) isArbiter(ctx context.Context, host node.PlanNode, address string) bool {
	arbiter, err := f.Connector.ReadArbiter(ctx, host)
	if err != nil {
		return false
	}
	isOwn := func(a netip.Addr) bool { return arbiter.Facts != nil && node.HasAddress(arbiter.Facts, a) }
	isNode := func(c node.ArbiterClient) bool { return isNodeOf(f.view, c) }
	clients := slices.Collect(maps.Values(arbiter.Clusters[f.File.Cluster]))
	return slices.ContainsFunc(desired.Resolve(f.view, address), isOwn) || slices.ContainsFunc(clients, isNode)
}

// isNodeOf reports whether a client of an arbiter is a node of the cluster.
func isNodeOf(v *view.View, client node.ArbiterClient) bool {
	hasAddress := func(n *node.Facts) bool { return slices.Contains(view.AddressTexts(n), client.Address) }
	return slices.ContainsFunc(v.ReachedFacts(), hasAddress)
}
