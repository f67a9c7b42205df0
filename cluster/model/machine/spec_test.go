package machine_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

func TestParseNodeReadsEveryKey(t *testing.T) {
	n, ps := machine.ParseNode("n1,ssh=admin@h:2222,link0=10.0.0.1,ring1_addr=fd00::1,id=7,votes=0")
	if len(ps) > 0 {
		t.Fatal(ps)
	}
	zero := 0
	want := machine.NodeSpec{Name: "n1", SSH: "admin@h:2222", Links: map[int]string{0: "10.0.0.1", 1: "fd00::1"}, ID: 7, Votes: &zero}
	if diff := cmp.Diff(want, n); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestParseNodesRefuses(t *testing.T) {
	tests := []struct {
		name string
		args string
		code problem.Code
		want string
	}{
		{"an unknown key", "n1,color=red", problem.CodeBadNodeSpec,
			`n1: unknown key "color"; Valid keys are ssh, name, id, votes, and link0 to link7 (or ring0_addr to ring7_addr).`},
		{"a key without value", "n1,id", problem.CodeBadNodeSpec,
			`n1: invalid node option "id"; Use the form key=value, for example link0=10.0.0.1.`},
		{"the same name twice", "n1 n1", problem.CodeDuplicate,
			"n1: the node is specified more than once; Specify each node only once."},
		{"the same name in another case", "n1 N1", problem.CodeDuplicate,
			"N1: the node is specified more than once; Specify each node only once."},
		{"the same id twice", "n1,id=2 n2,id=2", problem.CodeDuplicate,
			"n2: node id 2 is already used by n1; Use a unique id for each node, or omit the ids."},
		{"the same address twice", "n1,link0=fd00::1 n2,link0=fd00:0::1", problem.CodeDuplicate,
			"n2: address fd00:0::1 on link 0 is already used for link 0 of n1; Use a unique address for each node and link."},
		{"a link number over 7", "n1,link8=10.0.0.1", problem.CodeBadLink,
			"n1: the link number must be between 0 and 7; Use link0 to link7."},
		{"a link twice", "n1,link0=10.0.0.1,ring0_addr=10.0.0.2", problem.CodeDuplicate,
			"n1: link 0 is specified more than once; Specify only one address per link."},
		{"id 0", "n1,id=0", problem.CodeBadID,
			`n1: invalid node id "0": must be a number from 1 to 65535; ` +
				"Specify a valid id, or omit it to have one assigned automatically."},
		{"an id too high", "n1,id=65536", problem.CodeBadID,
			`n1: invalid node id "65536": must be a number from 1 to 65535; ` +
				"Specify a valid id, or omit it to have one assigned automatically."},
		{"negative votes", "n1,votes=-1", problem.CodeBadVotes,
			`n1: invalid number of votes "-1": must be a non-negative integer; ` +
				"Specify a valid number of votes, or omit it to use the default of 1."},
		{"a name no machine has", "n_1", problem.CodeBadName,
			"invalid node name \"n_1\"; Use the machine's host name, as shown by `uname -n`."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, ps := machine.ParseNodes(strings.Fields(tt.args))
			if len(ps) != 1 || ps[0].Code != tt.code || ps[0].String() != tt.want {
				t.Fatalf("got:\n%v\nwant %s:\n%s", ps, tt.code, tt.want)
			}
			if !ps.Has(problem.Usage) {
				t.Error("it is not a matter of usage")
			}
		})
	}
}

func TestParseLinksNumbersThemInOrder(t *testing.T) {
	links, ps := machine.ParseLinks([]string{"10.0.0.9/24", "3=10.0.3.0/24", "10.0.4.0/24"})
	if len(ps) > 0 {
		t.Fatal(ps)
	}
	var got []string
	for _, l := range links {
		got = append(got, string(rune('0'+l.Number))+"="+l.Network.String())
	}
	if diff := cmp.Diff([]string{"0=10.0.0.0/24", "3=10.0.3.0/24", "4=10.0.4.0/24"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestParseLinksRefuses(t *testing.T) {
	tests := []struct{ name, args, want string }{
		{"a list", "eth0,eth1",
			"--link eth0,eth1: expected a single network or interface; Use a separate --link option for each link."},
		{"no network", "10.0.0.1",
			`--link 10.0.0.1: "10.0.0.1" is not a valid network in CIDR notation; Did you mean 10.0.0.1/24?`},
		{"a number over 7", "8=10.0.0.0/24",
			"--link 8=10.0.0.0/24: the link number must be between 0 and 7; Use the form N=CIDR or N=INTERFACE, for example 1=10.0.1.0/24."},
		{"no number", "x=10.0.0.0/24",
			"--link x=10.0.0.0/24: the link number must be between 0 and 7; Use the form N=CIDR or N=INTERFACE, for example 1=10.0.1.0/24."},
		{"one link twice", "1=10.0.0.0/24 1=10.0.1.0/24",
			"--link 1=10.0.1.0/24: link 1 is specified more than once; Specify only one network per link."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, ps := machine.ParseLinks(strings.Fields(tt.args)); ps.Error() != tt.want {
				t.Errorf("got %v, want %s", ps, tt.want)
			}
		})
	}
}

func TestCheckRefuses(t *testing.T) {
	tests := []struct {
		name string
		edit func(*planner.CreateSpec)
		want string
	}{
		{"a name that is no file name", func(s *planner.CreateSpec) { s.Name = "a/b" },
			`invalid cluster name "a/b"; Use up to 63 letters, digits, '-', '_' and '.', starting with a letter or digit.`},
		{"an unknown transport", func(s *planner.CreateSpec) { s.Transport = "tcp" },
			`invalid value "tcp" for --transport; Use knet, udpu or udp.`},
		{"a cipher without a hash", func(s *planner.CreateSpec) { s.CryptoHash = "none" },
			"--crypto-hash none cannot be used with encryption; Choose a hash such as sha256, or use --crypto-cipher none to disable " +
				"encryption."},
		{"a token below corosync's limit", func(s *planner.CreateSpec) { s.Token = 20 },
			"--token 20 is too short; Use at least 30 ms (the default is 3000 ms since corosync 3.1, and 1000 ms in earlier versions)."},
		{"two_node for three nodes", func(s *planner.CreateSpec) { s.TwoNode = "yes" },
			"--two-node yes requires exactly 2 nodes, but the cluster would have 3 nodes; Use --two-node auto instead."},
		{"an unknown rrp_mode", func(s *planner.CreateSpec) { s.RRPMode = "rr" },
			`invalid value "rr" for --rrp-mode; Use passive, active or none.`},
		{"a priority out of range", func(s *planner.CreateSpec) { s.Priorities = map[int]int{0: 256} },
			"link 0: priority 256 is out of range; Use a priority from 0 to 255 (the link with the highest priority is preferred)."},
		{"no vote at all", func(s *planner.CreateSpec) {
			s.Nodes, _ = machine.ParseNodes([]string{"n1,votes=0", "n2,votes=0"})
		}, "no node has a vote, so the cluster could never be quorate; Give at least one node a vote."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := clustertest.Request("n1", "n2", "n3")
			tt.edit(&s)
			if ps := s.Check(); len(ps) != 1 || ps.Error() != tt.want {
				t.Errorf("got %v, want %s", ps, tt.want)
			}
		})
	}
}
