package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// The ids that corosync derives from addresses are too high for knet, so the move to knet replaces them. All nodes are stopped
// for that move anyway.

// newIDs has the new id of each node that gets one, by its old id.
type newIDs map[node.ID]node.ID

// chooseKnetIDs returns the ids that a move to knet needs. They keep their order, so the same node breaks a tie.
func chooseKnetIDs(ps *problem.Problems, v *view.View, wanted *corosyncconf.File) newIDs {
	conf := wanted.ConfigIn(v.Release())
	if conf.Totem.Transport != "knet" || v.EffectiveConfig().Totem.Transport == "knet" {
		return nil
	}
	for _, n := range view.ParkedIn(wanted) {
		if n.ID > view.MaxKnetID {
			advice.RefuseParked(ps, n.Label())
		}
	}

	ids, last := newIDs{}, v.UsedIDs().Highest
	var changes []string
	for _, n := range slices.SortedFunc(slices.Values(conf.Nodes), func(a, b corosyncconf.Node) int { return cmp.Compare(a.ID, b.ID) }) {
		if n.ID > view.MaxKnetID {
			last++
			ids[n.ID] = last
			changes = append(changes, fmt.Sprintf("%s gets id %d", n.Label(), last))
		}
	}
	if len(ids) > 0 {
		ps.AddNote(problem.Harmless("the plan renumbers the nodes in Pacemaker too, and the ids keep their order"),
			problem.CodeNeedsRestart, "", howto.Step("Update any scripts that use the old node ids"),
			"knet supports only node ids up to %d, so %s", view.MaxKnetID, problem.AndList(changes))
	}
	return ids
}

// writeTo replaces the ids in a file, including those that choose a tie breaker.
func (ids newIDs) writeTo(f *corosyncconf.File) error {
	if len(ids) == 0 {
		return nil
	}
	for _, s := range f.Settings() {
		if !slices.Contains([]string{"nodeid", "auto_tie_breaker_node", "tie_breaker"}, s.Path.Name()) {
			continue
		}

		words := strings.Fields(s.Value)
		for old, id := range ids {
			if i := slices.Index(words, fmt.Sprint(old)); i >= 0 {
				words[i] = fmt.Sprint(id)
			}
		}
		if slices.Equal(words, strings.Fields(s.Value)) {
			continue
		}
		if err := f.Set(s.Path, strings.Join(words, " ")); err != nil {
			return fmt.Errorf("failed to edit corosync.conf: %w", err)
		}
	}
	return nil
}

func (ids newIDs) renumberID(old node.ID) node.ID { return cmp.Or(ids[old], old) }

func (ids newIDs) renumberMembers(old []node.Member) []node.Member {
	members := slices.Clone(old)
	for i, m := range members {
		members[i].ID = ids.renumberID(m.ID)
	}
	return members
}

// awaitIn makes steps wait for the members under their new ids.
func (ids newIDs) awaitIn(steps []node.Step) {
	if len(ids) == 0 {
		return
	}
	for i, s := range steps {
		if s.Do.Postcondition != nil {
			post := *s.Do.Postcondition
			post.Members = ids.renumberMembers(post.Members)
			steps[i].Do.Postcondition = &post
		}
		for j, o := range s.Do.Ops {
			if wait, err := op.WaitOf(o); o.Kind == op.KindAwaitIdle && err == nil {
				for k, old := range wait.Nodes {
					wait.Nodes[k] = ids.renumberID(old)
				}
				s.Do.Ops[j] = op.AwaitIdle(wait).On(o.Node)
			}
		}
	}
}

// cibOps returns the Ops that replace the ids in the CIB of a stopped Pacemaker, and their undo. Pacemaker itself would
// delete the old entries, together with their attributes.
func (ids newIDs) cibOps(v *view.View) (do, undo []op.Op) {
	if len(ids) == 0 || !slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.CIB }) {
		return nil, nil
	}

	back := newIDs{}
	for old, id := range ids {
		back[id] = old
	}
	return []op.Op{op.RenumberCIB(ids)}, []op.Op{op.RenumberCIB(back)}
}
