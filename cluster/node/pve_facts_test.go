package node_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestFactsOfProxmoxVE(t *testing.T) {
	conf := "totem {\n  version: 2\n  config_version: 7\n}\n"
	out := nodetest.Section("pve", 0, "mounted") + nodetest.Section("pvelocal", 0, "555") + nodetest.Section("pvehash", 0, node.Hash([]byte(conf))+"  /etc/pve/corosync.conf") +
		nodetest.Section("pveconf", 0, conf) + nodetest.Section("pvedatacenter", 0, "keyboard: de\n\n") + nodetest.Section("pveguests", 2, "/etc/pve/nodes/n1/lxc:\n101.conf\n\n/etc/pve/nodes/n1/qemu-server:\n100.conf") +
		nodetest.Section("pveca", 0, "certificate") +
		nodetest.Section("pvemembers", 0, `{"nodename":"n1","version":4,"cluster":{"name":"prod","version":7,"nodes":2,"quorate":0},"nodelist":{"n2":{"id":2,"online":0},"n1":{"id":1,"online":1,"ip":"10.0.0.1"}}}`)
	f, err := new(node.AnswerCache).ParseFacts("n1", []byte(out+nodetest.Section("end", 0, "")), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	want := &node.PVE{Mounted: true, Conf: node.FileState{Exists: true, Hash: node.Hash([]byte(conf))}, Version: 7,
		Datacenter: []byte("keyboard: de\n\n"), Guests: []string{"101", "100"}, Peers: []node.PVEPeer{{Name: "n1", Online: true}, {Name: "n2"}},
		Nodename: "n1", Addresses: map[string]string{"n1": "10.0.0.1"}, CA: node.Hash([]byte("certificate"))}
	if diff := cmp.Diff(want, f.PVE); diff != "" {
		t.Error(diff)
	}
	f, err = new(node.AnswerCache).ParseFacts("n1", []byte(nodetest.Section("pve", 1, "")+nodetest.Section("end", 0, "")), time.Now(), time.Now())
	if err != nil || f.PVE != nil {
		t.Errorf("another node: %+v, %v", f.PVE, err)
	}
}
