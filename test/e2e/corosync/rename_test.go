//go:build linux && node

package corosync

import (
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

//suite:containers 45s
//suite:runs rename
func TestNodeRenameWithoutARestart(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, s.Create()...)
	s.Must(cli.ExitOK, "conf", "set", "nodelist.node[n2].ring0_addr", "n2", "--restart", "--yes") // as pcs writes it
	const state = "uname -n; cat /etc/hostname /etc/hosts; grep -v config_version /etc/corosync/corosync.conf; pidof corosync"
	before, pid := s.ReadEach(state), s.On("n2", "pidof corosync | tr -d '\n'")

	s.KillAt("n2", "do swap-1", "rename", "n2", "db2", "--yes")
	s.Shows(cli.ExitOK, "op", "undo", "--yes")
	for name, is := range s.ReadEach(state) {
		if is != before[name] {
			t.Errorf("%s was:\n%s\nand is:\n%s", name, before[name], is)
		}
	}

	s.KillAt("n2", "do hostname", "rename", "n2", "db2", "--yes")
	s.Shows(cli.ExitOK, "op", "resume")
	s.HasOutput("n2", "uname -n; cat /etc/hostname; pidof corosync", "db2 db2 "+pid)
	s.OnEach("getent hosts db2 && ! grep -w n2 /etc/hosts /etc/corosync/corosync.conf")
	s.Mentions(s.Shows(cli.ExitOK, "rename", "n2", "db2", "--yes"), "the node is already named db2")

	s.On("n3", "hostname db3")
	s.Mentions(s.Ctl("doctor"), "rename n3 db3")
	s.Shows(cli.ExitOK, "rename", "n3", "db3", "--yes")
	s.HasOutput("n3", "cat /etc/hostname", "db3")
	saved := site.ReadFile(t, filepath.Join(s.AdminHome, ".config/clusterctl/prod.ssh_config"))
	if !strings.Contains(saved, "Host db2\n") || !strings.Contains(saved, "Host db3\n") || strings.Contains(saved, "Host n2") {
		t.Errorf("the saved cluster is:\n%s", saved)
	}
	s.Must(cli.ExitOK, "restart", "db2")
	if nodes := s.GoodStatus().Nodes; nodes[1].Name != "db2" || nodes[2].Name != "db3" {
		t.Errorf("the nodes are %+v", nodes)
	}
}
