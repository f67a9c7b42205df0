package clustertest

import (
	"fmt"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// ListAsParked records one more node as parked, in the corosync.conf of a view and in the facts of its nodes.
func ListAsParked(t *testing.T, v *view.View, name string) {
	t.Helper()
	record := fmt.Appendf(nil, "%s {\n  node {\n    name: %s\n    nodeid: 9\n    ring0_addr: 10.0.0.9\n  }\n}\n", op.ParkedSection, name)
	text := append(v.Conf.Clone().Bytes(), record...)
	conf := node.ParseConf(node.Section{Out: text})
	if conf.Err != nil {
		t.Fatal(conf.Err)
	}
	v.Conf = conf.File
	for _, f := range v.ReachedFacts() {
		f.Conf = conf
		if f.PVE != nil {
			f.PVE.Conf.Hash = f.Conf.Hash
		}
	}
}
