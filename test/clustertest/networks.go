package clustertest

import (
	"fmt"
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/test/nodetest"
)

// NetworkAnswer returns what script/network.sh prints on a node.
func NetworkAnswer(parts ...string) []byte {
	out := nodetest.EmptySections(nodetest.NetworkSections)
	for i := 0; i < len(parts); i += 2 {
		out += fmt.Sprintf("%s 0 %d\n%s\n", parts[i], len(parts[i+1]), parts[i+1])
	}
	return []byte(out + "end 0 0\n\n")
}

// Device is an interface as `ip -j -d addr` prints it.
func Device(name, kind, master, address string) string {
	return fmt.Sprintf(`{"ifname":%q,"flags":["UP","LOWER_UP"],"mtu":1500,"master":%q,`+
		`"linkinfo":{"info_kind":%q},"addr_info":[{"local":%q,"prefixlen":24,"scope":"global"}]}`,
		name, master, kind, address)
}

const TwoCards = "auto eno1\niface eno1 inet static\n\taddress 10.0.0.1/24\n\nauto eno2\niface eno2 inet static\n\taddress 10.0.7.1/24\n"

// FirstNetwork returns the network of n1, whose second card corosync does not use. more are other
// parts of the node's answer.
func FirstNetwork(t *testing.T, more ...string) []network.Host {
	t.Helper()
	n, err := network.Parse(NetworkAnswer(append([]string{"version", "ifupdown2:3.0.0", "main", TwoCards,
		"kernel", "[" + Device("eno1", "", "", "10.0.0.1") + "," + Device("eno2", "", "", "10.0.7.1") + "]"}, more...)...))
	if err != nil {
		t.Fatal(err)
	}
	n.Node = "n1"
	return []network.Host{n}
}
