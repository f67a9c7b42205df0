package cluster

import (
	"fmt"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// PlanSeparate plans that a node leaves a running cluster and can be used on
// its own afterwards. It leaves as with PlanDelete. The state that corosync and
// pacemaker keep of the cluster is set aside too, as if the node had never been
// in one. newKey is the authkey that the remaining nodes change to. The error,
// if any, is Problems.
func PlanSeparate(name string, newKey []byte, v *View) (*Plan, error) {
	p, err := PlanDelete(DeleteSpec{Nodes: []string{name}, NewKey: newKey}, v)
	if err != nil {
		return nil, err
	}
	n := &v.Nodes[v.findNode(name)]
	paths := []string{fmt.Sprintf(node.RingIDPath, n.Conf.ID), node.EventTrackingPath}
	if a, known := n.addressOnLink(0); known && n.Facts.Corosync.Major == 2 { // exec/main.c, corosync_ring_id_create_or_load
		paths[0] = fmt.Sprintf(node.RingIDPath, a)
	}
	alone := v.separationOf(n)
	p.Notes, paths = append(alone.warnings, p.Notes...), append(paths, alone.paths...)
	for i := range p.Steps {
		s := &p.Steps[i]
		if !strings.HasPrefix(s.ID, "aside") {
			continue
		}
		s.What = "set configuration, key and state of " + n.Name + " aside"
		for _, path := range paths {
			s.Do.Ops = append(s.Do.Ops, node.MoveAside(path))
			for j := range s.Undo {
				s.Undo[j].Ops = append(s.Undo[j].Ops, node.RestoreFile(path))
			}
		}
	}
	return p, nil
}

// LeftToDo lists what only the admin can do after a node was separated. It is
// about the things that the node and the cluster still share.
func LeftToDo(node string, v *View) []string {
	return LeftToDoBy(node, v, func(c Command) Command { return c })
}

// LeftToDoBy is LeftToDo with completed commands.
func LeftToDoBy(node string, v *View, complete CompleteCommand) []string {
	n := &v.Nodes[v.findNode(node)]
	left := []string{
		"storage that it shares with the cluster must not be used by both: give it storage of its own, and unmount and disable the rest there",
	}
	alone := v.separationOf(n)
	left[0] += alone.disableStorage
	left = append(left, alone.leftToDo...)
	left = append(left,
		"addresses and names that moved with the cluster's services, and what clients know of them",
		"logins between it and the nodes: /root/.ssh/authorized_keys, and /etc/hosts, on both sides",
		fmt.Sprintf("%s.bak and %s.bak on it, when they are not needed any more", ConfPath, KeyPath),
	)
	left = append(left, "to make a cluster of it: "+problem.ToolCommand("create", "NAME", n.Name)+"; to take it back: "+problem.ToolCommand("add", n.Name))
	for i := range left {
		left[i] = problem.CompleteCommands(left[i], complete)
	}
	return left
}
