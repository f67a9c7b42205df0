package simtest

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
)

func stopN3(w *clustertest.World) { w.Machine("n3").Stop("corosync") }

func TestDoctorOpensEachChainThatKeepsANodeOut(t *testing.T) {
	const (
		incoming = "-A INPUT ! -s 10.0.0.3/32 -p udp --dport 5405 -j DROP\n"
		outgoing = "-A OUTPUT ! -d 10.0.0.3/32 -p udp --dport 5405 -j DROP\n"
	)
	stateful := func(chain string) string {
		return "-P " + chain + " DROP\n-A " + chain + " -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT\n"
	}
	for _, tt := range []struct {
		name, node, rules string
		plant             func(*clustertest.World)
		chains            []string
	}{
		{"stopped", "n3", incoming + outgoing, stopN3, []string{"INPUT", "OUTPUT"}},
		{"running", "n3", incoming + outgoing, func(w *clustertest.World) { w.Machine("n3").Side(1) }, []string{"INPUT", "OUTPUT"}},
		{"only outgoing", "n3", outgoing, stopN3, []string{"OUTPUT"}},
		{"on a member", "n1", "-A OUTPUT -d 10.0.0.3/32 -o eth0 -j DROP", stopN3, []string{"OUTPUT"}},
		{"missing from an allowlist", "n1", "-P INPUT DROP\n-A INPUT -s 10.0.0.2/32 -j ACCEPT", stopN3, []string{"INPUT"}},
		{"no flow can begin", "n3", stateful("INPUT") + stateful("OUTPUT"), stopN3, []string{"INPUT", "OUTPUT"}},
		{"knet's packets pass as replies", "n3", stateful("INPUT"), stopN3, nil},
		{"only strangers are blocked", "n3", "-A INPUT ! -s 10.0.0.0/16 -j DROP", stopN3, nil},
		{"connected", "n3", incoming, nil, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			causes := cluster.Diagnose(fault{plant: tt.plant, facts: map[string]func(*cluster.Facts){
				tt.node: func(f *cluster.Facts) { f.Signs.Filter = node.ParseFilter(tt.rules) },
			}}.patient(t))

			var chains []string
			for _, c := range causes {
				for _, command := range howto.Of(c.Steps.UsualWay()...).Commands() {
					if _, rest, ok := strings.Cut(command.String(), tt.node+" iptables -I "); ok && c.Code == cluster.CodeFirewall {
						chains = append(chains, strings.Fields(rest)[0])
					}
				}
			}
			if !slices.Equal(chains, tt.chains) {
				t.Errorf("opens %v, want %v:\n%s", chains, tt.chains, clustertest.Describe(causes))
			}
		})
	}
}

func TestDoctorSuggestsANetworkTestAfterAFailedJoin(t *testing.T) {
	const starting, alone, joined = "Starting corosync.service", "[QUORUM] Members[1]: 3", "[QUORUM] Members[3]: 1 2 3"
	for _, tt := range []struct {
		log   []string
		first howto.Command
	}{
		{[]string{starting, alone}, howto.Tool("check")},
		{[]string{starting, alone, joined, alone}, howto.Tool("start", "n3")},
		{[]string{alone}, howto.Tool("start", "n3")},
		{[]string{starting}, howto.Tool("start", "n3")},
	} {
		causes := cluster.Diagnose(fault{plant: stopN3, facts: map[string]func(*cluster.Facts){"n3": logged(tt.log...)}}.patient(t))
		if causes[0].Steps.Commands()[0].String() != tt.first.String() {
			t.Errorf("%q:\n%s", tt.log, clustertest.Describe(causes))
		}
	}
}
