//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// likeProxmoxFirewall has the default rules of Proxmox VE's firewall that matter for a link: no
// ping, SSH only from the management network, and corosync's ports only on link 0.
const likeProxmoxFirewall = `nft -f - <<END
table inet pve {
	chain input {
		type filter hook input priority 0; policy drop;
		iif lo accept
		ct state established,related accept
		iifname mgmt0 tcp dport 22 accept
		iifname link0 udp dport 5404-5405 accept
	}
}
END`

//suite:containers 50s ci
func TestNodeRollbackAndFirewall(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 3})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--token", "1000", "--link", s.Net(0).String(), "--link", s.Net(1).String())

	t.Run("a restart that leaves a node down says so", func(t *testing.T) {
		s := s.In(t)
		const dropIn = "/run/systemd/system/corosync.service.d"
		s.On("n1", "mkdir -p "+dropIn+"; printf '[Service]\\nExecStartPre=/bin/false\\n' >"+dropIn+"/fail.conf; systemctl daemon-reload")
		r := s.Must(cli.ExitPartial, "restart", "n1")
		if !strings.Contains(r.Err, "n1: corosync is no longer running") || !strings.Contains(r.Err, "start n1") {
			t.Error(r)
		}
		s.On("n1", "rm "+dropIn+"/fail.conf; systemctl daemon-reload")
		s.Must(cli.ExitOK, "start", "n1")
		s.HealthyOn(2)
	})

	t.Run("a link is moved behind a firewall", func(t *testing.T) {
		s := s.In(t)
		for _, name := range s.Names() {
			s.On(name, likeProxmoxFirewall)
		}
		s.Must(cli.ExitOK, "link", "set", "1", "--network", s.Net(2).String())
		s.HealthyOn(2)
	})
}
