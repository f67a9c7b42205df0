package view_test

import (
	"testing"

	"clusterctl/test/clustertest"
)

func TestFindNodeWithRingNames(t *testing.T) {
	v := clustertest.ByName(t, "10.0.0.22")
	v.Nodes[0].Conf.Addrs[1] = "n3"
	v.Nodes[0].Conf.Addrs[2] = "10.0.9.9"
	v.Nodes[1].Conf.Addrs[2] = "10.0.9.9"

	for text, want := range map[string]int{
		"N2-ring":   1,
		"10.0.0.2":  1,
		"10.0.0.22": -1, // corosync does not use it yet
		"n3":        2,  // a name takes precedence
		"10.0.9.9":  -1, // ambiguous
		"":          -1,
	} {
		if got := v.FindNode(text); got != want {
			t.Errorf("%q: got index %d, want %d", text, got, want)
		}
	}
}
