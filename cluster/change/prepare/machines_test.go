package prepare

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

func TestOnlyTheFileOfAnEarlierClusterIsToBeMovedAside(t *testing.T) {
	file, err := corosyncconf.Parse("corosync.conf", []byte("nodelist {\n node {\n ring0_addr: 192.0.2.1\n nodeid: 1\n }\n}\n"))
	if err != nil {
		t.Fatal(err)
	}
	conf := node.ConfFile{FileState: node.FileState{Exists: true}, Bytes: file.Bytes(), File: file}
	for want, corosync := range map[string]*node.Runtime{
		"Rename the file on the node": nil, "remove the node from its current cluster first": {},
	} {
		var ps problem.Problems
		m := &bareMachine{facts: &node.Facts{Node: "n4", Conf: conf, Runtime: corosync}}
		if m.checkHasNoCluster(&ps); len(ps) != 1 || !strings.Contains(ps[0].Remedy.String(), want) {
			t.Errorf("got %v, want the remedy %q", ps, want)
		}
	}
}
