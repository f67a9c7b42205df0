//go:build linux && node

package pve

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/manual"
)

//suite:pve 40s
func TestNodePVEExample(t *testing.T) {
	s := newPVESite(t, 3)
	created := s.Typed(cli.ExitOK, "create prod n1 n2 --link 10.99.11.0/24")
	added, status := s.Typed(cli.ExitOK, "add n3"), s.Typed(cli.ExitOK, "status")
	s.isPVECluster("n1", "n2", "n3")
	manual.Check(t, "docs/proxmox.md", "clusterctl create prod n1 n2 --link 10.99.11.0/24", created)
	manual.Check(t, "docs/proxmox.md", "clusterctl add n3", added)
	manual.Check(t, "docs/proxmox.md", "clusterctl status", status)
}
