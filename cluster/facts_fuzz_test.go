package cluster_test

import (
	"testing"
	"time"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

// Whatever a node sends is read, or is an error, and can be planned with.
func FuzzParseFacts(f *testing.F) {
	f.Add(nodetest.Section("end", 0, ""))
	f.Add(nodetest.Section("corosync", 0, "Corosync Cluster Engine, version '3.1.7'\nBuilt-in features: dbus udpu\n") + nodetest.Section("hostname", 0, "n1") +
		nodetest.Section("addrs", 0, "2: eth0    inet 10.0.0.1/24 scope global eth0\n3: ppp0    inet 10.9.9.1 peer 10.9.9.2/32 scope global ppp0") +
		nodetest.Section("disk", 0, "Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sda1 100 10 90 10% /\n/dev/sda1 100 10 90 10% /") +
		nodetest.Section("units", 0, "Id=corosync.service\nLoadState=loaded\nActiveState=active\nUnitFileState=enabled") + nodetest.Section("clock", 0, "1700000000.123456") +
		nodetest.Section("conf", 0, clustertest.DebianDefault) + nodetest.Section("hashes", 0, "aa  "+node.ConfPath) + nodetest.Section("ids", 0, "prod\n7\n12") + nodetest.Section("keyowed", 0, "aa\nn9 n8") +
		nodetest.Section("resolve:n1", 0, "10.0.0.1 STREAM n1") + nodetest.Section("pacemaker", 0, "<crm_mon/>") + nodetest.Section("end", 0, ""))
	f.Add(nodetest.Section("pve", 0, "mounted") + nodetest.Section("pvelocal", 0, "755") + nodetest.Section("pvehomes", 0, "n1/\nn1/lxc/100.conf") + nodetest.Section("pvemembers", 0, `{"nodelist":{"n1":{"online":1}}}`) +
		nodetest.Section("op:x1", 0, `{"id":"x1"}`) + nodetest.Section("log:x1", 0, "doing step") + nodetest.Section("holder", 0, `{"user":"root"}`) + nodetest.Section("end", 0, ""))
	f.Add(nodetest.Section("quorum", 0, "Quorum information\n------------------\nNodes: 1\n") + nodetest.Section("links", 0, "Local node ID 1, transport knet\n") +
		nodetest.Section("cmap", 0, "totem.version (u32) = 2\n") + nodetest.Section("end", 0, ""))
	f.Fuzz(func(t *testing.T, out string) {
		facts, err := new(node.AnswerCache).ParseFacts("n1", []byte(out), time.Time{}, time.Time{})
		if err != nil {
			return
		}
		if facts.Node != "n1" || facts.Conf.Exists != (facts.Conf.File != nil) {
			t.Errorf("%+v", facts)
		}
		_, _ = planner.Create(clustertest.Request("n1"), []*node.Facts{facts}, clustertest.Key)
	})
}
