//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/lists"
)

// outcome is how the comparison of one CIB has ended.
type outcome string

const (
	equal     outcome = "equal"
	different outcome = "different"
	refused   outcome = "not compared: Pacemaker's tools fail on it"
	restless  outcome = "the simulation never comes to rest, and its last state differs"
	repeating outcome = "the simulation never comes to rest, and its last state is equal"
	noFailure outcome = "not compared: it has no two members online, or nothing runs on them"
)

type result struct {
	outcome
	details string
	unread  string // the first setting that whatif does not know; "": there is none
}

func firstUnread(cib []byte) string {
	layout, layoutErr := crm.ParseLayout(cib)
	risks, fencingErr := fencing.Unread(cib)
	if err := cmp.Or(layoutErr, fencingErr); err != nil {
		return err.Error()
	}
	risks = append(risks, failover.Unread(layout)...)
	if len(risks) == 0 {
		return ""
	}
	return risks[0].Message
}

// compare lets a cluster come to rest, and then its busiest member fail.
func (s simulator) compare(ctx context.Context, cib string) (result, error) {
	before, err := s.settle(ctx, cib)
	if err != nil || before.state == nil {
		return result{outcome: refused}, err
	}
	lost := busiestMember(before.state)
	if lost == "" {
		return result{outcome: noFailure}, nil
	}
	after, err := s.settle(ctx, before.cib, "--node-fail="+lost)
	if err != nil || after.state == nil {
		return result{outcome: refused}, err
	}
	forecast, err := s.forecast(ctx, before, lost)
	if err != nil {
		return result{}, err
	}
	dead := []string{lost}
	for _, f := range after.last().Fencings { // crm_simulate never carries out the fencing of a guest node
		dead = append(dead, f.Node)
	}
	ours, theirs := instancesIn(forecast, nil), instancesIn(after.state, dead)
	ifEqual, ifNot := equal, different
	if !after.isIdle() {
		ifEqual, ifNot = repeating, restless
	}
	if slices.Equal(ours, theirs) {
		return result{outcome: ifEqual, details: after.describe()}, nil
	}
	return result{outcome: ifNot, details: fmt.Sprintf("  %s fails\n  only in the forecast: %v\n  only in the simulation: %v\n%s",
		lost, lists.Without(ours, theirs), lists.Without(theirs, ours), after.describe())}, nil
}

// forecast takes whatif's way from the script to the state. It assumes quorum and fencing, as the simulation does.
func (s simulator) forecast(ctx context.Context, before rest, lost string) (*crm.State, error) {
	sections, err := s.run(ctx, before.cib, script.Named("pacemaker-doctor"), "put_losses", lost)
	if err != nil {
		return nil, err
	}
	t, err := crm.ReadLoss(0, func(name string) string { return sections[name].Unchecked() }) // it refuses an empty graph
	if err != nil {
		return nil, err
	}
	return before.state.After(t, func(name string) bool {
		return name != lost && slices.ContainsFunc(before.state.Nodes, func(n crm.Node) bool { return n.Name == name })
	}), nil
}

// busiestMember returns the member with the most resources, or "" if there is none or it is alone.
func busiestMember(s *crm.State) (name string) {
	most, members := 0, 0
	for _, n := range s.Nodes {
		if n.Type != "member" || !n.Online {
			continue
		}
		members++
		if count := len(s.IDsWhere(func(r crm.Resource) bool { return r.RunsOn(n.Name) })); count > most {
			most, name = count, n.Name
		}
	}
	if members < 2 {
		return ""
	}
	return name
}

// instancesIn returns what runs where, sorted. Pacemaker still lists on a dead node what it does not manage or cannot recover.
func instancesIn(s *crm.State, dead []string) (all []string) {
	for _, r := range s.Resources {
		for _, name := range lists.Without(r.Nodes, dead) {
			all = append(all, r.ID+"@"+name)
			if r.Role == crm.Promoted {
				all = append(all, r.ID+"@"+name+"(promoted)")
			}
		}
	}
	slices.Sort(all)
	return all
}

func (r rest) describe() (text string) {
	for i, t := range r.transitions {
		actions := lists.Filter(t.Actions, func(a crm.Action) bool { return a.ChangesPlacement() })
		text += fmt.Sprintf("  transition %d: fences %v, %v\n", i+1, t.Fencings, actions)
	}
	return text
}
