package report_test

import (
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/diagnose/report"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findingsWithRemedy returns findings in which a cause, a problem, an incident and a gap have the same remedy.
func findingsWithRemedy(remedy string) report.Findings {
	f := findingsOf("", "alpha", "beta")
	f.Causes = []doctor.Cause{{Remedy: remedy, Steps: howto.Parse(remedy)}}
	f.Status.Problems = problem.Problems{problem.New(problem.CodeFailed, "beta", howto.Parse(remedy), "failed")}
	incident := addIncident(f, time.Hour, events.Network, "beta")
	incident.Remedy, incident.Steps = remedy, howto.Parse(remedy)
	f.History.Gaps = []events.Gap{{Node: "alpha", From: now.Add(-time.Minute), To: now, Reason: "no journal",
		Remedy: remedy, Steps: howto.Parse(remedy)}}
	return f
}

func TestARemedyHasEachSentenceAndCommandOnItsOwnLine(t *testing.T) {
	steps := howto.Join(
		howto.Step("Check the network of beta"),
		howto.Step("Start corosync on beta", howto.Shell("ip route get 10.7.3.2"), howto.Tool("start", "beta"))).String()
	for _, row := range []struct {
		name, remedy string
		anonymize    bool
		want         string
	}{
		{"several steps", steps, false,
			"Check the network of beta.<br>Start corosync on beta:<br><kbd>ip route get 10.7.3.2</kbd><br><kbd>clusterctl start beta</kbd></"},
		{"anonymized", steps, true,
			"Check the network of node-2.<br>Start corosync on node-2:<br>" +
				"<kbd>ip route get 240.0.0.2</kbd><br><kbd>clusterctl start node-2</kbd></"},
		{"escaped", howto.Step("Check <blink>", howto.Shell("echo `id` </kbd> && true")).String(), false,
			"Check &lt;blink&gt;:<br><kbd>echo `id` &lt;/kbd&gt; &amp;&amp; true</kbd></"},
		{"without login options", howto.Step("Try again", howto.Shell("clusterctl -i /keys/id start beta"), howto.Shell("ls -l /etc")).String(), false,
			"Try again:<br><kbd>clusterctl start beta</kbd><br><kbd>ls -l /etc</kbd></"},
		{"no command is guessed", "There is one cause: ip forwarding is off.", false, "There is one cause: ip forwarding is off.</"},
	} {
		t.Run(row.name, func(t *testing.T) {
			_, page := render(t, findingsWithRemedy(row.remedy), row.anonymize)
			if got := strings.Count(page, row.want); got != 4 {
				t.Errorf("the page has %s %d times, want 4:\n%s", row.want, got, page)
			}
		})
	}
}

func TestAnAnonymizedRemedyKeepsItsStepsInTheJSON(t *testing.T) {
	f := findingsWithRemedy(howto.Join(howto.Step("Check beta"), howto.Step("Start corosync on beta", howto.Tool("start", "beta"))).String())
	r, page := render(t, f, true)
	if got, want := r.Incidents[0].Remedy, "Check node-2.\nStart corosync on node-2:\n  clusterctl start node-2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	wantAbsent(t, page, "beta")
}

func TestTheCommandOfACauseIsShownOnce(t *testing.T) {
	const command = "clusterctl enable beta"
	for _, remedy := range []howto.Remedy{howto.Step("Enable corosync"), howto.Step("Enable corosync", howto.Shell(command))} {
		f := findingsOf("", "alpha", "beta")
		f.Status.Problems, f.Causes = nil, []doctor.Cause{{Steps: remedy, Command: command}}
		_, page := render(t, f, false)
		if got := strings.Count(shownText(page), command); got != 1 {
			t.Errorf("with the remedy %q, the command is shown %d times", remedy, got)
		}
	}
}
