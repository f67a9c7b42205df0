package quorumcheck_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/quorum"
)

func TestObserveSortsTheNodes(t *testing.T) {
	for _, c := range []struct{ name, layout, running, unread, unheard, quorate string }{
		{"all have reported", "n1 n2 n3", "n1 n2 n3", "", "", "[[n1 n2 n3]]"},
		{"the partition with quorum comes first", "n1 | n2 n3", "n2 n3 n1", "", "", "[[n2 n3]]"},
		{"a stopped node was read", "n1 n2 | stopped n3", "n1 n2", "", "", "[[n1 n2]]"},
		{"a missing node was not", "n1 n2", "n1 n2", "n3", "n3", "[[n1 n2]]"},
		{"nor was a silent one", "n1 n2 | silent n3", "n1 n2", "n3", "n3", "[[n1 n2]]"},
		{"a member is running although it has not reported", "n1 n2 (n3)", "n1 n2 n3", "", "n3", "[[n1 n2 n3]]"},
		{"unless it is known to have stopped", "n1 (n2) (n3) | stopped n2 n3", "n1", "", "", "[]"},
		{"an outdated membership has no quorum", "n1 (n2) (n3) | n2 n3", "n2 n3 n1", "", "", "[[n2 n3]]"},
		{"an unlisted member is named by its id", "n1 n2 n3 (n4)", "n1 n2 n3 node 4", "", "node 4", "[[n1 n2 n3 node 4]]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := observe(t, "1 1 1", c.layout)
			got := []string{
				strings.Join(cluster.Running(), " "), strings.Join(cluster.Unread(), " "), strings.Join(cluster.Unheard(), " "),
				fmt.Sprint(cluster.QuoratePartitions()),
			}
			if want := []string{c.running, c.unread, c.unheard, c.quorate}; !slices.Equal(got, want) {
				t.Errorf("running, unread, unheard and quorate are %q, want %q", got, want)
			}
		})
	}
}

// loadedKeys returns the cmap of a corosync that has loaded a nodelist with these votes.
func loadedKeys(version, votes string) quorum.Cmap {
	keys := quorum.Cmap{"totem.config_version": {Text: version}, "quorum.provider": {Text: "corosync_votequorum"}}
	for i, v := range strings.Fields(votes) {
		prefix := fmt.Sprintf("nodelist.node.%d.", i)
		keys[prefix+"ring0_addr"] = quorum.Value{Text: fmt.Sprint("n", i+1)}
		keys[prefix+"nodeid"] = quorum.Value{Text: fmt.Sprint(i + 1)}
		keys[prefix+"quorum_votes"] = quorum.Value{Text: v}
	}
	return keys
}

func TestAReloadReadsTheFileOnDisk(t *testing.T) {
	conf := parse(t, confText("1 1 1"))
	nodes := nodesOf(conf, "n1 n2 | stopped n3")
	for i := range 2 {
		nodes[i].Runtime.Cmap = loadedKeys("1", "1 1 1")
		nodes[i].Conf, nodes[i].ConfHash = parse(t, confText("1 1 1 1")), "edited"
	}

	cluster := quorumcheck.Observe(conf, nodes)
	if got := outcome(cluster, cluster.After(planOf(), reload("n1"))); got != "n1 n2" {
		t.Errorf("got %q, want a loss of quorum", got)
	}
}

// Canceling the wait for all returns a node to the file that corosync has loaded.
func TestTheLoadedFileComesFromCmap(t *testing.T) {
	conf := parse(t, confText("1 1 1 with wait_for_all: 1"))
	for name, c := range map[string]struct {
		cmap quorum.Cmap
		want int
	}{
		"cmap has the nodelist":       {loadedKeys("1", "3 1 1"), 3},
		"cmap has only other keys":    {quorum.Cmap{"totem.config_version": {Text: "1"}}, 1},
		"only the votes were queried": {nil, 1},
	} {
		nodes := nodesOf(conf, "n1")
		nodes[0].Runtime.Cmap = c.cmap
		if got := quorumcheck.Observe(conf, nodes).State.CancelWait(1).VotesOf(1); got != c.want {
			t.Errorf("%s: n1 returns to %d votes, want %d", name, got, c.want)
		}
	}
}

func TestUnmodelledSettingsAreNamedWhereverTheyAre(t *testing.T) {
	const plain, odd = "1 1", "1 1 with allow_downscale: 1"
	for _, c := range []struct{ name, conf, onNode, planned, want string }{
		{"nowhere", plain, plain, plain, ""},
		{"in the cluster's file", odd, plain, plain, "quorum.allow_downscale"},
		{"on a node", plain, odd, plain, "quorum.allow_downscale"},
		{"in the plan", plain, plain, odd, "quorum.allow_downscale"},
		{"everywhere", odd, odd, odd, "quorum.allow_downscale"},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := parse(t, confText(c.conf))
			nodes := nodesOf(conf, "n1 n2")
			nodes[1].Conf, nodes[1].ConfHash = parse(t, confText(c.onNode)), "on the node"

			cluster := quorumcheck.Observe(conf, nodes)
			cluster.CheckPlan(planOf(step("put", put("n1", c.planned))))
			if got := strings.Join(cluster.Unmodelled(), " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNodesWithoutIDsAreToldApart(t *testing.T) {
	text := confText("1 1 1 1")
	nodes := nodesOf(parse(t, text), "n1 | stopped n2 n3")
	for i := range nodes {
		nodes[i].ID = 0
	}
	withoutIDs := regexp.MustCompile(`nodeid: \d+\n`).ReplaceAllString(text, "")
	cluster := quorumcheck.Observe(parse(t, withoutIDs), append(nodes, quorumcheck.Node{Name: "stranger", IsStopped: true}))

	if ids := cluster.IDsOf([]string{"n1", "stranger"}); !slices.Equal(ids, []node.ID{1}) {
		t.Errorf("got ids %v, want only the one that n1 has reported", ids)
	}
	if unread := cluster.Unread(); !slices.Equal(unread, []string{"n4"}) {
		t.Errorf("%v are unread, want n4", unread)
	}
	if got := outcome(cluster, cluster.After(planOf(), start("n2 n3"))); got != "n1 n3 n2 with quorum" {
		t.Errorf("got %q, want three members with quorum", got)
	}
}

func TestAnActCanNameANewNode(t *testing.T) {
	waits := node.Act{Postcondition: &node.Postcondition{Members: []node.Member{{Name: "n1", ID: 1}, {Name: "new", ID: 3}}}}
	played := acts{waits, put("new", "1 1 1"), start("new")}

	cluster := observe(t, "1 1", "n1 n2")
	if got := outcome(cluster, cluster.After(planFor(played), played...)); got != "n1 n2 new with quorum" {
		t.Errorf("got %q, want the new node among the members", got)
	}
}

// After a merge, a member can expect fewer votes than the rest of its partition.
func TestAMemberThatHasNotReportedMayHaveQuorum(t *testing.T) {
	for layout, want := range map[string]string{"n1 | n2 (n3) | stopped n4 n5": "n1 beside n2 n3 if running", "n1 | n2 n3 | stopped n4 n5": ""} {
		conf := parse(t, confText("1 1 1 1 1"))
		nodes := nodesOf(conf, layout)
		status := &nodes[0].Runtime.Quorum
		status.Expected, status.Highest, status.Quorum = 3, 3, 2

		found := quorumcheck.Observe(conf, nodes).Check(planOf(), expect("n1", 1))
		if got := describe(found.Of(quorumcheck.SecondQuorum)); got != want {
			t.Errorf("%s: got %q, want %q", layout, got, want)
		}
	}
}

func TestWhoCouldHaveQuorum(t *testing.T) {
	for _, c := range []struct {
		name, conf, names string
		withDevice, want  bool
	}{
		{"a majority", "1 1 1", "n2 n3", false, true},
		{"no minority", "1 1 1", "n3", false, false},
		{"one node with two_node", "1 1 with " + twoNode, "n2", false, true},
		{"half of the nodes with the device", "1 1 with " + ffsplit, "n2", true, true},
		{"but not without it", "1 1 with " + ffsplit, "n2", false, false},
	} {
		if got := observe(t, c.conf, "n1").CouldHaveQuorum(strings.Fields(c.names), c.withDevice); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestWhoHasQuorumAlone(t *testing.T) {
	for conf, want := range map[string]bool{"1 1": false, "2 1": true, "1": false, "1 1 with " + twoNode: false, "1 1 with " + neverWait: true} {
		if got := quorumcheck.HasQuorumAlone(observe(t, conf, "stopped n1").State, 1); got != want {
			t.Errorf("%s: got %t, want %t", conf, got, want)
		}
	}
	if quorumcheck.HasQuorumAlone(votequorum.State{}, 1) {
		t.Error("a node without a file has quorum")
	}
}

func TestNodeOfReadsTheFacts(t *testing.T) {
	runtime := &node.Runtime{}
	ofPackage := &node.Runtime{Cmap: quorum.Cmap{"nodelist.node.0.ring0_addr": {Text: "127.0.0.1"}}}
	running := func(unit string) map[string]node.Unit { return map[string]node.Unit{unit: {Active: "active"}} }

	text := confText("1 1")
	conf := node.ConfFile{FileState: node.FileState{Exists: true, Hash: "hash"}, Bytes: []byte(text), File: parse(t, text)}
	invalid := conf
	invalid.Err = errors.New("invalid")

	for _, c := range []struct {
		name  string
		facts node.Facts
		want  quorumcheck.Node
	}{
		{"nothing runs", node.Facts{}, quorumcheck.Node{IsStopped: true}},
		{"corosync answers", node.Facts{Runtime: runtime}, quorumcheck.Node{Runtime: runtime}},
		{"only its unit shows it", node.Facts{Units: running("corosync")}, quorumcheck.Node{}},
		{"it runs outside systemd", node.Facts{IsUnmanaged: true}, quorumcheck.Node{}},
		{"it runs with the package's file", node.Facts{Runtime: ofPackage}, quorumcheck.Node{IsStopped: true}},
		{"the device runs", node.Facts{Units: running("corosync-qdevice")}, quorumcheck.Node{IsStopped: true, RunsDevice: true}},
		{"the node has a file", node.Facts{Conf: conf}, quorumcheck.Node{IsStopped: true, Conf: conf.File, ConfHash: "hash"}},
		{"its file is invalid", node.Facts{Conf: invalid}, quorumcheck.Node{IsStopped: true}},
	} {
		c.want.Name = "n1"
		if got := quorumcheck.NodeOf("n1", &c.facts); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
