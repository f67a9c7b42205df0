package pve

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

var (
	nodesLine  = regexp.MustCompile(`(?m)^([ \t]+(?:nodes|exitnodes|exitnodes-primary)[ \t]+)(.*)()$`)
	nodeLine   = regexp.MustCompile(`(?m)^([ \t]+(?:node|source|target)[ \t]+)(.*)()$`)
	mappedNode = regexp.MustCompile(`(?m)^([ \t]+map[ \t]+(?:.*,)?node=)([^,\s]+)()`)
	listedNode = regexp.MustCompile(`[^,; \t\r]+`)
)

// namePlaces has the files below /etc/pve that name nodes. The second of a pattern's three groups is a list of nodes.
var namePlaces = map[string]*regexp.Regexp{
	"storage.cfg": nodesLine, "ha/groups.cfg": nodesLine, "ha/rules.cfg": nodesLine, "sdn/zones.cfg": nodesLine,
	"replication.cfg": nodeLine, "jobs.cfg": nodeLine, "sdn/controllers.cfg": nodeLine,
	"mapping/usb.cfg": mappedNode, "mapping/pci.cfg": mappedNode, "mapping/directory.cfg": mappedNode,
	"sdn/fabrics.cfg":      regexp.MustCompile(`(?m)^(\w+_node:[ \t]*[^_\s]+_)(\S+)()`), // FABRIC_NODE
	"vzdump.cron":          regexp.MustCompile(`( --?node )(\S+)()`),
	"user.cfg":             regexp.MustCompile(`(?m)^(acl:\d:/nodes/)([^:/]+)([:/])`),
	"priv/known_hosts":     regexp.MustCompile(`(?m)^()([^#@|\s]\S*)( )`),
	node.PVEAuthorizedKeys: regexp.MustCompile(`(?m)( root@)(\S+)()$`),
}

// FilesWithNames returns the files below /etc/pve in which a rename replaces the name.
func FilesWithNames() []string { return slices.Sorted(maps.Keys(namePlaces)) }

// renameInFile returns a file's text with another name for a node. A list that has both names loses the old one.
func renameInFile(file, text, from, to string) string {
	place := namePlaces[file]
	return place.ReplaceAllStringFunc(text, func(match string) string {
		m := place.FindStringSubmatch(match)
		items := pveconf.SplitList(m[2])
		isOld := func(item string) bool { return itemNode(item) == from }
		if slices.ContainsFunc(items, isOld) && slices.ContainsFunc(items, func(item string) bool { return itemNode(item) == to }) {
			return m[1] + strings.Join(slices.DeleteFunc(items, isOld), ",") + m[3]
		}
		return m[1] + listedNode.ReplaceAllStringFunc(m[2], func(item string) string {
			if isOld(item) {
				return to + item[len(from):]
			}
			return item
		}) + m[3]
	})
}

// RenamesLine reports whether PlanRename edits a line of the file at path.
func RenamesLine(path, line, from, to string) bool {
	file := strings.TrimPrefix(path, "/etc/pve/")
	return namePlaces[file] != nil && renameInFile(file, line, from, to) != line
}

// Renaming has the steps that give a node another name in /etc/pve. Any member carries them out, so that the guests can be
// given back while the node is down.
type Renaming struct {
	Move  []node.Step // HA must be stopped
	Purge []node.Step // these cannot be undone
}

// PlanRename plans that /etc/pve calls a node by another name. files has the texts of FilesWithNames.
func PlanRename(v *view.View, p *node.Plan, files map[string]string, from, to string) Renaming {
	var r Renaming
	members, homes := v.WritableMembers(), v.PVEMember().PVE.Homes
	onOne := func(ops ...op.Op) node.Act { return node.Act{Nodes: members, One: true, Ops: ops} }
	if _, hasHome := homes[from]; hasHome {
		staying := guest.FilesOn(v.PVEMember().PVE, to)
		back := onOne(op.MoveNodeDirectory(to, from, staying))
		move := node.Step{
			ID: "home", Class: node.ClassSwitch,
			What: fmt.Sprintf("move the guest configuration files to /etc/pve/nodes/%s (guests keep running)", to),
			Do:   onOne(op.MoveNodeDirectory(from, to, nil)), Undo: []node.Act{back},
		}
		if stop := ha.StopAgainOps(v, members); len(stop) > 0 { // HA runs again on a node that has rebooted
			move.Do = node.ActOn(members, append(slices.Clone(stop), move.Do.Ops[0].On(members[0]))...)
			move.Undo = []node.Act{node.ActOn(members, stop...), back}
		}
		purge := node.Act{Nodes: members, One: true, Soft: true, Ops: []op.Op{op.PurgeNodeDirectory(from)}}
		r.Move, r.Purge = []node.Step{move}, []node.Step{{
			ID: "purge", What: "remove /etc/pve/nodes/" + from + " (a copy is saved in " + PurgedDir + ")", Class: node.ClassPrepare,
			Do: purge,
		}}
		if _, existed := homes[to]; !existed {
			purge.Ops = []op.Op{op.PurgeNodeDirectory(to)}
			r.Move[0].Undo = append(move.Undo, purge)
		}
	}
	var edited []string
	var do, undo []op.Op
	for _, file := range FilesWithNames() {
		old, path := []byte(files[file]), "/etc/pve/"+file
		if text := []byte(renameInFile(file, files[file], from, to)); !slices.Equal(text, old) {
			before, after := p.AddBlob(old), p.AddBlob(text)
			edited = append(edited, file)
			do, undo = append(do, op.ShareFile(path, before, after)), append(undo, op.UndoShareFile(path, before, after))
			if !strings.HasPrefix(file, "priv/") && file != "user.cfg" { // a plan is no place for keys and accounts
				p.Diff += corosyncconf.UnifiedDiff(path, path, old, text)
			}
		}
	}
	if len(edited) > 0 {
		r.Move = append(r.Move, node.Step{
			ID: "files", What: "update the node name in " + problem.AndList(edited) + " under /etc/pve", Class: node.ClassSwitch,
			Do: onOne(do...), Undo: []node.Act{onOne(undo...)},
		})
	}
	if slices.Contains(edited, "replication.cfg") {
		p.Notes.AddNote(problem.Harmless("a full sync only takes longer, and the guests keep running"),
			problem.CodeLeftToDo, "",
			howto.Step("After the rename, check the replication jobs on each node", howto.OnEvery("pvesr status")),
			"replication state is stored by node name, so jobs that replicate to %s may start with a full sync", to)
	}
	return r
}

// CheckRename refuses what keeps Proxmox VE from taking another name for a node. busy is the output of list_busy_guests.
func CheckRename(ps *problem.Problems, v *view.View, n *view.Node, busy, to string) {
	if strings.Contains(to, ".") {
		ps.Add(problem.CodeBadName, "", howto.Step("Omit the domain; the host name will keep its current domain"),
			"Proxmox VE node names cannot contain dots")
	}
	if v.PVEMember() == nil {
		ps.Add(problem.CodePmxcfs, "", pmxcfs.HowToCheck(), "cannot read /etc/pve on any node")
	}
	if busy != "" {
		ps.Add(problem.CodeGuests, n.Name,
			howto.Join(howto.Step("Wait for the tasks to finish"), howto.If("To remove a stale lock, use qm unlock or pct unlock")),
			"these guests are locked by a backup, migration or other task: %s", busy)
	}
	if ha.Read(v).Disarm != "" {
		ps.Add(problem.CodeHADisarmed, "", ha.HowToArmFirst(), "cannot stop HA for the rename while it is disarmed")
	}
	for _, m := range v.RunningMembers(nil) {
		ha.CheckStop(v, ps, v.Node(m.Name))
	}
}

// WarnOfNewHome warns of what the move to another directory in /etc/pve/nodes means for a node that still has its old host name.
func WarnOfNewHome(ps *problem.Problems, v *view.View, n *view.Node, from, to string, hasFirewall bool) {
	if !node.IsHostname(n.Facts.Hostname, from) {
		return
	}
	shared := v.PVEMember().PVE
	if _, exists := shared.Homes[to]; exists {
		kind := problem.ExposedAccess // another machine has had these keys and rules
		if len(guest.FilesOn(shared, to)) > 0 {
			kind = problem.RunsTwice
		}
		ps.AddHarm(kind, problem.CodeLeftover, []string{to}, n.Name,
			howto.If("If the directory is left over from another machine, purge it first", howto.Tool("delnode", "--purge", to)),
			"/etc/pve/nodes/%s already exists; the node will take over the guests, keys, settings and firewall rules in that directory", to)
	}
	if hasFirewall && len(guest.FilesOn(shared, from)) > 0 { // read_local_vm_config in Firewall.pm
		ps.AddHarm(problem.ExposedAccess, problem.CodeGuests, []string{"firewall"}, n.Name,
			howto.If("To avoid this, drain the node first", howto.Tool("drain", n.Name)),
			"guest firewall rules may be inactive during the rename, until the node has its new host name")
	}
}

// CheckUnfrozen finds those of the HA guests that are frozen, unless pve-ha-lrm is off on their node.
func CheckUnfrozen(ps *problem.Problems, v *view.View, guests []string) {
	frozen := lists.Filter(ha.Read(v).Guests, func(g ha.Guest) bool {
		isLRMOff := slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
			return n.Conf.Name == g.Node && (n.Facts == nil || !n.Facts.Units[ha.LrmUnit].Running())
		})
		return g.IsFrozen() && slices.Contains(guests, g.ID) && !isLRMOff
	})
	if len(frozen) > 0 {
		ps.Add(problem.CodeHAGuest, "", howto.Step("Use ha-manager status to see which node HA is waiting for"),
			"some HA guests are still frozen: %s", problem.AndList(ha.GuestIDs(frozen)))
	}
}

// FindFormerNames returns a warning for each name that /etc/pve uses and that no node has.
func FindFormerNames(v *view.View) problem.Problems {
	member := v.PVEMember()
	if member == nil {
		return nil
	}
	places := map[string][]string{}
	for _, file := range FilesWithNames() {
		content := member.PVE.Files[file]
		if file == pveconf.ReplicationFile {
			content = withoutEndedReplication(content)
		}
		for _, m := range namePlaces[file].FindAllStringSubmatch(content, -1) {
			for _, item := range pveconf.SplitList(m[2]) {
				if name := itemNode(item); !strings.HasPrefix(file, "priv/") && !slices.Contains(places[name], file) {
					places[name] = append(places[name], file)
				}
			}
		}
	}
	for name, guests := range member.PVE.Homes {
		if len(guests) > 0 && nodeOnceCalled(v, member.PVE, name) != "" { // otherwise FindStrayGuests has the remedy
			places[name] = append(places[name], "nodes/"+name)
		}
	}
	var ps problem.Findings
	for _, name := range slices.Sorted(maps.Keys(places)) {
		if isNameInUse(v, name) {
			continue
		}
		removal := howToForget(v, name)
		remedy := howto.Join(howto.If("If the node was renamed, update the references", howto.Tool("rename", name, "NAME")), removal)
		if now := nodeOnceCalled(v, member.PVE, name); now != "" {
			remedy = howto.Step("Finish renaming the node", howto.Tool("rename", name, now))
		}
		ps.Warn(problem.CodeLeftover, "", remedy,
			"%s is not a cluster node, but /etc/pve still refers to it in %s", name, problem.AndList(places[name]))
	}
	return ps.Problems
}

// isNameInUse reports whether a name belongs to a node of the cluster, including the parked ones.
func isNameInUse(v *view.View, name string) bool {
	return slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return ownsName(n, name) }) || v.FindParked(name) != nil
}

// ownsName reports whether a node has a name in corosync.conf, or as its host name.
func ownsName(n view.Node, name string) bool {
	return node.SameHost(n.Name, name) || n.Facts != nil && node.IsHostname(n.Facts.Hostname, name)
}

// nodeOnceCalled returns the only node whose root has an SSH key that was made under a name, or "". Clones may share a key.
func nodeOnceCalled(v *view.View, p *node.PVE, name string) string {
	keys, comments := p.SSHKeys()
	var found []string
	for _, f := range v.ReachedFacts() {
		if f.PVE == nil {
			continue
		}
		if i := slices.Index(keys, f.PVE.Key); i >= 0 && comments[i] == "root@"+name {
			found = append(found, f.Node)
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}
