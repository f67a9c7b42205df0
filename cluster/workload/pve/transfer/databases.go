package transfer

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// CopyDir is where a node has a copy of the files in /etc/pve once its database was replaced: see pmxcfs_service.sh.
const CopyDir = "/var/lib/pve-cluster/backup/etc-pve/"

// Databases are those of machines that join, and the one that replaces them. With the zero value, nothing is compared.
type Databases struct {
	cluster pmxcfs.Database
	source  string                     // the node from which that was read
	own     map[string]pmxcfs.Database // by node
	unread  map[string]error           // by node, why its database could not be compared

	data   map[string]guestData     // by node: the machines that have guests, and the source of the cluster's database
	places map[string]storagePlaces // by joining machine

	releases releases
}

// Of returns a machine's database and the cluster's, or why they cannot be compared.
func (d Databases) Of(machine string) (own, cluster pmxcfs.Database, err error) {
	return d.own[machine], d.cluster, d.unread[machine]
}

// ReadForJoin reads the databases of machines that join the members. If members is nil, the first machine's
// database becomes the cluster's. The cluster's is read only if a machine has something to lose, or other storage.
func ReadForJoin(ctx context.Context, members *view.View, machines []*node.Facts, nodes map[string]node.Node) Databases {
	if len(machines) == 0 {
		return Databases{}
	}
	source, joining := machines[0], machines[1:]
	if members != nil {
		source, joining = members.WithoutMachines(machines...).PVEMember(), machines
	}
	d := readOwnDatabases(ctx, joining, nodes)
	d.releases = readReleases(ctx, members, machines, nodes)
	hasSettings := func(f *node.Facts) bool {
		own, isRead := d.own[f.Node]
		hasOtherStorage := source != nil && source.PVE != nil && own[pveconf.StorageFile] != source.PVE.Files[pveconf.StorageFile]
		return isRead && (hasOtherStorage || len(own.MissingFrom(nil, f.Hostname)) > 0)
	}
	if !slices.ContainsFunc(joining, hasSettings) {
		return d
	}

	err := errors.New("/etc/pve is not available on any cluster member")
	if source != nil {
		d.cluster, err = pmxcfs.ReadDatabase(ctx, nodes[source.Node])
		err = node.WrapError(source.Node, err)
	}
	for _, f := range joining {
		if err != nil && hasSettings(f) {
			d.unread[f.Node] = err
		}
	}
	if err == nil {
		d.readMachines(ctx, source, joining, nodes)
	}
	return d
}

// readMachines reads what the machines have outside their databases, where the databases show that it matters.
func (d *Databases) readMachines(ctx context.Context, source *node.Facts, joining []*node.Facts, nodes map[string]node.Node) {
	withGuests := lists.Filter(joining, func(f *node.Facts) bool { return len(d.own[f.Node].Guests()) > 0 })
	if len(withGuests) > 0 {
		withGuests = append(withGuests, source)
	}
	d.source = source.Node
	d.data = readEach(withGuests, func(f *node.Facts) guestData { return readGuestData(ctx, nodes[f.Node]) })
	d.places = readEach(joining, func(f *node.Facts) storagePlaces {
		return lookForStorage(ctx, nodes[f.Node], storageUnknownTo(d.cluster, d.own[f.Node], f.Hostname))
	})
}

// readEach reads the machines in parallel, and returns the answers by node.
func readEach[T any](machines []*node.Facts, read func(*node.Facts) T) map[string]T {
	byName := map[string]*node.Facts{}
	for _, f := range machines {
		byName[f.Node] = f
	}
	return remote.CollectAll(slices.Collect(maps.Keys(byName)), func(name string) T { return read(byName[name]) })
}

// ReadForRestore reads the databases that the /etc/pve of a backup replaces.
func ReadForRestore(ctx context.Context, a *backupfile.Archive, machines []*node.Facts, nodes map[string]node.Node) Databases {
	d := readOwnDatabases(ctx, machines, nodes)
	d.cluster = pmxcfs.Database{}
	for name, content := range a.Below(backupfile.PVEDir) {
		d.cluster[name] = string(content)
	}
	return d
}

func readOwnDatabases(ctx context.Context, machines []*node.Facts, nodes map[string]node.Node) Databases {
	machines = lists.Filter(machines, func(f *node.Facts) bool { return f.PVE != nil })
	databases, failures := make([]pmxcfs.Database, len(machines)), make([]error, len(machines))
	_ = node.Each(machines, func(f *node.Facts) error { // the failures become warnings
		i := slices.Index(machines, f)
		databases[i], failures[i] = pmxcfs.ReadDatabase(ctx, nodes[f.Node])
		return nil
	})

	d := Databases{own: map[string]pmxcfs.Database{}, unread: map[string]error{}}
	for i, f := range machines {
		if err := failures[i]; err == nil {
			d.own[f.Node] = databases[i]
		} else if !errors.Is(err, remote.ErrNotConnected) {
			d.unread[f.Node] = err
		}
	}
	return d
}

const howToRecreate = "Recreate any settings you need from the copy in " + CopyDir + " on the node (readable by root)."

// WarnOfLosses lists for each machine what only its own database has.
func (d Databases) WarnOfLosses(ps *problem.Problems, machines []*node.Facts) {
	for _, f := range machines {
		if err := d.unread[f.Node]; err != nil {
			ps.AddHarm(problem.LostData, problem.CodeOwnSettings, []string{f.Node}, f.Node, howto.Say(howToRecreate),
				"the node's /etc/pve will be replaced with the cluster's; cannot determine which settings will be lost: %v", err)
		} else if own, wasRead := d.own[f.Node]; wasRead {
			warnOfLost(ps, f, own.MissingFrom(d.cluster, f.Hostname))
		}
	}
}

func warnOfLost(ps *problem.Problems, f *node.Facts, lost pmxcfs.Settings) {
	if len(lost) > 0 {
		ps.AddHarm(problem.LostData, problem.CodeOwnSettings, []string{f.Node}, f.Node, howto.Say(howToRecreate),
			"the node's /etc/pve will be replaced with the cluster's, so these settings will be lost: %s", lost)
	}
}

// datacenterOption returns the value of a key in datacenter.cfg, or "".
func datacenterOption(db pmxcfs.Database, key string) (value string) {
	for _, s := range pmxcfs.DatacenterSettings("", db[path.Base(node.PVEDatacenterPath)]) {
		if s.Name == key {
			value = s.Content
		}
	}
	return value
}
