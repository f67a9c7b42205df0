package node

import "testing"

func TestEachDistributionIsKnownByItsName(t *testing.T) {
	for _, d := range distributions() {
		if got := PackageManagerOf(d.Name); got != d.program {
			t.Errorf("%s: %q, want %q", d.Name, got, d.program)
		}
	}
	if got := PackageManagerOf("Arch Linux"); got != "" {
		t.Errorf("an unknown distribution has %q", got)
	}
}
