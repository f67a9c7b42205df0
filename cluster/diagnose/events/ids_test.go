package events

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamesWithoutNumbers(t *testing.T) {
	text := strings.NewReplacer("elm1", "zeus", "elm2", "apollo", "elm3", "hermes").Replace(caseText(t, "one-path-cut"))
	t.Run("both ends of a link log its failure", func(t *testing.T) {
		expect(t, readText(t, text), "network [hermes zeus]", "apollo could reach both")
	})
	t.Run("nothing tells two nodes apart", func(t *testing.T) {
		h := readText(t, re(`(?m)^.* (zeus|apollo) .*host: 3.*\n`).ReplaceAllString(text, "")+
			"2026-03-02T09:30:00+00:00 hermes corosync[900]: [KNET  ] link: host: 1 link: 1 is down\n")
		if got := summary(h); strings.Contains(got, "apollo") || strings.Contains(got, "zeus") || !strings.Contains(got, "node 1") {
			t.Errorf("got %q", got)
		}
		if !strings.Contains(fmt.Sprint(h.Assumptions), "do not show the node id of apollo and zeus") {
			t.Errorf("got %q", h.Assumptions)
		}
	})
}
