package doctor_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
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
		{"missing from an allowlist on both links", "n1", "-P INPUT DROP\n-A INPUT -s 10.0.0.2/32 -j ACCEPT", stopN3, []string{"INPUT", "INPUT"}},
		{"no flow can begin", "n3", stateful("INPUT") + stateful("OUTPUT"), stopN3, []string{"INPUT", "OUTPUT"}},
		{"knet's packets pass as replies", "n3", stateful("INPUT"), stopN3, nil},
		{"a peer begins the flow", "n3", stateful("OUTPUT"), stopN3, nil},
		{"only strangers are blocked", "n3", "-A INPUT ! -s 10.0.0.0/16 -j DROP", stopN3, nil},
		{"connected", "n3", incoming, nil, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			causes := clustertest.Diagnose(fault{plant: tt.plant, facts: map[string]func(*node.Facts){
				tt.node: func(f *node.Facts) { f.Symptoms.Filter = node.ParseFilter(tt.rules) },
			}}.patient(t))

			var chains []string
			for _, c := range causes {
				for _, command := range howto.Of(c.Steps.UsualWay()...).Commands() {
					if _, rest, ok := strings.Cut(command.String(), tt.node+" iptables -I "); ok && c.Code == problem.CodeFirewall {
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

func TestDoctorJudgesTheFirewallsOfAllNodesTogether(t *testing.T) {
	const (
		allowlist  = "-P INPUT DROP\n-A INPUT -s 10.0.0.1/32 -j ACCEPT\n-A INPUT -s 10.0.0.2/32 -j ACCEPT\n-A INPUT ! -i eth0 -j ACCEPT"
		repliesOut = "-P OUTPUT DROP\n-A OUTPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT"
		sctp       = "interface {\nlinknumber: 0\nknet_transport: sctp\n}\n"
	)
	for _, tt := range []struct{ name, totem, rules, want string }{
		{"an allowlist stays closed to others", "", allowlist, "n1 iptables -I INPUT -s 10.0.0.3 -p udp"},
		{"no node may send first", "", repliesOut, "n3 iptables -I OUTPUT -p udp"},
		{"every node may send first", "", strings.ReplaceAll(repliesOut, "OUTPUT", "INPUT"), ""},
		{"the link does not use UDP", sctp, "-A INPUT -p udp --dport 5405 -j DROP", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			change := func(f *node.Facts) { f.Symptoms.Filter = node.ParseFilter(tt.rules) }
			v := fault{plant: stopN3, facts: map[string]func(*node.Facts){"n1": change, "n2": change, "n3": change}}.patient(t)
			var edited node.Facts
			clustertest.Carrying(string(v.Conf.Bytes()) + "totem {\n" + tt.totem + "}\n")(&edited)
			v.Conf = edited.Conf.File

			var commands []string
			for _, c := range clustertest.Diagnose(v) {
				for _, command := range c.Steps.Commands() {
					if c.Code == problem.CodeFirewall {
						commands = append(commands, command.String())
					}
				}
			}
			if got := strings.Join(commands, "\n"); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("want %q, got:\n%s", tt.want, got)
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
		causes := clustertest.Diagnose(fault{plant: stopN3, facts: map[string]func(*node.Facts){"n3": logged(tt.log...)}}.patient(t))
		if causes[0].Steps.Commands()[0].String() != tt.first.String() {
			t.Errorf("%q:\n%s", tt.log, clustertest.Describe(causes))
		}
	}
}
