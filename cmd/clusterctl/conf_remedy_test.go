package main

import (
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestTheRemedyForAValueFitsItsFault(t *testing.T) {
	for _, tt := range []struct{ path, value, want string }{
		{"totem.token", "5s", "5000"},
		{"totem.token", "soon", "--force"},
		{"totem.netmtu", "5s", "--force"},
		{"totem.interface[200].knet_ping_interval", "5s", "--force"},
		{"totem.tokn", "5s", ""}, // the message has the hint
	} {
		path, err := corosyncconf.ParsePath(tt.path)
		if err != nil {
			t.Fatal(err)
		}
		got := remedyForValue(path, tt.value, corosyncconf.V31, path.Check(tt.value, corosyncconf.V31)).String()
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s %s: got %q, want %q in it", tt.path, tt.value, got, tt.want)
		}
	}
}
