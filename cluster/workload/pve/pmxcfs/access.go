package pmxcfs

import (
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// AccessLine is a line of user.cfg, split at its colons. It has at least the fields that Proxmox VE writes:
//
//	user:NAME:ENABLED:EXPIRES:FIRST-NAME:LAST-NAME:MAIL:COMMENT:SECOND-FACTOR:
//	token:USER!NAME:EXPIRES:IS-SEPARATED:COMMENT:
//	group:NAME:USERS:COMMENT:
//	pool:NAME:COMMENT:GUESTS:STORAGE:
//	role:NAME:PRIVILEGES:
//	acl:PROPAGATES:PATH:SUBJECTS:ROLES:
type AccessLine []string

// The positions of fields in an AccessLine.
const (
	UserSecondFactor = 8
	TokenIsSeparated = 3
	GroupUsers       = 2
	PoolGuests       = 3
	PoolStorage      = 4
	RolePrivileges   = 2
	aclPropagates    = 1
	aclPath          = 2
	ACLSubjects      = 3
	ACLRoles         = 4
)

// RootUser is the user that has every privilege.
const RootUser = "root@pam"

// Kind returns what the line defines: user, token, group, pool, role or acl.
func (l AccessLine) Kind() string { return l[0] }

// Name returns the first field after the kind.
func (l AccessLine) Name() string { return l[1] }

// List returns the words of a field.
func (l AccessLine) List(field int) []string { return pveconf.SplitList(l[field]) }

// With returns a copy in which a field has these words, in the order in which Proxmox VE writes them.
func (l AccessLine) With(field int, words ...string) AccessLine {
	l = slices.Clone(l)
	l[field] = strings.Join(lists.SortedSet(words), ",")
	return l
}

// Access is the content of user.cfg.
type Access []AccessLine

// Access parses user.cfg.
func (db Database) Access() Access {
	fieldCounts := map[string]int{"user": 9, "token": 5, "group": 4, "pool": 5, "role": 3, "acl": 5}
	var all Access
	for line := range strings.Lines(db[pveconf.UsersFile]) {
		fields := strings.Split(strings.TrimRight(strings.TrimSpace(line), ":"), ":")
		if count, isKnown := fieldCounts[fields[0]]; isKnown {
			all = append(all, append(fields, make([]string, max(0, count-len(fields)))...))
		}
	}
	return all
}

func (a Access) String() string {
	var text strings.Builder
	for _, l := range a {
		text.WriteString(strings.Join(l, ":") + ":\n")
	}
	return text.String()
}

// OfKind returns the lines of one kind, such as user or acl.
func (a Access) OfKind(kind string) Access {
	return lists.Filter(a, func(l AccessLine) bool { return l.Kind() == kind })
}

// ListOf returns a field of the line with a kind and a name, or nil.
func (a Access) ListOf(kind, name string, field int) []string {
	for _, l := range a {
		if l.Kind() == kind && l.Name() == name {
			return l.List(field)
		}
	}
	return nil
}

// Mentions reports whether any field lists a word, such as a user or a path.
func (a Access) Mentions(word string) bool {
	return slices.ContainsFunc(a, func(l AccessLine) bool {
		return slices.Contains(strings.FieldsFunc(strings.Join(l[1:], ","), func(r rune) bool { return r == ',' || r == ';' }), word)
	})
}

// Has reports whether there is a line with a kind and a name.
func (a Access) Has(kind, name string) bool {
	return slices.ContainsFunc(a, func(l AccessLine) bool { return l.Kind() == kind && l.Name() == name })
}

// GuestIDs returns the guests that have permissions or are in a pool.
func (a Access) GuestIDs() (ids []string) {
	for _, pool := range a.OfKind("pool") {
		ids = append(ids, pool.List(PoolGuests)...)
	}
	for _, acl := range a.OfKind("acl") {
		if id, isGuest := strings.CutPrefix(acl[aclPath], "/vms/"); isGuest {
			ids = append(ids, id)
		}
	}
	return ids
}

// WithGuestID returns the lines with a new ID for a guest in its pool and its permissions.
func (a Access) WithGuestID(old, newID string) Access {
	a = slices.Clone(a)
	for i, l := range a {
		switch {
		case l.Kind() == "pool":
			a[i] = l.With(PoolGuests, pveconf.SplitList(pveconf.ReplaceInList(l[PoolGuests], old, newID))...)
		case l.Kind() == "acl" && l[aclPath] == "/vms/"+old:
			a[i] = l.With(aclPath, "/vms/"+newID)
		}
	}
	return a
}

// WithoutGuest returns the lines without the permissions on a guest, and without its place in a pool.
func (a Access) WithoutGuest(id string) (rest Access) {
	for _, l := range a {
		switch {
		case l.Kind() == "pool":
			rest = append(rest, l.With(PoolGuests, lists.Without(l.List(PoolGuests), []string{id})...))
		case l.Kind() != "acl" || l[aclPath] != "/vms/"+id:
			rest = append(rest, l)
		}
	}
	return rest
}

// NoAccess is the role that overrides all others.
const NoAccess = "NoAccess"

// RolesOn returns the roles of a user, a token or an @group on a guest or a storage, including those from pools
// (RPCEnvironment.pm, compile_acl_path).
func (a Access) RolesOn(subject, target string) []string {
	roles := a.rolesAlong(subject, target)
	members := PoolStorage
	if path.Dir(target) == "/vms" {
		members = PoolGuests
	}
	for _, pool := range a.OfKind("pool") {
		if slices.Contains(pool.List(members), path.Base(target)) {
			roles = append(roles, a.rolesAlong(subject, "/pool/"+pool.Name())...)
		}
	}

	if slices.Contains(roles, NoAccess) {
		return []string{NoAccess}
	}
	return lists.SortedSet(roles)
}

// rolesAlong returns the roles from the deepest level of a path that has any. On each level, a user's own roles replace
// those of its groups (AccessControl.pm, roles).
func (a Access) rolesAlong(subject, target string) []string {
	hasSubject := func(name string) bool {
		group, isGroup := strings.CutPrefix(name, "@")
		return isGroup && slices.Contains(a.ListOf("group", group, GroupUsers), subject)
	}

	for level := target; ; level = path.Dir(level) {
		var own, ofGroups []string
		for _, l := range a {
			switch {
			case l.Kind() != "acl" || path.Clean(l[aclPath]) != level || level != target && !pveconf.IsTrue(l[aclPropagates]):
			case slices.Contains(l.List(ACLSubjects), subject):
				own = append(own, l.List(ACLRoles)...)
			case slices.ContainsFunc(l.List(ACLSubjects), hasSubject):
				ofGroups = append(ofGroups, l.List(ACLRoles)...)
			}
		}

		if len(own) > 0 {
			return own
		}
		if len(ofGroups) > 0 || level == "/" {
			return ofGroups
		}
	}
}

// Subjects returns the users and the tokens that have rights of their own, except root.
func (a Access) Subjects() (names []string) {
	for _, l := range a {
		isOwnToken := l.Kind() == "token" && (pveconf.IsTrue(l[TokenIsSeparated]) || strings.HasPrefix(l.Name(), RootUser+"!"))
		if isOwnToken || l.Kind() == "user" && l.Name() != RootUser {
			names = append(names, l.Name())
		}
	}
	return names
}

// EffectiveRoles is RolesOn for one of the subjects. A token without privilege separation is one of root.
func (a Access) EffectiveRoles(subject, target string) []string {
	if separation := a.ListOf("token", subject, TokenIsSeparated); a.Has("token", subject) && !slices.ContainsFunc(separation, pveconf.IsTrue) {
		return []string{"Administrator"}
	}
	return a.RolesOn(subject, target)
}

// StorageAdminRoles are the built-in roles that have Datastore.Allocate.
var StorageAdminRoles = []string{"Administrator", "PVEAdmin", "PVEDatastoreAdmin"}

// ControlsVolumes reports whether a role on a storage reaches every volume on it (Storage.pm, check_volume_access),
// or can grant such a role.
func (a Access) ControlsVolumes(role string) bool {
	privileges := a.ListOf("role", role, RolePrivileges)
	return slices.Contains(StorageAdminRoles, role) ||
		slices.Contains(privileges, "Datastore.Allocate") || slices.Contains(privileges, "Permissions.Modify")
}
