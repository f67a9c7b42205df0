package main

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/dev/sim"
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
