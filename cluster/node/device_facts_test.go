package node_test

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
)

func TestTheArbiterListsTheNodesOfEachCluster(t *testing.T) {
	text, err := os.ReadFile("../../testdata/qnetd-tool/3.0.3/two-clusters.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]map[node.ID]node.ArbiterClient{
		"prod": {1: {Address: "10.99.10.11"}, 2: {Address: "10.99.10.12"}},
		"test": {7: {Address: "fd00::7"}},
	}
	if diff := cmp.Diff(want, node.ParseClients(string(text))); diff != "" {
		t.Error(diff)
	}
}
