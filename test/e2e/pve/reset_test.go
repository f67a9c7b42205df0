//go:build linux && node

package pve

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// This follows "Start after a power cut" in docs/recovery.md. The site fails the test if a watchdog would have reset a node.
//
//suite:pve 200s
func TestNodePVENodesStartInTurnAfterAReset(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	s.On("n1", "ha-manager add vm:100")
	s.awaitHA("vm:100", "n1", "started")

	s.Each(func(n *lab.Node) error { return n.Kill(t.Context()) })
	s.Each(func(n *lab.Node) error { return n.Cut(t.Context(), 1) })
	var boots []<-chan error
	for _, name := range s.Names() {
		boots = append(boots, s.bootInBackground(name))
	}
	for _, name := range s.Names() {
		s.Await(name+" runs HA", func() bool {
			_, err := s.Node(name).Run(t.Context(), "systemctl is-active ssh && systemctl is-active pve-ha-lrm")
			return err == nil
		})
	}
	s.On("n1", `grep '"state":"active"' /etc/pve/local/lrm_status && ! corosync-quorumtool`)

	s.Mentions(s.run(cli.ExitOK, "--yes", "stop", "--all"), "vm:100") // HA cannot freeze it
	s.OnEach("! systemctl is-active corosync")
	s.Each(func(n *lab.Node) error { return n.Heal(t.Context(), 1) })
	for _, name := range s.Names() {
		s.run(cli.ExitOK, "start", name)
	}
	for _, boot := range boots {
		s.Try(<-boot)
	}

	s.OnEach("systemctl is-active pve-ha-lrm && systemctl is-active pve-ha-crm")
	s.Await("VM 100 runs again", func() bool { return s.stateOf(100) == "n1 running" })
	s.awaitCounting("n1", 100)
	s.isPVECluster(s.Names()...)
}
