package metrics_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/metrics"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// twoOfThree is a cluster with a quorum device whose third node is down.
func twoOfThree() metrics.Reading {
	member := func(name string, id uint32) status.Node {
		return status.Node{
			Name: name, ID: id, Member: true, Reachable: true, Corosync: "active", Version: "3.1.7",
			ConfigVersionFile: 8, ConfigVersionRunning: 7, ConfigSHA256: "ab", Links: []status.Link{{}},
		}
	}
	return metrics.Reading{
		At: time.Unix(1800000000, 0),
		Status: &status.Status{
			Cluster: status.Cluster{Name: "prod"},
			Quorum: status.Quorum{
				Quorate: true, Nodes: 2, ExpectedVotes: 5, TotalVotes: 4, Quorum: 3, Survives: 1,
				Device: &status.DeviceSummary{Votes: 2, State: status.DevicePartial},
			},
			Nodes:      []status.Node{member("n1", 1), member("n2", 2), {Name: "n3", ID: 3, Corosync: "unknown", Links: []status.Link{{}}}},
			Partitions: [][]string{{"n1", "n2"}},
			Problems:   slices.Repeat(problem.Problems{problem.Problem{Code: "link-down"}.AsNote(problem.Harmless("a test"))}, 2),
		},
		Links: []status.LinkInfo{{Number: 1, Nodes: []status.LinkNode{
			{Name: "n1", Peers: map[string]status.LinkPeer{
				"n2": {State: "connected", Latency: 0.212, MTU: 1397, Failures: new(0)},
				"n3": {State: "disconnected", Latency: 0.3, Failures: new(4)},
			}},
			{Name: "n2"},
			{Name: "n3", Peers: map[string]status.LinkPeer{"n1": {State: "unknown"}}},
		}}},
		Operations: []*operation.Operation{{State: operation.StateInterrupted}},
	}
}

func TestText(t *testing.T) {
	tests := map[string]struct {
		edit       func(*status.Status)
		has, lacks []string // lines that are there once; text that is nowhere
	}{
		"every figure has a series": {
			has: []string{
				`clusterctl_up{cluster="prod"} 1`,
				`clusterctl_healthy{cluster="prod"} 0`,
				`clusterctl_status_timestamp_seconds{cluster="prod"} 1800000000`,
				`clusterctl_quorate{cluster="prod"} 1`,
				`clusterctl_votes_spare{cluster="prod"} 1`,
				`clusterctl_members{cluster="prod"} 2`,
				`clusterctl_nodes{cluster="prod"} 3`,
				`clusterctl_qdevice_voting{cluster="prod"} 0`,
				`clusterctl_node_member{cluster="prod",node="n3"} 0`,
				`clusterctl_node_config_version_file{cluster="prod",node="n1"} 8`,
				`clusterctl_node_config_version_running{cluster="prod",node="n1"} 7`,
				`clusterctl_link_latency_seconds{cluster="prod",link="1",node="n1",peer="n2"} 0.000212`,
				`clusterctl_link_connected{cluster="prod",link="1",node="n1",peer="n3"} 0`,
				`# TYPE clusterctl_link_failures_total counter`,
				`clusterctl_link_failures_total{cluster="prod",link="1",node="n1",peer="n2"} 0`,
				`clusterctl_link_failures_total{cluster="prod",link="1",node="n1",peer="n3"} 4`,
				`clusterctl_open_operations{cluster="prod",state="interrupted"} 1`,
				`clusterctl_problems{cluster="prod",code="link-down",severity="warning"} 2`,
			},
		},
		"what a node did not report has none": {
			lacks: []string{`running{cluster="prod",node="n3"}`, `file{cluster="prod",node="n3"}`, `node="n3",peer=`, "0.0003"},
		},
		"quorum that is not known is not reported as lost": {
			edit:  func(s *status.Status) { s.Quorum = status.Quorum{Unknown: true} },
			lacks: []string{"clusterctl_quorate", "clusterctl_votes_spare", `member{cluster="prod",node="n3"}`},
		},
		"a name stays a label": {
			edit: func(s *status.Status) { s.Cluster.Name = "a\"} 1\n\\b\x1b\xff" },
			has:  []string{`clusterctl_up{cluster="a\"} 1\n\\b?` + "\uFFFD" + `"} 1`},
		},
		"a name that the nodelist has twice gives one series": {
			edit: func(s *status.Status) { s.Nodes[1].Name = "n1" },
			has:  []string{`clusterctl_node_reachable{cluster="prod",node="n1"} 1`},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			r := twoOfThree()
			if tt.edit != nil {
				tt.edit(r.Status)
			}
			text := metrics.Text(r)
			for _, line := range tt.has {
				if n := strings.Count(text, "\n"+line+"\n"); n != 1 {
					t.Errorf("%d times: %s", n, line)
				}
			}
			for _, part := range tt.lacks {
				if strings.Contains(text, part) {
					t.Errorf("it has %s", part)
				}
			}
			if t.Failed() {
				t.Log(text)
			}
		})
	}
}
