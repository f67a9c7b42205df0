package network_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
)

func TestPacemakerStopsWhereTheOnlyLinkIsChanged(t *testing.T) {
	under := network.Change{Name: "vmbr0", Take: "eno1"}
	beside := network.Change{Name: "eno2", Network: netip.MustParsePrefix("10.0.7.0/24")}
	tests := []struct {
		name   string
		links  func(*corosyncconf.File) error
		change network.Change
		want   string
	}{
		{"the only link", clustertest.OneLink, under, "stop[n1] try[n1] start[n1] stop[n2] try[n2] start[n2] stop[n3] try[n3] start[n3]"},
		{"one of two links", nil, under, "try[n1] try[n2] try[n3]"},
		{"no link", clustertest.OneLink, beside, "try[n1 n2 n3]"},
	}
	for _, tt := range tests {
		v := clustertest.Running(t, 3, 3, tt.links).View(t)
		for _, n := range v.Nodes {
			n.Facts.Units["pacemaker"], n.Facts.Fencing = node.Unit{Loaded: true, Active: "active"}, node.FencingOn
		}
		tt.change.Action, tt.change.Confirm = network.AddInterface, 30*time.Second
		p, err := network.PlanChange(tt.change, v, networksOf(plainNetwork))
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		var got []string
		for _, s := range p.Steps {
			if o := s.Do.Ops[0]; o.Unit == "pacemaker" || o.Kind == op.KindTryNetwork {
				got = append(got, fmt.Sprint(o.Kind, s.Do.Nodes))
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
		}
	}
}
