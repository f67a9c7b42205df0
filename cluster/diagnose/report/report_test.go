package report_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/diagnose/report"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

func TestTextFromNodesStaysText(t *testing.T) {
	const name, line = `"><blink x='1'>`, "</script></pre></title><blink><!-- \x1b[2J\u202e"
	f := findingsOf("\t# "+line+"\n", "alpha", name)
	addIncident(f, time.Hour, events.Frozen, name, line).Remedy = line
	addIncident(f, time.Hour, line, "alpha")
	addOperation(f, line, line, line)
	f.History.Gaps = []events.Gap{{Node: name, From: now.Add(-time.Hour), To: now, Reason: line}}
	f.Causes = []doctor.Cause{{Code: line, Node: name, Message: line, Evidence: []string{line}, Remedy: line, Command: line}}
	f.Records[name] = report.Records{Kernel: line, Packages: []report.Package{{Name: line, Version: line}}}
	f.Missing = []string{line}

	_, page := render(t, f, false)
	wantAbsent(t, page, "<blink", "<!--", "\x1b", "\u202e", "%!")
	if !strings.Contains(page, "&#34;&gt;&lt;blink x=&#39;1&#39;&gt;") {
		t.Error("the name is not shown")
	}
	_, data, _ := strings.Cut(page, `id="report-data">`)
	data, _, _ = strings.Cut(data, "</script>")
	var embedded report.Report
	if err := json.Unmarshal([]byte(data), &embedded); err != nil || embedded.Status.Nodes[1].Name != name {
		t.Errorf("the embedded JSON (%v): %s", err, data)
	}
}

func TestNoKeyIsInTheReport(t *testing.T) {
	key := func(which string) string { return strings.Repeat("K"+which, 12) }
	f := findingsOf("\tkey: "+key("now")+"\n\t# before March the key: "+key("comment")+"\n", "alpha", "beta")
	f.View.Nodes[1].Facts.Conf = node.ParseConf(node.Section{Out: []byte("totem {\n\tkey " + key("typo") + "\n")})
	f.View.Nodes[1].Facts.Symptoms = &node.Symptoms{Kept: [][]byte{[]byte("totem {\n\tkey: " + key("old") + "\n}\n")}}
	addIncident(f, time.Hour, events.Config, "beta", "cannot parse '"+key("typo")+"'", "it was "+key("old")+", then "+key("now"))
	addOperation(f, "root", "alpha", "clusterctl conf set --restart totem.key "+key("argument"))
	for _, anonymize := range []bool{false, true} {
		_, page := render(t, f, anonymize)
		wantAbsent(t, page, "KnowKnow", "KcommentK", "KtypoK", "KoldK", "KargumentK")
		if !strings.Contains(page, "key: (secret)") {
			t.Error("the page does not show that there is a key")
		}
	}
}

// lanesOfIncidents returns the names of the lanes in which each incident is drawn, in one picture.
func lanesOfIncidents(picture string) map[string][]string {
	byTop := map[string]string{}
	tops := []string{"25", "47", "69", "91", "113", "135", "157"}
	for i, m := range regexp.MustCompile(`class="name"[^>]*>([^<]*)`).FindAllStringSubmatch(picture, -1) {
		byTop[tops[i]] = m[1]
	}
	lanes := map[string][]string{}
	for _, m := range regexp.MustCompile(`href="#incident-(\d+)".*\n<rect x="[\d.]+" y="(\d+)"`).FindAllStringSubmatch(picture, -1) {
		lanes[m[1]] = append(lanes[m[1]], byTop[m[2]])
	}
	return lanes
}

func TestTheTimelineHasEachIncidentInItsLane(t *testing.T) {
	f := findingsOf("", "alpha", "beta", "gamma")
	flapping := addIncident(f, 72*time.Hour, events.LinkDown, "beta")
	flapping.Link, flapping.End = new(1), now.Add(-48*time.Hour)
	flapping.Times = append(flapping.Times, events.Span{Start: flapping.End, End: flapping.End})
	addIncident(f, 30*time.Hour, events.Stopped, "removed")
	addIncident(f, 5*time.Hour, events.Frozen, "gamma")
	addIncident(f, 5*time.Hour-10*time.Second, events.Crashed, "alpha").QuorumLost = true

	_, page := render(t, f, false)
	var got []map[string][]string
	for _, picture := range strings.Split(page, "<svg")[1:] {
		got = append(got, lanesOfIncidents(picture))
	}
	want := []map[string][]string{
		{"1": {"link 1", "link 1"}, "2": {"removed"}, "3": {"gamma"}, "4": {"whole cluster", "alpha"}},
		{"3": {"gamma"}, "4": {"whole cluster", "alpha"}}, // the close-up
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestTheTimelineBeginsWithTheFirstLog(t *testing.T) {
	f := findingsOf("", "alpha", "beta")
	gap := func(name string, end time.Duration) events.Gap {
		return events.Gap{Node: name, From: f.History.Since, To: now.Add(-end), Reason: "no journal"}
	}
	f.History.Gaps = []events.Gap{gap("alpha", time.Hour), gap("beta", 2*time.Hour)}
	_, page := render(t, f, false)
	widths := regexp.MustCompile(`class="(?:lane|gap)" [^>]* y="45" width="([\d.]+)"`).FindAllStringSubmatch(page, -1)
	if len(widths) != 2 {
		t.Fatalf("alpha has no lane with a gap:\n%s", page)
	}
	lane, _ := strconv.ParseFloat(widths[0][1], 64)
	unlogged, _ := strconv.ParseFloat(widths[1][1], 64)
	if share := unlogged / lane; share < 0.45 || share > 0.55 {
		t.Errorf("the gap of alpha takes %.2f of its lane, want half", share)
	}
}

func TestOperationsAreThoseOfThisClusterWithTheirResults(t *testing.T) {
	f := findingsOf("", "alpha")
	for _, command := range []string{"of an earlier cluster", "worked", "failed"} {
		addOperation(f, "root", "alpha", command)
	}
	past := f.Records["alpha"].Past
	past[0].Entry.Plan.Cluster = "earlier"
	f.View.Nodes[0].Facts.Ended = map[string]node.Phase{past[1].Entry.ID: node.Done, past[2].Entry.ID: node.Undone}
	r, _ := render(t, f, false)
	var got []string
	for _, o := range r.Operations {
		got = append(got, o.Command+": "+o.State)
	}
	if !slices.Equal(got, []string{"failed: undone", "worked: done"}) {
		t.Error(got)
	}
}

func TestThePageShowsResourcesFencingAndHA(t *testing.T) {
	f := findingsOf("", "alpha", "beta")
	f.Status.Pacemaker = &crm.State{
		DC: "alpha", Nodes: []crm.Node{{Name: "beta", Unclean: true}},
		Resources:   []crm.Resource{{ID: "ledger", Agent: "ocf:heartbeat:pgsql", Role: "Promoted", Nodes: []string{"alpha"}, Managed: true}},
		Failures:    []crm.Failure{{Resource: "ledger", Action: "stop", Node: "beta", ExitCode: 1, Reason: "busy"}},
		FenceEvents: []crm.FenceEvent{{Target: "beta", Action: "reboot", Status: "failed"}},
	}
	f.Status.HA = &status.HA{Master: "alpha", Disarmed: "freeze"}
	f.Status.HA.Guests = []ha.Guest{{ID: "vm:101", State: "migrate", Node: "alpha", Target: "beta"}}
	_, page := render(t, f, false)
	wantShown(t, page, "Fencing (STONITH) disabled", "beta offline unclean", "ledger ocf:heartbeat:pgsql Promoted alpha",
		"ledger stop beta 1 busy", "beta reboot failed", "disarmed: freeze", "vm:101 migrate alpha beta")
}

func TestEachIncidentHasTheLogAroundIt(t *testing.T) {
	f := findingsOf("", "alpha", "beta")
	start := addIncident(f, time.Hour, events.Network, "beta").Start
	add := func(after time.Duration, message string) {
		f.History.Events = append(f.History.Events, events.Event{Time: start.Add(after), Node: "alpha", Message: message})
	}
	add(-time.Hour, "long before")
	add(-time.Second, "just before")
	for i := range 1000 {
		add(time.Duration(i)*time.Millisecond, "flood")
	}
	add(30*time.Second, "just after")
	add(10*time.Minute, "long after")
	_, page := render(t, f, false)
	_, folded, _ := strings.Cut(page, "<details><summary>Cluster log around")
	folded, _, _ = strings.Cut(folded, "</details>")
	wantShown(t, folded, "07:29:59.000 alpha: just before", "(802 lines omitted)", "alpha: just after")
	wantAbsent(t, page, "long before", "long after")
}

func TestCommandsStandApartWithoutLoginOptions(t *testing.T) {
	f := findingsOf("", "alpha")
	incident := addIncident(f, time.Hour, events.Network, "alpha")
	incident.Steps = howto.Join(howto.Step("Measure it", howto.Tool("check")), howto.Or("Or look", howto.Shell("ip link show")), howto.Step("Then wait"))
	addOperation(f, "root", "alpha", "clusterctl -i '/my keys/id' -Fmyconfig --sudo -H alpha stop --jump=gate --all -l walter")
	_, page := render(t, f, false)
	for _, want := range []string{
		"Measure it:<br><kbd>clusterctl check</kbd><br>Or look:<br><kbd>ip link show</kbd><br>Then wait.",
		"<code>clusterctl -H alpha stop --all</code>",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestAReportOnLogsAloneEndsWithThem(t *testing.T) {
	f := report.Findings{
		At: now.AddDate(1, 0, 0), History: &events.History{Since: now.Add(-2 * time.Hour), Until: now}, Notes: []string{"The year is assumed."},
		Conf: []byte("totem {\n\tcluster_name: power\n\tkey: MADEUP\n}\n"),
	}
	at := addIncident(f, time.Hour, events.Frozen, "backup").Start
	f.History.Events = []events.Event{{Time: at, Node: "master", Message: "Peer backup was terminated"}}
	_, page := render(t, f, false)
	wantShown(t, page, "covers 2026-03-12 06:30:00 to 2026-03-12 08:30:00", "The year is assumed.",
		"whole cluster master backup", "backup left.")
	wantAbsent(t, page, "Current problems", "Quorum and nodes", "MADEUP")
	_, page = render(t, f, true)
	wantShown(t, page, "node-2: Peer node-1 was terminated", "cluster_name: cluster-1")
}
