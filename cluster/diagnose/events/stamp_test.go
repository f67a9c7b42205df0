package events

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/logfile"
)

func pathCutIn(t *testing.T, layout string) (text string) {
	for _, l := range caseLines(t, "one-path-cut") {
		l.time = l.time.In(time.FixedZone("CET", 3600))
		text += l.format(layout)
	}
	return text
}

func TestOtherTimeFormats(t *testing.T) {
	local := time.Date(2026, 3, 2, 10, 14, 0, 0, time.Local)
	for layout, start := range map[string]time.Time{
		"2006-01-02 15:04:05 -0700":    time.Date(2026, 3, 2, 9, 14, 0, 0, time.UTC),
		"2006-01-02 15:04:05 UTC":      time.Date(2026, 3, 2, 10, 14, 0, 0, time.UTC),
		"2006-01-02 15:04:05 MST":      time.Date(2026, 3, 2, 9, 14, 0, 0, time.UTC),
		"Jan _2 15:04:05 2006":         local,
		"Mon Jan _2 15:04:05 CST 2006": local,
		"2006-01-02 15:04:05 CST":      local,
		time.ANSIC:                     local,
		time.UnixDate:                  time.Date(2026, 3, 2, 9, 14, 0, 0, time.UTC),
		"02.01.2006 15:04:05":          local,
	} {
		t.Run(layout, func(t *testing.T) {
			h := readText(t, pathCutIn(t, layout))
			expect(t, h, "network [elm1 elm3]", "elm2 could reach both")
			if !h.Since.Equal(start) {
				t.Errorf("it begins at %v, want %v", h.Since, start)
			}
		})
	}
}

func TestTimesThatAreNotUnderstood(t *testing.T) {
	const want = "is not recognized"
	for _, layout := range []string{"[  405.000000]", "01/02/06 15:04:05"} {
		text := pathCutIn(t, layout) + strings.Repeat("\n", logfile.PasteSize)
		_, err := ReadFiles(t.Context(), Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}, Spec{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s alone: got %v", layout, err)
		}
		b := readArchive(t, map[string]string{"a": caseText(t, "unread-lines"), "b": text})
		if !strings.Contains(fmt.Sprint(b.Assumptions), want) {
			t.Errorf("%s beside another log: got %q", layout, b.Assumptions)
		}
	}
}

func TestLinesWithoutTimesKeepTheirHosts(t *testing.T) {
	expect(t, readText(t, pathCutIn(t, "")), "network [elm1 elm3]", "elm2 could reach both")
}
