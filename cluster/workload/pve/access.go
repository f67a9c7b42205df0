package pve

import (
	"path"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// accessLine is a line of user.cfg, split at its colons. It has at least the fields that Proxmox VE writes:
//
//	user:NAME:ENABLED:EXPIRES:FIRST-NAME:LAST-NAME:MAIL:COMMENT:SECOND-FACTOR:
//	token:USER!NAME:EXPIRES:IS-SEPARATED:COMMENT:
//	group:NAME:USERS:COMMENT:
//	pool:NAME:COMMENT:GUESTS:STORAGE:
//	role:NAME:PRIVILEGES:
//	acl:PROPAGATES:PATH:SUBJECTS:ROLES:
type accessLine []string

// The positions of fields in an accessLine.
const (
	userSecondFactor = 8
	tokenIsSeparated = 3
	groupUsers       = 2
	poolGuests       = 3
	poolStorage      = 4
	rolePrivileges   = 2
	aclPropagates    = 1
	aclPath          = 2
	aclSubjects      = 3
	aclRoles         = 4
)

const rootUser = "root@pam"

func (l accessLine) kind() string { return l[0] }
func (l accessLine) name() string { return l[1] }

func (l accessLine) list(field int) []string { return splitNodeList(l[field]) }

// with returns a copy in which a field has these words, in the order in which Proxmox VE writes them.
func (l accessLine) with(field int, words ...string) accessLine {
	l = slices.Clone(l)
	l[field] = strings.Join(lists.SortedSet(words), ",")
	return l
}

// access is the content of user.cfg.
type access []accessLine

func (db Database) access() access {
	fieldCounts := map[string]int{"user": 9, "token": 5, "group": 4, "pool": 5, "role": 3, "acl": 5}
	var all access
	for line := range strings.Lines(db[usersFile]) {
		fields := strings.Split(strings.TrimRight(strings.TrimSpace(line), ":"), ":")
		if count, isKnown := fieldCounts[fields[0]]; isKnown {
			all = append(all, append(fields, make([]string, max(0, count-len(fields)))...))
		}
	}
	return all
}

func (a access) String() string {
	var text strings.Builder
	for _, l := range a {
		text.WriteString(strings.Join(l, ":") + ":\n")
	}
	return text.String()
}

func (a access) ofKind(kind string) access {
	return lists.Filter(a, func(l accessLine) bool { return l.kind() == kind })
}

// listOf returns a field of the line with a kind and a name, or nil.
func (a access) listOf(kind, name string, field int) []string {
	for _, l := range a {
		if l.kind() == kind && l.name() == name {
			return l.list(field)
		}
	}
	return nil
}

// mentions reports whether any field lists a word, such as a user or a path.
func (a access) mentions(word string) bool {
	return slices.ContainsFunc(a, func(l accessLine) bool {
		return slices.Contains(strings.FieldsFunc(strings.Join(l[1:], ","), func(r rune) bool { return r == ',' || r == ';' }), word)
	})
}

func (a access) has(kind, name string) bool {
	return slices.ContainsFunc(a, func(l accessLine) bool { return l.kind() == kind && l.name() == name })
}

// guestIDs returns the guests that have permissions or are in a pool.
func (a access) guestIDs() (ids []string) {
	for _, pool := range a.ofKind("pool") {
		ids = append(ids, pool.list(poolGuests)...)
	}
	for _, acl := range a.ofKind("acl") {
		if id, isGuest := strings.CutPrefix(acl[aclPath], "/vms/"); isGuest {
			ids = append(ids, id)
		}
	}
	return ids
}

func (a access) withGuestID(old, newID string) access {
	a = slices.Clone(a)
	for i, l := range a {
		switch {
		case l.kind() == "pool":
			a[i] = l.with(poolGuests, splitNodeList(replaceInList(l[poolGuests], old, newID))...)
		case l.kind() == "acl" && l[aclPath] == "/vms/"+old:
			a[i] = l.with(aclPath, "/vms/"+newID)
		}
	}
	return a
}

// withoutGuest returns the lines without the permissions on a guest, and without its place in a pool.
func (a access) withoutGuest(id string) (rest access) {
	for _, l := range a {
		switch {
		case l.kind() == "pool":
			rest = append(rest, l.with(poolGuests, lists.Without(l.list(poolGuests), []string{id})...))
		case l.kind() != "acl" || l[aclPath] != "/vms/"+id:
			rest = append(rest, l)
		}
	}
	return rest
}

// noAccess is the role that overrides all others.
const noAccess = "NoAccess"

// rolesOn returns the roles of a user, a token or an @group on a guest or a storage, including those from pools
// (RPCEnvironment.pm, compile_acl_path).
func (a access) rolesOn(subject, target string) []string {
	roles := a.rolesAlong(subject, target)
	members := poolStorage
	if path.Dir(target) == "/vms" {
		members = poolGuests
	}
	for _, pool := range a.ofKind("pool") {
		if slices.Contains(pool.list(members), path.Base(target)) {
			roles = append(roles, a.rolesAlong(subject, "/pool/"+pool.name())...)
		}
	}

	if slices.Contains(roles, noAccess) {
		return []string{noAccess}
	}
	return lists.SortedSet(roles)
}

// rolesAlong returns the roles from the deepest level of a path that has any. On each level, a user's own roles replace
// those of its groups (AccessControl.pm, roles).
func (a access) rolesAlong(subject, target string) []string {
	hasSubject := func(name string) bool {
		group, isGroup := strings.CutPrefix(name, "@")
		return isGroup && slices.Contains(a.listOf("group", group, groupUsers), subject)
	}

	for level := target; ; level = path.Dir(level) {
		var own, ofGroups []string
		for _, l := range a {
			switch {
			case l.kind() != "acl" || path.Clean(l[aclPath]) != level || level != target && !isTrue(l[aclPropagates]):
			case slices.Contains(l.list(aclSubjects), subject):
				own = append(own, l.list(aclRoles)...)
			case slices.ContainsFunc(l.list(aclSubjects), hasSubject):
				ofGroups = append(ofGroups, l.list(aclRoles)...)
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
