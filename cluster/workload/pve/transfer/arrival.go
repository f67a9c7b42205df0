package transfer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// An arrival is the part of a transfer that has to wait until the machine has joined. Before that, HA would recover the
// machine's guests on other nodes. An old key is revoked only once its successor works.

// addHAResource notes that a guest is to be under HA in the cluster as it is now. The machine's HA groups and rules stay behind.
func (t *transfer) addHAResource(g pveconf.GuestFile) {
	resource, isManaged := t.own.FindEntry(pveconf.HAResourcesFile, t.asNow(g).Number)
	if _, isKnown := t.cluster.FindEntry(pveconf.HAResourcesFile, g.Number); !isManaged || isKnown || t.hasOldCopy() {
		return
	}
	t.resources = append(t.resources, resource.WithID(g.Number).WithValue("group", ""))
	t.adapted = append(t.adapted, pmxcfs.Setting{Kind: pmxcfs.KindHAResource, Name: t.asNow(g).ID}.Key())
}

// haGuests returns the guests that HA will manage.
func (t *transfer) haGuests() (ids []string) {
	for _, resource := range t.resources {
		if resource.Text("state") != "ignored" {
			ids = append(ids, resource.Kind+":"+resource.ID)
		}
	}
	return ids
}

// homesFor returns the nodes that have a guest's disks and devices.
func (t *transfer) homesFor(g pveconf.GuestFile) []string {
	c := configOf(t.cluster, g)
	if slices.ContainsFunc(c.Devices, func(d guest.Device) bool { return d.Mapping == "" && !d.IsLeftBehindByHA() }) {
		return []string{t.home}
	}
	return lists.Filter(t.allHomes, func(home string) bool {
		isMissing := func(v pveconf.Volume) bool { return !v.IsCD && !v.IsUnused && !sharesWith(t.cluster, v, home) }
		return home == t.home || !slices.ContainsFunc(c.Volumes, isMissing)
	})
}

// sharesWith reports whether a node can use a volume of a guest on another node.
func sharesWith(db pmxcfs.Database, v pveconf.Volume, home string) bool {
	storage, exists := db.FindEntry(pveconf.StorageFile, v.Storage)
	return v.IsShared || exists && storage.IsShared() && storage.IsForNode(home)
}

// usesHARules reports whether the nodes follow HA rules. Any of them may become HA's master. Proxmox VE 9 also follows the
// groups of earlier releases, until it has converted them.
func (t *transfer) usesHARules() bool {
	return t.releases.oldest() >= 9 && len(t.cluster.Entries(pveconf.HAGroupsFile)) == 0
}

// pin returns the items that give HA a resource which may run only on some nodes. The restriction comes first.
func (t *transfer) pin(resource pveconf.Entry, homes []string) op.Transfer {
	name := "pin-" + resource.ID
	isTaken := func(e pveconf.Entry) bool { return e.ID == name }
	for slices.ContainsFunc(slices.Concat(t.cluster.Entries(pveconf.HARulesFile), t.cluster.Entries(pveconf.HAGroupsFile)), isTaken) {
		name += "-" + t.home
	}

	newEntry := func(kind string) pveconf.Entry {
		added := pveconf.Entry{Kind: kind, ID: name, Lines: []string{kind + ": " + name + "\n"}}
		return added.WithValue("nodes", strings.Join(homes, ","))
	}
	if t.usesHARules() {
		rule := newEntry("node-affinity").WithValue("resources", resource.Kind+":"+resource.ID).WithValue("strict", "1")
		return op.Transfer{NewEntryItem(pveconf.HARulesFile, rule), NewEntryItem(pveconf.HAResourcesFile, resource)}
	}
	group := newEntry("group").WithValue("restricted", "1")
	return op.Transfer{NewEntryItem(pveconf.HAGroupsFile, group), NewEntryItem(pveconf.HAResourcesFile, resource.WithValue("group", name))}
}

// planArrival returns the arrival of the machine, unless it has nothing to do. members is nil in a new cluster.
// A later machine may be added to a storage, so this needs the transfers of all machines.
func (t *transfer) planArrival(members *view.View) []view.Transfer {
	var items op.Transfer
	var parts []string
	pinned := map[string][]string{} // by their nodes
	for _, resource := range t.resources {
		g := t.own.Guests()[resource.ID]
		homes := t.homesFor(g)
		if len(homes) == len(t.allHomes) || !slices.Contains(t.haGuests(), g.ID) {
			items = append(items, NewEntryItem(pveconf.HAResourcesFile, resource))
			continue
		}
		items = append(items, t.pin(resource, homes)...)
		pinned[problem.AndList(homes)] = append(pinned[problem.AndList(homes)], g.ID)
	}
	if guests := t.haGuests(); len(guests) > 0 {
		parts = append(parts, "put "+problem.AndList(guests)+" under HA again")
	} else if len(items) > 0 {
		parts = append(parts, "copy the ignored HA resources of "+t.machine.Node+" to the cluster")
	}
	for _, homes := range slices.Sorted(maps.Keys(pinned)) {
		guests := problem.AndList(pinned[homes])
		parts = append(parts, fmt.Sprintf("restrict %s to %s, because other nodes lack the disks or devices", guests, homes))
		if t.usesHARules() && len(t.releases) < len(t.allHomes) { // a node has not answered
			t.addHarm(problem.Outage, problem.CodeGuests, pinned[homes],
				howto.If("If any node still runs Proxmox VE 8, upgrade it before the join"),
				"an HA rule will restrict %s to %s, but it has no effect while the HA master runs Proxmox VE 8", guests, homes)
		}
	}

	if keys := t.findOldKeys(members); len(keys) > 0 {
		items = append(items, keys...)
		parts = append(parts, "revoke the SSH key that root had on "+t.machine.Node+" before it was reinstalled")
	}
	if len(items) == 0 {
		return nil
	}
	return []view.Transfer{{Node: t.machine.Node, Home: t.home, What: strings.Join(parts, "; "), Content: items.Encode(), HAGuests: t.haGuests()}}
}

// findOldKeys returns the keys that the cluster authorizes under the name of an earlier node like the machine, and that no node has.
// Proxmox VE adds only root's RSA key. If the cluster has the machine's present one, the machine may not have been reinstalled.
func (t *transfer) findOldKeys(members *view.View) (items op.Transfer) {
	if members == nil || members.PVEMember() == nil || t.machine.PVE == nil || t.machine.PVE.Key == "" {
		return nil
	}
	cluster := members.PVEMember().PVE
	if _, wasNode := cluster.Homes[t.home]; !wasNode || strings.Contains(cluster.Files[node.PVEAuthorizedKeys], t.machine.PVE.Key) {
		return nil
	}

	for line := range strings.Lines(cluster.Files[node.PVEAuthorizedKeys]) {
		words := strings.Fields(line)
		if len(words) != 3 || words[0] != "ssh-rsa" || words[2] != "root@"+t.home && words[2] != "root@"+t.machine.Hostname {
			continue
		}
		hasKey := func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Key == words[1] }
		if !slices.ContainsFunc(members.ReachedFacts(), hasKey) {
			items = append(items, op.TransferItem{Kind: op.OldLoginKey, File: node.PVEAuthorizedKeys, ID: words[1], Text: strings.Join(words, " ") + "\n"})
		}
	}
	return items
}

// ThenArrive appends the steps that write the arrivals to those of a join. If HA gets guests, the join is committed first.
// HA then arms the watchdogs, also on the members, so a rollback that costs quorum would reset nodes.
func ThenArrive(j *view.Joining, steps []node.Step) []node.Step {
	var haGuests []string
	for _, t := range j.Arrivals {
		haGuests = append(haGuests, t.HAGuests...)
	}
	if len(haGuests) > 0 {
		steps = view.ThenCommit("the nodes have joined with their guests, except for the HA resources of "+problem.AndList(haGuests), steps...)
	}

	for _, t := range j.Arrivals {
		hash, on := node.Hash(t.Content), []string{t.Node}
		write := op.ImportGuests(t.Home, hash)
		if len(haGuests) > 0 {
			write = op.HandToHA(t.Home, hash)
		}
		steps = append(steps, node.Step{
			ID: "arrival-" + t.Node, What: t.What, Class: node.ClassPrepare,
			Do:   node.ActOn(on, write),
			Undo: []node.Act{{Nodes: slices.Concat(on, writersBefore(j)), One: true, Ops: []op.Op{op.WithdrawGuests(t.Home, hash)}}},
		})
	}
	return steps
}

// writersBefore returns the nodes that have the cluster's /etc/pve before the machines join.
func writersBefore(j *view.Joining) []string {
	if j.Members == nil {
		return []string{j.Facts[0].Node}
	}
	return j.Members.WritableMembers()
}
