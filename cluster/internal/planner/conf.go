package planner

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// ConfSpec is a change of the corosync.conf of a running cluster.
type ConfSpec struct {
	What string // in words, for the plan: "set totem.token to 5000"
	Edit func(*corosyncconf.File) error
	Text []byte // the new content, instead of Edit; its config_version is ignored
	// Restart allows changes that need a restart of corosync. Nodes restart one
	// after the other if that is enough, and otherwise all at once.
	Restart bool
	Force   bool // also allow settings that this release of corosync ignores
}

// apply returns the configuration after the change, still with the version of
// conf. r is the release of corosync that will read it.
func (s ConfSpec) apply(conf *corosyncconf.File, r corosyncconf.Release) (*corosyncconf.File, error) {
	wanted := conf.Clone()
	wanted.EditFor(r)
	var err error
	if s.Edit == nil {
		wanted, err = corosyncconf.Parse(node.ConfPath, s.Text)
	} else {
		err = s.Edit(wanted)
	}
	if err == nil && wanted.ConfigVersion() != conf.ConfigVersion() {
		err = wanted.SetConfigVersion(conf.ConfigVersion())
	}
	return wanted, err
}

// Conf plans that a running cluster gets a changed corosync.conf, on every
// node. It chooses the least disruptive way that brings the whole change into
// effect. That is one reload, after which the running values are compared with
// the file. If s allows it, nodes may restart too.
//
// A change that makes the file worse than it was is refused. A plan without
// steps means that the file has this content already.
func Conf(s ConfSpec, v *view.View) (*node.Plan, error) {
	var changes []corosyncconf.Change
	rebuild := s.addsProvider(v)
	if rebuild {
		v = withStopped(v, v.Names())
	}
	plan, err := planTwice(func(rollouts int) (*rollout, error) {
		var ps problem.Problems
		CheckReadyForChange(v, &ps, false)
		if rebuild {
			ps = slices.DeleteFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeNotQuorate })
		}
		wanted, err := s.apply(v.Conf, node.OldestRelease(v.ReachedFacts()))
		if err != nil {
			ps.Add(problem.CodeBadOption, "", "", "%v", err)
			return nil, ps
		}
		same := node.Hash(wanted.Bytes()) == node.Hash(v.Conf.Bytes())
		changes = corosyncconf.Compare(v.Conf, wanted, node.OldestRelease(v.ReachedFacts()))
		effect := s.checkAllowed(&ps, changes)
		warnOf(v, &ps, wanted.Config())
		v.CheckSameKey(&ps, wanted.Config())
		if was, is := v.Conf.Config().Totem.KeyFile, wanted.Config().Totem.KeyFile; was != is {
			ps.Add(problem.CodeKeyElsewhere, "", "change it by hand, on all nodes, and reload",
				"totem.keyfile: whether %s is the same on all nodes is not known", is)
		}
		checkNoWorse(v, &ps, wanted)
		checkAddresses(v, &ps, wanted.Config())
		if err := ps.Err(); err != nil {
			return nil, err
		}
		p := v.NewPlan()
		p.Notes = ps
		r := newRollout(v, p, rollouts)
		// A value that is in the file already may still need its reload.
		if same && len(view.FindUnloaded(v, view.SyncedMembers(v), v.Conf)) == 0 {
			p.Quorum.Lowest, _ = v.VotingNow(v.Conf.Config())
			return r, nil
		}
		if rebuild {
			return r, r.planRebuild(s.What, wanted)
		}
		return r, r.planActivation(s, effect, changes, wanted)
	})
	if err != nil {
		return nil, err
	}
	plan.Changes = changes
	for _, c := range changes {
		if c.Twice {
			plan.ReloadTwice()
			break
		}
	}
	for _, c := range changes {
		if c.CmapKey == "" {
			continue
		}
		for i := range plan.Steps {
			if want := plan.Steps[i].Do.Want; want != nil {
				want.Cmap = append(want.Cmap, node.CmapValue{Key: c.CmapKey, Value: c.CmapValue, Absent: c.Kind == corosyncconf.Removed})
			}
		}
	}
	return plan, nil
}

// planActivation plans the steps that bring another configuration into effect.
func (r *rollout) planActivation(s ConfSpec, effect corosyncconf.Effect, changes []corosyncconf.Change, wanted *corosyncconf.File) error {
	if effect < corosyncconf.FullRestart {
		err := r.prepareLinks(changes, wanted)
		switch {
		case err == nil && effect == corosyncconf.RollingRestart:
			return r.planRollingConf(s.What, wanted)
		case err == nil:
			if err := r.planReplacement(s.What, wanted); err != nil {
				return err
			}
			return r.planDeviceRestart(changes)
		case !s.Restart || effect != corosyncconf.LinkReplace:
			return err
		}
	}
	r.reachMoved(wanted.Config())
	return r.planFullRestart(s.What, wanted)
}

// prepareLinks prepares for links that are added or removed by another
// configuration. It refuses to remove a link if no other link connects all
// members. corosync cannot change some settings of a link in place. A reload
// removes such a link first.
func (r *rollout) prepareLinks(changes []corosyncconf.Change, wanted *corosyncconf.File) error {
	var replaced []int
	for _, c := range changes {
		if c.Effect == corosyncconf.LinkReplace && !slices.Contains(replaced, c.Link) {
			replaced = append(replaced, c.Link)
		}
	}
	slices.Sort(replaced)
	was, is := r.conf.Config().Links(), wanted.Config().Links()
	goes := func(l int) bool { return slices.Contains(replaced, l) || !slices.Contains(is, l) }
	links := slices.DeleteFunc(slices.Clone(r.linksAfter), goes)
	if lost := slices.DeleteFunc(slices.Clone(was), func(l int) bool { return !goes(l) }); len(lost) > 0 && len(links) == 0 && len(r.members) > 1 {
		var ps problem.Problems
		ps.Add(problem.CodeLinkDown, "", "fix the other links first, or add one: "+problem.ToolCommand("link", "add", "N", "CIDR"),
			"no other link connects all members now, so %s cannot be removed", andLinks(lost))
		return ps
	}
	come := func(comes func(int) bool) {
		for _, l := range is {
			if comes(l) && len(r.members) > 1 {
				links = append(links, l)
			}
		}
		slices.Sort(links)
		r.linksAfter = slices.Clone(links)
	}
	come(func(l int) bool { return !slices.Contains(was, l) })
	if len(replaced) == 0 {
		return nil
	}
	r.reachMoved(wanted.Config())
	without := wanted.Clone()
	for _, link := range replaced {
		if err := dropLink(without, link); err != nil {
			return err
		}
	}
	if err := r.planReplacement("remove "+andLinks(replaced)+" temporarily", without); err != nil {
		return err
	}
	come(func(l int) bool { return slices.Contains(replaced, l) })
	return nil
}

// reachMoved plans a test of the network for each link whose addresses change.
func (r *rollout) reachMoved(wanted corosyncconf.Config) {
	for _, link := range movedLinks(r.conf.Config(), wanted) {
		r.planReachTest(link, wanted)
	}
}

// andLinks names links: "link 0", "links 0 and 1".
func andLinks(links []int) string {
	var words []string
	for _, l := range links {
		words = append(words, strconv.Itoa(l))
	}
	return phrase.SingularOrPlural(len(links), "link", "links") + " " + problem.AndList(words)
}

// movedLinks returns the links on which a node gets another address.
func movedLinks(old, wanted corosyncconf.Config) []int {
	was := map[node.ID]map[int]string{}
	for _, n := range old.Nodes {
		was[n.ID] = n.Addrs
	}
	var links []int
	for _, n := range wanted.Nodes {
		for l, a := range n.Addrs {
			if a != was[n.ID][l] && !slices.Contains(links, l) {
				links = append(links, l)
			}
		}
	}
	slices.Sort(links)
	return links
}

// checkAddresses checks that the nodes have the new addresses that the
// configuration gives them.
func checkAddresses(v *view.View, ps *problem.Problems, wanted corosyncconf.Config) {
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		i := slices.IndexFunc(wanted.Nodes, func(c corosyncconf.Node) bool { return c.ID == n.Conf.ID })
		if i < 0 {
			continue
		}
		spec := machine.NodeSpec{Name: n.Name, Links: map[int]string{}}
		for l, a := range wanted.Nodes[i].Addrs {
			if _, err := netip.ParseAddr(a); err == nil && a != n.Conf.Addrs[l] { // the nodes were not asked to resolve names
				spec.Links[l] = a
			}
		}
		if len(spec.Links) > 0 {
			machine.PickAddresses(spec, ps, nil, n.Facts, v.ReachedFacts())
		}
	}
}

// warnOf warns of new settings that the admin should know about beforehand.
func warnOf(v *view.View, ps *problem.Problems, wanted corosyncconf.Config) {
	was, is := v.Conf.Config().Totem, wanted.Totem
	if is.Transport == "udp" && (was.Transport != "udp" || was.ClusterName != is.ClusterName) {
		warnOfMulticast(ps, is.ClusterName)
	}
	if is.RRPMode == "active" && was.RRPMode != "active" && node.OldestRelease(v.ReachedFacts()) == corosyncconf.V24 {
		ps.Warn(problem.CodeVersion, "", "use passive", "rrp_mode active is not supported by corosync's authors")
	}
}

// checkAllowed returns what the changes need to take effect, and refuses those
// that s does not allow. It also refuses to add or remove nodes. That is more
// than an edit: votes have to change, and corosync has to start or stop, before
// or after it.
func (s ConfSpec) checkAllowed(ps *problem.Problems, changes []corosyncconf.Change) corosyncconf.Effect {
	effect := corosyncconf.EffectOf(changes)
	stops := s.Restart && effect == corosyncconf.FullRestart // a full restart brings everything into effect, except changes of a quorum device
	for _, c := range changes {
		text := c.Words
		if c.Remark != "" {
			text += " (" + c.Remark + ")"
		}
		checkDeviceChange(ps, c)
		switch e := c.Effect; {
		case c.Node:
			ps.Add(problem.CodeDifferent, "", problem.ToolCommand("add")+" or "+problem.ToolCommand("delnode"),
				"%s: nodes do not come and go by an edit", c.Words)
		case c.Ignored && !s.Force && s.Edit != nil:
			remedy := "leave it out, or add --force"
			if c.Path == "totem.rrp_mode" {
				remedy = "totem.link_mode is what corosync 3 has in its place"
			}
			ps.Add(problem.CodeVersion, "", remedy, "%s", text)
		case e <= corosyncconf.Reload:
			if c.Remark != "" && !c.Twice {
				ps.Warn(problem.CodeNeedsRestart, "", "", "%s", text)
			}
		case e == corosyncconf.LinkReplace && !stops:
			ps.Warn(problem.CodeNeedsRestart, "", "", "%s: corosync does not change a link in place; it is removed and added again", text)
		case stops:
		case !s.Restart && e == corosyncconf.RollingRestart:
			ps.Add(problem.CodeNeedsRestart, "", "--restart restarts one node after the other",
				"%s: a reload is not enough: corosync must be restarted on one node after the other", text)
		case !s.Restart && e == corosyncconf.FullRestart:
			ps.Add(problem.CodeNeedsRestart, "", "--restart stops corosync on all nodes, and starts it on all",
				"%s: a reload is not enough: all nodes must be stopped before any is started", text)
		}
	}
	return effect
}

// planRollingConf plans a configuration that needs a restart of each node. All nodes
// have the file, and its version runs, before the first node is restarted.
func (r *rollout) planRollingConf(what string, conf *corosyncconf.File) error {
	before, after := companion.AroundHA(r.view, node.MemberNames(r.members)) // what stops before the first node stays stopped during an undo, too
	r.plan.Steps = append(r.plan.Steps, before...)
	if err := r.planReplacement(what, conf); err != nil {
		return err
	}
	var ps problem.Problems
	var nodes []*view.Node
	for i := range r.view.Nodes {
		n := &r.view.Nodes[i]
		if view.IsActive(n) && n.Conf != nil {
			companion.CheckFencingAtStop(r.view, &ps, n)
			nodes = append(nodes, n)
		}
	}
	steps := planRollingRestart(r.view, &ps, &r.plan.Quorum, nodes)
	if err := ps.Err(); err != nil {
		return err
	}
	// An undo must restart the nodes that already run with the new file once
	// more. Whatever was stopped is started only when the old file is back. So
	// all of this is undone together with the swap.
	swap := r.lastStep("swap")
	var revive []node.Act
	for i := range steps {
		s := &steps[i]
		undo := s.Undo
		s.Undo = nil
		if len(s.Do.Leave) == 0 { // this step is of a companion
			revive = appendActs(revive, undo)
			continue
		}
		want := r.wantAfter(conf)
		want.Version = 0
		again := node.Act{Nodes: s.Do.Nodes, Ops: []node.Op{node.RestartAfter(s.ID, "corosync")}, Want: want, Leave: s.Do.Leave}
		quiet, _ := companion.HAStopOps(r.view, again.Nodes) // the node may have restarted meanwhile
		again.Ops = append(quiet, again.Ops...)
		swap.Undo = append(swap.Undo, again)
	}
	swap.Undo = append(swap.Undo, revive...)
	r.plan.Steps = append(append(r.plan.Steps, steps...), after...)
	return nil
}

// appendActs appends acts. Nodes that do the same do it at the same time.
func appendActs(acts, more []node.Act) []node.Act {
	for _, a := range more {
		if last := len(acts) - 1; last >= 0 && slices.Equal(acts[last].Ops, a.Ops) {
			acts[last].Nodes = slices.Concat(acts[last].Nodes, a.Nodes)
		} else {
			acts = append(acts, a)
		}
	}
	return acts
}

// planFullRestart plans a configuration that cannot run beside the old one.
// corosync is stopped on all nodes, and then started with it on all.
func (r *rollout) planFullRestart(what string, conf *corosyncconf.File) error {
	v := r.view
	var ps problem.Problems
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Conf == nil:
			continue
		case n.Facts == nil:
			p := view.NodeProblem(n.Name, n.Err)
			p.Message = "it must take part, since it could not join the others afterwards: " + p.Message
			ps = append(ps, p)
			continue
		case !view.IsActive(n):
			ps.Add(problem.CodeNoRunning, n.Name, "start it first, or remove it from the cluster",
				"corosync does not run there, and every node must take part")
		}
		companion.CheckFencingAtStop(v, &ps, n)
	}
	if err := ps.Err(); err != nil {
		return err
	}
	c, err := r.nextConf(conf)
	if err != nil {
		return err
	}
	p := r.plan
	now, _ := v.VotingNow(c.old.Config())
	p.Quorum.Lowest = node.QuorumPoint{Votes: 0, Expected: now.Expected, Quorum: now.Quorum}
	names := node.MemberNames(r.members)
	want := r.wantAfter(c.conf)
	want.Links, want.Quorate = view.MonitoredLinks(c.conf.Config()), true
	back := *want
	back.Links, back.Version = r.linksBefore, c.old.ConfigVersion()
	stage, swap := r.installSteps(what, c)
	p.Steps = append(p.Steps, stage)
	if name := c.conf.Config().Totem.ClusterName; name != c.old.Config().Totem.ClusterName {
		p.Steps = append(p.Steps, companion.RecertifyDevice(v, r.nodes, name)...)
	}
	first, last := companion.AroundHA(v, names)
	// changeConf waits for the quorum that a companion needs
	before, after := companion.AroundStop(v, companion.CorosyncStop{Nodes: names, ID: fmt.Sprint(r.count)})
	p.Steps = slices.Concat(p.Steps, first, before)
	stop, start := view.UnitStep(r.stepID("stop"), node.OpStop, "corosync", names), view.UnitStep(r.stepID("start"), node.OpStart, "corosync", names)
	stop.What += " (the cluster stands still)"
	companion.CheckBeforeStop(v, &stop)
	stop.Undo[0].Want = &back
	stop.Undo = r.returnConf(stop.Undo, c.back.Hash)
	start.Do.Want = want
	start.Undo = []node.Act{node.ActOn(names, node.StopUnit("corosync"))}
	swap.What = "put the new corosync.conf in place"
	// A node that restarted meanwhile runs the new version. It is stopped, so that the
	// others do not join it.
	swap.Undo = []node.Act{node.ActOn(names,
		append(companion.OnUnits(v, node.StopUnit), node.StopUnit("corosync"), c.back.Put(), v.RememberIDs(c.old, r.top))...)}
	start.Undo, swap.Undo = companion.StopBefore(v, start.Undo), companion.StopBefore(v, swap.Undo)
	p.Steps = append(p.Steps, stop, swap, start)
	p.Steps = slices.Concat(p.Steps, r.changeConf(c.is.Hash, c.was.Hash), after, last)
	r.conf = c.conf
	return nil
}

// checkNoWorse refuses a configuration with errors that the present one does not
// have. It reports new warnings as warnings.
func checkNoWorse(v *view.View, ps *problem.Problems, wanted *corosyncconf.File) {
	for _, f := range corosyncconf.Worse(v.Conf, wanted, v.Target()) {
		if f.Severity == corosyncconf.Bad {
			ps.Add(problem.CodeConfigInvalid, "", f.Remedy, "%s: %s", f.Code, f.Message)
		} else {
			ps.Warn(problem.CodeConfigInvalid, "", f.Remedy, "%s: %s", f.Code, f.Message)
		}
	}
}

// addsProvider reports whether s gives a quorum provider to a cluster that runs
// without one. No node has quorum to lose there. So the change is planned as if
// corosync ran on no node.
func (s ConfSpec) addsProvider(v *view.View) bool {
	if !s.Restart || v.CheckProvider(&problem.Problems{}) {
		return false
	}
	wanted, err := s.apply(v.Conf, node.OldestRelease(v.ReachedFacts()))
	return err == nil && wanted.Config().Quorum.Provider != ""
}
