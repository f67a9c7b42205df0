package network_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/network"
	"clusterctl/test/clustertest"
)

func TestNetworksAreCheckedTogether(t *testing.T) {
	file := "auto vmbr0\niface vmbr0 inet static\n\taddress 10.0.0.1/24\n\tbridge-ports eno1 eno9\n\nauto vmbr1\niface vmbr1 inet static\n\taddress 10.10.10.1/24\n\tbridge-ports none\n"
	tests := map[string]struct {
		nodes [][]byte
		want  []string
	}{
		"one network, and one behind each node": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown2:3.0.0", "manager", "", "kernel", "["+clustertest.Device("vmbr0", "bridge", "", "10.0.0.1")+","+clustertest.Device("eno1", "", "vmbr0", "")+","+clustertest.Device("vmbr1", "bridge", "", "10.10.10.1")+"]"),
			clustertest.NetworkAnswer("version", "ifupdown2:3.0.0", "manager", "", "kernel", "["+clustertest.Device("vmbr0", "bridge", "", "10.0.0.2")+","+clustertest.Device("eno1", "", "vmbr0", "")+","+clustertest.Device("vmbr1", "bridge", "", "10.10.10.1")+"]"),
		}, nil},
		"an address that two nodes have": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown", "manager", "", "kernel", "["+clustertest.Device("eno1", "", "", "10.0.0.1")+"]"),
			clustertest.NetworkAnswer("version", "ifupdown", "manager", "", "kernel", "["+clustertest.Device("eno1", "", "", "10.0.0.1")+"]"),
		}, []string{"n2 address-twice"}},
		"a port and an address that are not there": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown2:3.0.0", "manager", "", "main", file, "pending", "", "kernel", "["+clustertest.Device("vmbr0", "bridge", "", "10.0.0.1")+","+clustertest.Device("eno1", "", "vmbr0", "")+"]"),
		}, []string{"n1 pending", "n1 port-missing", "n1 not-active"}},
		"MTUs that differ in a network": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown", "kernel", "["+clustertest.Device("eno1", "", "", "10.0.7.1")+"]"),
			clustertest.NetworkAnswer("version", "ifupdown", "kernel", "["+strings.Replace(clustertest.Device("eno1", "", "", "10.0.7.2"), "1500", "9000", 1)+"]"),
		}, []string{"n2 mtu"}},
		"a bond and guests under corosync": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown", "kernel", "[]", "devices", "vmbr0 1500 - bond0 tap100i0\nbond0 1500 balance-rr eno1 eno2\n", "addrs", "2: vmbr0    inet 10.0.0.1/24 scope global vmbr0\n"),
		}, []string{"n1 bond-mode", "n1 shared-interface"}},
		"programs that are not supported": {[][]byte{
			clustertest.NetworkAnswer("version", "ifupdown", "manager", "netplan", "kernel", "[]"),
			clustertest.NetworkAnswer("version", "", "manager", "", "kernel", "[]"),
		}, []string{"n1 unsupported", "n2 unsupported"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var all []network.Host
			for i, answer := range tt.nodes {
				n, err := network.Parse(answer)
				if err != nil {
					t.Fatal(err)
				}
				n.Node = fmt.Sprintf("n%d", i+1)
				all = append(all, n)
			}
			var got []string
			for _, f := range network.Check(clustertest.Running(t, 2, 2, nil).View(t), all) {
				got = append(got, f.Node+" "+string(f.Code))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}
