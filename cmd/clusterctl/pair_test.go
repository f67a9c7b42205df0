package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/cli"
	"clusterctl/test/sim"
)

func TestAPairWithoutFencingNeverGetsTwoQuorums(t *testing.T) {
	const create = "create prod n1 n2 --link 10.0.0.0/24 --skip-check"
	for _, line := range []string{"qdevice remove", "delnode n3", "park n3 --yes", create, "add n2 --skip-check"} {
		t.Run(line, func(t *testing.T) {
			s := newScriptedCluster(t, 3, "")
			switch verb, _, _ := strings.Cut(line, " "); verb {
			case "qdevice":
				s = newScriptedCluster(t, 2, "")
				s.addDevice()
			case "create":
				s.World = sim.New("n1", "n2")
			case "add":
				s.World = sim.New("n1", "n2")
				s.expect(cli.ExitOK, strings.Replace(create, " n2", "", 1))
			}
			s.expect(cli.ExitOK, line)
			s.isolate("n2")
			s.checkOneQuorumAtMost()
		})
	}
}

func TestOrdinaryWorkOnAPairKeepsQuorumAndNeedsNoFlag(t *testing.T) {
	for _, line := range []string{"restart --all", "conf set totem.token 5000", "conf set totem.link_mode active --restart", "delnode n2"} {
		t.Run(line, func(t *testing.T) {
			s := newScriptedCluster(t, 2, "")
			s.Trouble = func(trouble string) { t.Error(trouble) }
			s.expect(cli.ExitOK, line)
			if strings.Contains(s.Machine("n1").File(node.ConfPath), "two_node") {
				t.Error("two_node is left in corosync.conf")
			}
		})
	}
}

func TestAPairKeepsItsTwoNodeSetting(t *testing.T) {
	for _, quorum := range []string{"", " two_node: 1\n"} {
		s := newScriptedCluster(t, 2, quorum)
		s.expect(cli.ExitOK, "park n2 --yes")
		s.expect(cli.ExitOK, "start n2")
		if conf := s.Machine("n1").File(node.ConfPath); strings.Count(conf, "two_node") != strings.Count(quorum, "two_node") {
			t.Errorf("with %q, park and start leave:\n%s", quorum, conf)
		}
		if file := s.expect(cli.ExitOK, "export"); strings.Contains(file, "quorum.two_node: 1") != (quorum != "") {
			t.Errorf("with %q, the export is:\n%s", quorum, file)
		}
	}
}

// splittingNode splits the network just before it reloads corosync.
type splittingNode struct {
	node.Node
	split func()
}

func (n splittingNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	if op.HasEffect(ops, op.Reloads) {
		n.split()
	}
	return n.Node.Do(ctx, id, note, ops, limit)
}

func TestTwoQuorumsEndAWait(t *testing.T) {
	s := newScriptedCluster(t, 2, " two_node: 1\n")
	s.wrap = func(_ string, n node.Node) node.Node {
		return splittingNode{n, func() { s.Machine("n2").Side(1); s.Settle() }}
	}

	code, output := s.run("conf set totem.token 5000 -o json")
	if code == cli.ExitOK || !strings.Contains(output, `"split-brain"`) || strings.Contains(output, `"not-formed"`) {
		t.Errorf("exit code %d; want the split brain to be reported in place of a timeout", code)
	}
}
