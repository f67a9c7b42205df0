package status_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/tally"
)

func TestReportsInEverySituation(t *testing.T) {
	answers := tally.New(t)
	var previous *status.Status
	for s := range clustertest.Situations(t) {
		answers.Case(s.Name)
		now := status.New(s.View)
		checkAgainstMachines(t, s, now)
		if changes := status.Changes(now, now); len(changes) > 0 {
			t.Errorf("%s: changes without a change: %q", s.Name, changes)
		}

		answers.AddFields("status", now)
		answers.AddFields("change", status.Changes(previous, now))
		previous = now

		links, err := status.Links(t.Context(), s.View, map[string]node.Node{"n1": measuringNode{}})
		if err != nil {
			t.Fatal(err)
		}
		answers.AddFields("links", links)

		addConfReports(t, answers, s.View)
		addDeviceReports(answers, s.View)
		for _, cause := range clustertest.Diagnose(s.View) {
			answers.Add("doctor", string(cause.Code)+" "+cause.Command)
			answers.Add("doctor", cause.Remedy)
		}
	}
	answers.Compare("testdata/situations.tally")
}

type measuringNode struct{ node.Node }

func (measuringNode) LinkStats(context.Context) ([]node.LinkStat, error) {
	return []node.LinkStat{{Peer: 2, MTU: 1397, Latency: time.Millisecond, Downs: 3}, {Peer: 3, Link: 1, MTU: 8885}}, nil
}

// checkAgainstMachines compares a status with the simulated machines themselves.
func checkAgainstMachines(t *testing.T, s clustertest.Situation, now *status.Status) {
	t.Helper()
	if s.IsHealthy && (len(now.Problems.Errors()) > 0 || !now.Quorum.Quorate) {
		t.Errorf("%s: quorate: %t, problems: %v", s.Name, now.Quorum.Quorate, now.Problems)
	}
	for _, n := range now.Nodes {
		m := s.World.Machine(n.Name)
		if m == nil || n.Parked || s.View.Node(n.Name).Conf == nil {
			continue
		}
		runtime := m.Runtime()
		switch {
		case n.Reachable && m.Deaf:
			t.Errorf("%s: %s is shown as reachable", s.Name, n.Name)
		case n.Member && runtime == nil:
			t.Errorf("%s: %s is shown as a member, but runs no corosync", s.Name, n.Name)
		case n.Member && len(runtime.Quorum.Members) != now.Quorum.Nodes:
			t.Errorf("%s: %s is in another partition than the one shown", s.Name, n.Name)
		case runtime != nil && slices.Contains([]string{"inactive", "failed"}, n.Corosync):
			t.Errorf("%s: corosync runs on %s, but is shown as %s", s.Name, n.Name, n.Corosync)
		case !n.Member && len(now.Problems.Errors()) == 0:
			t.Errorf("%s: no error is reported, although %s is no member", s.Name, n.Name)
		}
	}
}

func addConfReports(t *testing.T, answers *tally.Tally, v *view.View) {
	diff := status.CompareConfs(v)
	for i := range diff.Files {
		diff.Files[i].Diff = "" // Changes says the same
	}
	answers.AddFields("diff", diff)
	answers.AddFields("check", status.CheckConfs(v, nil))

	for _, name := range []string{"totem.token", "quorum"} {
		path, err := corosyncconf.ParsePath(name)
		if err != nil {
			t.Fatal(err)
		}
		values, err := status.Values(v, &path)
		if err != nil {
			t.Fatal(err)
		}
		answers.AddFields("get", values.Differences)
		for _, n := range values.Nodes {
			n.Conf = status.NodeConf{}
			answers.AddFields("get", n)
		}
	}
}

func addDeviceReports(answers *tally.Tally, v *view.View) {
	if !v.HasDevice() {
		answers.AddFields("device", status.NewDevice(v, nil, nil, nil))
		return
	}
	for _, a := range clustertest.DeviceAnswers(v) {
		answers.AddFields("device", status.NewDevice(v, a.Members, a.Arbiter, nil))
		answers.AddFields("device", status.NewDevice(v, a.Members, nil, errors.New("no route")))
	}
}
