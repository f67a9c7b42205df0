package text_test

import (
	"testing"

	"clusterctl/internal/text"
)

func TestANodeIsFoundInAnySentence(t *testing.T) {
	for message, want := range map[string]bool{
		"link 0 to n3 is down": true,
		"cannot reach n3.":     true,
		"n3's link is down":    true,
		`unknown node "n3"`:    true,
		"cannot reach n30":     false,
		"cannot reach n3.lan":  false,
	} {
		if got := text.HasWord(message, "n3"); got != want {
			t.Errorf("HasWord(%q, n3) = %v", message, got)
		}
	}
}

func TestAnAddressIsNotFoundInALongerOne(t *testing.T) {
	if text.HasWord("cannot reach fd00::10", "fd00::1") {
		t.Error("fd00::1 is found in fd00::10")
	}
}

func TestOnlyWholeWordsAreRemoved(t *testing.T) {
	const sentence = "Start a again, and remove /etc/pve/nodes/a."
	if got, want := text.WithoutWord(sentence, "a"), "Start  again, and remove /etc/pve/nodes/."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
