package planner_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// hostKind is what runs on the nodes beside corosync.
type hostKind struct {
	name  string
	isPVE bool
	edit  func(*node.Facts)
}

var (
	runningUnit = node.Unit{Loaded: true, Active: "active", Enabled: true}
	stoppedUnit = node.Unit{Loaded: true, Active: "inactive", Enabled: true}

	plainHosts    = hostKind{name: "plain corosync", edit: func(*node.Facts) {}}
	fencedHosts   = hostKind{name: "Pacemaker with fencing", edit: withFencing}
	unfencedHosts = hostKind{name: "Pacemaker without fencing", edit: func(f *node.Facts) { f.Units["pacemaker"] = runningUnit }}
	diskHosts     = hostKind{name: "sbd with a disk", edit: func(f *node.Facts) {
		withFencing(f)
		f.Units["sbd"], f.SBDDisk = runningUnit, true
	}}
	disklessHosts = hostKind{name: "sbd without a disk", edit: func(f *node.Facts) {
		withFencing(f)
		f.Units["sbd"] = runningUnit
	}}
	stoppedSBDHosts = hostKind{name: "stopped sbd without a disk", edit: func(f *node.Facts) { f.Units["sbd"] = stoppedUnit }}
	unusedSBDHosts  = hostKind{name: "sbd only installed", edit: func(f *node.Facts) { f.Units["sbd"] = node.Unit{Loaded: true} }}
	pveHosts        = hostKind{name: "Proxmox VE", isPVE: true, edit: func(*node.Facts) {}}
	haHosts         = hostKind{name: "Proxmox VE with HA", isPVE: true, edit: func(f *node.Facts) { f.PVE.Watchdog = true }}
)

func withFencing(f *node.Facts) { f.Units["pacemaker"], f.Fencing = runningUnit, node.FencingOn }

func (k hostKind) world(t *testing.T, members, machines int) *clustertest.World {
	if k.isPVE {
		return clustertest.WithPVE(t, members, machines)
	}
	return clustertest.Running(t, members, machines, nil)
}

// on makes the nodes hosts of that kind, except those on which the admin has stopped it all.
func (k hostKind) on(v *view.View, stopped ...string) *view.View {
	for _, n := range v.Nodes {
		if n.Facts != nil && !slices.Contains(stopped, n.Name) {
			k.edit(n.Facts)
		}
	}
	return v
}

// fresh returns the facts of machines of that kind on which nothing has started yet.
func (k hostKind) fresh(w *clustertest.World, from int) []*node.Facts {
	facts := w.Facts()[from:]
	for _, f := range facts {
		k.edit(f)
		f.Fencing = node.FencingOff
		for _, unit := range []string{"pacemaker", "sbd"} {
			if f.Units[unit].Running() {
				f.Units[unit] = stoppedUnit
			}
		}
	}
	return facts
}

type planOn func(*testing.T, hostKind) (*node.Plan, error)

func creating(twoNode string, names ...string) planOn {
	return func(_ *testing.T, k hostKind) (*node.Plan, error) {
		w, s := clustertest.NewWorld(names...), clustertest.Request(names...)
		s.TwoNode = twoNode
		for _, m := range w.Machines() {
			if k.isPVE {
				m.Virtualize()
			}
		}
		return dryrun.Create(s, k.fresh(w, 0))
	}
}

func addingTo(members int) planOn {
	return func(t *testing.T, k hostKind) (*node.Plan, error) {
		w := k.world(t, members, members+1)
		r := clustertest.Request(clustertest.FiveNames[members])
		return dryrun.Add(planner.AddSpec{Nodes: r.Nodes, Links: r.Links}, k.on(w.View(t)), k.fresh(w, members), clustertest.Key)
	}
}

func deletingFrom(members int, s planner.DeleteSpec) planOn {
	return func(t *testing.T, k hostKind) (*node.Plan, error) {
		w := k.world(t, members, members)
		if s.Offline {
			w.Lose(s.Nodes...)
		}
		return dryrun.Delete(s, k.on(w.View(t), s.Nodes...))
	}
}

func withDevice(t *testing.T, k hostKind, lost ...string) *clustertest.World {
	w := k.world(t, 2, 2)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	w.Lose(lost...)
	return w
}

func removingDevice(hostGone bool, lost ...string) planOn {
	return func(t *testing.T, k hostKind) (*node.Plan, error) {
		return dryrun.RemoveDevice(hostGone, k.on(withDevice(t, k, lost...).View(t)))
	}
}

func twoNodeTo(on bool) planner.ConfSpec {
	return planner.ConfSpec{What: "change two_node", Edit: func(f *corosyncconf.File) error { return f.SetTwoNode(on) }}
}

// pair is a cluster of two nodes, with or without two_node.
func pair(t *testing.T, k hostKind, twoNode bool) *clustertest.World {
	w := k.world(t, 2, 2)
	p, err := dryrun.ChangeConf(twoNodeTo(twoNode), w.View(t))
	if err != nil || len(p.Steps) > 0 {
		w.MustRun(t, p, err)
	}
	return w
}

func fileWithTwoNode(t *testing.T, v *view.View) *corosyncconf.File {
	f := v.Conf.Clone()
	if err := f.SetTwoNode(true); err != nil {
		t.Fatal(err)
	}
	return f
}

var riskWords = [][2]string{
	{"and no fencing", "split brain"}, {"same guests", "guests twice"}, {"whenever either node is offline", "both needed"},
	{"resets the surviving node", "reset"}, {"would then reset it immediately", "reset now"}, {"resets the other one", "winner needed"},
	{"equal halves", "halves"}, {"may reset the first node", "meanwhile"}, {"fence each other", "race"},
	{"no fence devices yet", "no devices yet"},
}

// risksIn names the risks that problems speak of.
func risksIn(ps problem.Problems) (risks []string) {
	for _, p := range ps {
		for _, words := range riskWords {
			if strings.Contains(p.Message, words[0]) {
				risks = append(risks, words[1])
			}
		}
	}
	return risks
}

// outcomeOf says what the plan's last corosync.conf has, and what it warns of.
func outcomeOf(t *testing.T, p *node.Plan, err error) string {
	if err != nil {
		if !problem.ProblemsOf(err).HasCode("two-node", "") {
			t.Fatal(err)
		}
		return "refused: " + strings.Join(risksIn(problem.ProblemsOf(err)), ", ")
	}
	var q corosyncconf.Quorum
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if (o.Kind == op.KindSwapFile || o.Kind == op.KindPutFile) && o.Path == node.ConfPath {
				q = clustertest.Parsed(string(p.Blobs[o.Blob])).Quorum
			}
		}
	}
	has := "none"
	switch {
	case q.TwoNode:
		has = "two_node"
	case q.AutoTieBreaker:
		has = "auto_tie_breaker"
	}
	words := append([]string{has}, risksIn(p.Notes)...)
	for _, note := range p.Notes {
		if slices.Contains([]problem.Code{"two-node", "second-quorum"}, note.Code) && note.Harm != "" && len(risksIn(problem.Problems{note})) > 0 {
			words = append(words, "needs "+string(note.Harm))
		}
	}
	return strings.Join(words, ", ")
}

func TestEveryWayToTwoVotersIsSafeOrWarns(t *testing.T) {
	const twoNode, race, silent = ", needs second-quorum:two_node", "two_node, race", "two_node"
	const warned, twice, fresh = "two_node, split brain" + twoNode, "two_node, guests twice" + twoNode, "two_node, no devices yet"
	const sbd = ", needs two-node:sbd"
	const both, reset, winner = "none, both needed", "none, reset" + sbd, "auto_tie_breaker, winner needed" + sbd
	const alone, aloneOnPVE = "two_node, split brain, needs second-quorum:n2", "two_node, guests twice, needs second-quorum:n2"
	n3 := []string{"n3"}
	tests := []struct {
		command                         string
		plan                            planOn
		unfenced, fenced, diskless, pve string
	}{
		{"create", creating("auto", "n1", "n2"), both, fresh, winner, both},
		{"create --two-node yes", creating("yes", "n1", "n2"), warned, fresh, "refused: reset", twice},
		{"create --two-node no", creating("no", "n1", "n2"), "none", "none", winner, both},
		{"create of three", creating("auto", "n1", "n2", "n3"), "none", "none", "none", "none"},
		{"create of four", creating("auto", "n1", "n2", "n3", "n4"), "none", "none", "auto_tie_breaker", "none"},
		{"add, join", addingTo(1), both, race, "none, meanwhile, reset" + sbd + sbd, both},
		{"add of a third", addingTo(2), "none", "none", "none", "none"},
		{"add of a fourth", addingTo(3), "none", "none", "none, halves" + sbd, "none"},
		{"delnode", deletingFrom(3, planner.DeleteSpec{Nodes: n3}), both, race, reset, both},
		{"delnode of two", deletingFrom(4, planner.DeleteSpec{Nodes: []string{"n3", "n4"}}), both, race, reset, both},
		{"delnode --offline", deletingFrom(3, planner.DeleteSpec{Nodes: n3, Offline: true}), both, race, "none, reset", both},
		{"delnode --force", deletingFrom(3, planner.DeleteSpec{Nodes: n3, Force: true}), both, race, reset, both},
		{"delnode of a fifth", deletingFrom(5, planner.DeleteSpec{Nodes: []string{"n5"}}), "none", "none", "none, halves" + sbd, "none"},
		{"separate", func(t *testing.T, k hostKind) (*node.Plan, error) {
			return dryrun.Separate("n3", k.on(k.world(t, 3, 3).View(t), "n3"))
		}, both, race, reset, both},
		{"qdevice remove", removingDevice(false), both, race, reset, both},
		{"qdevice remove, one node dead", removingDevice(false, "n2"), alone, race, "refused: reset now", aloneOnPVE},
		{"qdevice remove --host-gone", removingDevice(true, "n2"), alone, race, "refused: reset now", aloneOnPVE},
		{"conf set two_node", func(t *testing.T, k hostKind) (*node.Plan, error) {
			return dryrun.ChangeConf(twoNodeTo(true), k.on(pair(t, k, false).View(t)))
		}, warned, race, "refused: reset", twice},
		{"conf unset two_node", func(t *testing.T, k hostKind) (*node.Plan, error) {
			return dryrun.ChangeConf(twoNodeTo(false), k.on(pair(t, k, true).View(t)))
		}, both, both, "none, reset", both},
		{"conf edit, conf restore", func(t *testing.T, k hostKind) (*node.Plan, error) {
			v := k.on(pair(t, k, false).View(t))
			return dryrun.ChangeConf(planner.ConfSpec{What: "edit", Text: fileWithTwoNode(t, v).Bytes()}, v)
		}, warned, race, "refused: reset", twice},
		{"conf sync --from", func(t *testing.T, k hostKind) (*node.Plan, error) {
			w := pair(t, k, false)
			w.Machine("n1").SetFile(node.ConfPath, string(fileWithTwoNode(t, w.View(t)).Bytes()))
			return dryrun.SyncConf(planner.SyncSpec{From: "n1"}, k.on(w.View(t)), clustertest.Key)
		}, warned, race, "refused: reset", twice},
		{"conf set of no votes", func(t *testing.T, k hostKind) (*node.Plan, error) {
			s := planner.ConfSpec{What: "set votes", Edit: func(f *corosyncconf.File) error { return f.SetNodeVotes(3, 0) }}
			return dryrun.ChangeConf(s, k.on(k.world(t, 3, 3).View(t)))
		}, both, both, reset, both},
		{"conf set of something else", func(t *testing.T, k hostKind) (*node.Plan, error) {
			s := planner.ConfSpec{What: "set token", Edit: func(f *corosyncconf.File) error { return f.Root().Section("totem").Set("token", "5000") }}
			return dryrun.ChangeConf(s, k.on(pair(t, k, true).View(t)))
		}, silent, silent, silent, silent},
	}
	for _, tt := range tests {
		for _, on := range []struct {
			kind hostKind
			want string
		}{
			{plainHosts, tt.unfenced}, {unfencedHosts, tt.unfenced}, {unusedSBDHosts, tt.unfenced},
			{fencedHosts, tt.fenced}, {diskHosts, tt.fenced},
			{disklessHosts, tt.diskless}, {stoppedSBDHosts, tt.diskless}, {pveHosts, tt.pve},
		} {
			if strings.HasPrefix(tt.command, "create") && on.kind.name == unfencedHosts.name { // fencing is enabled in a new CIB
				on.want = tt.fenced
			}
			t.Run(tt.command+"/"+on.kind.name, func(t *testing.T) {
				p, err := tt.plan(t, on.kind)
				if got := outcomeOf(t, p, err); got != on.want {
					t.Errorf("got %q, want %q", got, on.want)
				}
			})
		}
	}
}

func TestEveryWayToAPairWithHANeedsConsent(t *testing.T) {
	for name, plan := range map[string]planOn{
		"add": addingTo(1), "delnode": deletingFrom(3, planner.DeleteSpec{Nodes: []string{"n3"}}), "qdevice remove": removingDevice(false),
	} {
		p, err := plan(t, haHosts)
		if got := outcomeOf(t, p, err); !strings.Contains(got, "reset") || !strings.HasSuffix(got, "needs two-node") {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// An operation can be interrupted after any step, so no file on the way has two_node either.
func TestTwoNodeIsNotSetOnTheWayWhereItDoesHarm(t *testing.T) {
	for _, k := range []hostKind{plainHosts, unfencedHosts, disklessHosts, pveHosts} {
		for _, plan := range []planOn{deletingFrom(3, planner.DeleteSpec{Nodes: []string{"n3"}, Force: true}), removingDevice(false)} {
			p, err := plan(t, k)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range p.Blobs {
				if clustertest.Parsed(string(text)).Quorum.TwoNode {
					t.Errorf("%s: the plan has this file:\n%s", k.name, text)
				}
			}
		}
	}
}

// The remedies of the refusals beside sbd without a disk lead on.
func TestTheWaysToTwoNodesBesideDisklessSBD(t *testing.T) {
	n3 := planner.DeleteSpec{Nodes: []string{"n3"}}
	t.Run("a quorum device", func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		if err := w.Device("ffsplit", "n1", "n2", "n3"); err != nil {
			t.Fatal(err)
		}
		p, err := dryrun.Delete(n3, disklessHosts.on(w.View(t), "n3"))
		if got := outcomeOf(t, p, err); got != "none" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("auto_tie_breaker", func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, tieBreaker)
		p, err := dryrun.Delete(n3, disklessHosts.on(w.View(t), "n3"))
		if got := outcomeOf(t, p, err); got != "auto_tie_breaker, winner needed, needs two-node:sbd" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("a restart of the last node", func(t *testing.T) {
		w := withDevice(t, disklessHosts, "n2")
		w.Trouble = nil
		w.Machine("n1").Stop("corosync")
		for _, unit := range []string{"corosync", "corosync-qdevice"} {
			if err := w.Machine("n1").Start(unit); err != nil {
				t.Fatal(err)
			}
		}
		p, err := dryrun.RemoveDevice(false, disklessHosts.on(w.View(t)))
		if got := outcomeOf(t, p, err); got != "two_node, reset, needs second-quorum:n2" || !strings.Contains(p.Notes.Error(), "delnode --offline n2") {
			t.Errorf("got %q: %v", got, p.Notes)
		}
	})
}

func tieBreaker(f *corosyncconf.File) error {
	if err := f.SetTwoNode(false); err != nil {
		return err
	}
	return f.Root().Section("quorum").Set("auto_tie_breaker", "1")
}

// To stop sbd's node by hand is no remedy if the other node is reset then.
func TestAStopThatResetsTheOtherNodeIsRefused(t *testing.T) {
	for _, tt := range []struct {
		name, stop string
		edit       func(*corosyncconf.File) error
		resets     string
	}{
		{"two_node", "n2", nil, "n1"},
		{"the node that wins a tie", "n1", tieBreaker, "n2"},
		{"the node that loses a tie", "n2", tieBreaker, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := disklessHosts.on(clustertest.Running(t, 2, 2, tt.edit).View(t), tt.stop)
			_, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{tt.stop}}, v)
			if (err == nil) != (tt.resets == "") || err != nil && !strings.Contains(err.Error(), "diskless sbd to reset "+tt.resets) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// A reload does not switch auto_tie_breaker on.
func TestATieBreakerCountsOnlyIfCorosyncWasStartedWithIt(t *testing.T) {
	w := clustertest.Running(t, 2, 2, func(f *corosyncconf.File) error { return f.SetTwoNode(false) })
	f := w.View(t).Conf.Clone()
	if err := tieBreaker(f); err != nil {
		t.Fatal(err)
	}
	if err := f.BumpVersion(); err != nil {
		t.Fatal(err)
	}
	for _, m := range w.Machines() {
		m.SetFile(node.ConfPath, string(f.Bytes()))
	}
	w.Machine("n1").Reload()
	if _, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t)); !problem.ProblemsOf(err).HasCode(problem.CodeQuorum, "") {
		t.Errorf("stop: %v", err)
	}
	if got := voteFindings(disklessHosts.on(w.ExaminedView(t))); got != "error: reset" {
		t.Errorf("doctor: %q", got)
	}
}

func voteFindings(v *view.View) string {
	var found []string
	for _, c := range clustertest.Diagnose(v) {
		if c.Code == "two-node" {
			found = append(found, string(c.Severity)+": "+strings.Join(risksIn(problem.Problems{{Message: c.Message}}), ", "))
		}
	}
	return strings.Join(found, "; ")
}

func TestDoctorFindsVotesThatOneFailureDefeats(t *testing.T) {
	for _, tt := range []struct {
		kind                   hostKind
		twoNode, without, four string
	}{
		{plainHosts, "", "", ""},
		{fencedHosts, "", "", ""},
		{unfencedHosts, "warning: split brain", "", ""},
		{diskHosts, "", "", ""},
		{unusedSBDHosts, "", "", ""},
		{disklessHosts, "error: reset", "error: reset", "warning: halves"},
		{stoppedSBDHosts, "error: reset", "error: reset", "warning: halves"},
		{pveHosts, "warning: guests twice", "", ""},
		{haHosts, "error: guests twice", "", ""},
	} {
		k := tt.kind
		t.Run(k.name, func(t *testing.T) {
			for _, in := range []struct {
				name string
				w    *clustertest.World
				want string
			}{
				{"two_node", pair(t, k, true), tt.twoNode}, {"two nodes without it", pair(t, k, false), tt.without},
				{"a quorum device", withDevice(t, k), ""}, {"three nodes", k.world(t, 3, 3), ""}, {"four nodes", k.world(t, 4, 4), tt.four},
			} {
				v := k.on(in.w.ExaminedView(t))
				if got := voteFindings(v); got != in.want {
					t.Errorf("%s: got %q, want %q", in.name, got, in.want)
				}
				if ps := status.New(v).Problems; ps.HasCode("two-node", "") {
					t.Errorf("%s: status: %v", in.name, ps)
				}
			}
		})
	}
}

func lastManStanding(f *corosyncconf.File) error {
	return f.Root().Section("quorum").Set("last_man_standing", "1")
}

func TestDelnodeLeavesNoVotesThatCorosyncCannotStartWith(t *testing.T) {
	w := clustertest.Running(t, 4, 4, func(f *corosyncconf.File) error { return errors.Join(tieBreaker(f), lastManStanding(f)) })
	_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}}, w.View(t))
	if err == nil || !strings.Contains(err.Error(), "conf set quorum.wait_for_all 1") {
		t.Errorf("got %v", err)
	}
}

// With last_man_standing a node keeps its vote until it stops.
func TestDelnodeCountsTheVotesAgainWhenPacemakerHasStopped(t *testing.T) {
	w := clustertest.Running(t, 4, 4, lastManStanding)
	for _, m := range w.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	w.Trouble = nil
	w.Machine("n4").Fail = func(note node.Note, o op.Op) error {
		if note.Phase == node.Doing && o.Kind == op.KindStopUnit && o.Unit == "pacemaker" {
			w.Machine("n2").Kill()
			w.Machine("n3").Kill()
		}
		return nil
	}
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err == nil || !strings.Contains(err.Error(), "stopping corosync now would cause a loss of quorum") {
		t.Errorf("got %v", err)
	}
}

func TestATwoNodeThatWasNeverLoadedCountsAsNew(t *testing.T) {
	for _, tt := range []struct {
		kind hostKind
		want string
	}{{disklessHosts, "refused: reset"}, {pveHosts, "two_node, guests twice, needs second-quorum:two_node"}} {
		w := pair(t, tt.kind, false)
		w.WriteConf(string(fileWithTwoNode(t, w.View(t)).Bytes()), "n1", "n2")
		v := w.View(t)
		if tt.kind.isPVE {
			for _, f := range v.ReachedFacts() {
				f.PVE.Conf = f.Conf.FileState
			}
		}
		p, err := dryrun.SyncConf(planner.SyncSpec{}, tt.kind.on(v), clustertest.Key)
		if got := outcomeOf(t, p, err); got != tt.want {
			t.Errorf("%s: conf sync: got %q, want %q", tt.kind.name, got, tt.want)
		}
		p, err = dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), v)
		if got := outcomeOf(t, p, err); got != tt.want {
			t.Errorf("%s: conf set: got %q, want %q", tt.kind.name, got, tt.want)
		}
	}
}

func TestDelnodeDoesNotRelyOnATieBreakerThatWasOnlyReloaded(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	for _, m := range w.Machines() {
		w.Change(t, m.Name(), func(f *corosyncconf.File) error { return errors.Join(tieBreaker(f), f.BumpVersion()) })
	}
	w.Machine("n1").Reload()
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3", "n4"}}, disklessHosts.on(w.View(t), "n3", "n4"))
	if got := outcomeOf(t, p, err); got != "auto_tie_breaker, reset, needs two-node:sbd" {
		t.Errorf("got %q", got)
	}
}

func TestALeftoverTwoNodeIsRefusedWithTheCommandThatRemovesIt(t *testing.T) {
	w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error { return f.SetTwoNode(true) })
	_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, disklessHosts.on(w.View(t), "n3"))
	if ps := problem.ProblemsOf(err); len(ps) != 1 ||
		slices.Index(ps[0].Remedy.Lines(), "clusterctl conf unset quorum.two_node") != 0 {
		t.Errorf("got %v", err)
	}
	if _, err := dryrun.ChangeConf(twoNodeTo(false), disklessHosts.on(w.View(t))); err != nil {
		t.Errorf("the remedy: %v", err)
	}
}

func TestHostGoneAlwaysWarnsOfSplitBrain(t *testing.T) {
	p, err := removingDevice(true, "n2")(t, fencedHosts)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return strings.Contains(p.Message, "split brain") }) {
		t.Errorf("the plan warns of: %v", p.Notes)
	}
}

func TestASurvivorWithMostVotesGetsNoTwoNode(t *testing.T) {
	w := clustertest.Running(t, 2, 2, func(f *corosyncconf.File) error { return f.SetNodeVotes(1, 3) })
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	w.Lose("n2")
	p, err := dryrun.RemoveDevice(false, disklessHosts.on(w.View(t)))
	if got := outcomeOf(t, p, err); got != "none, reset, needs two-node:sbd" {
		t.Errorf("got %q", got)
	}
}
