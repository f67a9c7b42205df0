package simtest

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
)

func TestPmxcfsUnderAnotherHostNameIsAnError(t *testing.T) {
	for name, tt := range map[string]struct {
		hostname, pmxcfs      string
		isError, offersRename bool
	}{
		"pmxcfs still has the old name":   {"pve3", "n3", false, true},
		"pmxcfs has restarted":            {"pve3", "pve3", true, true},
		"the host name was changed back":  {"n3", "pve3", true, false},
		"the name is that of a neighbour": {"n2", "n2", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
			f := v.Nodes[2].Facts
			f.Hostname, f.PVE.Nodename = tt.hostname, tt.pmxcfs

			causes := cluster.Diagnose(v)
			if len(causes) != 1 || causes[0].Code != cluster.CodeHostname || causes[0].Node != "n3" {
				t.Fatalf("got\n%s", clustertest.Describe(causes))
			}
			c := causes[0]
			if (c.Severity == cluster.Error) != tt.isError || strings.Contains(c.Remedy, "rename n3") != tt.offersRename {
				t.Errorf("got\n%s", clustertest.Describe(causes))
			}
		})
	}
}
