package crm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/crm"
)

// recorded reads what crm_mon printed in a lab. 2.1.5-trouble is in the format of --as-xml.
func recorded(t *testing.T, name string) *crm.State {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name + ".xml")
	if err != nil {
		t.Fatal(err)
	}
	s, err := crm.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAnExitReasonHasNoPassword(t *testing.T) {
	text, err := os.ReadFile("testdata/3.0.0-trouble.xml")
	if err != nil {
		t.Fatal(err)
	}
	s, err := crm.Parse([]byte(strings.Replace(string(text), "Simulated failure", "login failed: user=dbadm password=MADEUP5g", 1)))
	if err != nil || s.Failures[0].Reason != "login failed: user=dbadm password=(secret)" {
		t.Errorf("%v, %+v", err, s)
	}
}

func TestAnExitReasonIsNotEscaped(t *testing.T) {
	text, err := os.ReadFile("testdata/2.1.5-trouble.xml")
	if err != nil {
		t.Fatal(err)
	}
	const reason = "&amp;lt;n2&amp;gt; isn&amp;apos;t &amp;quot;up&amp;quot; &amp;amp; 1 &lt; 2"
	s, err := crm.Parse([]byte(strings.Replace(string(text), `exitreason="`, `exitreason="`+reason, 1)))
	if err != nil || !strings.HasPrefix(s.Failures[0].Reason, `<n2> isn't "up" & 1 < 2`) {
		t.Errorf("%v, %+v", err, s)
	}
}

func TestBothFormatsSayTheSame(t *testing.T) {
	for _, version := range []string{"2.1.5", "3.0.0"} {
		s := recorded(t, version+"-trouble")
		got := fmt.Sprintln(s.Version, s.Fencing, s.Member(1).Maintenance, s.Member(2).Standby, s.HasJoined(3), s.HasJoined(4), s.Failures,
			s.IDsWhere(func(r crm.Resource) bool { return !r.Managed && r.RunsOn("n3") }),
			s.IDsWhere(func(r crm.Resource) bool { return r.Disabled || r.Parent == "web" }))
		want := version + " true true true true false [the asyncmon operation for app failed on n3 (Simulated failure)] " +
			"[db ip] [ip httpd off]\n"
		if got != want {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}

func TestAFailureWithoutAReasonNamesItsExitStatus(t *testing.T) {
	for _, status := range []string{"complete", "Done"} {
		s, err := crm.Parse([]byte(strings.Replace(oldBundle, "<failure ", `<failure exitstatus="Not installed" status="`+status+`" `, 1)))
		if err != nil || !strings.Contains(fmt.Sprint(s.Failures), "Not installed") {
			t.Errorf("%s: got %+v, %v", status, s, err)
		}
	}
}

// This follows the schema of Pacemaker 2.0, with its names for roles and agents.
const oldBundle = `<crm_mon version="2.0.1"><summary><current_dc name="a"/><cluster_options stonith-enabled="false"/></summary>
<nodes><node name="7" id="7" online="true" type="remote"/></nodes>
<resources><bundle id="b"><replica id="0">
<resource id="my_db" resource_agent="ocf::heartbeat:galera" role="Master" pending="Monitoring"><node name="b-0"/></resource>
</replica></bundle></resources>
<failures><failure op_key="my_db_migrate_to_0" task="migrate_to" node="a"/></failures></crm_mon>`

func TestBundlesAndOldNames(t *testing.T) {
	s, err := crm.Parse([]byte(oldBundle))
	if err != nil {
		t.Fatal(err)
	}
	want := []crm.Resource{
		{ID: "my_db", Agent: "ocf:heartbeat:galera", Parent: "b", Role: "Promoted", Nodes: []string{"b-0"}, Pending: "Monitoring", IsInBundle: true},
	}
	if diff := cmp.Diff(want, s.Resources); diff != "" {
		t.Error(diff)
	}
	if s.Fencing || s.HasJoined(7) || s.Failures[0].Resource != "my_db" || s.Activity() != "my_db (monitoring on b-0)" {
		t.Errorf("%+v", s)
	}
}

// This follows print_failed_action and print_stonith_action in crm_mon.c of Pacemaker 2.0.1.
const oldIncidents = `<crm_mon version="2.0.1"><summary><current_dc name="a"/><cluster_options stonith-enabled="true"/></summary>
<failures>
<failure op_key="db_start_0" node="a" exitstatus="not installed" exitreason="none" exitcode="5" status="complete" task="start"/>
<failure op_key="db_stop_0" node="b" exitstatus="unknown error" exitreason="" exitcode="1" status="Timed Out" task="stop"/>
</failures>
<fence_history>
<fence_event target="b" action="reboot" state="success" origin="a" client="pacemaker-controld.812"/></fence_history>
</crm_mon>`

func TestIncidentsInTheOldFormat(t *testing.T) {
	s, err := crm.Parse([]byte(oldIncidents))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, i := range s.Incidents() {
		got = append(got, i.Text)
	}
	want := []string{
		"the start operation for db failed on a (not installed)", "the stop operation for db failed on b (Timed Out)",
		"Pacemaker has fenced b",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestAnErrorOfCrmMonIsNoState(t *testing.T) {
	_, err := crm.Parse([]byte(`<pacemaker-result><status code="102" message="Not connected"/></pacemaker-result>`))
	if err == nil || !strings.Contains(err.Error(), "Not connected") {
		t.Errorf("got %v", err)
	}
}

func TestMovesWhenANodeStops(t *testing.T) {
	for _, version := range []string{"2.1.5", "3.0.0"} {
		got := fmt.Sprintf("%q", crm.Moves(recorded(t, version+"-healthy"), recorded(t, version+"-after-down")))
		for _, want := range []string{
			"app: n3 -> n", "db: stops (no other node can run it)", "ping: stops on n3, keeps running on n1, n2", "pg (promoted): n3 -> n",
		} {
			if !strings.Contains(got, want) || strings.Contains(got, "off:") {
				t.Errorf("%s: want %q in %s", version, want, got)
			}
		}
	}
}

func TestAResourceThatIsStoppedAndStaysRestarts(t *testing.T) {
	graph, err := os.ReadFile("testdata/3.0.0-graph.xml") // it stops app on n3
	if err != nil {
		t.Fatal(err)
	}
	after := recorded(t, "3.0.0-healthy")
	if after.Stops, err = crm.ParseStops(graph); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%q", crm.Moves(recorded(t, "3.0.0-healthy"), after))
	if !strings.Contains(got, `"app: restarts on n3"`) || !strings.Contains(got, `"ping: restarts on n3"`) {
		t.Error(got)
	}
}

func TestOnlyNewIncidentsEndAWait(t *testing.T) {
	trouble := recorded(t, "3.0.0-trouble")
	w, err := crm.ParseWait(crm.Wait{Nodes: []uint32{3}, Known: []string{trouble.Incidents()[0].Key}}.String())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"healthy": "", "trouble": "", "nodc": "a DC to be elected",
		"fencing": "n3 to join, Pacemaker is fencing n3", "fenced": "n3 to join, Pacemaker has fenced n3",
	} {
		s := recorded(t, "3.0.0-"+name)
		got := w.Missing(s)
		for _, i := range w.NewIncidents(s) {
			got += ", " + i.Text
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if len(crm.Wait{}.NewIncidents(trouble)) != 1 {
		t.Error("a new failure is missed")
	}
}

func FuzzParse(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.xml")
	for _, file := range files {
		text, _ := os.ReadFile(file)
		f.Add(text)
	}
	f.Add([]byte(oldBundle))
	f.Add([]byte(oldIncidents))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, _ = crm.ParseWait(string(text))
		_, _ = crm.ParseStops(text)
		s, err := crm.Parse(text)
		if err != nil {
			return
		}
		_, _, _ = s.Activity(), s.Incidents(), s.Baseline().DamageIn(s)
		if moves := crm.Moves(s, s); len(moves) > 0 {
			t.Errorf("moves without a change: %v", moves)
		}
	})
}

func TestWhatAPartitionWithoutQuorumDoes(t *testing.T) {
	for policy, want := range map[string]bool{"stop": false, "freeze": false, "demote": false, "ignore": true, "suicide": true, "fence": true} {
		s, err := crm.Parse([]byte(`<crm_mon><summary><cluster_options no-quorum-policy="` + policy + `"/></summary></crm_mon>`))
		if err != nil || s.ActsWithoutQuorum != want || s.Freezes != (policy == "freeze") {
			t.Errorf("%s: %+v, %v", policy, s, err)
		}
	}
}

// bundleWith is a bundle whose replicas run on these nodes. "" is a replica that is stopped.
func bundleWith(t *testing.T, nodes ...string) *crm.State {
	t.Helper()
	text := `<crm_mon><summary><cluster_options/></summary><resources><bundle id="web">`
	for i, name := range nodes {
		on := ""
		if name != "" {
			on = `<node name="` + name + `"/>`
		}
		text += fmt.Sprintf(`<replica id="%d"><resource id="web-podman-%[1]d">%s</resource></replica>`, i, on)
	}
	s, err := crm.Parse([]byte(text + `</bundle></resources></crm_mon>`))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAReplicaIsStrandedOnlyIfItsBundleHasNoOther(t *testing.T) {
	for other, want := range map[string]string{
		"n2": "[web-podman-0: stops on n1]", "": "[web-podman-0: stops (no other node can run it)]",
	} {
		if got := fmt.Sprint(crm.Moves(bundleWith(t, "n1", other), bundleWith(t, "", other))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

const someConstraints = `<constraints>
<rsc_colocation id="with" rsc="ip" with-rsc="db" score="INFINITY"/><rsc_colocation id="wish" rsc="ip" with-rsc="web" score="10"/>
<rsc_colocation id="apart" rsc="a" with-rsc="b" score="-INFINITY"/>
<rsc_order id="after" first="fs" then="db"/><rsc_order id="maybe" first="fs" then="web" kind="Optional"/>
</constraints>`

func TestOnlyMandatoryConstraintsAreRead(t *testing.T) {
	got, err := crm.ParseConstraints([]byte(someConstraints), "True")
	want := crm.Constraints{
		Needs:  []crm.Relation{{ID: "with", Resource: "ip", Other: "db"}, {ID: "after", Resource: "db", Other: "fs"}},
		Avoids: []crm.Relation{{ID: "apart", Resource: "a", Other: "b"}}, HasShutdownLock: true,
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v: %s", err, diff)
	}
}

func TestConstraintsAreReadInEachSpelling(t *testing.T) {
	got, err := crm.ParseConstraints([]byte(`<constraints>
<rsc_colocation id="number" rsc="a" with-rsc="b" score="1000000"/><rsc_colocation id="apart" rsc="a" with-rsc="c" score="-1000000"/>
<rsc_colocation id="no-score" rsc="a" with-rsc="d"/>
<rsc_order id="set"><resource_set id="s"><resource_ref id="fs"/><resource_ref id="db"/></resource_set></rsc_order>
<rsc_colocation id="same-set" score="INFINITY"><resource_set id-ref="s"/></rsc_colocation>
<rsc_order id="takes-over" first="old" first-action="stop" then="new"/>
<rsc_location id="cli-ban-a-on-n1" rsc="a" node="n1" score="-INFINITY"/><rsc_location id="own" rsc="a" node="n2" score="5"/>
<rsc_location id="cli-prefer-b" rsc="b"><rule id="r"><date_expression id="d" operation="lt" end="2030-01-01"/></rule></rsc_location>
</constraints>`), "")
	want := crm.Constraints{
		Needs: []crm.Relation{
			{ID: "number", Resource: "a", Other: "b"}, {ID: "set", Resource: "db", Other: "fs"}, {ID: "same-set", Resource: "db", Other: "fs"},
		},
		Avoids:      []crm.Relation{{ID: "apart", Resource: "a", Other: "c"}},
		ManualMoves: []crm.ManualMove{{ID: "cli-ban-a-on-n1", Resource: "a", Node: "n1"}},
		Pins:        []string{"cli-ban-a-on-n1", "own"},
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v: %s", err, diff)
	}
}

func FuzzParseConstraints(f *testing.F) {
	f.Add([]byte(someConstraints))
	f.Fuzz(func(t *testing.T, text []byte) {
		if c, err := crm.ParseConstraints(text, ""); err != nil && len(c.Needs)+len(c.Avoids) > 0 {
			t.Errorf("it returns %+v with the error %v", c, err)
		}
	})
}
