package planner

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/secret"
	"clusterctl/internal/text"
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
	// FirstKey becomes the authkey if the change switches encryption on, and the nodes have no common key.
	// If it is nil, Client.ChangeConf makes one.
	FirstKey []byte

	KeepResources bool // pacemaker's resources keep running where they are during a restart
	NoOutage      bool // refuse a restart during which a resource or guest would stay down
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
	v = v.WithNodeIDs()
	rebuild := s.addsProvider(v)
	if rebuild {
		v = withStopped(v, v.Names())
	}

	var changes []corosyncconf.Change
	var r *rollout
	plan, err := planTwice(func(rollouts int) (*rollout, error) {
		edit, err := s.checkEdit(v, rebuild)
		if err != nil {
			return nil, err
		}

		changes = edit.changes
		r = s.beginRollout(v, edit, rollouts)

		// A value that is in the file already may still need its reload.
		if edit.isSame && len(view.FindUnloaded(v, view.SyncedMembers(v), v.Conf)) == 0 {
			return r, nil
		}
		if rebuild {
			return r, r.planRebuild(s.What, edit.wanted)
		}

		return r, r.planActivation(s, edit.effect, edit.changes, edit.wanted)
	})
	if err != nil {
		return nil, err
	}

	if err := r.planMaintenanceMode(v); err != nil {
		return nil, err
	}
	if r.isRolling {
		plan.Steps = append(plan.Steps, outofservice.CompareSteps(v)...)
	}

	plan.Changes = changes
	return plan, nil
}

// checkedEdit is a change of corosync.conf that has passed the checks.
type checkedEdit struct {
	wanted  *corosyncconf.File
	isSame  bool // wanted equals the present file
	changes []corosyncconf.Change
	effect  corosyncconf.Effect
	newIDs  newIDs
	notes   problem.Problems
}

// checkEdit applies the change to a copy of the configuration, and checks the result.
// A rebuild needs no quorum.
func (s ConfSpec) checkEdit(v *view.View, rebuild bool) (checkedEdit, error) {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	if rebuild {
		ps = slices.DeleteFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeNotQuorate })
	}

	release := node.OldestRelease(v.ReachedFacts())
	wanted, err := s.apply(v.Conf, release)
	if err == nil && s.Edit == nil { // the text may be from before the ids were recorded
		err = v.WriteNodeIDs(wanted)
	}
	if err != nil {
		remedy := howto.None
		if missing, isMissing := errors.AsType[corosyncconf.NoNodeError](err); isMissing { // the rest of err is advice for a plain file
			err, remedy = missing, howto.If("To add the node, run", howto.Tool("add", "NODE"))
		}
		ps.Add(problem.CodeBadOption, "", remedy, "%v", err)
		return checkedEdit{}, ps
	}

	edit := checkedEdit{wanted: wanted}
	edit.isSame = node.Hash(wanted.Bytes()) == node.Hash(v.Conf.Bytes())
	edit.changes = corosyncconf.Compare(v.Conf, wanted, release)
	edit.effect = s.checkAllowed(&ps, edit.changes)

	warnOfSettings(v, &ps, wanted.Config())
	warnOfNewNames(v, &ps, wanted.Config())
	checkParkedKeepName(v, &ps, wanted.Config())
	s.checkKey(v, &ps, wanted)
	if keyFile := wanted.Config().Totem.KeyFile; keyFile != v.Conf.Config().Totem.KeyFile {
		ps.Add(problem.CodeKeyElsewhere, "", howto.Step("Change totem.keyfile manually on all nodes, then reload corosync"),
			"cannot change totem.keyfile: unable to verify that %s is identical on all nodes", keyFile)
	}

	checkAddresses(v, &ps, wanted.Config())
	edit.newIDs = chooseKnetIDs(&ps, v, wanted)
	if err := edit.newIDs.writeTo(wanted); err != nil {
		return edit, err
	}
	checkNoWorse(v, &ps, wanted)
	if s.Text != nil && hasCipher(v.Conf) && !hasCipher(wanted) { // no argument says so
		ps.AddHarm(problem.ExposedAccess, problem.CodeConfigInvalid, []string{string(corosyncconf.CodeUnencrypted)}, "",
			howto.Step("Keep the crypto_cipher and crypto_hash settings"), "the new corosync.conf turns encryption off")
	}

	edit.notes = ps
	return edit, ps.Err()
}

// beginRollout returns the rollout for an edit. Its plan installs the first authkey, if one is needed.
func (s ConfSpec) beginRollout(v *view.View, edit checkedEdit, rollouts int) *rollout {
	p := v.NewPlan()
	p.Notes = edit.notes
	switch {
	case movesInlineKey(v, edit.wanted):
		planKeyFile(p, "move the key from corosync.conf to the authkey file on all nodes", view.InlineKey(v.Conf))
	case s.installsFirstKey(v, edit.wanted):
		planKeyFile(p, "install a new authkey on all nodes", s.FirstKey)
	}

	r := newRollout(v, p, rollouts)
	r.values = cmapValues(edit.changes)
	r.newIDs = edit.newIDs
	r.keepsResources = s.KeepResources
	r.stopOptions.NoOutage = s.NoOutage
	if slices.ContainsFunc(edit.changes, func(c corosyncconf.Change) bool { return c.Twice }) {
		r.reloads = 2
	}
	return r
}

// cmapValues returns what corosync's cmap shows once changes have taken effect. It leaves out heuristics commands,
// because the plan goes into the journal.
func cmapValues(changes []corosyncconf.Change) []node.CmapValue {
	var values []node.CmapValue
	for _, c := range changes {
		if c.CmapKey != "" && !secret.IsCommandKey(c.CmapKey) {
			values = append(values, node.CmapValue{Key: c.CmapKey, Value: c.CmapValue, Absent: c.Kind == corosyncconf.Removed})
		}
	}
	return values
}

// planActivation plans the steps that bring another configuration into effect.
func (r *rollout) planActivation(
	s ConfSpec, effect corosyncconf.Effect, changes []corosyncconf.Change, wanted *corosyncconf.File,
) error {
	if effect < corosyncconf.FullRestart {
		if _, err := r.approachVotes(wanted); err != nil { // the last change is refused if it is still too large
			return err
		}

		err := r.prepareLinks(changes, wanted)
		if err == nil {
			if effect == corosyncconf.RollingRestart {
				return r.planRollingConf(s.What, wanted)
			}
			return r.planSettings(s.What, wanted, changes)
		}

		// A link that cannot be replaced while corosync runs can still change in a full restart.
		canRestartInstead := s.Restart && effect == corosyncconf.LinkReplace
		if !canRestartInstead {
			return err
		}
	}

	r.planReachTests(wanted.Config())
	return r.planFullRestart(s.What, wanted, false)
}

// prepareLinks prepares for links that are added or removed by another
// configuration. It refuses to remove a link if no other link connects all
// members. corosync cannot change some settings of a link in place. A reload
// removes such a link first.
func (r *rollout) prepareLinks(changes []corosyncconf.Change, wanted *corosyncconf.File) error {
	var replaced []int
	for _, c := range changes {
		if c.Effect == corosyncconf.LinkReplace {
			replaced = lists.AppendNew(replaced, c.Link)
		}
	}

	slices.Sort(replaced)

	oldLinks, newLinks := r.conf.Config().Links(), wanted.Config().Links()
	untouched := lists.Without(newLinks, replaced)
	lost := lists.Without(oldLinks, untouched)
	connecting := lists.Filter(r.linksAfter, func(link int) bool { return slices.Contains(untouched, link) })
	if len(lost) > 0 && len(connecting) == 0 && len(r.members) > 1 {
		return problem.Refusal(problem.CodeLinkDown, "",
			howto.Join(howto.Step("Repair the other links first"),
				howto.Or("Alternatively, add a new link", howto.Tool("link", "add", "N", "CIDR"))),
			"cannot remove %s: no other link currently connects all members", andLinks(lost))
	}

	r.linksAfter = connecting
	r.expectLinks(lists.Without(newLinks, oldLinks))
	if len(replaced) == 0 {
		return nil
	}

	r.planReachTests(wanted.Config())
	without := wanted.Clone()
	for _, link := range replaced {
		if err := dropLink(without, link); err != nil {
			return err
		}
	}

	if err := r.planReplacement("temporarily remove "+andLinks(replaced), without); err != nil {
		return err
	}

	r.expectLinks(lists.Filter(newLinks, func(link int) bool { return slices.Contains(replaced, link) }))
	return nil
}

// expectLinks adds links to those that must connect all members after the next reload.
// A single member has nobody to connect to.
func (r *rollout) expectLinks(links []int) {
	r.linksAfter = slices.Clone(r.linksAfter)
	if len(r.members) > 1 {
		r.linksAfter = append(r.linksAfter, links...)
	}
	slices.Sort(r.linksAfter)
}

// planReachTests plans a test of the network for each link whose addresses change.
func (r *rollout) planReachTests(wanted corosyncconf.Config) {
	for _, link := range movedLinks(r.conf.Config(), wanted, r.newIDs) {
		r.planReachTest(link, wanted)
	}
}

// andLinks names links: "link 0", "links 0 and 1".
func andLinks(links []int) string {
	words := lists.Map(links, strconv.Itoa)
	return text.SingularOrPlural(len(links), "link", "links") + " " + problem.AndList(words)
}

// movedLinks returns the links on which a node gets another address.
func movedLinks(old, wanted corosyncconf.Config, ids newIDs) []int {
	was := map[node.ID]map[int]string{}
	for _, n := range old.Nodes {
		was[ids.renumberID(n.ID)] = n.Addrs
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
			_, err := netip.ParseAddr(a)
			if err == nil && a != n.Conf.Addrs[l] { // the nodes were not asked to resolve names
				spec.Links[l] = a
			}
		}
		if len(spec.Links) > 0 {
			machine.PickAddresses(spec, ps, nil, n.Facts, v.ReachedFacts())
		}
	}
}

// warnOfSettings warns of new settings that the admin should know about beforehand.
func warnOfSettings(v *view.View, ps *problem.Problems, wanted corosyncconf.Config) {
	was := v.Conf.Config().Totem
	is := wanted.Totem
	if is.Transport == "udp" && (was.Transport != "udp" || was.ClusterName != is.ClusterName) {
		warnOfMulticast(ps, is.ClusterName)
	}
	if was.ClusterName != is.ClusterName {
		pacemaker.WarnOfNewClusterName(ps, v, is.ClusterName)
	}
	if is.RRPMode == "active" && was.RRPMode != "active" && node.OldestRelease(v.ReachedFacts()) == corosyncconf.V24 {
		ps.AddNote(problem.Harmless("the admin has asked for this mode by name, and corosync 2 runs with it"),
			problem.CodeVersion, "", howto.Step("Use rrp_mode passive instead"),
			"rrp_mode active is not supported by the corosync project")
	}
}

// checkAllowed returns what the changes need to take effect, and refuses those
// that s does not allow. It also refuses to add or remove nodes. That is more
// than an edit: votes have to change, and corosync has to start or stop, before
// or after it.
func (s ConfSpec) checkAllowed(ps *problem.Problems, changes []corosyncconf.Change) corosyncconf.Effect {
	effect := corosyncconf.EffectOf(changes)

	// A full restart activates everything, except changes of a quorum device.
	stopsAll := s.Restart && effect == corosyncconf.FullRestart

	for _, c := range changes {
		text := c.Words
		if c.Remark != "" {
			text += " (" + c.Remark + ")"
		}
		checkDeviceChange(ps, c)
		switch e := c.Effect; {
		case c.Node:
			ps.Add(problem.CodeDifferent, "",
				howto.Join(howto.If("To add a node, run", howto.Tool("add", "NODE")),
					howto.OrIf("To remove one, run", howto.Tool("delnode", "NODE"))),
				"%s: nodes cannot be added or removed by editing corosync.conf", c.Words)
		case c.Ignored && !s.Force && s.Edit != nil:
			remedy := "Omit this setting, or use --force to apply it anyway."
			if c.Path == "totem.rrp_mode" {
				remedy = "With corosync 3, use totem.link_mode instead."
			}
			ps.Add(problem.CodeVersion, "", howto.Say(remedy), "%s", text)
		case e <= corosyncconf.Reload:
			if c.Remark != "" && !c.Twice {
				ps.AddNote(problem.Harmless("the remark says why a setting has less effect than the admin may expect"),
					problem.CodeNeedsRestart, "", howto.None, "%s", text)
			}
		case e == corosyncconf.LinkReplace, stopsAll:
		case !s.Restart && e == corosyncconf.RollingRestart:
			ps.Add(problem.CodeNeedsRestart, "", howto.Step("Use --restart to restart the nodes one at a time"),
				"%s: this change requires a rolling restart of corosync", text)
		case !s.Restart && e == corosyncconf.FullRestart:
			ps.Add(problem.CodeNeedsRestart, "", howto.Say(howToAllowFullRestart),
				"%s: this change requires stopping corosync on all nodes at the same time", text)
		}
	}
	return effect
}

func hasCipher(f *corosyncconf.File) bool {
	cipher, _ := f.Config().Totem.Crypto()
	return cipher != "none"
}

// checkNoWorse refuses a configuration with errors that the present one does not
// have. It reports new warnings as warnings.
func checkNoWorse(v *view.View, ps *problem.Problems, wanted *corosyncconf.File) {
	reportNewFindings(ps, v.Conf, wanted, v.Target())

	isShortToken := func(f corosyncconf.Finding) bool { return f.Code == corosyncconf.CodeShortToken }
	resetsNodes := func(f *node.Facts) bool {
		return view.HasArmedWatchdog(f) || f.Pacemaker != nil && f.Pacemaker.Fencing
	}
	if slices.ContainsFunc(v.ReachedFacts(), resetsNodes) && slices.ContainsFunc(corosyncconf.Worse(v.Conf, wanted, v.Target()), isShortToken) {
		ps.AddHarm(problem.Reset, problem.CodeConfigInvalid, []string{string(corosyncconf.CodeShortToken)}, "",
			howto.Step("Choose a longer token timeout"), "with so short a token timeout, a brief delay could get a node fenced or reset")
	}
}

func reportNewFindings(ps *problem.Problems, old, wanted *corosyncconf.File, target corosyncconf.Target) {
	for _, f := range corosyncconf.Worse(old, wanted, target) {
		remedy, message := howto.Say(f.Remedy), fmt.Sprintf("%s: %s", f.Code, f.Message)
		switch {
		case f.Severity == corosyncconf.Bad:
			ps.Add(problem.CodeConfigInvalid, "", remedy, "%s", message)
		case f.Code == corosyncconf.CodeTwoNodeGuests: // the plan has RiskGuestsTwice
		case f.Code == corosyncconf.CodeTwoNodeRace, f.Code == corosyncconf.CodeStanding && !wanted.Config().Quorum.WaitForAll:
			ps.AddHarm(problem.SecondQuorum, problem.CodeSecondQuorum, []string{string(f.Code)}, "", remedy, "%s", message)
		case f.Code == corosyncconf.CodeKeyInFile:
			ps.AddHarm(problem.ExposedAccess, problem.CodeKeyMode, nil, "", remedy, "%s", message)
		default:
			ps.AddNote(problem.Harmless("the admin has asked for this setting, and its effects on votes, resets and encryption have their own checks"),
				problem.CodeConfigInvalid, "", remedy, "%s", message)
		}
	}
}

// addsProvider reports whether s gives a quorum provider to a cluster that runs
// without one. No node has quorum to lose there. So the change is planned as if
// corosync ran on no node.
func (s ConfSpec) addsProvider(v *view.View) bool {
	if !s.Restart || advice.CheckProvider(&problem.Problems{}, v) {
		return false
	}
	wanted, err := s.apply(v.Conf, node.OldestRelease(v.ReachedFacts()))
	return err == nil && wanted.Config().Quorum.Provider != ""
}
