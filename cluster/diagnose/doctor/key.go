package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// findKeyFaults finds authkeys that are missing, too short, readable for others than root,
// or different from those of the other nodes.
func (d *diagnosis) findKeyFaults() {
	if !d.v.NeedsKeyFile(d.v.Conf) {
		return
	}
	outdated, odd, keys := view.OutdatedApart(d.parts), status.NamesWithOddKey(d.v), d.v.NamesByKey()
	hasKey := func(f *node.Facts) bool { return f.Key.Exists || !f.Knows(node.PartKey) }
	isLostEverywhere := len(d.v.NodesIn(view.Stopped)) == len(d.v.Names()) && !slices.ContainsFunc(d.v.ReachedFacts(), hasKey) && d.v.HaveOneFile()
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		f := n.Facts
		if slices.Contains(outdated, n) || d.isOutdated(n) { // the remedy for that brings the key too
			return
		}
		bad := func(code problem.Code, format string, args ...any) *RootCause {
			c := d.add(code, n, howto.Step("Copy the cluster's authkey to the node"), format, args...)
			d.fixBySync(c, nil)
			return c.explaining(notThere...).explaining(problem.CodeKeyDrift).addEvidence(d.testOutput(s)...)
		}
		switch {
		case isLostEverywhere:
			d.add(problem.CodeKeyMissing, n, d.howToMakeKey(), "%s is missing", node.KeyPath).
				explaining(notThere...).explaining(problem.CodeNotQuorate)
		case !f.Key.Exists:
			bad(problem.CodeKeyMissing, "%s is missing", node.KeyPath)
		case hasShortKey(f):
			bad(problem.CodeKeyMissing, "the authkey is only %d bytes long, but corosync requires at least %d",
				s.KeySize, node.MinKeySize)
		case slices.Contains(odd, n.Name):
			message := "the authkey does not match the key on the other nodes"
			if len(lastLogLines(s, "igest does not match", "invalid digest")) > 0 || seesNobodyElse(n) {
				message = "corosync cannot communicate with the other nodes because the authkey does not match theirs"
			}
			bad(problem.CodeKeyDrift, "%s", message).addEvidence(fmt.Sprintf("sha256 %.12s... on %s", f.Key.Hash, n.Name)).
				addEvidence(lastLogLines(s, "igest does not match", "invalid digest")...)
		}
		if len(keys[f.Key.Hash]) > 1 {
			d.findUnusedKey(n, s)
		}
	})
}

// hasShortKey reports whether corosync refuses the authkey of an examined node because of its size.
func hasShortKey(f *node.Facts) bool {
	return f.Symptoms.KeyMode != "" && f.Symptoms.KeySize < node.MinKeySize && f.Corosync.Major >= 3
}

// howToMakeKey is the remedy for a stopped cluster in which no node has a key.
func (d *diagnosis) howToMakeKey() howto.Remedy {
	first := d.v.NodesIn(view.Stopped)[0]
	return howto.Step("Generate a new key, copy it to the other nodes, and start the cluster",
		view.CommandOnNode(first, "corosync-keygen"), howto.Tool("conf", "sync", "--from", first.Name), howto.Tool("start", "--all"))
}

// findUnusedKey finds that corosync on a node was started before the node got its present
// key, and so takes no part.
func (d *diagnosis) findUnusedKey(n *view.Node, s *node.Symptoms) {
	if started := s.Started; len(d.parts) > 1 && d.parts[0].IsQuorate() && seesNobodyElse(n) && !slices.Contains(d.parts[0].Seen, n) &&
		!started.IsZero() && s.KeyTime.After(started) {
		c := d.add(problem.CodeKeyDrift, n, howto.Step("Restart corosync. The node does not currently count towards quorum"),
			"corosync is still using an old authkey: the file was changed after corosync started").
			addEvidence("corosync was started at "+started.UTC().Format(time.RFC3339),
				node.KeyPath+" was modified at "+s.KeyTime.UTC().Format(time.RFC3339)).explaining(notThere...)
		if n.Facts.Runtime.Quorum.Quorate { // with two_node, each of two nodes is quorate
			c.Remedy = howto.Join(
				howto.Step("Both partitions have quorum. First make sure that this node's services are also running elsewhere, or can be stopped"),
				howto.Step("Then stop and start corosync on the node", howto.Tool("stop", n.Name), howto.Tool("start", n.Name)))
		} else {
			c.fixedByCommand(d.v, fix{verb: fixRestart, nodes: []string{n.Name}})
		}
	}
}

// findReadableKeys finds that others than root can read the key. pvecm itself leaves it readable.
func (d *diagnosis) findReadableKeys() {
	if !d.v.NeedsKeyFile(d.v.Conf) {
		return
	}
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		if mode, err := strconv.ParseUint(s.KeyMode, 8, 32); err == nil && n.Facts.PVE == nil && (mode&0o077 != 0 || s.KeyOwner != "root") {
			remedy := howto.Step("Make the file readable by root only. The key then counts as exposed until it is rotated")
			d.add(problem.CodeKeyMode, n, remedy, "%s is readable by users other than root", node.KeyPath).
				addEvidence(fmt.Sprintf("mode %s, owner %s", s.KeyMode, s.KeyOwner)).asWarning().
				fixedByCommand(d.v, fix{verb: fixKeyMode, nodes: []string{n.Name}})
		}
	})
}

// seesNobodyElse reports whether corosync on the node sees no other member.
func seesNobodyElse(n *view.Node) bool {
	return view.IsActive(n) && n.Facts.Runtime.Err == nil && len(n.Facts.Runtime.Quorum.Members) == 1
}

// planKeyMode plans to make the key readable for root only. The nodes first record that it has been exposed.
func planKeyMode(names []string, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	p := newPlan(v)
	usable := lists.Filter(names, func(name string) bool { return advice.CheckUsable(v.Node(name), &ps) })
	keyOf := func(name string) string { return v.Node(name).Facts.Key.Hash }
	for i, nodes := range lists.GroupBy(usable, keyOf) {
		hash := keyOf(nodes[0])
		p.Steps = append(p.Steps, node.Step{
			ID: fmt.Sprintf("exposed-%d", i+1), What: "record that the authkey has been exposed", Class: node.ClassPrepare,
			Do: node.ActOn(nodes, op.NoteOldKey(hash, view.UsersOf(nodes))),
		}, node.Step{
			ID: fmt.Sprintf("keymode-%d", i+1), What: "make the authkey readable only by root on " + problem.AndList(nodes),
			Class: node.ClassPrepare,
			Do:    node.ActOn(nodes, op.ProtectKey(hash)),
			Undo:  []node.Act{node.ActOn(nodes, op.RestoreFile(node.KeyPath))},
		})
	}
	return p, ps.Err()
}
