package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// A node that leaves can log in to every member as root, and its /etc/pve has all of the cluster's secrets. The steps in
// this file take both away. They must follow the commit point.

// rootKeys has, by node, the public key with which root logs in to the others. It lacks the nodes that were not reached.
type rootKeys map[string]string

func rootKeysOf(v *view.View) rootKeys {
	keys := rootKeys{}
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Facts.PVE != nil && n.Facts.PVE.Key != "" {
			keys[n.Name] = n.Facts.PVE.Key
		}
	}
	return keys
}

// parseAuthorizedKey returns the key in a line of authorized_keys, which may have options. host is set if the comment is root@HOST.
func parseAuthorizedKey(line string) (key, host string) {
	words := strings.Fields(line)
	i := slices.IndexFunc(words, isKeyType)
	if i < 0 || i == len(words)-1 || strings.HasPrefix(words[0], "#") {
		return "", ""
	}
	if name, isRoot := strings.CutPrefix(strings.Join(words[i+2:], " "), "root@"); isRoot {
		host = name
	}
	return words[i+1], host
}

func isKeyType(word string) bool {
	return strings.HasPrefix(word, "ssh-") || strings.HasPrefix(word, "ecdsa-")
}

// admits reports whether a line of authorized_keys has a node's key, or a key with its name as the comment.
func (keys rootKeys) admits(line, name string) bool {
	key, host := parseAuthorizedKey(line)
	return key != "" && key == keys[name] || host != "" && node.SameHost(host, name)
}

// isNeeded reports whether a line of authorized_keys has the key of a node that does not leave.
func (keys rootKeys) isNeeded(line string, leaving []string) bool {
	key, _ := parseAuthorizedKey(line)
	for name, own := range keys {
		if own == key && !slices.Contains(leaving, name) {
			return true
		}
	}
	return false
}

// isRevoked reports whether a line of authorized_keys goes with one of the leaving nodes.
func (keys rootKeys) isRevoked(line, name string, leaving []string) bool {
	return keys.admits(line, name) && !keys.isNeeded(line, leaving)
}

// revocation returns the Op that takes nodes out of the authorized_keys in an /etc/pve, or none if they are not in there.
func (keys rootKeys) revocation(p *node.Plan, from *node.PVE, leaving []string) []op.Op {
	before := from.Files[node.PVEAuthorizedKeys]
	after := lists.Filter(slices.Collect(strings.Lines(before)), func(line string) bool {
		return !slices.ContainsFunc(leaving, func(name string) bool { return keys.isRevoked(line, name, leaving) })
	})
	if text := strings.Join(after, ""); text != before {
		return []op.Op{op.ShareFile("/etc/pve/"+node.PVEAuthorizedKeys, node.Hash([]byte(before)), p.AddBlob([]byte(text)))}
	}
	return nil
}

// isSharedKey reports whether a node keeps its access because one that stays has the same key, as clones do.
func (keys rootKeys) isSharedKey(from *node.PVE, name string, leaving []string) bool {
	return slices.ContainsFunc(slices.Collect(strings.Lines(from.Files[node.PVEAuthorizedKeys])), func(line string) bool {
		key, _ := parseAuthorizedKey(line)
		return keys.admits(line, name) && keys.isNeeded(line, leaving) && (keys[name] == "" || keys[name] == key)
	})
}

// candidatesFor returns the comments of the keys that may be those of a dead node, if no line has its name.
// A node that was renamed by hand keeps its old name in the comment.
func (keys rootKeys) candidatesFor(v *view.View, from *node.PVE, name string) (comments []string) {
	if keys[name] != "" {
		return nil
	}
	for line := range strings.Lines(from.Files[node.PVEAuthorizedKeys]) {
		if keys.admits(line, name) {
			return nil
		}
		isOfNode := slices.ContainsFunc(view.NamesWithParked(v), func(other string) bool { return keys.admits(line, other) })
		if _, host := parseAuthorizedKey(line); host != "" && !isOfNode {
			comments = append(comments, "root@"+host)
		}
	}
	return comments
}

func warnOfSharedKey(ps *problem.Problems, name string) {
	ps.AddHarm(problem.ExposedAccess, problem.CodeLogin, []string{name}, name,
		howto.Step("Give the node a key of its own first",
			howto.On(name, "rm /root/.ssh/id_rsa /root/.ssh/id_rsa.pub && pvecm updatecerts")),
		"the node will keep its root access, because another node logs in with the same SSH key")
}

// PlanRevocation returns the step that ends the root access of leaving nodes to the cluster. Where it cannot, it adds a harm
// to the plan's notes. isQuorate says whether the cluster has quorum without the nodes.
func PlanRevocation(v *view.View, p *node.Plan, leaving []string, isQuorate bool) []node.Step {
	if !v.IsPVE() {
		return nil
	}

	members := lists.Filter(lists.Without(v.WritableMembers(), leaving), func(name string) bool { return v.Node(name).Facts.PVE.Files != nil })
	if len(members) == 0 || !isQuorate {
		for _, name := range leaving {
			p.Notes.AddHarm(problem.ExposedAccess, problem.CodeLogin, []string{name}, name,
				howto.Step("Revoke its key as soon as /etc/pve is writable", howto.Tool("delnode", "--purge", name)),
				"the node will keep its root access to the cluster, because /etc/pve cannot be changed")
		}
		return nil
	}

	keys, cluster := rootKeysOf(v), v.Node(members[0]).Facts.PVE
	for _, name := range leaving {
		if keys.isSharedKey(cluster, name, leaving) {
			warnOfSharedKey(&p.Notes, name)
		} else if comments := keys.candidatesFor(v, cluster, name); len(comments) > 0 && !v.Node(name).IsRead() {
			p.Notes.AddHarm(problem.ExposedAccess, problem.CodeLogin, []string{name}, name,
				howto.If("If one of them is the node's key, remove it from /etc/pve/"+node.PVEAuthorizedKeys),
				"the node may keep its root access: no authorized key has its name, and these belong to no node: %s", problem.AndList(comments))
		}
	}

	ops := keys.revocation(p, cluster, leaving)
	if len(ops) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "revoke", Class: node.ClassPrepare,
		What: "revoke the root access of " + problem.AndList(leaving) + " in /etc/pve/" + node.PVEAuthorizedKeys,
		Do:   node.Act{Nodes: members, One: true, Ops: ops, Soft: true},
	}}
}

// RevocationSteps is PlanRevocation for a cluster that is destroyed: each node revokes the keys of all others.
func (s Sides) RevocationSteps(p *node.Plan) []node.Step {
	keys, act := rootKeysOf(s.v), node.Act{Soft: true}
	var clones []string
	for _, own := range s.sides {
		from, others := own.on.Facts.PVE, lists.Without(view.NamesWithParked(s.v), []string{own.on.Name})
		for _, o := range keys.revocation(p, from, others) {
			act.Nodes, act.Ops = append(act.Nodes, own.on.Name), append(act.Ops, o.On(own.on.Name))
		}
		clones = append(clones, lists.Filter(others, func(name string) bool { return keys.isSharedKey(from, name, others) })...)
		if from.Files == nil && len(others) > 0 {
			p.Notes.AddHarm(problem.ExposedAccess, problem.CodeLogin, []string{own.on.Name}, own.on.Name,
				howto.Step("Afterwards, remove their keys from /etc/pve/"+node.PVEAuthorizedKeys+" on the node"),
				"the other nodes will keep their root access to this node, because its /etc/pve cannot be read")
		}
	}
	for _, name := range lists.SortedSet(clones) {
		warnOfSharedKey(&p.Notes, name)
	}

	if len(act.Ops) == 0 {
		return nil
	}
	return []node.Step{{ID: "revoke", Class: node.ClassPrepare, What: "revoke the nodes' root access to each other", Do: act}}
}

// SecretsSteps replace the cluster's secrets on the standalone nodes.
func (s Sides) SecretsSteps() []node.Step {
	var names []string
	for _, own := range lists.Filter(s.sides, s.hasClusterCopy) {
		names = append(names, own.on.Name)
	}
	if len(names) == 0 {
		return nil
	}

	ca := "" // the facts of a node do not show whose database it has if its pmxcfs is stopped, so the Op checks that
	if source := clusterCopy(s.v); source != nil {
		ca = source.Facts.PVE.CA
	}
	return []node.Step{{
		ID: "secrets", Class: node.ClassPrepare,
		What: "delete the cluster's keys and API tokens on " + problem.NamesOrCount(names) + ", and create a new CA there (cannot be undone)",
		Do:   node.Act{Nodes: names, Ops: []op.Op{op.ReplacePVESecrets(ca, !s.isDestroyed)}, Soft: true},
	}}
}
