package prepare

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
	"clusterctl/test/nodetest"
)

func TestKnetPluginsAreInstalledWithCorosync(t *testing.T) {
	conf, err := corosyncconf.Parse("", []byte("totem {\nsecauth: on\ncrypto_model: openssl\nknet_compression_model: lz4hc\n}\n"))
	if err != nil {
		t.Fatal(err)
	}
	for release, want := range map[string]string{
		"ID=debian\nVERSION_ID=12\n": "corosync",
		"ID=rocky\nVERSION_ID=9\n":   "corosync libknet1-crypto-openssl-plugin libknet1-compress-lz4-plugin",
	} {
		equipment, err := node.ParseEquipment([]byte(nodetest.Section("os", 0, release) + nodetest.Section("end", 0, "")))
		if err != nil {
			t.Fatal(err)
		}
		m := &bareMachine{facts: &node.Facts{}, equipment: equipment, packages: []string{"corosync"}}

		m.needPlugins(conf)
		if got := strings.Join(m.packages, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if err := op.Check(m.install()[0].ops[0]); err != nil {
			t.Error(err)
		}
	}
}
