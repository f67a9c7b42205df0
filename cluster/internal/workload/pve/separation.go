package pve

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// After separate or destroy, each side has a copy of the whole /etc/pve, and sets aside what is the other's.

// Sides are the parts into which a cluster falls. The zero value, for a cluster without Proxmox VE, plans nothing.
type Sides struct {
	v     *view.View
	sides []side
}

// side is a standalone node, or the cluster that remains.
type side struct {
	on        *view.Node // the node whose /etc/pve stands for the side
	homes     []string   // its directories in /etc/pve/nodes
	isCluster bool
}

// SidesOfDestroy returns a side for each of the nodes.
func SidesOfDestroy(v *view.View, names []string) Sides {
	s := Sides{v: v}
	for _, name := range names {
		s.sides = append(s.sides, standaloneSide(v.Node(name))...)
	}
	return s
}

// SidesOfSeparation returns the node and the rest of its cluster.
func SidesOfSeparation(v *view.View, n *view.Node) Sides {
	s := Sides{v: v, sides: standaloneSide(n)}
	if members := lists.Without(v.WritableMembers(), []string{n.Name}); len(s.sides) > 0 && len(members) > 0 {
		s.sides = append(s.sides, side{on: v.Node(members[0]), homes: s.otherHomes(s.sides[0]), isCluster: true})
	}
	return s
}

// standaloneSide returns the side of one node, or none without Proxmox VE. Its two names differ after half a rename.
func standaloneSide(n *view.Node) []side {
	if !n.IsRead() || n.Facts.PVE == nil {
		return nil
	}
	return []side{{on: n, homes: lists.SortedSet([]string{homeOf(n.Name), homeOf(n.Facts.Hostname)})}}
}

func (s Sides) otherHomes(own side) []string {
	var homes []string
	for _, name := range namesWithParked(s.v) {
		homes = append(homes, homeOf(name))
	}
	return lists.Without(lists.SortedSet(homes), own.homes)
}

// guestsIn returns the files of the guests that the side has in some directories.
func (own side) guestsIn(homes ...string) (files []string) {
	for _, home := range homes {
		files = append(files, guestFiles(own.on.Facts.PVE, home)...)
	}
	return files
}

// owners returns, by the file of each guest, the sides that have it as their own.
func (s Sides) owners() map[string][]string {
	owners := map[string][]string{}
	for _, own := range s.sides {
		for _, file := range own.guestsIn(own.homes...) {
			owners[file] = append(owners[file], own.on.Name)
		}
	}
	return owners
}

// orphanedHomes returns the directories that a side has to keep, because no side is known to have one of their guests.
// Their node is dead, or has missed changes.
func (s Sides) orphanedHomes(own side) []string {
	owners := s.owners()
	return lists.Filter(s.otherHomes(own), func(home string) bool {
		return slices.ContainsFunc(own.guestsIn(home), func(file string) bool { return len(owners[file]) == 0 })
	})
}

// setAsideAct returns the act of either the cluster or the standalone nodes.
func (s Sides) setAsideAct(isCluster bool) node.Act {
	var act node.Act
	for _, own := range s.sides {
		if homes := lists.Without(s.otherHomes(own), s.orphanedHomes(own)); own.isCluster == isCluster && len(homes) > 0 {
			act.Nodes = append(act.Nodes, own.on.Name)
			act.Ops = append(act.Ops, op.SetAsideNodes(homes).On(own.on.Name))
		}
	}
	return act
}

// StandaloneSteps follow the step with LockOutOps. They need no undo, because that of LockOutOps restores the whole database.
func (s Sides) StandaloneSteps() []node.Step {
	act := s.setAsideAct(false)
	if len(act.Ops) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "own-guests", Class: node.ClassSwitch, Do: act,
		What: fmt.Sprintf("on %s, move the other nodes' guests, jobs and settings from /etc/pve to %s",
			problem.NamesOrCount(act.Nodes), op.SeparatedDir),
	}}
}

// ClusterSteps must follow the commit point of the removal. If a rollback brought the node back without the member
// that has the copies, the node's guests would lose their configurations.
func (s Sides) ClusterSteps() []node.Step {
	act := s.setAsideAct(true)
	if len(act.Ops) == 0 || !s.v.IsQuorate() {
		return nil
	}
	act.Soft = true
	return []node.Step{{
		ID: "separated-guests", Class: node.ClassPrepare, Do: act,
		What: fmt.Sprintf("move the guests, jobs and settings of %s from the cluster's /etc/pve to %s on %s",
			s.sides[0].on.Name, op.SeparatedDir, act.Nodes[0]),
	}}
}

// WarnOfDuplicates warns of guests that several sides take for their own, because a node has missed a move.
func (s Sides) WarnOfDuplicates(ps *problem.Problems) {
	owners := s.owners()
	for _, file := range slices.Sorted(maps.Keys(owners)) {
		if len(owners[file]) > 1 {
			ps.Warn(problem.CodeGuests, "", "If it is the same guest, run it on one side only, and move the other side's file out of /etc/pve.",
				"%s will remain on more than one side, because the copies of /etc/pve on %s disagree about its node",
				guestIDOf(file), problem.AndList(owners[file]))
		}
	}
}

// leftToDo lists the decisions about guests that remain for the admin.
func (s Sides) leftToDo() []howto.Remedy {
	var left []howto.Remedy
	var replicated []string
	for _, own := range s.sides {
		name, p := own.on.Name, own.on.Facts.PVE
		if orphaned := s.orphanedHomes(own); len(orphaned) > 0 {
			left = append(left, howto.Step(fmt.Sprintf("On %s, /etc/pve/nodes still has the guests of %s. Decide where each of them will run, "+
				"and remove its configuration and HA resource everywhere else", name, problem.AndList(orphaned))))
		} else if !own.isCluster && len(requestedOn(p, name)) > 0 {
			left = append(left, howto.If("If HA should manage the guests of "+name+" again, enable it there", howto.On(name, enableHA)))
		}
		if guests := own.guestsIn(own.homes...); !own.isCluster && len(guests) > 0 && len(sharedStorage(own.on)) > 0 {
			left = append(left, howto.Step(fmt.Sprintf("The IDs of the guests on %s are now free on the other nodes. "+
				"Before you reuse one, move or protect its disks and backups on %s", name, problem.AndList(sharedStorage(own.on)))))
		}
		replicated = append(replicated, own.replicatedElsewhere()...)
	}
	if len(replicated) > 0 {
		left = append(left, howto.Step("Replication has ended, so delete these replicas when you no longer need them: "+problem.AndList(replicated)))
	}
	return left
}

// replicatedElsewhere names the replicas that the side's guests have on other sides.
func (own side) replicatedElsewhere() (replicas []string) {
	guests := own.guestsIn(own.homes...)
	for _, job := range parseEntries(own.on.Facts.PVE.Files["replication.cfg"]) {
		number, _, _ := strings.Cut(job.id, "-")
		isOwn := slices.ContainsFunc(guests, func(file string) bool { return guestNumber(file) == number })
		if target := job.text("target"); isOwn && !slices.Contains(own.homes, target) {
			replicas = append(replicas, "guest "+number+" on "+target)
		}
	}
	return replicas
}
