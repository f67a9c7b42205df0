package corosyncconf_test

import (
	"net/netip"
	"testing"

	"clusterctl/corosyncconf"
)

func TestTheMulticastGroupIsCorosyncs(t *testing.T) {
	tests := []struct{ conf, addr, want string }{
		{"totem {\n cluster_name: debian\n transport: udp\n}\n", "10.0.0.1", "239.192.24.204"},
		{"totem {\n cluster_name: prod\n transport: udp\n}\n", "10.0.0.1", "239.192.6.144"},
		{"totem {\n cluster_name: prod\n transport: udp\n}\n", "fd00::1", "ff15::68a"},
		{"totem {\n cluster_name: prod\n transport: udp\n interface {\n linknumber: 0\n mcastaddr: 239.1.2.3\n}\n}\n", "10.0.0.1", "239.1.2.3"},
	}
	for _, tt := range tests {
		conf, err := corosyncconf.Parse("", []byte(tt.conf))
		if err != nil {
			t.Fatal(err)
		}
		if got := conf.Config().MulticastGroup(0, netip.MustParseAddr(tt.addr)); got.String() != tt.want {
			t.Errorf("%q: %s, want %s", tt.conf, got, tt.want)
		}
	}
}
