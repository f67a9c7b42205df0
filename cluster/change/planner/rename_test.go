package planner_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
)

// onN2 returns a survey in which n2 has given one answer.
func onN2(section, text string) planner.NameSurvey {
	return planner.NameSurvey{Nodes: map[string]map[string]node.Section{"n2": {section: {Out: []byte(text)}}}}
}

func TestRenameRefusesAndWarns(t *testing.T) {
	busy := planner.NameSurvey{Shared: map[string]node.Section{"busy": {Out: []byte("100")}}}
	for name, c := range map[string]struct {
		node, to  string
		survey    planner.NameSurvey
		hostname  string
		want      string
		isWarning bool
	}{
		"no host name":           {node: "n2", to: "db 2", want: "invalid host name"},
		"a node id":              {node: "n2", to: "7", want: "invalid host name"},
		"another node's name":    {node: "n2", to: "N3", want: "the name N3 is already used by node n3"},
		"no such node":           {node: "n9", to: "db2", want: "no such node"},
		"a parked node's name":   {node: "n2", to: "spare", want: "the node is parked"},
		"a parked node":          {node: "spare", to: "n2", want: "parked"},
		"a parked node's files":  {node: "n2", to: "db2", want: "the node is parked, so its /etc/hosts", isWarning: true},
		"a domain":               {node: "n2", to: "db2.example.com", want: "cannot contain dots"},
		"Ceph":                   {node: "n2", to: "db2", survey: onN2("ceph-daemons", "osd.3"), want: "Ceph daemons (osd.3)"},
		"a manager of Ceph":      {node: "n2", to: "db2", survey: onN2("ceph-managers", "keyring"), want: "Ceph daemons (a manager)"},
		"a locked guest":         {node: "n2", to: "db2", survey: busy, want: "or other task: 100"},
		"another machine's name": {node: "n2", to: "db2", survey: onN2("resolve:db2", "192.0.2.1"), want: "does not belong to n2"},
		"a third name":           {node: "n2", to: "db2", hostname: "web", want: "the host name is web"},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
			if c.hostname != "" {
				v.Node("n2").Facts.Hostname = c.hostname
			}
			if strings.Contains(name, "parked") {
				clustertest.ListAsParked(t, v, "spare")
			}
			p, err := planner.Rename(planner.RenameSpec{Node: c.node, Name: c.to}, v, c.survey)
			found := problem.ProblemsOf(err)
			if err == nil {
				found = p.Notes
			}
			isWanted := func(p problem.Problem) bool { return strings.Contains(p.Message, c.want) }
			if (err == nil) != c.isWarning || !slices.ContainsFunc(found, isWanted) {
				t.Errorf("want %q, got %v (error: %v)", c.want, found, err != nil)
			}
		})
	}
}

func TestRenameKeepsTheDomainAndBothNamesResolveMeanwhile(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
	v.Node("n2").Facts.Hostname = "n2.example.com"
	survey := planner.NameSurvey{Hosts: machine.HostsFiles{"n1": []byte("10.0.0.1 n1\n10.0.0.2 n2.example.com n2")}}
	p, err := planner.Rename(planner.RenameSpec{Node: "2", Name: "db2"}, v, survey)
	if err != nil {
		t.Fatal(err)
	}
	var written []string
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if o.Kind == op.KindPutFile {
				written = append(written, string(p.Blobs[o.Blob]))
			}
		}
	}
	want := []string{
		"10.0.0.1 n1\n10.0.0.2 n2.example.com n2\n10.0.0.2 db2.example.com db2\n", "db2.example.com\n",
		"10.0.0.1 n1\n10.0.0.2 db2.example.com db2",
	}
	if from, to, _ := p.RenamedNode(); !slices.Equal(written, want) || from != "n2" || to != "db2" {
		t.Errorf("%s becomes %s, with the files %q", from, to, written)
	}
}

func TestRenameLeavesHostNamesThatAreNotTheNodesOwn(t *testing.T) {
	for _, hostname := range []string{"localhost.localdomain", "n1"} {
		v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
		v.Node("n2").Facts.Hostname = hostname
		survey := planner.NameSurvey{Hosts: machine.HostsFiles{"n1": []byte("127.0.0.1 localhost\n10.0.0.1 n1\n10.0.0.2 n2\n")}}
		p, err := planner.Rename(planner.RenameSpec{Node: "n2", Name: "db2"}, v, survey)
		if err != nil || !strings.Contains(p.Diff, " 127.0.0.1 localhost\n 10.0.0.1 n1\n-10.0.0.2 n2\n") {
			t.Errorf("%s: %v, %+v", hostname, err, p)
		}
	}
}

func TestRenameDoesNotGiveTheNameToAFormerAddress(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
	survey := planner.NameSurvey{Hosts: machine.HostsFiles{"n1": []byte("10.0.0.9 old\n10.0.0.2 n2\n")}}
	_, err := planner.Rename(planner.RenameSpec{Node: "old", Name: "n2"}, v, survey)
	if !problem.ProblemsOf(err).HasCode(problem.CodeNames, "n1") {
		t.Errorf("got %v", err)
	}
}

func TestSBDGetsTheNewNameAndLosesItInARollback(t *testing.T) {
	const path, disk = "/etc/default/sbd", "SBD_DEVICE=/dev/sdb\n"
	for _, c := range []struct{ hostname, settings, want string }{
		{"n2", disk + `SBD_OPTS="-n n2 -v"`, disk + `SBD_OPTS="-n db2 -v"`},
		{"n2.example.com", disk, disk + "SBD_OPTS=\"-n db2\"\n"},
		{"n2", disk, ""},
	} {
		v := clustertest.Running(t, 3, 3, nil).ExaminedView(t)
		v.Node("n2").Facts.Hostname = c.hostname
		p, err := planner.Rename(planner.RenameSpec{Node: "n2", Name: "db2"}, v, onN2(path, c.settings))
		if err != nil {
			t.Fatal(err)
		}
		got, step := "", p.Steps[0]
		for _, o := range step.Do.Ops {
			if o.Path == path && slices.Contains(step.Undo[0].Ops, op.RestoreFile(path)) {
				got = string(p.Blobs[o.Blob])
			}
		}
		if got != c.want || strings.Contains(p.Diff, "+SBD_OPTS") != (got != "") {
			t.Errorf("%q on %s becomes %q", c.settings, c.hostname, got)
		}
	}
}

func TestRenameFinishesOnlyWhatIsLeft(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	plan := func() *node.Plan {
		p, err := planner.Rename(planner.RenameSpec{Node: "old", Name: "n2"}, w.ExaminedView(t), planner.NameSurvey{})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	w.Machine("n1").SetShared("storage.cfg", "dir: fast\n\tnodes old\n")
	p := plan()
	if slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindSetHostname) || s.Do.HasOp(op.KindStopHAService) }) {
		t.Errorf("the edit of a file restarts something: %+v", p.Steps)
	}
	w.MustRun(t, p, nil)
	if got := w.Machine("n3").Shared("storage.cfg"); got != "dir: fast\n\tnodes n2\n" || len(plan().Steps) > 0 {
		t.Errorf("storage.cfg is %q, and the next plan is %+v", got, plan().Steps)
	}
}

func TestAnEditOfANameWarnsWhereOthersKeepIt(t *testing.T) {
	edit := func(f *corosyncconf.File) error {
		return f.Root().Section("nodelist").Sections("node")[1].Set("name", "db2")
	}
	for want, w := range map[bool]*clustertest.World{true: clustertest.WithPVE(t, 3, 3), false: clustertest.Running(t, 3, 3, nil)} {
		p, err := planner.Conf(planner.ConfSpec{Edit: edit, Restart: true}, w.ExaminedView(t))
		if err != nil || p.Notes.HasCode(problem.CodeHostname, "n2") != want {
			t.Errorf("want a warning: %v; got %+v, %v", want, p, err)
		}
	}
}
