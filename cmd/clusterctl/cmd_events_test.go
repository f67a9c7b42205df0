package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func printedHistory(t *testing.T, h events.History, width int) string {
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	sh := testShared(Env{Out: out})
	sh.ui.Streams = &cli.Streams{Out: out, Width: width}
	if err := printEventHistory(sh.ui, &h, true); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(out.Name())
	t.Log("\n" + string(text))
	return string(text)
}

func TestEventsFitIn80Columns(t *testing.T) {
	const message = "[TOTEM] A processor failed, forming new configuration: token timed out (3650ms), waiting 4380ms for consensus."
	at, nodes := time.Unix(1e9, 0), []string{"node1.cluster.example.org", "node2.cluster.example.org"}
	h := events.History{
		Events: []events.Event{{Time: at, Node: nodes[0], Message: message}},
		Incidents: []events.Incident{{
			Start: at, End: at.Add(time.Hour), Cause: "power-or-reset", Nodes: nodes,
			Message: message, Evidence: []string{message}, Steps: howto.Say(message),
		}},
		Gaps: []events.Gap{{Node: nodes[1], From: at, To: at, Reason: message, Steps: howto.Say(message)}},
	}
	for line := range strings.SplitSeq(printedHistory(t, h, 80), "\n") {
		if len(line) > 80 {
			t.Errorf("too long: %q", line)
		}
	}
	if got := strings.Count(printedHistory(t, h, 0), message); got != 6 {
		t.Errorf("a pipe gets %d of 6 texts on one line", got)
	}
}

func TestEventsDoNotCallAGapQuiet(t *testing.T) {
	h := events.History{Gaps: []events.Gap{{Node: "n2", Reason: "this user may not read its journal"}}}
	if got := printedHistory(t, h, 0); !strings.Contains(got, "but some logs are missing") || !strings.Contains(got, "gap n2") {
		t.Errorf("got %q", got)
	}
}
