package verdict_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/test/clustertest"
)

func TestADoubtIsNoHarmIfTheMoveIsWatched(t *testing.T) {
	v := clustertest.WithPacemaker(t, 3, 3).View(t)
	for _, tt := range []struct {
		name         string
		stop         risk.Stop
		showsAtStart bool
		want         []string
	}{
		{"stop", risk.Stop{Purpose: risk.StayOff}, true, nil},
		{"reboot", risk.Stop{Purpose: risk.Maintain}, true, nil},
		{"ok-to-stop", risk.Stop{Purpose: risk.Shutdown}, true, []string{"not-known:web"}},
		{"--no-outage", risk.Stop{Purpose: risk.StayOff, Options: risk.Options{NoOutage: true}}, true, []string{"not-known:web"}},
		{"only clients would notice", risk.Stop{Purpose: risk.StayOff}, false, []string{"not-known:web"}},
	} {
		doubt := risk.Risk{Code: problem.CodeNotKnown, Subject: "web", IsUnknown: true, ShowsAtStart: tt.showsAtStart}
		tt.stop.Nodes = []string{"n3"}
		ps := verdict.Of(v, tt.stop, verdict.Evidence{Resources: pacemaker.Forecast{Risks: []risk.Risk{doubt}}}).Problems(tt.stop.Options)
		if !ps.HasCode(problem.CodeNotKnown, "") || !slices.Equal(ps.AcceptWords(), tt.want) {
			t.Errorf("%s: %q must be accepted, want %q: %v", tt.name, ps.AcceptWords(), tt.want, ps)
		}
	}
}

func TestForceAcceptsOnlyTheOutagesThatFollowFromALostRole(t *testing.T) {
	db := database("db")
	db.scores["n2"], db.scores["n3"] = "-INFINITY", "-INFINITY"
	pinned := resource{id: "pinned", bans: map[string]string{"n2": "not-n2", "n3": "not-n3"}}

	p, err := newSite(t, 3).withPacemaker(t, db, pinned).plan(t, "stop", "n1", risk.Options{Force: true})
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Harms().AcceptWords(); !slices.Equal(got, []string{"resource:pinned"}) {
		t.Errorf("%q must be accepted", got)
	}
}
