package pve

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// With --keep-guests, a member writes a machine's guests into the cluster's /etc/pve before the machine joins. The machine
// then finds them there as soon as its pmxcfs has synchronized. Their processes are not involved.

// transfer works out what one machine brings into the cluster.
type transfer struct {
	ps      *problem.Problems
	machine *node.Facts
	home    string // its directory in /etc/pve/nodes
	member  string // where remedies change the cluster's /etc/pve

	own     Database
	cluster Database // with what this machine and earlier ones bring
	guests  []guestFile
	lastID  *int // the highest guest id that any machine has, or that was offered as a free one

	items    op.Transfer
	storages []string // those that were looked at
	added    []string // the storage and jobs that the cluster gets
	keptJobs []string // their names on the machine
}

// CheckJoin warns of what the machines lose. If they keep their guests, it refuses conflicts and fills in j.Transfers.
func (d Databases) CheckJoin(ps *problem.Problems, j *view.Joining) {
	if !j.KeepsGuests || len(j.Facts) == 0 {
		d.WarnOfLosses(ps, j.Facts)
		return
	}
	if !j.All.IsPVE() {
		ps.Add(problem.CodeLayout, "", "Omit --keep-guests.", "--keep-guests is only supported on Proxmox VE")
		return
	}

	joining, member := j.Facts[1:], j.Facts[0].Node
	if j.Members != nil {
		joining, member = j.Facts, cmp.Or(append(j.Members.WritableMembers(), "a member")...)
	}
	d.cluster = maps.Clone(d.cluster)
	lastID := d.highestGuestID()
	for _, f := range joining {
		if f.PVE == nil || len(f.PVE.Guests) == 0 {
			d.WarnOfLosses(ps, []*node.Facts{f})
		} else if d.canTransfer(ps, j, f) {
			home, _, _ := strings.Cut(f.Hostname, ".")
			t := &transfer{ps: ps, machine: f, home: home, member: member, own: d.own[f.Node], cluster: d.cluster, lastID: &lastID}
			j.Transfers = append(j.Transfers, t.plan())
		}
	}
}

// FindConflicts fills in j.GuestConflicts, so that a refusal which advises --keep-guests also lists what that would run into.
func (d Databases) FindConflicts(j *view.Joining) {
	if j.KeepsGuests || !j.All.IsPVE() || len(d.own)+len(d.unread) == 0 {
		return
	}
	trial := *j
	trial.KeepsGuests = true
	var ps problem.Problems
	d.CheckJoin(&ps, &trial)
	j.GuestConflicts = ps.Errors()
}

func (d Databases) highestGuestID() int {
	highest := 0
	for _, db := range append(slices.Collect(maps.Values(d.own)), d.cluster) {
		for number := range db.guests() {
			id, _ := strconv.Atoi(number) // it has only digits
			highest = max(highest, id)
		}
	}
	return highest
}

// canTransfer reports whether a machine's guests can be compared with the cluster's. It also refuses a machine that is not standalone.
func (d Databases) canTransfer(ps *problem.Problems, j *view.Joining, f *node.Facts) bool {
	isRead := d.unread[f.Node] == nil && d.own[f.Node] != nil && d.cluster != nil
	switch {
	case f.PVE.Conf.Exists:
		ps.AddWith(problem.CodeGuests, f.Node,
			howto.If("If the node has no peers or was removed from its cluster, first make it standalone by running this on the node",
				howto.Shell(HowToLeaveByHand(j.All))),
			"--keep-guests requires a standalone node, but %s exists", node.PVEConfPath)
	case !isRead:
		ps.Add(problem.CodeGuests, f.Node, "Check that sqlite3 can read /var/lib/pve-cluster/config.db.",
			"cannot compare the node's guests with the cluster's: %v", cmp.Or(d.unread[f.Node], ErrNoShell))
	}
	return isRead
}

func (t *transfer) plan() view.Transfer {
	var ids []string
	for _, g := range t.own.guests() {
		if g.home == t.home {
			t.guests, ids = append(t.guests, g), append(ids, g.id)
		}
	}
	slices.SortFunc(t.guests, func(a, b guestFile) int { return compareGuestIDs(a.id, b.id) })
	slices.SortFunc(ids, compareGuestIDs)

	t.noteClusterBefore()
	for _, g := range t.guests {
		t.addGuest(g)
		t.addStorageOf(g)
		t.checkReferences(g)
	}
	t.checkFirewall()
	t.addBackupJobs()
	for _, file := range []string{storageFile, jobsFile, cronFile, clusterFirewall, t.hostFirewall()} {
		t.relyOn(file)
	}

	isKept := func(s Setting) bool { return s.File == jobsFile && slices.Contains(t.keptJobs, s.Name) }
	warnOfLost(t.ps, t.machine, slices.DeleteFunc(t.own.missingFrom(t.cluster, t.machine.Hostname), isKept).unlessDefaults())

	what := fmt.Sprintf("copy %s from %s to the cluster", problem.AndList(ids), t.machine.Node)
	if len(t.added) > 0 {
		what += ", along with " + problem.AndList(t.added)
	}
	return view.Transfer{Node: t.machine.Node, Home: t.home, What: what, Content: t.items.Encode()}
}

// noteClusterBefore records what a rollback must remove of the machine, and what it must leave.
func (t *transfer) noteClusterBefore() {
	dir := "nodes/" + t.home
	if !t.cluster.has(dir + "/") {
		t.addItem(op.NewDirectory, dir, t.home, "")
	}
	if key := t.machine.PVE.Key; key != "" && !strings.Contains(t.cluster[node.PVEAuthorizedKeys], key) {
		t.addItem(op.NewLoginKey, node.PVEAuthorizedKeys, key, "")
	}
	for _, file := range t.cluster.files() {
		if g, isGuest := parseGuestPath(file); isGuest && g.home == t.home {
			t.addItem(op.ResidentGuest, file, g.number, "")
		}
	}
}

func (t *transfer) addItem(kind op.TransferKind, file, id, text string) {
	t.items = append(t.items, op.TransferItem{Kind: kind, File: file, ID: id, Text: text})
}

// relyOn makes the join fail if the machine's file changes before its database is replaced.
func (t *transfer) relyOn(file string) {
	hash := node.Absent
	if t.own.has(file) {
		hash = node.Hash([]byte(t.own[file]))
	}
	t.addItem(op.SourceFile, file, hash, "")
}

// copyFile gives the cluster a file of the machine, unless it has one of that name.
func (t *transfer) copyFile(kind op.TransferKind, file, owner string) {
	t.relyOn(file)
	if t.own.has(file) && !t.cluster.has(file) {
		t.addItem(kind, file, owner, t.own[file])
		t.cluster[file] = t.own[file]
	}
}

// addEntry appends a section to a file of the cluster.
func (t *transfer) addEntry(file, kind string, e entry) {
	text := strings.TrimRight(strings.Join(e.lines, ""), " \t\n") + "\n"
	t.addItem(op.NewEntry, file, e.id, text)
	t.cluster[file] += "\n\n" + text
	t.added = append(t.added, kind+" "+e.id)
}

// withValue returns the entry with a key set, or without the key if the value is "".
func (e entry) withValue(key, value string) entry {
	lines := lists.Filter(e.lines, func(line string) bool {
		match := entryKey.FindStringSubmatch(line)
		return strings.TrimSpace(line) != "" && (match == nil || match[1] != key)
	})
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\n") + "\n"
	}
	if value != "" {
		lines = append(lines, "\t"+key+" "+value+"\n")
	}
	return entry{e.kind, e.id, lines}
}

func (t *transfer) refuse(remedy howto.Remedy, format string, args ...any) {
	t.ps.AddWith(problem.CodeGuests, t.machine.Node, remedy, format, args...)
}

func (t *transfer) warn(remedy howto.Remedy, format string, args ...any) {
	t.ps.WarnWith(problem.CodeGuests, t.machine.Node, remedy, format, args...)
}

// config reads the configuration of one of the machine's guests.
func (t *transfer) config(g guestFile) *GuestConfig {
	prefix := strings.TrimPrefix(g.path, "nodes/"+g.home+"/") + ":"
	return parseGuestConfigs(prefix + strings.ReplaceAll(t.own[g.path], "\n", "\n"+prefix))[g.id]
}

func (g guestFile) tool() string {
	if strings.HasPrefix(g.id, "ct:") {
		return "pct"
	}
	return "qm"
}

func (g guestFile) firewall() string { return "firewall/" + g.number + ".fw" }

// addGuest adds the configuration of a guest, which includes its snapshots, and its firewall file.
func (t *transfer) addGuest(g guestFile) {
	if lock := t.config(g).Lock; lock != "" && lock != "suspended" {
		t.refuse(howto.Join(
			howto.Step("Wait for the guest's task to finish"),
			howto.If("If no task is running, unlock the guest on the node", howto.Shell(g.tool()+" unlock "+g.number))),
			"%s is locked (%s)", g.id, lock)
	}
	if _, isManaged := t.own.findEntry(haResourcesFile, g.number); isManaged {
		t.refuse(howto.Join(
			howto.Step("On the node, remove the guest from HA (the guest keeps running)", howto.Shell("ha-manager remove "+g.id)),
			howto.Step("You can add the guest to HA again after the node has joined")),
			"%s is managed by HA on this node, and the node's HA configuration would be lost", g.id)
	}
	other, isTaken := t.cluster.guests()[g.number]
	switch {
	case !isTaken:
		t.checkLeftovers(g)
	case other.home != t.home:
		t.refuse(t.howToFreeID(g), "guest ID %s is already in use on %s", g.number, other.home)
		return
	case other.path != g.path || t.cluster[other.path] != t.own[g.path]:
		t.refuse(t.howToSetAside(other.path),
			"the cluster has a different configuration for guest %s, left over from a previous node named %s", g.number, t.home)
	}
	if file := g.firewall(); t.cluster.has(file) && t.cluster[file] != t.own[file] {
		t.refuse(t.howToSetAside(file), "the cluster has different firewall rules for guest ID %s", g.number)
	}

	t.addItem(op.OwnGuest, g.path, g.number, "")
	t.copyFile(op.GuestConfig, g.path, g.number)
	t.copyFile(op.GuestFirewall, g.firewall(), g.number)
}

func (t *transfer) howToSetAside(file string) howto.Remedy {
	return howto.If("If the cluster's file is obsolete, move it out of /etc/pve on "+t.member,
		howto.On(t.member, fmt.Sprintf("mv --backup=numbered /etc/pve/%s /root/%s", file, path.Base(file))))
}

// howToFreeID says how the admin gives a guest another id. Each guest is offered a different one.
func (t *transfer) howToFreeID(g guestFile) howto.Remedy {
	*t.lastID++
	free := strconv.Itoa(*t.lastID)
	restore := "qmrestore ARCHIVE " + free
	if g.tool() == "pct" {
		restore = "pct restore " + free + " ARCHIVE"
	}
	remedy := howto.Join(
		howto.If("To give the guest a free ID, first shut it down"),
		howto.Step("Attach its unused disks and set backup=1 on all disks and mount points; otherwise, vzdump will skip them"),
		howto.Step("On the node, back up the guest and restore it under the new ID", howto.Shell("vzdump "+g.number),
			howto.Shell(restore+" --storage STORAGE")),
		howto.If("Only after verifying that the copy contains all data, destroy the original guest on the node",
			howto.Shell(fmt.Sprintf("%s destroy %s --purge", g.tool(), g.number))),
		howto.Step("The copy has no snapshots and must be added to your backup jobs again"))
	if t.own[caFile] != "" && t.own[caFile] == t.cluster[caFile] {
		return howto.Join(
			howto.Step("The node used to be in this cluster, so this may be the same guest"),
			howto.If("If it is the same guest, make sure that it is stopped on the node, and then run this command on the node",
				howto.Shell("mv /etc/pve/"+g.path+" /root/")),
			howto.If("If the guests are different, change the ID as follows"),
			remedy)
	}
	return remedy
}

// checkLeftovers refuses a guest that would inherit what the cluster has kept of a removed guest with its id.
func (t *transfer) checkLeftovers(g guestFile) {
	refuse := func(what, file string) {
		t.refuse(howto.Step(fmt.Sprintf("On %s, remove the stale entry from /etc/pve/%s", t.member, file)),
			"guest %s would inherit %s left over from a deleted guest with the same ID", g.id, what)
	}
	if _, exists := t.cluster.findEntry(haResourcesFile, g.number); exists {
		refuse("an HA resource", haResourcesFile)
	}
	const replicationFile = "replication.cfg"
	if slices.ContainsFunc(t.cluster.entries(replicationFile), func(e entry) bool { return strings.HasPrefix(e.id, g.number+"-") }) {
		refuse("a replication job", replicationFile)
	}
	if strings.Contains(t.cluster[usersFile], ":/vms/"+g.number+":") {
		refuse("permissions", usersFile)
	}
}

// ImportGuests returns the steps that write the guests of joining machines into the /etc/pve of a running cluster. They come
// first, so that a rollback removes the guests only after the machines have left.
func ImportGuests(j *view.Joining) []node.Step {
	if j.Members == nil {
		return nil
	}
	return importSteps(j, j.Members.WritableMembers())
}

func importSteps(j *view.Joining, members []string) []node.Step {
	var steps []node.Step
	for _, t := range j.Transfers {
		hash := node.Hash(t.Content)
		steps = append(steps, node.Step{
			ID: "guests-" + t.Node, What: t.What, Class: node.ClassPrepare,
			Do:   node.Act{Nodes: members, One: true, Ops: []node.Op{op.ImportGuests(t.Home, hash)}},
			Undo: []node.Act{{Nodes: members, One: true, Ops: []node.Op{op.WithdrawGuests(t.Home, hash)}}},
		})
	}
	return steps
}

// transferOps returns an Op for each of the nodes that brings guests.
func transferOps(j *view.Joining, nodes []string, makeOp func(home, hash string) node.Op) []node.Op {
	var ops []node.Op
	for _, t := range j.Transfers {
		if slices.Contains(nodes, t.Node) {
			ops = append(ops, makeOp(t.Home, node.Hash(t.Content)).On(t.Node))
		}
	}
	return ops
}
