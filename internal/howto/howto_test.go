package howto_test

import (
	"slices"
	"testing"

	"clusterctl/internal/howto"
)

func TestEachCommandFollowsItsSentence(t *testing.T) {
	remedy := howto.Join("Wait.", "", howto.Step("Or restart it", "stop n1", "", "start n1"), "Wait.", howto.Step("Then check", ""))

	if want := "Wait.\nOr restart it:\n  stop n1\n  start n1\nThen check."; remedy != want {
		t.Errorf("got  %q\nwant %q", remedy, want)
	}
	if got, want := howto.Commands(remedy), []string{"stop n1", "start n1"}; !slices.Equal(got, want) {
		t.Errorf("commands: got %q, want %q", got, want)
	}
	if got, want := howto.OneLine(remedy), "Wait. Or restart it: stop n1; start n1; Then check."; got != want {
		t.Errorf("on one line: got %q, want %q", got, want)
	}
}

func TestTextFromANodeCannotAddACommand(t *testing.T) {
	const name = "a\n  reboot"
	remedy := howto.Step("Remove "+name, "rm '"+name+"'")

	if got, want := howto.Commands(remedy), []string{"rm 'a?  reboot'"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMergeKeepsEveryCommandWithItsSentence(t *testing.T) {
	repair := func(node string) string {
		return howto.Join(howto.Step("Stop it", "stop "+node, "sync"), "Fix it.", howto.Step("Check", "status"))
	}
	for name, c := range map[string]struct {
		remedies []string
		want     string
	}{
		"equal": {[]string{repair("n1"), repair("n1")}, repair("n1")},
		"other commands": {
			[]string{repair("n1"), repair("n2")},
			"Stop it:\n  stop n1\n  sync\n  stop n2\n  sync\nFix it.\nCheck:\n  status",
		},
		"other sentences": {[]string{"Start n1.", "Start n2."}, "Start n1.\nStart n2."},
		"none":            {[]string{"", ""}, ""},
	} {
		if got := howto.Merge(c.remedies...); got != c.want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}
