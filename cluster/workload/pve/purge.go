package pve

import (
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// PurgedDir is where a node keeps the directories that were removed from
// /etc/pve/nodes.
const PurgedDir = node.JournalDir + "/purged"

// Leftovers is what /etc/pve has of nodes that leave, or have left.
type Leftovers struct {
	pve    *node.PVE // what a node that stays has in /etc/pve
	on     string    // the name of that node
	ha     ha.State
	names  []string
	up     []string          // the nodes that have answered
	listed []string          // the nodes that have not left yet
	files  map[string]string // the new contents of pve.Files
	keys   rootKeys
	found  []leaving
}

// leaving is one thing in /etc/pve that is about such a node.
type leaving struct {
	node, message string
	remedy        howto.Remedy
	what          string // how a purge names the thing that it removes; "": it does not remove it
	isSetting     bool   // it is an entry in a configuration file
}

// FindLeftovers finds what /etc/pve has of nodes. It asks a node that stays. The result
// is nil without Proxmox VE.
func FindLeftovers(v *view.View, names []string) *Leftovers {
	if !v.IsPVE() {
		return nil
	}
	l := &Leftovers{names: names, keys: rootKeysOf(v)}
	for _, name := range v.WritableMembers() {
		if p := v.Node(name).Facts.PVE; l.pve == nil && !slices.Contains(names, name) && p.Homes != nil {
			l.pve, l.on, l.files, l.ha = p, name, maps.Clone(p.Files), ha.StateOf(p)
		}
	}
	if l.pve == nil {
		for _, name := range names {
			l.noteRemaining(name, howto.If("Once /etc/pve is readable again, purge the node", howto.Tool("delnode", "--purge", name)),
				"cannot read /etc/pve, so the node's entries will remain there")
		}
		return l
	}
	for _, n := range v.Nodes {
		if n.Conf != nil {
			l.listed = append(l.listed, n.Name)
		}
		if n.Facts != nil && n.Facts.PVE != nil {
			l.up = append(l.up, n.Name)
		}
	}
	for _, name := range names {
		l.findOfNode(name)
	}
	return l
}

// findOfNode finds what /etc/pve has of one node.
func (l *Leftovers) findOfNode(name string) {
	l.checkHome(name)
	for _, file := range slices.Sorted(maps.Keys(l.files)) {
		switch file {
		case "priv/known_hosts":
			l.knownHosts(file, name)
		case pveconf.ManagerStatusFile, pveconf.CrmCommandsFile: // only HA writes them
		case node.PVEAuthorizedKeys:
			if !slices.Contains(l.listed, name) { // otherwise PlanRevocation removes the key
				l.removeLines(file, name, "root's key in authorized_keys", func(line string) bool { return l.keys.isRevoked(line, name, l.names) })
			}
		default:
			first := len(l.found)
			l.removeFromEntries(file, name)
			for i := first; i < len(l.found); i++ {
				l.found[i].isSetting = true
			}
		}
	}
}

// LimitToKeys forgets everything except the SSH keys, which are all that Sides.ClusterSteps leave.
func (l *Leftovers) LimitToKeys() {
	if l.pve == nil {
		return
	}
	keyFiles := maps.Clone(l.pve.Files)
	maps.DeleteFunc(keyFiles, func(file, _ string) bool { return path.Dir(file) != "priv" })
	l.pve, l.files, l.found = &node.PVE{Files: keyFiles}, maps.Clone(keyFiles), nil
	for _, name := range l.names {
		l.findOfNode(name)
	}
}

// FormerNodes returns those of names that are no longer nodes of the cluster,
// but of which /etc/pve still has something.
func FormerNodes(v *view.View, names []string) []string {
	var left []string
	for _, name := range names {
		if isAddressOfNode(v, name) {
			continue
		}
		has, known := false, false
		for _, f := range v.ReachedFacts() {
			if known = known || node.IsHostname(f.Hostname, name); f.PVE == nil || f.PVE.Homes == nil { // pmxcfs does not show its files there
				continue
			}
			l := &Leftovers{pve: f.PVE, on: f.Node, names: []string{name}, files: maps.Clone(f.PVE.Files)}
			l.findOfNode(name)
			is := len(l.found) > 0
			has = has || is
			known = known || !is || slices.ContainsFunc(f.PVE.Peers, func(p node.PVEPeer) bool { return p.Name == name })
		}
		if has && v.FindByName(name) < 0 && !known {
			left = append(left, name)
		}
	}
	return left
}

// howToForget says how the name of a former node gets out of /etc/pve. It offers a purge only if that would remove something.
func howToForget(v *view.View, name string) howto.Remedy {
	steps := []howto.Remedy{howto.If("If the node has left the cluster, remove its name from the listed files")}
	if len(FormerNodes(v, []string{name})) == 0 {
		return steps[0]
	}

	for _, f := range FindLeftovers(v, []string{name}).found {
		if f.what != "" {
			return howto.If("If the node has left the cluster, purge it", howto.Tool("delnode", "--purge", name))
		}
		if f.isSetting {
			for _, item := range f.remedy.Items() {
				item.IsConditional = true
				steps = append(steps, howto.Of(item))
			}
		}
	}
	return howto.Join(steps...)
}

// isAddressOfNode reports whether name is a link address of a present node. known_hosts has lines for those too.
func isAddressOfNode(v *view.View, name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil && (v.FindNode(name) >= 0 || v.FindParked(name) != nil)
}

// noteRemoval notes a thing that a purge removes. The remedy says how to remove
// it without a purge.
func (l *Leftovers) noteRemoval(node, what string, remedy howto.Remedy, format string, args ...any) {
	l.found = append(l.found, leaving{node: node, message: fmt.Sprintf(format, args...), remedy: remedy, what: what})
}

// noteRemaining notes a thing that a purge leaves alone.
func (l *Leftovers) noteRemaining(node string, remedy howto.Remedy, format string, args ...any) {
	l.noteRemoval(node, "", remedy, format, args...)
}

// checkHome looks at the directory of a node in /etc/pve/nodes, which has the
// configuration of its guests.
func (l *Leftovers) checkHome(name string) {
	guests, is := l.pve.Homes[name]
	if !is {
		return
	}
	dir := "/etc/pve/nodes/" + name
	if len(guests) == 0 {
		l.noteRemoval(name, dir, howto.Step("Purge the node from /etc/pve", howto.Tool("delnode", "--purge", name)),
			"Proxmox VE will keep showing the node until %s is removed", dir)
		return
	}
	for _, file := range guests {
		if !pveconf.GuestFileName.MatchString(path.Base(file)) {
			l.noteRemaining(name,
				howto.Step("On "+l.on+", review the file and then delete it", howto.On(l.on, ssh.Quote("rm", dir+"/"+file))),
				"%s is not a guest configuration file and will remain in %s", file, dir)
			continue
		}
		if !l.isStranded(name, file) { // WarnOfStranded names those
			l.noteGuest(name, file)
		}
	}
	purge := howto.Tool("delnode", "--purge", name)
	if len(guest.FilesOn(l.pve, name)) > 0 {
		l.noteRemaining(name, howto.Step("After moving the guests to other nodes, purge the node", purge),
			"%s cannot be removed while it contains guest configuration files", dir)
	} else {
		l.noteRemaining(name, howto.Step("After removing those files, purge the node", purge),
			"%s cannot be removed while it contains unknown files", dir)
	}
}

// noteGuest notes the configuration of a guest.
func (l *Leftovers) noteGuest(name, file string) {
	remedy, inHA := l.howToRecover(name, file)
	l.noteRemaining(name, remedy, "the configuration of guest %s will remain in /etc/pve/nodes/%s%s",
		pveconf.GuestNumber(file), name, text.OrNothing("; ", inHA))
}

// howToRecover says how a guest in the directory of a former node gets to a member. That depends on HA, and inHA is
// a clause about it, or "".
func (l *Leftovers) howToRecover(name, file string) (remedy howto.Remedy, inHA string) {
	id, haState := pveconf.GuestIDOf(file), l.ha
	takeOver := func(command string) howto.Remedy {
		return howto.Join(
			howto.Step(fmt.Sprintf("Make sure that the guest is no longer running on %s, and that its disks are accessible from %s", name, l.on)),
			howto.Step("Only then, recover the guest by running this command on "+l.on, howto.On(l.on, command)))
	}
	command := ha.MoveGuestCommand(file, name, l.on)
	if slices.ContainsFunc(pveconf.ParseEntries(l.files[pveconf.HAResourcesFile]), func(e pveconf.Entry) bool { return e.Kind+":"+e.ID == id }) {
		inHA = "the guest is managed by HA as " + id
	}
	switch {
	case slices.Contains(l.up, name): // drain --offline would refuse
		remedy = takeOver(command)
	case inHA != "" && ha.RequestedState(l.pve, id) != "ignored":
		remedy = guest.HowToRecoverWithoutHA(l.pve, id, name)
	default:
		remedy = guest.HowToRecover(name)
	}
	switch i := haState.FindGuest(id); {
	case i < 0:
	case haState.Guests[i].IsFrozen():
		remedy = takeOver(command + " && " + ha.HowToReset(l.pve, id, "ignored"))
		inHA = fmt.Sprintf("HA will never recover %s because it is frozen", id)
	case haState.Guests[i].Target != "":
		remedy = howto.Step(fmt.Sprintf("Wait for HA to move the guest to %s (see ha-manager status)", haState.Guests[i].Target))
	case haState.Guests[i].IsActive() && haState.Disarm == "":
		remedy = howto.Step("Wait up to three minutes for HA to recover the guest on another node (see ha-manager status)")
	}
	return remedy, inHA
}

// nodeLists are the files whose entries may have a list of nodes. set and
// remove are the commands that change such a list and delete such an entry.
var nodeLists = map[string]struct{ noun, set, remove string }{
	"storage.cfg":   {"storage", "pvesm set %[2]s --nodes %[3]s", "pvesm remove %[2]s"},
	"ha/groups.cfg": {"HA group", "ha-manager groupset %[2]s --nodes %[3]s", "ha-manager groupremove %[2]s"},
	"ha/rules.cfg":  {"HA rule", "ha-manager rules set %[1]s %[2]s --nodes %[3]s", "ha-manager rules remove %[2]s"},
}

// removeFromEntries removes a node from the entries of a file. An entry stays
// as it is if it would mean something else without the node. It also stays if
// its list of nodes cannot be edited safely.
func (l *Leftovers) removeFromEntries(file, node string) {
	var text strings.Builder
	for _, e := range pveconf.ParseEntries(l.files[file]) {
		switch list, listed := nodeLists[file]; {
		case listed:
			at, value := e.Value("nodes")
			if !slices.ContainsFunc(pveconf.SplitList(value), func(item string) bool { return itemNode(item) == node }) {
				break
			}
			rest := slices.DeleteFunc(strings.Split(value, ","), func(item string) bool { return itemNode(item) == node })
			switch others := strings.Join(rest, ","); {
			case len(rest) == 0:
				l.noteRemaining(node,
					howto.Step(fmt.Sprintf("On %s, remove the %s if it is no longer needed", l.on, list.noun),
						howto.On(l.on, fmt.Sprintf(list.remove, ssh.Quote(e.Kind), ssh.Quote(e.ID)))),
					"%s %s is restricted to this node", list.noun, e.ID)
			case len(pveconf.SplitList(others)) != len(rest):
				l.noteRemaining(node, howto.Step("Remove the node from /etc/pve/"+file+" manually"),
					"%s %s still lists this node (nodes %s)", list.noun, e.ID, value)
			default:
				l.noteRemoval(node, "the node entry in "+list.noun+" "+e.ID,
					howto.Step(fmt.Sprintf("On %s, remove the node from the %s", l.on, list.noun),
						howto.On(l.on, fmt.Sprintf(list.set, ssh.Quote(e.Kind), ssh.Quote(e.ID), ssh.Quote(others)))),
					"%s %s still lists this node", list.noun, e.ID)
				e.Lines[at] = strings.Replace(e.Lines[at], value, others, 1)
			}
		case file == "replication.cfg":
			if e.Text("target") != node || isEndedReplication(e) {
				break
			}
			hasGuest := replicates(e, l.stayingGuests())
			option := "--force"
			if hasGuest {
				option = "--keep"
			}
			l.noteRemoval(node, "replication job "+e.ID,
				howto.Step("On "+l.on+", delete the replication job", howto.On(l.on, ssh.Quote("pvesr", "delete", e.ID, option))),
				"replication job %s still has this node as its target", e.ID)
			if !hasGuest {
				continue
			}
			e = endedReplication(e)
			e.Lines = append(e.Lines, "\n")
		case file == "jobs.cfg":
			if e.Text("node") == node {
				l.noteRemaining(node, howto.Step("Under Datacenter > Backup, assign the job to another node or remove it"),
					"job %s is restricted to this node", e.ID)
			}
		}
		text.WriteString(strings.Join(e.Lines, ""))
	}
	l.files[file] = text.String()
}

// stayingGuests returns the files of the guests on the nodes that do not leave.
func (l *Leftovers) stayingGuests() (files []string) {
	for home := range l.pve.Homes {
		if !slices.Contains(l.names, home) {
			files = append(files, guest.FilesOn(l.pve, home)...)
		}
	}
	return files
}

// knownHosts removes the host keys of a node. These are the keys under its
// name, and the same keys under an address. A key that another node has too
// stays under the address.
func (l *Leftovers) knownHosts(file, node string) {
	type known struct{ host, key string }
	read := func(line string) known {
		f := strings.Fields(line)
		if len(f) < 3 || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "@") {
			return known{}
		}
		return known{strings.ToLower(f[0]), f[1] + " " + f[2]}
	}
	addr := func(host string) bool { _, err := netip.ParseAddr(host); return err == nil }
	own, others := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(l.files[file]) {
		switch k := read(line); {
		case k.host == strings.ToLower(node):
			own[k.key] = true
		case k.host != "" && k.host[0] != '|' && !addr(k.host): // a hashed name may stand for any host
			others[k.key] = true
		}
	}
	hashed := 0
	for line := range strings.Lines(l.files[file]) {
		if k := read(line); strings.HasPrefix(k.host, "|") && own[k.key] {
			hashed++
		}
	}
	if hashed > 0 {
		l.noteRemaining(node,
			howto.Join(
				howto.Step("On "+l.on+", remove the node's host key entries",
					howto.On(l.on, ssh.Quote("ssh-keygen", "-f", "/etc/pve/"+file, "-R", node))),
				howto.Step("Repeat the command for each of the node's addresses, passing the address to -R")),
			"/etc/pve/%s contains the node's host key under a hashed name (%s)", file, problem.CountOf(hashed, "line"))
	}
	l.removeLines(file, node, "the host keys in known_hosts", func(line string) bool {
		k := read(line)
		return k.host == strings.ToLower(node) || addr(k.host) && own[k.key] && !others[k.key]
	})
}

// removeLines removes the lines of a file for which out is true.
func (l *Leftovers) removeLines(file, node, what string, out func(string) bool) {
	var kept strings.Builder
	n := 0
	for line := range strings.Lines(l.files[file]) {
		if out(line) {
			n++
		} else {
			kept.WriteString(line)
		}
	}
	if n > 0 {
		l.noteRemoval(node, what,
			howto.Step(fmt.Sprintf("Remove %s for %s from /etc/pve/%s", text.SingularOrPlural(n, "the line", "the lines"), node, file)),
			"/etc/pve/%s still contains %s for this node", file, problem.CountOf(n, "line"))
	}
	l.files[file] = kept.String()
}

// WarnOfRemains names everything that stays. Without purge, that is everything. With it, the purge is incomplete.
func (l *Leftovers) WarnOfRemains(ps *problem.Problems, purge bool) {
	for _, f := range l.found {
		switch {
		case !purge:
			ps.AddNote(problem.Harmless("the entry stays as it is, and only --purge asks for its removal"),
				problem.CodeLeftover, f.node, f.remedy, "%s", f.message)
		case f.what == "":
			ps.AddUndone(problem.CodeLeftover, f.node, f.remedy, "%s", f.message)
		}
	}
}

// PlanPurgeStep returns the step that removes everything except guests, or nil if
// there is nothing. Files come before directories, because a node that has left
// is recognized by its directory.
func (l *Leftovers) PlanPurgeStep(p *node.Plan) []node.Step {
	files, dirs := l.purgeOps(p)
	if len(files)+len(dirs) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "purge", Class: node.ClassPrepare,
		What: fmt.Sprintf("purge %s from /etc/pve: %s (cannot be undone; files are backed up as .bak, and directories are saved on %s in %s)",
			problem.AndList(l.names), problem.AndList(append(l.purgeWords(true), l.purgeWords(false)...)), l.on, PurgedDir),
		Do: node.Act{Nodes: []string{l.on}, Ops: append(files, dirs...), Soft: true},
	}}
}

// purgeWords names what a purge removes: either the directories, or the entries
// in files.
func (l *Leftovers) purgeWords(dirs bool) []string {
	var words []string
	for _, f := range l.found {
		if f.what != "" && strings.HasPrefix(f.what, "/") == dirs && !slices.Contains(words, f.what) {
			words = append(words, f.what)
		}
	}
	return words
}

// purgeOps returns the operations of a purge: those on files, and those on
// directories.
func (l *Leftovers) purgeOps(p *node.Plan) (files, dirs []op.Op) {
	for _, file := range slices.Sorted(maps.Keys(l.files)) {
		if was, is := l.pve.Files[file], l.files[file]; was != is {
			files = append(files, op.ShareFile("/etc/pve/"+file, node.Hash([]byte(was)), p.AddBlob([]byte(is))))
		}
	}
	for _, name := range l.names {
		if guests, is := l.pve.Homes[name]; is && len(guests) == 0 {
			dirs = append(dirs, op.PurgeNodeDirectory(name))
		}
	}
	return files, dirs
}

// PlanLatePurge returns the steps of a purge for nodes that left earlier. The
// files come first, and are restored if that step fails. Then each directory
// has a step of its own, which cannot be undone.
func (l *Leftovers) PlanLatePurge(p *node.Plan) []node.Step {
	var steps []node.Step
	on := []string{l.on}
	files, dirs := l.purgeOps(p)
	if len(files) > 0 {
		back := node.Act{Nodes: on}
		for _, o := range slices.Backward(files) {
			back.Ops = append(back.Ops, op.UndoShareFile(o.Path, p.AddBlob([]byte(l.pve.Files[strings.TrimPrefix(o.Path, "/etc/pve/")])), o.Blob))
		}
		steps = append(steps, node.Step{
			ID: "purge", What: fmt.Sprintf("purge %s from /etc/pve: %s (each file is backed up as .bak)",
				problem.AndList(l.names), problem.AndList(l.purgeWords(false))), Class: node.ClassPrepare,
			Do: node.Act{Nodes: on, Ops: files}, Undo: []node.Act{back},
			CommitPoint: "the files in /etc/pve no longer refer to " + problem.AndList(l.names),
		})
	}
	for i, o := range dirs {
		dir := "/etc/pve/nodes/" + op.NodeNameOf(o)
		steps = append(steps, node.Step{
			ID:   fmt.Sprintf("purge-%d", i+1),
			What: fmt.Sprintf("remove %s (cannot be undone; a copy is saved on %s in %s)", dir, l.on, PurgedDir), Class: node.ClassPrepare,
			Do: node.ActOn(on, o), CommitPoint: dir + " has been removed",
		})
	}
	return steps
}

// itemNode returns the node of a list item. The item may have a priority, as in
// n1:2.
func itemNode(item string) string {
	name, _, _ := strings.Cut(strings.TrimSpace(item), ":")
	return name
}
