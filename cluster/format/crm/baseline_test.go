package crm_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
)

func describeDamage(d crm.Damage) string {
	var texts []string
	for _, f := range d.Fencings {
		texts = append(texts, f.Text)
	}
	for _, o := range d.Outages {
		texts = append(texts, fmt.Sprint(o.Failures, o.RunsOn))
	}
	return strings.Join(append(texts, d.Stopped...), "; ")
}

func TestRecordedFencingIsDamageOnlyIfItIsNew(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"healthy", "healthy", ""},
		{"healthy", "after-down", ""},
		{"healthy", "fencing", "Pacemaker is fencing n3"},
		{"healthy", "fenced", "Pacemaker has fenced n3; db"},
		{"fencing", "fenced", ""},
		{"fenced", "fenced", ""},
		{"trouble", "trouble", ""},
	} {
		got := describeDamage(recorded(t, "3.0.0-"+c.before).Baseline().DamageIn(recorded(t, "3.0.0-"+c.after)))
		if got != c.want {
			t.Errorf("%s, then %s: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

func TestAFailureIsDamageUntilItIsRecovered(t *testing.T) {
	type resource = crm.Resource
	for _, c := range []struct {
		name, id string
		change   func(*resource) // of the instance on n3
		want     string
	}{
		{"it is stopped", "app", func(r *resource) { r.Nodes = nil }, "[the start operation for app failed on n3] []"},
		{"it is failed", "app", func(r *resource) { r.Failed = true }, "[the start operation for app failed on n3] []"},
		{"it runs again", "app", func(*resource) {}, ""},
		{"it runs elsewhere", "app", func(r *resource) { r.Nodes = []string{"n1"} }, ""},
		{"it is starting", "app", func(r *resource) { r.Nodes, r.Pending = []string{"n1"}, "Starting" }, ""},
		{"the admin has disabled it", "app", func(r *resource) { r.Nodes, r.Disabled = nil, true }, ""},
		{"it did not run before", "off", func(*resource) {}, ""},
		{"a clone lacks an instance", "ping", func(r *resource) { r.Nodes = nil }, "[the start operation for ping failed on n3] [n1 n2]"},
		{"no instance is promoted", "pg", func(r *resource) { r.Role = "Unpromoted" },
			"[the start operation for pg failed on n3] [n1 n2 n3]"},
	} {
		s := recorded(t, "3.0.0-healthy")
		before := s.Baseline()
		s.Failures = []crm.Failure{{Resource: c.id, Action: "start", Node: "n3"}}
		if i := slices.IndexFunc(s.Resources, func(r resource) bool { return r.ID == c.id && r.RunsOn("n3") }); i >= 0 {
			c.change(&s.Resources[i])
		}
		if got := describeDamage(before.DamageIn(s)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if got := describeDamage(s.Baseline().DamageIn(s)); got != "" {
			t.Errorf("%s, as before: got %q", c.name, got)
		}
	}
}

func TestABaselineHasEachResourceOnce(t *testing.T) {
	s := &crm.State{}
	for i := range 500 * 32 {
		s.Resources = append(s.Resources, crm.Resource{ID: fmt.Sprint("clone-", i/32), Nodes: []string{fmt.Sprint("n", i%32)}})
	}
	if text, err := json.Marshal(s.Baseline()); err != nil || len(text) > 500*20 {
		t.Errorf("500 clones on 32 nodes take %d bytes: %v", len(text), err)
	}
}

func TestAnActionThatFailsAgainIsANewFailure(t *testing.T) {
	state := func(call string, nodes ...string) *crm.State {
		return &crm.State{
			DC: "n1", Resources: []crm.Resource{{ID: "app", Nodes: nodes}},
			Failures: []crm.Failure{{Resource: "app", Action: "monitor", Node: "n2", Call: call}},
		}
	}
	before := state("20", "n2").Baseline()
	if d := before.DamageIn(state("31")); len(d.Outages) != 1 {
		t.Errorf("after a second failure: %+v", d)
	}
	if d := before.DamageIn(state("20")); len(d.Outages) != 0 {
		t.Errorf("with only the old failure: %+v", d)
	}
}
