package main

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

func TestARenamedClusterIsReportedByItsNewName(t *testing.T) {
	p := &node.Plan{Cluster: "old"}
	conf := p.AddBlob([]byte("totem {\n  cluster_name: new\n}\n"))
	p.Steps = []node.Step{{Do: node.ActOn([]string{"n1"}, op.Op{Kind: op.KindSwapFile, Path: node.ConfPath, Blob: conf})}}
	if got := describeNewConf(p); !strings.HasPrefix(got, "cluster new is now running config_version ") {
		t.Error(got)
	}
}
