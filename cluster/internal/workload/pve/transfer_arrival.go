package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
)

// An arrival is the part of a transfer that has to wait until the machine has joined. Before that, HA would recover the
// machine's guests on other nodes. An old key is revoked only once its successor works.

// addHAResource notes that a guest is to be under HA in the cluster as it is now. The machine's HA groups and rules stay behind.
func (t *transfer) addHAResource(g guestFile) {
	resource, isManaged := t.own.findEntry(haResourcesFile, t.asNow(g).number)
	if _, isKnown := t.cluster.findEntry(haResourcesFile, g.number); !isManaged || isKnown || t.hasOldCopy() {
		return
	}
	t.resources = append(t.resources, resource.withID(g.number).withValue("group", ""))
	t.adapted = append(t.adapted, Setting{Kind: kindHAResource, Name: t.asNow(g).id}.key())
}

// haGuests returns the guests that HA will manage.
func (t *transfer) haGuests() (ids []string) {
	for _, resource := range t.resources {
		if resource.text("state") != "ignored" {
			ids = append(ids, resource.kind+":"+resource.id)
		}
	}
	return ids
}

func (t *transfer) warnOfHAOnPair() {
	if guests := t.haGuests(); len(guests) > 0 && len(t.allHomes) == 2 {
		t.ps.WarnWith(problem.CodeFence, t.machine.Node,
			howto.If("After the join, add a third node or a quorum device", howto.Tool("qdevice", "add", "HOST")),
			"HA will manage %s in a cluster of two nodes; if one node fails, the other loses quorum and may be reset by its watchdog",
			problem.AndList(guests))
	}
}

// planArrival returns the arrival of the machine, unless it has nothing to do. members is nil in a new cluster.
func (t *transfer) planArrival(members *view.View) []view.Transfer {
	var items op.Transfer
	var parts []string
	for _, resource := range t.resources {
		items = append(items, newEntryItem(haResourcesFile, resource))
	}
	if guests := t.haGuests(); len(guests) > 0 {
		parts = append(parts, "put "+problem.AndList(guests)+" under HA again")
	} else if len(items) > 0 {
		parts = append(parts, "copy the ignored HA resources of "+t.machine.Node+" to the cluster")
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
func (t *transfer) findOldKeys(members *view.View) (items op.Transfer) {
	if members == nil || members.PVEMember() == nil || t.machine.PVE == nil || t.machine.PVE.Key == "" {
		return nil
	}
	cluster := members.PVEMember().PVE
	if _, wasNode := cluster.Homes[t.home]; !wasNode {
		return nil
	}

	for line := range strings.Lines(cluster.Files[node.PVEAuthorizedKeys]) {
		words := strings.Fields(line)
		if len(words) != 3 || !isKeyType(words[0]) || words[2] != "root@"+t.home && words[2] != "root@"+t.machine.Hostname {
			continue
		}
		hasKey := func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Key == words[1] }
		if !hasKey(t.machine) && !slices.ContainsFunc(members.ReachedFacts(), hasKey) {
			items = append(items, op.TransferItem{Kind: op.OldLoginKey, File: node.PVEAuthorizedKeys, ID: words[1], Text: strings.Join(words, " ") + "\n"})
		}
	}
	return items
}

// ArrivalSteps return the steps that write the arrivals. They come last.
func ArrivalSteps(j *view.Joining) []node.Step {
	var steps []node.Step
	for _, t := range j.Arrivals {
		hash, on := node.Hash(t.Content), []string{t.Node}
		steps = append(steps, node.Step{
			ID: "arrival-" + t.Node, What: t.What, Class: node.ClassPrepare,
			Do:   node.ActOn(on, op.ImportGuests(t.Home, hash)),
			Undo: []node.Act{{Nodes: slices.Concat(on, writersBefore(j)), One: true, Ops: []node.Op{op.WithdrawGuests(t.Home, hash)}}},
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
