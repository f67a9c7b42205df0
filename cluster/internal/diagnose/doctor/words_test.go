package doctor

import "testing"

func TestANodeIsFoundInAnySentence(t *testing.T) {
	for message, want := range map[string]bool{
		"link 0 to n3 is down": true,
		"cannot reach n3.":     true,
		"n3's link is down":    true,
		`unknown node "n3"`:    true,
		"cannot reach n30":     false,
		"cannot reach n3.lan":  false,
	} {
		if got := hasWord(message, "n3"); got != want {
			t.Errorf("hasWord(%q, n3) = %v", message, got)
		}
	}
}
