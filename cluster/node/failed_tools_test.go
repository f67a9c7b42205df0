package node

import (
	"context"
	"slices"
	"testing"

	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

func exited(status int, out string) Section { return Section{status: status, Out: []byte(out)} }

func TestAReaderKeepsEachFailure(t *testing.T) {
	r := NewReader(map[string]Section{"found": exited(1, "a"), "late": exited(124, "half")})
	if got := r.Text("found", "grep", 1) + r.Optional("absent", "ss"); got != "a" || r.Err() != nil {
		t.Fatalf("got %q, %v", got, r.Err())
	}
	got := r.Optional("late", "ip", 1) + r.Text("absent", "ss")
	if got != "" || len(r.Failures) != 2 || r.Err().Error() != "ip: the tool timed out" {
		t.Errorf("got %q, %v", got, r.Failures)
	}
}

func TestAnUnreadWatchdogTimeoutIsNoWatchdogFencing(t *testing.T) {
	const state = `<crm_mon><summary><current_dc present="true"/><cluster_options stonith-enabled="true"/></summary></crm_mon>`
	for status, want := range map[int]Fencing{0: FencingOn, 6: FencingOn, 105: FencingOn, 102: FencingUnknown, 124: FencingUnknown} {
		var f Facts
		f.parsePacemaker(map[string]Section{"pacemaker": exited(0, state), "sbdfencing": exited(status, "")})
		if f.Fencing != want || (f.PacemakerErr != nil) != (want == FencingUnknown) {
			t.Errorf("status %d: fencing %v, %v", status, f.Fencing, f.PacemakerErr)
		}
	}
}

func TestAnArbiterThatRunsMustListItsClients(t *testing.T) {
	for statuses, isError := range map[[2]int]bool{{0, 0}: false, {3, 3}: false, {127, 127}: false, {0, 3}: true, {124, 124}: true} {
		err := checkClientsListed(map[string]Section{"summary": exited(statuses[0], ""), "clusters": exited(statuses[1], "")})
		if (err != nil) != isError {
			t.Errorf("%v: %v", statuses, err)
		}
	}
}

func TestLinkStatisticsThatTimeOutAreAnError(t *testing.T) {
	for status, isError := range map[int]bool{0: false, 1: false, 124: true, 127: true} {
		if _, err := parseLinkStats(map[string]Section{"peers": exited(0, ""), "stats": exited(status, "")}); (err != nil) != isError {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

// fixedAnswer answers every script alike.
type fixedAnswer struct {
	Node
	text string
}

func (a fixedAnswer) RunScript(context.Context, ssh.Command) ([]byte, error) {
	return []byte(a.text), nil
}

func TestNoRestartIfTheRequiredUnitsAreUnknown(t *testing.T) {
	for status, want := range map[string]int{"0": 0, "124": 1} {
		r := restart{facts: &Facts{Node: "n1"}, onNode: howto.Shell}
		answer := fixedAnswer{text: "unit 0 16\nLoadState=loaded\nrequired " + status + " 0\n\nend 0 0\n\n"}
		err := r.askNode(t.Context(), answer, ParseConf(exited(0, "totem {\n}\n")).File)
		if err != nil || len(r.faults) != want {
			t.Errorf("status %s: %v, %v", status, r.faults, err)
		}
	}
}

func TestSymptomsNameTheToolsThatFailed(t *testing.T) {
	got := parseSymptoms(map[string]Section{
		"service": exited(0, ""), "filter": exited(124, ""), "log": exited(1, ""), "ifaces": exited(0, ""), "keystat": exited(1, ""),
		"space:0": exited(127, ""), "space:1": exited(127, ""),
	}).FailedTools
	want := []string{"nft or iptables: the tool timed out", "ip addr: the tool was not run", "stat: the tool exited with status 1", "df: the tool is not installed"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestAPmxcfsThatHangsInTheLastReadDoesNotAnswer(t *testing.T) {
	sec := map[string]Section{"pve": exited(0, "mounted"), "pvelocal": exited(0, "755")}
	before := parsePVE(sec).Mounted
	sec["pvefiles"] = exited(killed, "")
	if after := parsePVE(sec).Mounted; !before || after {
		t.Errorf("mounted: %t, and after a timeout: %t", before, after)
	}
}
