package transfer

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const (
	passwordsFile    = "priv/shadow.cfg"
	tokensFile       = "priv/token.cfg"
	secondFactorFile = "priv/tfa.cfg"
	realmsFile       = "domains.cfg"
)

// accessTransfer works out the users, tokens, groups, pools and roles that a machine brings. A name that the cluster has
// or mentions stays behind, because it may stand for someone else there.
//
// No permission is copied. One on / or on a pool would reach the cluster's guests or nodes, so each subject gets the roles
// that it has now on each of the machine's guests and storages. rolesToGrant has the exception.
type accessTransfer struct {
	*transfer
	mine, theirs pmxcfs.Access
	lines        pmxcfs.Access // what the cluster gets; Proxmox VE ignores a line that comes before one it refers to

	users, tokens, groups []string
	roleNames             map[string]string // the roles that have another name in the cluster
	narrowed              []string          // the subjects that get less on a storage than they had
	notNarrowed           []string          // those that keep control of all its volumes
}

func (t *transfer) addAccess() {
	a := &accessTransfer{transfer: t, mine: t.own.Access(), theirs: t.cluster.Access(), roleNames: map[string]string{}}
	a.addUsers()
	a.addTokens()
	a.addGroups()
	a.addPools()
	a.addRoles()
	targets := a.targets()
	for _, target := range targets {
		a.addPermissions(target)
	}

	t.addLines(pveconf.UsersFile, a.lines.String())
	t.addLines(passwordsFile, secretsOf(t.own[passwordsFile], a.passwordNames()...))
	t.addLines(tokensFile, secretsOf(t.own[tokensFile], a.tokens...))
	t.subjects = slices.Concat(a.users, a.tokens)
	if len(t.subjects) > 0 {
		t.added = append(t.added, "its users")
		t.note(problem.Harmless("they keep their own credentials, and any right that they would gain is a harm of its own"),
			howto.Step("Remove those that the cluster does not need before the join"),
			"these users and API tokens will be able to log in to the cluster: %s; their permissions will be limited to %s",
			problem.AndList(t.subjects), cmp.Or(problem.AndList(targets), "nothing"))
	}
	if pam := lists.Filter(a.users, func(user string) bool { return strings.HasSuffix(user, "@pam") }); len(pam) > 0 {
		t.addHarm(problem.ExposedAccess, problem.CodeGuestRights, pam, howto.Step("Check who owns the Linux accounts of these names on each node"),
			"whoever has a Linux account of the same name on any node will be able to log in as %s", problem.AndList(pam))
	}
	if len(a.narrowed) > 0 {
		t.note(problem.Harmless("they keep their rights to the disks of their own guests, and gain none"),
			howto.If("If they should manage the disks of all nodes on that storage, grant their roles again after the join"),
			"%s will lose the roles that control all volumes of a storage, and keep access only to those of their own guests",
			problem.AndList(a.narrowed))
	}
	if len(a.notNarrowed) > 0 {
		t.addHarm(problem.ExposedAccess, problem.CodeGuestRights, a.notNarrowed,
			howto.If("If they need only the disks of their own guests, remove Datastore.Allocate and Permissions.Modify from those roles"),
			"%s will keep custom roles that control all volumes of a storage, including those of guests that use it later",
			problem.AndList(a.notNarrowed))
	}
}

func (t *transfer) addLines(file, lines string) {
	if lines != "" {
		t.relyOn(file)
		t.addItem(op.NewLines, file, "-", lines)
		t.cluster[file] += "\n" + lines
	}
}

// secretsOf returns the lines with the passwords or secrets of some users or tokens.
func secretsOf(text string, names ...string) (lines string) {
	for line := range strings.Lines(text) {
		if i := strings.IndexAny(line, ": "); i > 0 && slices.Contains(names, line[:i]) {
			lines += strings.TrimSpace(line) + "\n"
		}
	}
	return lines
}

// passwordNames returns the users as shadow.cfg names them. It only has those of the realm pve.
func (a *accessTransfer) passwordNames() (names []string) {
	for _, user := range a.users {
		names = append(names, strings.TrimSuffix(user, "@pve"))
	}
	return names
}

// addUsers adds the users who would log in to the cluster in the same way. Second factors do not come along.
func (a *accessTransfer) addUsers() {
	for _, l := range a.mine.OfKind("user") {
		user := l.Name()
		hasSecondFactor := l[pmxcfs.UserSecondFactor] != "" || strings.Contains(a.own[secondFactorFile], `"`+user+`"`)
		isTaken := user == pmxcfs.RootUser || a.theirs.Mentions(user) || secretsOf(a.cluster[passwordsFile], strings.TrimSuffix(user, "@pve")) != ""
		realm := user[strings.LastIndex(user, "@")+1:]
		if !hasSecondFactor && !isTaken && maps.Equal(realmOptions(a.own, realm), realmOptions(a.cluster, realm)) {
			a.users = append(a.users, user)
			a.lines = append(a.lines, l)
		}
	}
}

// realmOptions returns what decides who can log in to a realm. pam and pve exist without an entry.
func realmOptions(db pmxcfs.Database, realm string) map[string]string {
	e, _ := db.FindEntry(realmsFile, realm)
	options := e.Options()
	for _, key := range []string{"type", "comment", "default"} {
		delete(options, key)
	}
	return options
}

// addTokens adds the tokens of root and of the added users. If the cluster has a policy for tokens that the machine
// lacks, all stay behind, because Proxmox VE applies it only when it creates or changes a token.
func (a *accessTransfer) addTokens() {
	const policy = "token-policy"
	if required := datacenterOption(a.cluster, policy); required != "" && required != datacenterOption(a.own, policy) {
		return
	}

	for _, l := range a.mine.OfKind("token") {
		user, _, _ := strings.Cut(l.Name(), "!")
		isTaken := a.theirs.Mentions(l.Name()) || secretsOf(a.cluster[tokensFile], l.Name()) != ""
		if isTaken || user != pmxcfs.RootUser && !slices.Contains(a.users, user) {
			continue
		}

		if user == pmxcfs.RootUser && !pveconf.IsTrue(l[pmxcfs.TokenIsSeparated]) { // it would be root of the whole cluster
			l = l.With(pmxcfs.TokenIsSeparated, "1")
			a.mine = append(a.mine, pmxcfs.AccessLine{"acl", "1", "/", l.Name(), "Administrator"})
		}
		a.tokens = append(a.tokens, l.Name())
		a.adapted = append(a.adapted, pmxcfs.Setting{Kind: pmxcfs.KindToken, Name: l.Name()}.Key())
		a.lines = append(a.lines, l)
	}
}

func (a *accessTransfer) addGroups() {
	for _, l := range a.mine.OfKind("group") {
		if !a.theirs.Has("group", l.Name()) && !a.theirs.Mentions("@"+l.Name()) {
			a.groups = append(a.groups, "@"+l.Name())
			members := lists.Filter(l.List(pmxcfs.GroupUsers), func(user string) bool { return slices.Contains(a.users, user) })
			a.lines = append(a.lines, l.With(pmxcfs.GroupUsers, members...))
			a.added = append(a.added, "group "+l.Name())
		}
	}
}

func (a *accessTransfer) addPools() {
	targets := a.targets()
	ownOf := func(kind string, ids []string) []string {
		return lists.Filter(ids, func(id string) bool { return slices.Contains(targets, kind+id) })
	}

	for _, l := range a.mine.OfKind("pool") {
		parent := path.Dir(l.Name())
		isTaken := a.theirs.Has("pool", l.Name()) || a.theirs.Mentions("/pool/"+l.Name())
		if isTaken || parent != "." && !a.lines.Has("pool", parent) {
			continue
		}

		l = l.With(pmxcfs.PoolGuests, ownOf("/vms/", l.List(pmxcfs.PoolGuests))...)
		a.lines = append(a.lines, l.With(pmxcfs.PoolStorage, ownOf("/storage/", l.List(pmxcfs.PoolStorage))...))
		a.added = append(a.added, "pool "+l.Name())
	}
}

// addRoles adds the admin's own roles. One that has other privileges in the cluster gets a free name.
func (a *accessTransfer) addRoles() {
	for _, l := range a.mine.OfKind("role") {
		name, privileges := l.Name(), l.List(pmxcfs.RolePrivileges)
		if a.theirs.Has("role", name) && slices.Equal(a.theirs.ListOf("role", name, pmxcfs.RolePrivileges), privileges) {
			continue
		}

		for a.theirs.Mentions(name) || a.lines.Has("role", name) {
			name += "-" + a.home
		}
		a.roleNames[l.Name()] = name
		a.lines = append(a.lines, pmxcfs.AccessLine{"role", name, l[pmxcfs.RolePrivileges]})
		a.added = append(a.added, "role "+name)
	}
}

// targets returns the paths of the guests and the storage that are new to the cluster, and that only this machine has.
func (a *accessTransfer) targets() (paths []string) {
	for _, item := range a.items {
		switch {
		case item.Kind == op.GuestConfig:
			paths = append(paths, "/vms/"+item.ID)
		case item.Kind == op.NewEntry && item.File == pveconf.StorageFile && !a.isStorageOfOthers(item.ID):
			paths = append(paths, "/storage/"+item.ID)
		}
	}
	return lists.SortedSet(paths)
}

// storageUserRole is built in. It has Datastore.AllocateSpace and Datastore.Audit, which reach only the volumes of the user's guests.
const storageUserRole = "PVEDatastoreUser"

// rolesToGrant returns a subject's roles on a target, and narrows those that control all volumes of a storage. The path of a storage
// has no node in it, so such a role would reach the disks of a machine that joins later, and of every guest that moves there.
// A role stays as it is if storageUserRole would add a privilege to it.
func (a *accessTransfer) rolesToGrant(subject, target string) (roles []string) {
	for _, role := range a.mine.RolesOn(subject, target) {
		privileges := a.mine.ListOf("role", role, pmxcfs.RolePrivileges)
		canUseStorage := len(lists.Without([]string{"Datastore.AllocateSpace", "Datastore.Audit"}, privileges)) == 0
		switch {
		case path.Dir(target) != "/storage" || !a.mine.ControlsVolumes(role):
			roles = append(roles, role)
		case canUseStorage || slices.Contains(pmxcfs.StorageAdminRoles, role):
			roles, a.narrowed = append(roles, storageUserRole), lists.AppendNew(a.narrowed, subject)
		default:
			roles, a.notNarrowed = append(roles, role), lists.AppendNew(a.notNarrowed, subject)
		}
	}
	return roles
}

// addPermissions gives the groups their roles on a target, and then each user or token for whom that is not the right result.
// The lines have the form in which Proxmox VE rewrites them, so that a rollback finds them.
func (a *accessTransfer) addPermissions(target string) {
	granted := a.lines.OfKind("group")
	for _, subject := range slices.Concat(a.groups, a.users, a.tokens) {
		var roles []string
		for _, role := range a.rolesToGrant(subject, target) {
			roles = append(roles, cmp.Or(a.roleNames[role], role))
		}

		acl := pmxcfs.AccessLine{"acl", "1", target, subject, ""}.With(pmxcfs.ACLRoles, roles...)
		i := slices.IndexFunc(granted, func(l pmxcfs.AccessLine) bool { return l.Kind() == "acl" && l[pmxcfs.ACLRoles] == acl[pmxcfs.ACLRoles] })
		switch {
		case slices.Equal(granted.RolesOn(subject, target), acl.List(pmxcfs.ACLRoles)):
		case i < 0:
			granted = append(granted, acl)
		default:
			granted[i] = granted[i].With(pmxcfs.ACLSubjects, append(granted[i].List(pmxcfs.ACLSubjects), subject)...)
		}
	}
	a.lines = append(a.lines, granted.OfKind("acl")...)
}
