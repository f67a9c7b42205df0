package pve_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// A file is put into /etc/pve when every node has it, so that nobody else reloads.
func TestPVEHasWhatTheNodesRun(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 3)
	for _, m := range w.Machines() {
		m.Fail = func(_ node.Note, operation op.Op) error {
			if operation.Kind != op.KindPublishConf {
				return nil
			}
			for _, o := range w.Machines() {
				if o.Running() != "" && node.Hash([]byte(o.File(node.ConfPath))) != operation.Blob {
					t.Errorf("%s does not have yet what is put into /etc/pve", o.Name())
				}
			}
			return nil
		}
	}
	p, err := w.PlanAdd(t, "n3")
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2", "n3")
	p, err = dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2", "n3")
	p, err = dryrun.AddLink(planner.LinkChange{Number: 2, Network: netip.MustParsePrefix("10.0.2.0/24")}, w.View(t))
	w.MustRun(t, p, err)
	priority := 5
	p, err = dryrun.SetLink(planner.LinkChange{Number: 2, Priority: &priority}, w.View(t))
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2", "n3")
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, w.View(t))
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2")
	if m := w.Machine("n3"); m.Published() != "" || m.Active("corosync") {
		t.Errorf("n3 has left, and has\n%s", m.Published())
	}
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n1"}}, w.View(t)) // the first to be asked, as long as it is there
	w.MustRun(t, p, err)
	w.Published(t, "n2")
}

// An interface section for one link is one for all, in whatever is put in place on
// the way: pvecm takes nothing else.
func TestPVEHasInterfaceSectionsForAllLinksOrNone(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 2)
	net := func(link int) netip.Prefix {
		return netip.MustParsePrefix([]string{"10.0.0.0/24", "10.0.1.0/24", "10.0.2.0/24"}[link])
	}
	for _, c := range []struct {
		name     string
		plan     func(planner.LinkChange, *view.View) (*node.Plan, error)
		change   planner.LinkChange
		sections int
	}{
		{"remove a link of a file without any", dryrun.RemoveLink, planner.LinkChange{Number: 1}, 0},
		{"add one to it", dryrun.AddLink, planner.LinkChange{Number: 1, Network: net(1)}, 0},
		{"set the priority of one", dryrun.SetLink, planner.LinkChange{Number: 1, Priority: clustertest.Ptr(5)}, 2},
		{"add a link", dryrun.AddLink, planner.LinkChange{Number: 2, Network: net(2)}, 3},
		{"set a port", dryrun.SetLink, planner.LinkChange{Number: 0, Port: clustertest.Ptr(5500)}, 3},
		{"remove a link", dryrun.RemoveLink, planner.LinkChange{Number: 1}, 2},
		{"remove another", dryrun.RemoveLink, planner.LinkChange{Number: 0}, 1},
		{"move the only one", dryrun.SetLink, planner.LinkChange{Number: 2, Network: net(1)}, 1},
	} {
		p, err := c.plan(c.change, w.View(t))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		for _, text := range p.Blobs {
			f, _ := corosyncconf.Parse(c.name, text)
			for _, found := range f.Check(corosyncconf.Target{PVE: true}) {
				if found.Code == corosyncconf.CodePVELinks {
					t.Errorf("%s: %s in\n%s", c.name, found.Message, text)
				}
			}
		}
		w.MustRun(t, p, nil)
		w.Published(t, "n1", "n2")
		if n := strings.Count(w.Machine("n1").Running(), "interface {"); n != c.sections {
			t.Errorf("%s: %d interface sections, want %d", c.name, n, c.sections)
		}
	}
}

// A key that only the node knows that joins lets nobody in there any more: that is
// told before.
func TestPVEKeysThatAreLostByJoiningAreTold(t *testing.T) {
	const theirs = "ssh-rsa AAAA1 root@n1\nssh-ed25519 AAAA2 admin@desk\n"
	const replaced = "the node's authorized_keys will be replaced with the cluster's, so "
	for name, c := range map[string]struct{ has, want string }{
		"none":              {"", ""},
		"one that all have": {"ssh-ed25519 AAAA2 another@name\n", ""},
		"its own":           {"ssh-rsa AAAA3 root@desk\nssh-rsa AAAA6 root@n3\n", ""},
		"a comment":         {"# ssh-rsa AAAA9 gone@long\n", ""},
		"one": {"ssh-ed25519 AAAA4 me@laptop\n" + theirs,
			replaced + "the SSH key of me@laptop will no longer be accepted"},
		"some, one without name": {"from=\"10.0.0.0/8\",command=\"ls -l\" ecdsa-sha2-nistp256 AAAA5 backup job\n" +
			"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIH\n",
			replaced + "the SSH keys of backup job and ssh-ed25519 ...I1NTE5AAAAIH will no longer be accepted"},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 2, 3)
			w.Machine("n1").SetShared("priv/authorized_keys", theirs)
			w.Machine("n3").SetShared("priv/authorized_keys", c.has)
			v, f := w.View(t), w.Machine("n3").Facts()
			f.PVE.Key = "AAAA3"
			spec := planner.AddSpec{}
			spec.Nodes, _ = machine.ParseNodes([]string{"n3"})
			p, err := dryrun.Add(spec, v, []*node.Facts{f}, clustertest.Key)
			if err != nil {
				t.Fatal(err)
			}
			var told []string
			for _, n := range p.Notes {
				if n.Code == problem.CodeLogin && n.Node == "n3" && n.Severity() == problem.Warning {
					told = append(told, n.Message)
				}
			}
			if got := strings.Join(told, "\n"); got != c.want {
				t.Errorf("told %q, want %q", got, c.want)
			}
		})
	}
}

func TestPVEIsAsItWasAfterAFailedJoin(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 3)
	p, err := w.PlanAdd(t, "n3")
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n3").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindSwitchPmxcfs && o.Name == "fresh" {
			return errors.New("pmxcfs has not joined")
		}
		return nil
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatal(err)
	}
	w.Published(t, "n1", "n2")
	if m := w.Machine("n3"); m.Published() != "" || m.File(node.ConfPath) != "" || m.Active("corosync") || !m.Active("pve-cluster") {
		t.Errorf("n3: %v", m.Files())
	}
}

// returned is a cluster of n1 and n2, and n3, which was taken off its list while it
// was down, and has come back with a database that was written more often.
func returned(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 3, 3)
	w.Trouble = nil
	w.Machine("n3").Crash()
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true}, w.ExaminedView(t))
	w.MustRun(t, p, err)
	w.Machine("n3").Boot()
	w.Settle()
	for range 100 {
		w.Machine("n3").SetShared("old", "x")
	}
	return w
}

// Its database would bring back the files that are removed on a node.
func TestPVENodeThatIsDeadIsToldHowToLeave(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n3").Crash()
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true}, w.ExaminedView(t))
	if err != nil || !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool {
		return p.Code == problem.CodeOffline && strings.Contains(p.Remedy.String(), "pmxcfs -l; rm -r /etc/pve/corosync.conf")
	}) {
		t.Errorf("%v; notes %v", err, p.Notes)
	}
}

// What a node that has left has in /etc/pve does not keep it out for ever, and is
// never seen by the cluster.
func TestPVENodeThatLeftIsAddedAgain(t *testing.T) {
	force := planner.AddSpec{Force: true}
	for name, before := range map[string]func(*clustertest.World){
		"it runs":         func(*clustertest.World) {},
		"it does not run": func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
	} {
		t.Run(name, func(t *testing.T) {
			w := returned(t)
			before(w)
			_, err := w.PlanAdd(t, "n3")
			if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool {
				return p.Code == problem.CodeOtherCluster && strings.Contains(p.Message, "/etc/pve") && strings.Contains(p.Remedy.String(), "--force")
			}) {
				t.Errorf("without --force: %v", err)
			}
			p, err := w.PlanSpec(t, force, "n3")
			w.MustRun(t, p, err)
			w.Published(t, "n1", "n2", "n3")
			if got := w.Machine("n1").Shared("old"); got != "" {
				t.Error("the database of n3 has become that of the cluster")
			}
		})
	}
	t.Run("it fails", func(t *testing.T) {
		w := returned(t)
		was := w.Machine("n3").Published()
		p, err := w.PlanSpec(t, force, "n3")
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n3").Fail = func(_ node.Note, o op.Op) error {
			if o.Kind == op.KindSwapFile && w.Machine("n3").Published() != was && w.Machine("n3").Active("pve-cluster") {
				return errors.New("it has joined, and now it cannot get its vote")
			}
			return nil
		}
		var undone *operation.UndoneError
		if err := w.CarryOut(t, p); !errors.As(err, &undone) {
			t.Fatal(err)
		}
		w.Published(t, "n1", "n2")
		if m := w.Machine("n3"); m.Published() != was || m.File(node.ConfPath) != was || m.Shared("old") != "x" || w.Machine("n1").Shared("old") != "" {
			t.Errorf("n3 has\n%s", m.Published())
		}
	})
	t.Run("it has quorum", func(t *testing.T) {
		w := returned(t)
		f := w.Machine("n3").Facts()
		f.Runtime.Quorum.Quorate = true
		force.Nodes, _ = machine.ParseNodes([]string{"n3"})
		// A Client would report a split brain before it plans.
		_, err := planner.Add(force, w.ExaminedView(t), []*node.Facts{f}, clustertest.Key, pacemaker.Handover{})
		if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeLiveMember && p.Node == "n3" }) {
			t.Errorf("got %v", err)
		}
	})
}

// A node is back when its /etc/pve can be written, and only then it is the next one's
// turn; one that takes too long is warned of.
func TestPVENodesAreBackWhenTheyCanWrite(t *testing.T) {
	restart := func(v *view.View) (*node.Plan, error) {
		return dryrun.Restart(planner.ServiceSpec{All: true}, v)
	}
	for name, c := range map[string]struct {
		plan func(*view.View) (*node.Plan, error)
		down bool // n3, before
		late bool
		want string
	}{
		"restart":     {plan: restart, want: "stop n1, writable n1, stop n2, writable n2, stop n3, writable n3"},
		"one is late": {plan: restart, late: true, want: "stop n1, writable n1, stop n2, writable n2, stop n3, writable n3"},
		"conf set": {plan: func(v *view.View) (*node.Plan, error) {
			s := clustertest.SetPath(t, "totem.link_mode", "active")
			s.Restart = true
			return dryrun.ChangeConf(s, v)
		}, want: "stop n1, writable n1, stop n2, writable n2, stop n3, writable n3"},
		"start": {plan: func(v *view.View) (*node.Plan, error) {
			return dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
		}, down: true, want: "writable n3"},
		"start --all": {plan: func(v *view.View) (*node.Plan, error) {
			return dryrun.Start(planner.ServiceSpec{All: true}, v)
		}, down: true, want: "writable n3"},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			if c.down {
				w.Machine("n3").Stop("corosync")
			}
			var seen []string
			for _, m := range w.Machines() {
				m.Fail = func(_ node.Note, o op.Op) error {
					switch {
					case o.Kind == op.KindStopUnit && o.Unit == "corosync":
						seen = append(seen, "stop "+m.Name())
					case o.Kind == op.KindAwaitWritable:
						seen = append(seen, "writable "+m.Name())
						if c.late {
							return errors.New("/etc/pve cannot be written after half a minute")
						}
					}
					return nil
				}
			}
			p, err := c.plan(w.ExaminedView(t))
			w.MustRun(t, p, err)
			if got := strings.Join(seen, ", "); got != c.want {
				t.Errorf("got %s", got)
			}
		})
	}
}

// Another file in /etc/pve than the one that runs is refused, and mended by sync.
func TestPVEThatDiffersIsBroughtInLine(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	old := w.Machine("n1").Published()
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	w.MustRun(t, p, err)
	w.Machine("n1").Publish(old) // as what comes of a database that was put back
	_, err = dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "6000"), w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 3 || ps[0].Code != problem.CodeConfigDrift {
		t.Errorf("got %v", err)
	}
	p, err = dryrun.SyncConf(planner.SyncSpec{}, w.View(t), nil)
	w.MustRun(t, p, err)
	w.Published(t, "n1", "n2", "n3")
}

// A pmxcfs that was started by itself keeps to itself what is written there: nothing
// is put into that one, or changed while it runs.
func TestPVEByItselfIsToldAndNotWrittenTo(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").Part()
	const local, unconnected = "pmxcfs is in local mode", "pmxcfs is not connected to the cluster"
	alone := func(ps problem.Problems, message string) bool {
		return len(ps) == 1 && ps[0].Code == problem.CodePmxcfs && ps[0].Node == "n1" && strings.Contains(ps[0].Message, message) &&
			slices.Equal(ps[0].Remedy.Lines(), []string{"clusterctl doctor"})
	}
	_, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	if !alone(problem.ProblemsOf(err), local) {
		t.Errorf("conf set: %v", err)
	}
	if ps := status.New(w.View(t)).Problems; !alone(ps, local) {
		t.Errorf("status: %v", ps)
	}
	old := w.Machine("n2").Published()
	w.Machine("n2").Publish(old + "# by hand\n")
	p, err := dryrun.SyncConf(planner.SyncSpec{}, w.View(t), nil)
	w.MustRun(t, p, err)
	for _, name := range []string{"n2", "n3"} {
		if w.Machine(name).Published() != old {
			t.Errorf("%s has\n%s", name, w.Machine(name).Published())
		}
	}
	p, err = dryrun.SyncConf(planner.SyncSpec{}, w.View(t), nil)
	if err != nil || len(p.Steps) > 0 || !alone(p.Notes, unconnected) {
		t.Errorf("conf sync of what is by itself: %v, %v", p, err)
	}
}

// Where pmxcfs does not run, there is nothing to tell of /etc/pve, and nothing to do.
func TestSyncDoesNothingAboutPmxcfsThatDoesNotRun(t *testing.T) {
	for name, quorate := range map[string]bool{"with quorum": true, "without quorum": false} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Machine("n3").Stop("pve-cluster")
			from := ""
			if !quorate {
				w.Trouble = nil
				w.Machine("n1").Crash()
				w.Machine("n2").Stop("corosync")
				from = "n2"
			}
			p, err := dryrun.SyncConf(planner.SyncSpec{From: from}, w.ExaminedView(t), nil)
			if err != nil {
				t.Fatal(err)
			}
			if len(p.Steps) > 0 || slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return p.Code == problem.CodePmxcfs }) {
				t.Errorf("%v, %v", p.Steps, p.Notes)
			}
		})
	}
}

// What Proxmox VE's tools would lose is refused, what they refuse is warned of.
func TestPVEIsWarnedOfWhatItsToolsDoNotTake(t *testing.T) {
	tests := []struct{ section, key, value, refused, warned string }{
		{"logging", "logfile", "/var/log/a#b.log", "pve-hash", ""},
		{"totem", "cluster_name", "my cluster", "", "pve-words"},
	}
	for _, tt := range tests {
		t.Run(tt.value, func(t *testing.T) {
			said := func(ps problem.Problems) string {
				for _, p := range ps {
					if code, _, _ := strings.Cut(p.Message, ":"); strings.HasPrefix(code, "pve-") {
						return code
					}
				}
				return ""
			}
			spec := planner.ConfSpec{What: "set", Restart: true, Edit: func(f *corosyncconf.File) error { return f.Root().Section(tt.section).Set(tt.key, tt.value) }}
			p, err := dryrun.ChangeConf(spec, clustertest.WithPVE(t, 3, 3).View(t))
			warned := ""
			if err == nil {
				warned = said(p.Notes)
			}
			if refused := said(problem.ProblemsOf(err)); refused != tt.refused || warned != tt.warned {
				t.Errorf("refused for %q, warned of %q: %v", refused, warned, err)
			}
		})
	}
}

func TestPVECreatesWithoutTwoNode(t *testing.T) {
	w := clustertest.NewWorld("n1", "n2")
	for _, m := range w.Machines() {
		m.Virtualize()
	}
	spec := clustertest.Request("n1", "n2")
	spec.TwoNode = "auto"
	p, err := dryrun.Create(spec, w.Facts())
	if err != nil || !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return p.Code == problem.CodeQuorum }) {
		t.Fatalf("%v; notes %v", err, p.Notes)
	}
	w.MustRun(t, p, nil)
	w.Published(t, "n1", "n2")
	if clustertest.Parsed(w.Machine("n2").Running()).Quorum.TwoNode {
		t.Error("two_node is set")
	}
	if c, _ := clustertest.NewConf(t, p).Root().Section("totem").Get("token_coefficient"); c != "125" { // as pvecm create writes it
		t.Errorf("token_coefficient is %q", c)
	}
}

// After a power cut the first nodes say who is missing, with how many votes.
func TestAColdStartTellsWhoIsMissing(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Trouble = nil
	w.Machine("n2").Crash()
	w.Machine("n3").Crash()
	const want = "no quorum: 1 of 3 votes present, 2 required; missing: n2, n3; " +
		"without quorum, /etc/pve is read-only and guests cannot be started"
	if ps := status.New(w.ExaminedView(t)).Problems; ps[0].Message != want {
		t.Errorf("status: %v", ps)
	}
	causes := clustertest.Diagnose(w.ExaminedView(t))
	if !slices.ContainsFunc(causes, func(c doctor.Cause) bool {
		return c.Code == problem.CodeNotQuorate && strings.Contains(c.Message, "missing nodes: n2 and n3") &&
			strings.Contains(c.Message, "guests cannot be started")
	}) {
		t.Errorf("doctor:\n%s", clustertest.Describe(causes))
	}
}

// A corosync.conf that was mended on one node, while the cluster has no quorum or
// does not run, becomes that of all, and is put into /etc/pve later.
func TestPVEIsRepairedWithoutQuorum(t *testing.T) {
	for name, stopped := range map[string]bool{"a node runs": false, "none runs": true} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Trouble = nil
			w.Machine("n3").Crash()
			for _, m := range w.Machines()[:2] {
				if m.Name() == "n2" || stopped {
					m.Stop("corosync")
				}
			}
			clustertest.Replacing(w, "totem {", "totem {\n\ttoken: 5000", "n1")
			p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.ExaminedView(t), nil)
			w.MustRun(t, p, err)
			n1, n2 := w.Machine("n1"), w.Machine("n2")
			if a, b := n1.File(node.ConfPath), n2.File(node.ConfPath); a != b || !strings.Contains(a, "token: 5000") {
				t.Fatalf("n1 has\n%sn2 has\n%s", a, b)
			}
			for _, m := range []string{"n1", "n2"} { // which has pmxcfs start first
				w.Machine(m).Crash()
				w.Machine(m).Boot()
			}
			w.Settle()
			p, err = dryrun.SyncConf(planner.SyncSpec{}, w.ExaminedView(t), nil)
			w.MustRun(t, p, err)
			w.Published(t, "n1", "n2")
			if !strings.Contains(n2.Running(), "token: 5000") {
				t.Errorf("n2 runs\n%s", n2.Running())
			}
		})
	}
}

// Root's keys are in pmxcfs: without it there is no login, or none that answers.
func TestPVELoginThatFailsMayBePmxcfs(t *testing.T) {
	for name, tt := range map[string]struct {
		code    problem.Code
		offline bool
		want    bool
	}{
		"refused":                                {problem.CodeAuth, false, true},
		"refused, and others see it offline":     {problem.CodeAuth, true, true},
		"no answer, and others see it offline":   {problem.CodeUnreachable, true, true},
		"no answer, though others see it online": {problem.CodeUnreachable, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 3, 3).View(t)
			v.Nodes[2].Facts, v.Nodes[2].Err = nil, &problem.NodeError{Node: "n3", Code: tt.code, Err: errors.New("no login"), Remedy: howto.Say("ssh-copy-id")}
			v.Nodes[0].Facts.PVE.Peers = []node.PVEPeer{{Name: "n1", Online: true}, {Name: "n3", Online: !tt.offline}}
			ps := status.New(v).Problems
			i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Node == "n3" })
			if i < 0 || strings.Contains(ps[i].Remedy.String(), "authorized_keys2") != tt.want {
				t.Errorf("got %v", ps)
			}
		})
	}
}

// HA that a node brings along is part of the cluster's once it has joined, and may have
// the node reset. When the join is taken back it comes to rest first, and then runs as
// before.
func TestAnAddThatIsTakenBackBringsHAToRest(t *testing.T) {
	for name, world := range map[string]func(*testing.T) (*clustertest.World, planner.AddSpec){
		"a new node": func(t *testing.T) (*clustertest.World, planner.AddSpec) {
			return clustertest.WithPVE(t, 2, 3), planner.AddSpec{}
		},
		"with a cluster's /etc/pve": func(t *testing.T) (*clustertest.World, planner.AddSpec) {
			return returned(t), planner.AddSpec{Force: true}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, spec := world(t)
			w.Trouble = func(trouble string) {
				if strings.Contains(trouble, "watchdog") {
					t.Error(trouble)
				}
			}
			n3 := w.Machine("n3")
			p, err := w.PlanSpec(t, spec, "n3")
			if err != nil {
				t.Fatal(err)
			}
			n3.Fail = func(n node.Note, o op.Op) error {
				switch {
				case n.Phase == node.Doing && o.Kind == op.KindSwitchPmxcfs && o.Name == "fresh":
					n3.Guard()
				case n.Phase == node.Doing && o.Kind == op.KindSwapFile && n3.Armed():
					return errors.New("it has joined, and now it cannot get its vote")
				}
				return nil
			}
			var undone *operation.UndoneError
			if err := w.CarryOut(t, p); !errors.As(err, &undone) {
				t.Fatal(err)
			}
			for _, unit := range []string{"pve-ha-lrm", "pve-ha-crm"} {
				if !n3.Active(unit) || !n3.Enabled(unit) {
					t.Errorf("%s: active %v, enabled %v", unit, n3.Active(unit), n3.Enabled(unit))
				}
			}
		})
	}
}
