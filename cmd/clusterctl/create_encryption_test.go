package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/sim"
)

func TestCreateDoesNotDropEncryptionSilently(t *testing.T) {
	for _, transport := range []string{"udpu", "udp"} {
		t.Run(transport, func(t *testing.T) {
			s := &scriptedCluster{World: sim.New("n1", "n2", "n3"), t: t}
			create := "create prod n1 n2 n3 --link 10.0.0.0/24 --skip-check --transport " + transport
			before := s.Machine("n1").File(node.ConfPath)
			for _, flags := range []string{"", " --yes --force", " --crypto-cipher aes128"} {
				s.expect(cli.ExitFailed, create+flags)
				if s.Machine("n1").File(node.ConfPath) != before {
					t.Fatal("the refused command has written corosync.conf")
				}
			}

			s.expect(cli.ExitOK, create+" --crypto-cipher none")
			if conf := s.Machine("n1").File(node.ConfPath); !strings.Contains(conf, "crypto_cipher: none") {
				t.Errorf("corosync.conf does not turn encryption off:\n%s", conf)
			}
		})
	}
}

func TestApplyDoesNotDropEncryptionSilently(t *testing.T) {
	const udpu = "cluster: prod\nnodes: {n1: , n2: , n3: }\nlinks: {0: {network: 10.0.0.0/24}}\nconf:\n  totem.transport: udpu\n"
	s := &scriptedCluster{World: sim.New("n1", "n2", "n3"), t: t}
	file := filepath.Join(t.TempDir(), "prod.yaml")
	for _, tt := range []struct {
		text string
		want int
	}{{udpu, cli.ExitFailed}, {udpu + "  totem.secauth: off\n", cli.ExitOK}} {
		if err := os.WriteFile(file, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		s.expect(tt.want, "apply --yes "+file)
	}
}
