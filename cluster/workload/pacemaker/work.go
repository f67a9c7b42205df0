package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// FindStopped returns the resources that have no running instance, although nobody has disabled them and no ticket is missing.
// One that is unmanaged counts only if all are, because that is a setting of the cluster and not a choice for the resource.
func FindStopped(s *crm.State) []string {
	isManaged := func(r crm.Resource) bool { return r.Managed && !r.IsFenceDevice() }
	managesAny := slices.ContainsFunc(s.Resources, isManaged)
	active := s.IDsWhere(crm.Resource.IsActive)
	hasActiveSibling := func(r crm.Resource) bool { // the replicas of a bundle or of a unique clone have ids of their own
		isActive := func(other crm.Resource) bool {
			return other.Parent == r.Parent && other.Agent == r.Agent && other.IsActive()
		}
		return (r.IsInBundle || strings.Contains(r.ID, ":")) && slices.ContainsFunc(s.Resources, isActive)
	}
	awaitingTickets, _ := s.AwaitingTickets()
	return lists.Without(s.IDsWhere(func(r crm.Resource) bool {
		return !r.IsActive() && !r.Disabled && !r.IsFenceDevice() && (r.Managed || !managesAny) && !hasActiveSibling(r)
	}), append(active, awaitingTickets...))
}

// FindUnpromoted returns the promotable resources that run, but on no node in the promoted role.
func FindUnpromoted(s *crm.State) []string {
	return lists.Without(s.IDsWhere(func(r crm.Resource) bool {
		isPromoted := func(other crm.Resource) bool { return other.Parent == r.Parent && other.Role == crm.Promoted }
		return r.IsPromotable && r.IsActive() && !isPromotableOnlyInStandby(s, r) && !slices.ContainsFunc(s.Resources, isPromoted)
	}), slices.Concat(s.AwaitingTickets()))
}

// isPromotableOnlyInStandby reports whether the constraints allow the promotion of a resource only on nodes that are drained.
func isPromotableOnlyInStandby(s *crm.State, r crm.Resource) bool {
	allowed := lists.Filter(s.Nodes, func(n crm.Node) bool {
		return !slices.ContainsFunc(s.Bans, func(b crm.Ban) bool { return b.Resource == r.Parent && b.Node == n.Name && b.IsAbsolute() })
	})
	return len(allowed) > 0 && !slices.ContainsFunc(allowed, func(n crm.Node) bool { return !n.Standby })
}

// diagnosePromotions finds promotable clones without a promoted instance, once Pacemaker has nothing left to do.
func diagnosePromotions(ps *problem.Findings, v *view.View, on *view.Node) {
	if ids := FindUnpromoted(on.Facts.Pacemaker); len(ids) > 0 && on.Facts.Holder == nil && v.IsQuorate() && isAtRest(on) {
		remedy := howto.Join(howto.Step("Check the promotion scores, and the state of replication", view.CommandOnNode(on, "crm_mon -1 -A")),
			howToShowScores(on))
		ps.Add(problem.CodeCannotRun, "", remedy, "no instance of %s is promoted", resourceList(ids))
	}
}

// diagnoseWork finds resources that should be running, but are not, and gives the setting that keeps them down.
// A failure of the resource, or of a node, has a finding of its own.
func diagnoseWork(ps *problem.Findings, v *view.View, on *view.Node) {
	s := on.Facts.Pacemaker
	ids := lists.Without(FindStopped(s), s.IDsWhere(func(r crm.Resource) bool { return isDown(s, r) }))
	if len(ids) == 0 || on.Facts.Holder != nil { // an operation may have drained the nodes
		return
	}

	add := func(remedy howto.Remedy, why string) {
		ps.Add(problem.CodeCannotRun, "", remedy, "no node can run %s: %s", resourceList(ids), why)
	}
	unset := func(sentence string, words ...string) howto.Remedy {
		return howto.Step(sentence, view.CommandOnNode(on, ssh.Quote(slices.Concat([]string{"crm_attribute"}, words, []string{"--delete"})...)))
	}
	switch {
	case isAllInStandby(s):
		add(howToEndStandby(v, on), "all nodes are in standby")
	case s.Maintenance:
		add(unset("End maintenance mode when the work on the cluster is done", "--name", "maintenance-mode"), "the cluster is in maintenance mode")
	case s.StopsAll:
		add(unset("Allow the resources to run", "--name", "stop-all-resources"), "the cluster property stop-all-resources is set")
	case !slices.ContainsFunc(s.Resources, func(r crm.Resource) bool { return r.Managed && slices.Contains(ids, r.ID) }):
		remedy := howto.Join(unset("Remove is-managed from the resource defaults", "--type", "rsc_defaults", "--name", "is-managed"),
			howto.If("If it is set on the resources themselves, remove it there"))
		add(remedy, "Pacemaker does not manage any resource")
	case v.IsQuorate() && isAtRest(on) && !isDownOnPurpose(s) && !ps.HasCode(problem.CodeResource, "") && !ps.HasCode(problem.CodeCannotFence, ""):
		add(howToShowScores(on), whyStopped(s, ids))
	}
}

// isAtRest reports whether no node is coming or going, and Pacemaker has nothing left to start.
func isAtRest(on *view.Node) bool {
	s := on.Facts.Pacemaker
	isChanging := func(n crm.Node) bool { return n.Pending || n.Unclean || n.Online && n.Shutdown }
	isBusy := func(r crm.Resource) bool { return r.Pending != "" }
	return !on.Facts.IsPacemakerBusy && !slices.ContainsFunc(s.Nodes, isChanging) && !slices.ContainsFunc(s.Resources, isBusy)
}

// isDownOnPurpose reports whether a stopped resource needs a node that is out of service.
// The state does not show which other resources depend on it. A node that is not meant to be out has a finding of its own.
func isDownOnPurpose(s *crm.State) bool {
	isOut := func(n crm.Node) bool { return n.Type != "remote" && (!n.Online || n.Standby) }
	hasNoNode := func(r crm.Resource) bool { return isWanted(s, r) && (s.IsOptIn || whyNoNode(s, r) != nil) }
	return slices.ContainsFunc(s.Nodes, isOut) && slices.ContainsFunc(s.Resources, hasNoNode)
}

// whyStopped returns the reason that the state shows for the first of the resources. The scheduler itself gives none.
func whyStopped(s *crm.State, ids []string) string {
	r := s.Resources[slices.IndexFunc(s.Resources, func(r crm.Resource) bool { return r.ID == ids[0] })]
	disabled := s.IDsWhere(func(r crm.Resource) bool { return r.Disabled })
	switch reasons := whyNoNode(s, r); {
	case reasons != nil:
		return problem.AndList(lists.SortedSet(reasons))
	case len(disabled) > 0:
		return "it may depend on what is disabled: " + resourceList(disabled)
	case s.IsOptIn:
		return "symmetric-cluster is false, so it needs a location constraint"
	}
	return "Pacemaker has not started it"
}

// IsAnsweringNowhere reports whether the cluster has resources for Pacemaker, but no node can manage them. It is false if
// that is not known.
func IsAnsweringNowhere(v *view.View) bool {
	members := v.NodesIn(view.Member)
	mayAnswer := func(n *view.Node) bool {
		return !n.IsRead() || n.Facts.Holder != nil || Runs(n.Facts) && !n.Facts.IsPacemakerSilent
	}
	isUsed := func(n *view.Node) bool { // pcs enables neither unit, but whoever enables only corosync has switched Pacemaker off
		isWanted := n.Facts.Units[Unit].Enabled || !n.Facts.Units["corosync"].Enabled
		return n.Facts.HasStoredResources && isWanted || n.Facts.IsPacemakerSilent
	}
	return v.IsQuorate() && !slices.ContainsFunc(members, mayAnswer) && slices.ContainsFunc(members, isUsed)
}
