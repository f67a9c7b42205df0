//go:build linux && node

package pve

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/internal/cli"
)

// Corosync has a network of its own, as Proxmox advises.
//
//suite:pve 95s
func TestNodePVEClusterOfPvecm(t *testing.T) {
	s := newPVESite(t, 3)
	s.On("n1", fmt.Sprintf("pvecm create prod --link0 %s", s.Node("n1").Addr(1)))
	s.Await("n1 has quorum", func() bool { return s.On("n1", "stat -c %a /etc/pve/local") == "755\n" })
	s.pvecmAdd("n2")
	s.isPVECluster("n1", "n2")

	s.step("status", func(s pveSite) {
		s.GoodStatus("-H", "n1")
		s.seesFromNode("n1", 2)
	})
	s.step("status on a node whose peers take SSH only in the management network", func(s pveSite) {
		s.On("n2", `nft 'table inet ssh { chain in { type filter hook input priority 0; iifname link1 tcp dport 22 drop; }; }'`)
		s.seesFromNode("n1", 2)
		s.On("n2", "nft delete table inet ssh")
	})
	s.step("a guest under a former host name", func(s pveSite) {
		const plant = "mkdir -p /etc/pve/nodes/pve/qemu-server && echo 'memory: 48' >/etc/pve/nodes/pve/qemu-server/100.conf"
		s.On("n3", plant)
		s.Mentions(s.Must(cli.ExitFailed, "-H", "n1", "add", "n3"), "1 guest (100) in /etc/pve/nodes/pve")
		s.On("n3", "mv /etc/pve/nodes/pve /root")

		s.On("n1", plant)
		const move = "mv /etc/pve/nodes/pve/qemu-server/100.conf /etc/pve/nodes/n1/qemu-server/"
		s.Mentions(s.Ctl("-H", "n1", "doctor"), "guest 100 is configured in /etc/pve/nodes/pve", move)
		s.On("n1", move)
	})
	s.step("add", func(s pveSite) {
		s.Must(cli.ExitOK, "-H", "n1", "add", "n3")
		s.isPVECluster("n1", "n2", "n3")
	})
	s.step("conf set", func(s pveSite) {
		s.On("n3", "clusterctl --yes conf set totem.token 5000")
		s.OnEach("grep -q 'token: 5000' /etc/pve/corosync.conf && corosync-cmapctl -g totem.token | grep -q '= 5000$'")
	})
	s.step("delnode", func(s pveSite) {
		s.Must(cli.ExitOK, "-H", "n1", "--yes", "delnode", "--purge", "n3")
		s.isPVECluster("n1", "n2")
		s.On("n1", "test ! -e /etc/pve/nodes/n3")
	})
	s.step("join knows only the host key of the member that it is given", func(s pveSite) {
		s.On("n3", fmt.Sprintf("clusterctl join %s -ring0_addr %s", s.letLogIn("n3"), s.Node("n3").Addr(1)))
		s.isPVECluster("n1", "n2", "n3")
	})
}

//suite:pve 50s
func TestNodePVEClusterOfClusterctl(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.isPVECluster("n1", "n2")
	s.pvecmAdd("n3")
	s.isPVECluster("n1", "n2", "n3")
	s.GoodStatus()
	s.seesFromNode("n2", 3)
}

// seesFromNode checks that status, as root on a node and without options, finds a healthy cluster of so many nodes.
func (s pveSite) seesFromNode(name string, nodes int) {
	s.T.Helper()
	var st status.Status
	s.Try(json.Unmarshal([]byte(s.On(name, "clusterctl status -o json")), &st))
	if len(st.Problems) > 0 || len(st.Partitions) != 1 || len(st.Partitions[0]) != nodes {
		s.T.Errorf("on %s: partitions %v, problems %v", name, st.Partitions, st.Problems)
	}
	if known := s.On(name, "cat /root/.ssh/known_hosts || true"); strings.Contains(known, s.Node("n2").Addr(1).String()) {
		s.T.Errorf("known_hosts of %s has got keys:\n%s", name, known)
	}
}
