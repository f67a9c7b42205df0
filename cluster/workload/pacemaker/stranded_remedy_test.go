package pacemaker

import (
	"testing"

	"clusterctl/internal/howto"
)

func TestRemediesForAStrandedResourceAreAlternatives(t *testing.T) {
	var e explanation
	e.add(howto.Step("Start n2", howto.Shell("start n2")), "n2 is offline")
	e.add(howto.None, "app cannot start on n3")
	e.add(howto.Step("Take n4 out of standby", howto.Shell("undrain n4")), "n4 is in standby")

	const want = "Start n2:\n  start n2\nAlternatively, take n4 out of standby:\n  undrain n4"
	if got := e.remedy().String(); got != want {
		t.Errorf("remedy() = %q, want %q", got, want)
	}
}
