package quorumcheck_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

const (
	twoNode   = "two_node: 1"
	neverWait = "two_node: 1, wait_for_all: 0"
	ffsplit   = "device {, model: net, votes: 1, net {, algorithm: ffsplit, }, }"
)

// confText returns a corosync.conf for a description such as "1 1 - with two_node: 1". The numbers are the votes of n1, n2
// and so on, and a node with - is not listed.
func confText(description string) string {
	votes, settings, _ := strings.Cut(description, " with ")
	var text strings.Builder
	text.WriteString("totem {\nversion: 2\n}\nnodelist {\n")
	for i, v := range strings.Fields(votes) {
		if v != "-" {
			fmt.Fprintf(&text, "node {\nname: n%[1]d\nring0_addr: n%[1]d\nnodeid: %[1]d\nquorum_votes: %s\n}\n", i+1, v)
		}
	}
	text.WriteString("}\nquorum {\nprovider: corosync_votequorum\n" + strings.ReplaceAll(settings, ", ", "\n") + "\n}\n")
	return text.String()
}

func parse(t testing.TB, text string) *corosyncconf.File {
	t.Helper()
	f, err := corosyncconf.Parse(node.ConfPath, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func idOf(name string) node.ID {
	id, _ := strconv.Atoi(strings.Trim(name, "n()"))
	return node.ID(id)
}

// statusOf returns what corosync-quorumtool shows in a partition that has split off from the whole cluster.
// A quorum device votes for the partition of n1.
func statusOf(conf corosyncconf.Config, members []string) quorum.Status {
	status := quorum.Status{Expected: conf.ExpectedVotesWith(0), Highest: conf.ExpectedVotesWith(0)}
	var device string
	if conf.Quorum.Device != nil {
		status.Device, device = &quorum.Device{Votes: conf.DeviceVotes()}, "A,NV,NMW"
		if slices.Contains(members, "n1") {
			status.Total, device = conf.DeviceVotes(), "A,V,NMW"
		}
	}
	for _, name := range members {
		member := quorum.Member{NodeID: idOf(name), Votes: 1, Qdevice: device}
		if i := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.ID == member.NodeID }); i >= 0 {
			member.Votes = conf.Nodes[i].Votes
		}
		status.Members = append(status.Members, member)
		status.Total += member.Votes
	}

	status.Quorum = status.Expected/2 + 1
	if conf.Quorum.TwoNode {
		status.Quorum, status.Flags = 1, append(status.Flags, "2Node")
	}
	if conf.Quorum.WaitForAll {
		status.Flags = append(status.Flags, "WaitForAll")
	}
	if conf.Quorum.LastManStanding {
		status.Flags = append(status.Flags, "LastManStanding")
	}
	if conf.Quorum.AutoTieBreaker {
		status.Flags = append(status.Flags, "AutoTieBreaker")
	}
	status.Quorate = status.Total >= status.Quorum
	return status
}

// nodesOf returns the nodes of a layout such as "n1 n2 (n3) | n4 | stopped n5 | silent n6". Bars separate the partitions.
// A member in parentheses has not reported, and a silent node runs corosync, which does not answer.
func nodesOf(f *corosyncconf.File, layout string) []quorumcheck.Node {
	var nodes []quorumcheck.Node
	for group := range strings.SplitSeq(layout, " | ") {
		names := strings.Fields(group)
		status := statusOf(f.Config(), names)
		for _, name := range names {
			n := quorumcheck.Node{Name: name, ID: idOf(name)}
			switch {
			case !strings.HasPrefix(name, "n"):
				continue
			case names[0] == "stopped":
				n.IsStopped = true
			case names[0] == "silent":
				n.Runtime = &node.Runtime{Err: errors.New("timed out")}
			default:
				status.NodeID = n.ID
				n.Runtime = &node.Runtime{Quorum: status}
			}
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// observe returns the cluster for the descriptions that confText and nodesOf take.
func observe(t *testing.T, conf, layout string) *quorumcheck.Cluster {
	t.Helper()
	f := parse(t, confText(conf))
	return quorumcheck.Observe(f, nodesOf(f, layout))
}

func on(names string, ops ...op.Op) node.Act {
	return node.Act{Nodes: strings.Fields(names), Ops: ops}
}

func start(names string) node.Act  { return on(names, op.StartUnit("corosync")) }
func stop(names string) node.Act   { return on(names, op.StopUnit("corosync")) }
func reload(names string) node.Act { return on(names, op.ReloadConf()) }

// put installs a corosync.conf. The description serves as its hash, from which planOf makes the content.
func put(names, description string) node.Act {
	return on(names, op.NewFile(node.ConfPath, "0644", description).Put())
}

func step(id string, do node.Act, undo ...node.Act) node.Step {
	return node.Step{ID: id, Do: do, Undo: undo}
}

func commitPoint(s node.Step) node.Step {
	s.CommitPoint = "the change is complete"
	return s
}

// planOf returns a plan that has the files which its steps install.
func planOf(steps ...node.Step) *node.Plan {
	p := &node.Plan{Steps: steps, Blobs: map[string][]byte{}}
	for _, s := range steps {
		for _, act := range append([]node.Act{s.Do}, s.Undo...) {
			for _, o := range act.Ops {
				if o.Blob != "" {
					p.Blobs[o.Blob] = []byte(confText(o.Blob))
				}
			}
		}
	}
	return p
}
