package ha_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// setTotem is a change of keys and values in the section totem. An empty value removes the key.
func setTotem(settings ...string) planner.ConfSpec {
	return planner.ConfSpec{Edit: func(f *corosyncconf.File) error {
		totem := f.Root().Section("totem")
		for pair := range slices.Chunk(settings, 2) {
			if pair[1] == "" {
				totem.Unset(pair[0])
			} else if err := totem.Set(pair[0], pair[1]); err != nil {
				return err
			}
		}
		return nil
	}}
}

// armedWith is a cluster of three, beside a fourth machine, that got these settings before HA was in use.
func armedWith(t *testing.T, settings ...string) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 3, 4)
	p, err := dryrun.ChangeConf(setTotem(settings...), w.View(t))
	w.MustRun(t, p, err)
	for _, m := range w.Machines()[:3] {
		m.Guard()
	}
	return w
}

// tokenVerdict returns the severity and the text of what a planner says about the watchdog, or "".
func tokenVerdict(t *testing.T, p *node.Plan, err error) string {
	t.Helper()
	ps := problem.ProblemsOf(err)
	if err == nil {
		ps = p.Notes
	}
	if i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeHATimeout }); i >= 0 {
		return fmt.Sprint(ps[i].Severity(), ": ", ps[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	return ""
}

func wantVerdict(t *testing.T, name, got string, want ...string) {
	t.Helper()
	if (got == "") != (len(want) == 0) || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(got, text) }) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestAChangeThatOutlastsTheWatchdogOfHAIsRefused(t *testing.T) {
	for name, tt := range map[string]struct{ before, change, want []string }{
		"the token of a cloud": {nil, []string{"token", "30000"}, []string{"error", "66.3 s", "totem.token 17000"}},
		"just short enough":    {nil, []string{"token", "20300"}, nil},
		"just too long":        {nil, []string{"token", "20400"}, []string{"error", "45.2 s"}},
		"the coefficient":      {nil, []string{"token_coefficient", "20000"}, []string{"error", "totem.token_coefficient 125"}},
		"consensus":            {nil, []string{"consensus", "50000"}, []string{"error", "the default totem.consensus"}},
		"unset":                {[]string{"token", "30000", "consensus", "5000"}, []string{"consensus", ""}, []string{"error"}},
		"too long, and worse":  {[]string{"token", "30000"}, []string{"token", "31000"}, []string{"error"}},
		"too long, but better": {[]string{"token", "30000"}, []string{"token", "25000"}, nil},
		"too long, as before":  {[]string{"token", "30000"}, []string{"join", "60"}, nil},
	} {
		p, err := dryrun.ChangeConf(setTotem(tt.change...), armedWith(t, tt.before...).View(t))
		wantVerdict(t, name, tokenVerdict(t, p, err), tt.want...)
	}
}

func TestALongTokenIsRefusedOnlyWhereHAIsInUse(t *testing.T) {
	paused := clustertest.WithPVE(t, 3, 3)
	paused.Machine("n1").SetShared("ha/resources.cfg", "vm: 101\n")
	for name, tt := range map[string]struct {
		w    *clustertest.World
		want []string
	}{
		"no Proxmox VE":                    {clustertest.Running(t, 3, 3, nil), nil},
		"HA has no guests":                 {clustertest.WithPVE(t, 3, 3), []string{"warning", "once HA is used"}},
		"HA has guests, but no watchdog":   {paused, []string{"error"}},
		"a single node loses no other one": {clustertest.WithPVE(t, 1, 1), nil},
	} {
		p, err := dryrun.ChangeConf(setTotem("token", "30000"), tt.w.View(t))
		wantVerdict(t, name, tokenVerdict(t, p, err), tt.want...)
	}
}

func TestAddRefusesANodeWithWhichTheTokenOutlastsTheWatchdog(t *testing.T) {
	w := armedWith(t, "token_coefficient", "9000")
	p, err := w.PlanAdd(t, "n4")
	wantVerdict(t, "before the remedy", tokenVerdict(t, p, err), "error", "first: clusterctl conf set totem.token_coefficient 125")
	p, err = dryrun.ChangeConf(setTotem("token_coefficient", "125"), w.View(t))
	w.MustRun(t, p, err)
	p, err = w.PlanAdd(t, "n4")
	wantVerdict(t, "after it", tokenVerdict(t, p, err))
}

func TestSyncDoesNotLoadATokenThatOutlastsTheWatchdog(t *testing.T) {
	for _, edited := range [][]string{{"n1"}, {"n1", "n2", "n3"}} {
		w := armedWith(t, "token", "5000")
		clustertest.Replacing(w, "token: 5000", "token: 30000", edited...)
		v := w.View(t)
		for _, f := range v.ReachedFacts() {
			f.Runtime.Cmap["runtime.config.totem.token"] = quorum.Value{Type: "u32", Text: "5125"}
			f.Runtime.Cmap["runtime.config.totem.consensus"] = quorum.Value{Type: "u32", Text: "6150"}
		}
		p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, v, clustertest.Key)
		wantVerdict(t, fmt.Sprint(edited), tokenVerdict(t, p, err), "error")
	}
}

func TestCreateChecksTheTokenAgainstTheWatchdog(t *testing.T) {
	for resources, want := range map[string]string{"": "warning", "vm: 101\n": "error"} {
		facts := clustertest.ThreeMachines()
		for _, f := range facts {
			f.PVE = &node.PVE{Mounted: true, Writable: true}
		}
		facts[0].PVE.Files = map[string]string{"ha/resources.cfg": resources}
		s := clustertest.Request("n1", "n2", "n3")
		s.Token = 30000
		p, err := dryrun.Create(s, facts)
		wantVerdict(t, want, tokenVerdict(t, p, err), want)
	}
}

func TestTheRemedyOfDoctorMakesTheTokenFitTheWatchdog(t *testing.T) {
	for _, tt := range []struct {
		before []string
		remedy string
		steps  [][]string
	}{
		{[]string{"token", "30000"}, "clusterctl conf set totem.token 17000", [][]string{{"token", "17000"}}},
		{
			[]string{"token", "30000", "token_coefficient", "650", "consensus", "30000"},
			"clusterctl conf set totem.token_coefficient 125 totem.token 17000\n  clusterctl conf unset totem.consensus",
			[][]string{{"token_coefficient", "125", "token", "17000"}, {"consensus", ""}},
		},
	} {
		w := armedWith(t, tt.before...)
		clustertest.WantCause(t, clustertest.Diagnose(w.ExaminedView(t)), problem.CodeHATimeout, "",
			"-> Shorten the timeouts:\n  "+tt.remedy+"\n  $")
		for _, step := range tt.steps {
			p, err := dryrun.ChangeConf(setTotem(step...), w.View(t))
			w.MustRun(t, p, err)
		}
		isOfMember := func(c doctor.Cause) bool { return c.Node != "n4" }
		if causes := clustertest.Diagnose(w.ExaminedView(t)); slices.ContainsFunc(causes, isOfMember) {
			t.Errorf("%v: after the remedy:\n%s", tt.before, clustertest.Describe(causes))
		}
	}
}
