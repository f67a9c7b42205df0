package pacemaker_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func viewWithSBD(t *testing.T, w *clustertest.World, settings string) *view.View {
	t.Helper()
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.Units["sbd"] = node.Unit{Loaded: true, Enabled: true, Active: "active"}
		n.Facts.SBDSettings = node.ParseSBDSettings(settings)
		n.Facts.SBDDisk = len(n.Facts.SBDSettings.Disks) > 0
	}
	return v
}

func runningWithToken(t *testing.T, members, machines int, token string) *clustertest.World {
	t.Helper()
	w := clustertest.Running(t, members, machines, nil)
	edit := func(f *corosyncconf.File) error { return f.Root().Section("totem").Set("token", token) }
	p, err := dryrun.ChangeConf(planner.ConfSpec{Edit: edit}, w.View(t))
	w.MustRun(t, p, err)
	return w
}

func sbdWarning(p *node.Plan) string {
	if i := slices.IndexFunc(p.Notes, func(p problem.Problem) bool { return p.Code == problem.CodeSBDTimeout }); i >= 0 {
		return p.Notes[i].String()
	}
	return ""
}

func TestConfSetWarnsOfATokenThatDoesNotFitSBD(t *testing.T) {
	for _, tt := range []struct{ settings, key, value, want string }{
		{"SBD_WATCHDOG_TIMEOUT=25", "token", "30000", "67.4 s"},
		{"SBD_WATCHDOG_TIMEOUT=25", "token", "30000", "SBD_WATCHDOG_TIMEOUT to 34"},
		{"SBD_WATCHDOG_TIMEOUT=34", "token", "30000", ""},
		{"SBD_WATCHDOG_TIMEOUT=25", "token", "10000", ""},
		{"", "consensus", "20000", "(5 s on n1)"},
		{"", "token_coefficient", "5000", "17.6 s"},
		{"SBD_WATCHDOG_TIMEOUT=1", "token", "2000", ""}, // it gets better
		{"SBD_DEVICE=/dev/sdb", "token", "30000", ""},
		{"SBD_DEVICE=/dev/sdb\nSBD_DELAY_START=41", "token", "30000", "SBD_DELAY_START (41 s on"},
		{"SBD_DEVICE=/dev/sdb\nSBD_DELAY_START=1", "token", "30000", ""},
	} {
		edit := func(f *corosyncconf.File) error { return f.Root().Section("totem").Set(tt.key, tt.value) }
		p, err := dryrun.ChangeConf(planner.ConfSpec{Edit: edit}, viewWithSBD(t, clustertest.Running(t, 3, 3, nil), tt.settings))
		if err != nil {
			t.Fatal(err)
		}
		if got := sbdWarning(p); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestAddWarnsWhenTheTokenOutgrowsSBD(t *testing.T) {
	for _, tt := range []struct {
		members int
		token   string
		want    bool
	}{{3, "3200", false}, {4, "3200", true}, {4, "3000", false}} { // 3000 is the default
		members, w := tt.members, runningWithToken(t, tt.members, tt.members+1, tt.token)
		f := w.Facts()[members]
		f.Units["sbd"] = node.Unit{Loaded: true, Enabled: true}
		specs, _ := machine.ParseNodes([]string{f.Node})
		p, err := dryrun.Add(planner.AddSpec{Nodes: specs}, viewWithSBD(t, w, ""), []*node.Facts{f}, clustertest.Key)
		if err != nil {
			t.Fatal(err)
		}
		if got := sbdWarning(p); (got != "") != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestDoctorWarnsOfATokenThatDoesNotFitSBD(t *testing.T) {
	for settings, want := range map[string]bool{"SBD_WATCHDOG_TIMEOUT=5": false, "SBD_WATCHDOG_TIMEOUT=3": true} {
		causes := doctor.Diagnose(viewWithSBD(t, runningWithToken(t, 3, 3, "3200"), settings))
		if slices.ContainsFunc(causes, func(c doctor.RootCause) bool { return c.Code == problem.CodeSBDTimeout }) != want {
			t.Errorf("%s: got %+v", settings, causes)
		}
	}
}

func TestTheRemedyLowersNoWatchdogTimeout(t *testing.T) {
	v := viewWithSBD(t, runningWithToken(t, 3, 3, "10000"), "")
	v.Nodes[1].Facts.SBDSettings.WatchdogTimeout = time.Minute
	var ps problem.Problems
	pacemaker.CheckSBDTimeouts(&ps, v, v.Conf)
	const want = "stonith-watchdog-timeout (or fencing-watchdog-timeout, if set) to at least 120, then set SBD_WATCHDOG_TIMEOUT to 60"
	if len(ps) != 1 || !strings.Contains(ps[0].String(), want) || !strings.Contains(ps[0].Message, "5 s on n1") {
		t.Errorf("got %v", ps)
	}
}
