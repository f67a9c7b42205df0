package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// With --keep-guests, a member writes a machine's guests into the cluster's /etc/pve before the machine joins. The machine
// then finds them there as soon as its pmxcfs has synchronized. Their processes are not involved.

// merger is what the transfers of one join share.
type merger struct {
	member   string   // where remedies change the cluster's /etc/pve
	allHomes []string // the nodes after the join
	oldHomes []string // those whose /etc/pve the cluster keeps

	machines   map[string]pmxcfs.Database // by joining node
	places     map[string]storagePlaces
	memberData guestData
	releases   releases
	ids        *idPool

	origins []origin // the machines that bring guests
}

// transfer works out what one machine brings into the cluster.
type transfer struct {
	*merger
	ps      *problem.Problems
	machine *node.Facts
	home    string // its directory in /etc/pve/nodes
	data    guestData

	source  pmxcfs.Database // the machine's, when it is about to be replaced
	own     pmxcfs.Database // the same, with the new guest ids also in jobs and permissions
	cluster pmxcfs.Database // with what this machine and earlier ones bring
	guests  []pveconf.GuestFile

	idChanges []op.IDChange
	items     op.Transfer
	resources []pveconf.Entry // what HA gets once the machine has joined
	storages  []string        // those that were looked at
	added     []string        // what the cluster gets besides the guests
	changed   []string        // what is done to the cluster's own entries
	subjects  []string        // the users and tokens that come along
	adapted   []string        // the keys of the settings that come along in another form
}

// CheckJoin warns of what the machines lose, and fills in j.Transfers and j.Arrivals. If they keep their guests, it refuses
// conflicts.
func (d Databases) CheckJoin(ps *problem.Problems, j *view.Joining) {
	request, err := guestid.Parse(j.GuestIDs)
	switch {
	case len(j.Facts) == 0:
		return
	case err != nil:
		ps.Add(problem.CodeBadOption, "", howto.None, "%v", err)
		return
	case j.KeepsGuests && !j.All.IsPVE():
		ps.Add(problem.CodeLayout, "", howto.Step("Omit --keep-guests"), "--keep-guests is only supported on Proxmox VE")
		return
	}

	m := &merger{
		member: j.Facts[0].Node, allHomes: homesAfter(j),
		machines: d.own, places: d.places, memberData: d.data[d.source], releases: d.releases, ids: d.newIDPool(request),
	}
	joining := j.Facts[1:]
	if j.Members != nil {
		joining, m.member = j.Facts, cmp.Or(append(j.Members.WritableMembers(), "a member")...)
	}

	m.oldHomes = m.allHomes
	for _, f := range joining {
		m.oldHomes = lists.Without(m.oldHomes, []string{hosts.FirstLabel(f.Hostname)})
	}

	cluster := maps.Clone(d.cluster)
	var transfers []*transfer
	for _, f := range joining {
		t := &transfer{
			merger: m, ps: ps, machine: f, home: hosts.FirstLabel(f.Hostname), data: d.data[f.Node],
			source: maps.Clone(d.own[f.Node]), own: maps.Clone(d.own[f.Node]), cluster: cluster,
		}
		switch {
		case j.KeepsGuests && f.PVE != nil && len(f.PVE.Guests) > 0:
			if d.canTransfer(ps, j, f) {
				j.Transfers = append(j.Transfers, t.plan()...)
			}
		case !d.isRead(f):
			d.WarnOfLosses(ps, []*node.Facts{f})
		case j.KeepsGuests && (!f.PVE.Conf.Exists || j.Dissolves(f)):
			j.Transfers = append(j.Transfers, t.plan()...)
		default:
			j.Transfers = append(j.Transfers, t.planStorage()...)
		}
		transfers = append(transfers, t)
	}
	for _, t := range transfers {
		j.Arrivals = append(j.Arrivals, t.planArrival(j.Members)...)
	}
	d.releases.checkMix(ps, joining, cluster[pveconf.StorageFile])
	d.releases.checkContentTypes(ps, j, d.cluster[pveconf.StorageFile], cluster[pveconf.StorageFile])
	if ps.Err() == nil {
		m.ids.checkAllApplied(ps)
		m.warnOfHarm(ps, d.cluster, cluster)
	}
}

func homesAfter(j *view.Joining) []string {
	var homes []string
	for _, f := range j.Facts {
		homes = append(homes, hosts.FirstLabel(f.Hostname))
	}
	if j.Members != nil {
		for _, name := range view.NamesWithParked(j.Members) {
			homes = append(homes, hosts.FirstLabel(name))
		}
	}
	return lists.SortedSet(homes)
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

func (d Databases) isRead(f *node.Facts) bool {
	return d.unread[f.Node] == nil && d.own[f.Node] != nil && d.cluster != nil
}

// canTransfer reports whether a machine's guests can be compared with the cluster's. It also refuses a machine that is not standalone.
func (d Databases) canTransfer(ps *problem.Problems, j *view.Joining, f *node.Facts) bool {
	isRead := d.isRead(f)
	switch {
	case f.PVE.Conf.Exists && !j.Dissolves(f):
		ps.Add(problem.CodeGuests, f.Node,
			howto.If("If the node has no peers or was removed from its cluster, first make it standalone by running this on the node",
				howto.Shell(pmxcfs.HowToLeaveByHand(j.All))),
			"--keep-guests requires a standalone node, but %s exists", node.PVEConfPath)
	case !isRead:
		ps.Add(problem.CodeGuests, f.Node, howto.Step("Check that sqlite3 is installed and that /run has free space"),
			"cannot compare the node's guests with the cluster's: %v", cmp.Or(d.unread[f.Node], remote.ErrNotConnected))
	}
	return isRead
}

// plan returns the transfer of --keep-guests, unless the machine has nothing to bring.
func (t *transfer) plan() []view.Transfer {
	for _, g := range t.own.Guests() {
		if g.Home == t.home {
			t.guests = append(t.guests, g)
		}
	}
	slices.SortFunc(t.guests, func(a, b pveconf.GuestFile) int { return pveconf.CompareGuestIDs(a.ID, b.ID) })

	t.dropIgnoredMaxfiles()
	t.noteClusterBefore()
	t.changeTakenIDs()
	t.checkBorrowedDisks()
	t.adoptStorageNames()
	t.addNodeFiles()
	for _, g := range t.guests {
		t.checkGuest(g)
		t.addGuest(g)
		t.addHAResource(g)
		t.addStorageOf(g)
		t.checkReferences(g)
	}
	t.checkFirewall()
	t.addBackupJobs()
	if !t.hasOldCopy() { // it would bring back what the cluster has removed since
		t.addSpareStorage(t.own.Entries(pveconf.StorageFile))
		t.addAccess()
	}
	t.restrictLocalStorage()
	for _, file := range []string{pveconf.StorageFile, pveconf.JobsFile, pveconf.CronFile, clusterFirewall, t.hostFirewall()} {
		t.relyOn(file)
	}
	t.noteOrigin()
	return t.finish(false)
}

// planStorage returns the transfer of a join without --keep-guests, unless the machine has the same local storage as the cluster.
func (t *transfer) planStorage() []view.Transfer {
	if !t.machine.PVE.Conf.Exists && !t.hasOldCopy() { // otherwise the entries may be those of other machines
		t.addSpareStorage(localStorageOf(t.own, t.home))
	}
	t.restrictLocalStorage()
	return t.finish(true)
}

// finish warns of what stays behind, and returns the transfer if it has anything to do.
func (t *transfer) finish(isOnlyStorage bool) []view.Transfer {
	isCovered := func(s pmxcfs.Setting) bool {
		isSecret := s.File == passwordsFile || s.File == tokensFile // its users and tokens are listed
		return slices.Contains(t.adapted, s.Key()) || s.Kind == pmxcfs.KindStorage && t.keepsStorage(s.Name) || isSecret && !isOnlyStorage
	}
	warnOfLost(t.ps, t.machine, slices.DeleteFunc(t.own.AllMissingFrom(t.cluster, t.machine.Hostname), isCovered).UnlessDefaults())

	what := t.describe()
	if what == "" {
		return nil
	}
	return []view.Transfer{{
		Node: t.machine.Node, Home: t.home, What: what, Content: t.items.Encode(), IsOnlyStorage: isOnlyStorage, IDChanges: t.idChanges,
	}}
}

func (t *transfer) guestIDs() []string {
	return lists.Map(t.guests, func(g pveconf.GuestFile) string { return g.ID })
}

func (t *transfer) describe() string {
	var parts []string
	ids := t.guestIDs()
	along := text.OrNothing(", along with ", problem.AndList(t.added))
	if len(ids) == 0 {
		ids, along = t.added, ""
	}
	if len(ids) > 0 {
		parts = append(parts, fmt.Sprintf("copy %s from %s to the cluster%s", problem.AndList(ids), t.machine.Node, along))
	}
	return strings.Join(append(parts, t.changed...), "; ")
}

var maxfilesLine = regexp.MustCompile(`(?m)^[ \t]+maxfiles[ \t].*\n?`)

// dropIgnoredMaxfiles takes maxfiles out of the forecasts where it has no effect.
func (t *transfer) dropIgnoredMaxfiles() {
	for _, file := range []string{pveconf.JobsFile, pveconf.StorageFile} {
		if t.data.IgnoresMaxfiles() && t.own.Has(file) {
			t.own[file] = maxfilesLine.ReplaceAllString(t.own[file], "")
		}
		if t.data.IgnoresMaxfiles() && t.memberData.IgnoresMaxfiles() && t.cluster.Has(file) {
			t.cluster[file] = maxfilesLine.ReplaceAllString(t.cluster[file], "")
		}
	}
}

// checkBorrowedDisks looks for disks that are named after a guest of the other side. Destroying that guest with its
// unreferenced disks goes by the name (QemuServer.pm, destroy_vm). It reaches a local disk only on the same node.
func (t *transfer) checkBorrowedDisks() {
	report := func(db pmxcfs.Database, user, volume, owner string, isOnSameNode bool) {
		remedy := howto.Step("Move the disk to another storage, which gives it the ID of the guest that uses it")
		id, _, _ := strings.Cut(volume, ":")
		if storage, _ := db.FindEntry(pveconf.StorageFile, id); isOnSameNode || storage.IsShared() {
			t.refuse(remedy, "%s uses volume %s, which would be deleted along with %s", user, volume, owner)
			return
		}
		t.addHarm(problem.LostData, problem.CodeGuests, []string{volume}, remedy,
			"%s uses volume %s, which could be deleted along with %s once both are on the same node", user, volume, owner)
	}
	theirs, own := t.cluster.Guests(), t.own.Guests()
	isOldCopy := func(g pveconf.GuestFile) bool { return g.Home == t.home && own[g.Number].Home == t.home }
	for _, g := range t.guests {
		for _, volume := range borrowedDisks(t.own, g) {
			number := guestid.Owner(volume)
			isGivenUp := slices.ContainsFunc(t.idChanges, func(c op.IDChange) bool { return c.Old == number }) // checkNoOtherUse refuses that
			if owner, exists := theirs[number]; exists && !isOldCopy(owner) && !isGivenUp {
				report(t.own, t.asNow(g).ID, volume, "the cluster's "+owner.ID, owner.Home == t.home)
			}
		}
	}
	for _, number := range slices.Sorted(maps.Keys(theirs)) {
		user := theirs[number]
		for _, volume := range borrowedDisks(t.cluster, user) {
			owner := own[guestid.Owner(volume)]
			if _, isKnown := theirs[owner.Number]; owner.Home == t.home && !isKnown {
				report(t.cluster, "the cluster's "+user.ID, volume, "the node's "+t.asNow(owner).ID, user.Home == t.home)
			}
		}
	}
}

// borrowedDisks returns the volumes of a guest that are named after another guest.
func borrowedDisks(db pmxcfs.Database, g pveconf.GuestFile) (names []string) {
	for _, v := range configOf(db, g).Volumes {
		if owner := guestid.Owner(v.Name); v.Storage != "" && owner != "" && owner != g.Number {
			names = append(names, v.Name)
		}
	}
	return lists.SortedSet(names)
}

// noteClusterBefore records what a rollback must remove of the machine, and what it must leave.
func (t *transfer) noteClusterBefore() {
	dir := "nodes/" + t.home
	if !t.cluster.Has(dir + "/") {
		t.addItem(op.NewDirectory, dir, t.home, "")
	}
	if key := t.machine.PVE.Key; key != "" && !strings.Contains(t.cluster[node.PVEAuthorizedKeys], key) {
		t.addItem(op.NewLoginKey, node.PVEAuthorizedKeys, key, "")
	}
	for _, file := range t.cluster.Files() {
		if g, isGuest := pveconf.ParseGuestPath(file); isGuest && g.Home == t.home {
			t.addItem(op.ResidentGuest, file, g.Number, "")
		}
	}
}

func (t *transfer) addItem(kind op.TransferKind, file, id, text string) {
	t.items = append(t.items, op.TransferItem{Kind: kind, File: file, ID: id, Text: text})
}

// relyOn makes the join fail if the machine's file changes before its database is replaced.
func (t *transfer) relyOn(file string) {
	hash := node.Absent
	if t.source.Has(file) {
		hash = node.Hash([]byte(t.source[file]))
	}
	t.addItem(op.SourceFile, file, hash, "")
}

// copyFile gives the cluster a file of the machine, unless it has one of that name.
func (t *transfer) copyFile(kind op.TransferKind, file, owner string) {
	t.relyOn(file)
	if t.own.Has(file) && !t.cluster.Has(file) {
		t.addItem(kind, file, owner, t.own[file])
		t.cluster[file] = t.own[file]
	}
}

// addEntry appends a section to a file of the cluster.
func (t *transfer) addEntry(file, kind string, e pveconf.Entry) {
	item := NewEntryItem(file, e)
	t.items = append(t.items, item)
	t.cluster[file] += "\n\n" + item.Text
	t.added = append(t.added, kind+" "+e.ID)
}

// NewEntryItem returns the item that adds an entry to a file.
func NewEntryItem(file string, e pveconf.Entry) op.TransferItem {
	return op.TransferItem{Kind: op.NewEntry, File: file, ID: e.ID, Text: strings.TrimRight(strings.Join(e.Lines, ""), " \t\n") + "\n"}
}

// changeList gives a section of the cluster another list, such as of nodes or guests. An empty list removes the key.
// A key has one item however often it changes, so that the Op can be repeated.
func (t *transfer) changeList(file string, e pveconf.Entry, key string, words []string) {
	e, _ = t.cluster.FindEntry(file, e.ID)
	before, after := cmp.Or(strings.Join(pveconf.SplitList(e.Text(key)), ","), "-"), strings.Join(words, ",")
	t.cluster.SetEntry(file, e.WithValue(key, after))

	isEarlier := func(item op.TransferItem) bool {
		return item.Kind == op.ChangedList && item.File == file && item.ID == e.ID && strings.HasPrefix(item.Text, key+" ")
	}
	if i := slices.IndexFunc(t.items, isEarlier); i >= 0 {
		before = strings.Fields(t.items[i].Text)[1]
		t.items = slices.Delete(slices.Clone(t.items), i, i+1)
	}
	t.addItem(op.ChangedList, file, e.ID, key+" "+before+" "+cmp.Or(after, "-"))
}

func (t *transfer) refuse(remedy howto.Remedy, format string, args ...any) {
	t.ps.Add(problem.CodeGuests, t.machine.Node, remedy, format, args...)
}

func (t *transfer) note(reason problem.Reason, remedy howto.Remedy, format string, args ...any) {
	t.ps.AddNote(reason, problem.CodeGuests, t.machine.Node, remedy, format, args...)
}

func (t *transfer) addHarm(kind problem.HarmKind, code problem.Code, subjects []string, remedy howto.Remedy, format string, args ...any) {
	t.ps.AddHarm(kind, code, subjects, t.machine.Node, remedy, format, args...)
}

// spiceDisplay matches the configuration of a VM that has a SPICE console.
var spiceDisplay = regexp.MustCompile(`(?m)^vga:.*\b(qxl|virtio)`)

// checkGuest looks for what a guest cannot keep doing during a join.
func (t *transfer) checkGuest(planned pveconf.GuestFile) {
	g := t.asNow(planned)
	if t.isRunning(planned) && spiceDisplay.MatchString(t.own[planned.Path]) { // QEMU reads its certificate only when it starts
		t.note(problem.Harmless("the guest keeps running, and its other consoles work"),
			howto.Step("If you need the console, restart or migrate the guest after the join"),
			"the SPICE console of %s will not work until the guest is restarted or migrated after the join", g.ID)
	}
	if lock := configOf(t.own, planned).Lock; lock != "" && lock != "suspended" {
		t.refuse(howto.Join(
			howto.Step("Wait for the guest's task to finish"),
			howto.If("If no task is running, unlock the guest on the node", howto.Shell(g.Tool()+" unlock "+g.Number))),
			"%s is locked (%s)", g.ID, lock)
	}
}

// addGuest adds the configuration of a guest, which includes its snapshots, and its firewall file.
func (t *transfer) addGuest(g pveconf.GuestFile) {
	other, isTaken := t.cluster.Guests()[g.Number]
	switch {
	case !isTaken:
		t.checkLeftovers(g)
	case other.Path != g.Path || t.cluster[other.Path] != t.own[g.Path]:
		t.refuse(t.howToSetAside(other.Path),
			"the cluster has a different configuration for guest %s, left over from a previous node named %s", g.Number, t.home)
	}
	if file := g.Firewall(); t.cluster.Has(file) && t.cluster[file] != t.own[file] {
		t.refuse(t.howToSetAside(file), "the cluster has different firewall rules for guest ID %s", g.Number)
	}

	t.addItem(op.OwnGuest, g.Path, g.Number, "")
	t.copyFile(op.GuestConfig, g.Path, g.Number)
	t.copyFile(op.GuestFirewall, g.Firewall(), g.Number)
}

func (t *transfer) howToSetAside(file string) howto.Remedy {
	return howto.If("If the cluster's file is obsolete, move it out of /etc/pve on "+t.member,
		howto.On(t.member, fmt.Sprintf("mv --backup=numbered /etc/pve/%s /root/%s", file, path.Base(file))))
}

// checkLeftovers refuses a guest that would inherit what the cluster has kept of a removed guest with its id.
func (t *transfer) checkLeftovers(g pveconf.GuestFile) {
	refuse := func(what, file string) {
		t.refuse(howto.Step(fmt.Sprintf("On %s, remove the stale entry from /etc/pve/%s", t.member, file)),
			"guest %s would inherit %s left over from a deleted guest with the same ID", g.ID, what)
	}
	if _, exists := t.cluster.FindEntry(pveconf.HAResourcesFile, g.Number); exists {
		refuse("an HA resource", pveconf.HAResourcesFile)
	}
	for _, rule := range t.cluster.Entries(pveconf.HARulesFile) {
		if slices.Contains(pveconf.SplitList(rule.Text("resources")), g.ID) {
			t.refuse(howto.Step(fmt.Sprintf("On %s, remove %s from HA rule %s, or delete the rule if it has no other guest", t.member, g.ID, rule.ID)),
				"guest %s would inherit an HA rule left over from a deleted guest with the same ID", g.ID)
		}
	}
	if slices.ContainsFunc(t.cluster.Entries(pveconf.ReplicationFile), func(e pveconf.Entry) bool { return strings.HasPrefix(e.ID, g.Number+"-") }) {
		refuse("a replication job", pveconf.ReplicationFile)
	}
	if slices.Contains(t.cluster.Access().GuestIDs(), g.Number) {
		refuse("permissions or a pool", pveconf.UsersFile)
	}
}

// ImportGuests returns the steps that write the guests of joining machines into the /etc/pve of a running cluster. They come
// first, so that a rollback removes the guests only after the machines have left.
func ImportGuests(j *view.Joining) []node.Step {
	if j.Members == nil {
		return nil
	}
	return ImportSteps(j, j.Members.WritableMembers())
}

// ImportSteps returns the steps in which a member writes the machines' guests into the cluster's /etc/pve.
func ImportSteps(j *view.Joining, members []string) []node.Step {
	var steps []node.Step
	for _, t := range j.Transfers {
		hash := node.Hash(t.Content)
		steps = append(steps, node.Step{
			ID: "guests-" + t.Node, What: t.What, Class: node.ClassPrepare,
			Do:   node.Act{Nodes: members, One: true, Ops: []op.Op{op.ImportGuests(t.Home, hash)}},
			Undo: withdrawActs(j, members, op.WithdrawGuests(t.Home, hash)),
		})
	}
	return steps
}

// withdrawActs need quorum, because nothing would remove the guests and users later. The first node of a new cluster is
// the exception: it gets its whole database back.
func withdrawActs(j *view.Joining, members []string, withdraw op.Op) []node.Act {
	if j.Members == nil {
		return []node.Act{{Nodes: members, One: true, Ops: []op.Op{withdraw}}}
	}
	return []node.Act{
		{Nodes: members, Ops: []op.Op{op.StartUnitIfItRan("corosync")}, Soft: true},
		// A late rollback leaves an act for one node to the others, and a single member has no others.
		{Nodes: members, One: len(members) > 1, Ops: []op.Op{op.Required(withdraw)}},
	}
}

// Ops returns an Op for each of the nodes that brings guests.
func Ops(j *view.Joining, nodes []string, makeOp func(home, hash string) op.Op) []op.Op {
	var ops []op.Op
	for _, t := range j.Transfers {
		if slices.Contains(nodes, t.Node) && !t.IsOnlyStorage {
			ops = append(ops, makeOp(t.Home, node.Hash(t.Content)).On(t.Node))
		}
	}
	return ops
}

func configOf(db pmxcfs.Database, g pveconf.GuestFile) *guest.Config {
	prefix := strings.TrimPrefix(g.Path, "nodes/"+g.Home+"/") + ":"
	return guest.ParseConfigs(prefix + strings.ReplaceAll(db[g.Path], "\n", "\n"+prefix))[g.ID]
}
