package whatif_test

import "testing"

func TestAnArbiterThatWasNotLocatedIsNoYes(t *testing.T) {
	s := newSite(t, 2).withDevice(t, "ffsplit")
	mentions(t, lines(s.whatIf(t, "node n2")), ": yes")
	s.records["connection"] = ""
	mentions(t, lines(s.whatIf(t, "node n2")), ": unknown", "whether the arbiter runs on")
	mentions(t, lines(s.whatIf(t, "power n2")), ": unknown", "whether the arbiter runs on")
}
