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

// A cluster with a quorum device comes back in another network, although its arbiter was wiped too.
//
//suite:containers 25s
//suite:runs backup, restore
func TestNodeBackupAndRestore(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 2, Arbiter: true})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--token", "1000", "--link", s.Net(0).String())
	s.Must(cli.ExitOK, "qdevice", "add", "q1")
	before, oldConf, oldKey := s.State(), s.On("n1", "cat /etc/corosync/corosync.conf"), s.On("n1", "cat /etc/corosync/authkey")
	s.BackUp()
	s.On("n2", "mkdir -p /etc/booth && touch '/etc/booth/a b' '/etc/booth/c d'")
	file := s.BackUp("/etc/booth/a b was not backed up", "/etc/booth/c d was not backed up")
	if now := s.State(); now["n1"] != before["n1"] || now["n2"] != before["n2"] {
		t.Errorf("backup has changed the nodes from %v to %v", before, now)
	}
	dir := s.Unpack(file)
	for name, want := range map[string]string{
		"corosync.conf": oldConf, "nodes/n2/etc/corosync/authkey": oldKey, "nodes/n1/etc/hosts": s.On("n1", "cat /etc/hosts"),
	} {
		if site.ReadFile(t, filepath.Join(dir, name)) != want {
			t.Errorf("%s in the backup differs from the file on the node", name)
		}
	}

	s.Mentions(s.Must(cli.ExitFailed, "--yes", "restore", file), "still belongs to cluster prod")
	s.Try(s.Part("n1").Reset(t.Context()))
	s.Mentions(s.Must(cli.ExitFailed, "--yes", "restore", file, "n1"), "n2: this machine is up and still belongs to cluster prod")

	s.Try(s.Reset(t.Context()))
	if got := s.On("q1", "corosync-qnetd-tool -l; ls /var/lib/clusterctl 2>/dev/null; true"); strings.Contains(got, "prod") {
		t.Fatalf("the arbiter is not wiped: %s", got)
	}
	restore := []string{"--yes", "restore", file}
	for _, n := range s.Nodes() {
		restore = append(restore, n.Name()+",link0="+n.Addr(1).String())
	}
	t.Log(s.Must(cli.ExitOK, restore...))
	s.GoodStatus()
	s.Must(cli.ExitOK, "qdevice", "status")
	want := strings.NewReplacer("10.99.10.", "10.99.11.").Replace(oldConf)
	if got := s.On("n2", "cat /etc/corosync/corosync.conf"); withoutVersionLine(got) != withoutVersionLine(want) {
		t.Errorf("corosync.conf is\n%s\nwant\n%s", got, want)
	}
	if s.On("n1", "cat /etc/corosync/authkey") == oldKey {
		t.Error("the cluster has its old key")
	}
}

func withoutVersionLine(conf string) string {
	before, rest, _ := strings.Cut(conf, "config_version:")
	_, after, _ := strings.Cut(rest, "\n")
	return before + after
}

// One of three nodes has no successor, and the machines of the others have no corosync.
//
//suite:containers 50s
func TestNodeRestoreOnBareMachines(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Bare: true})
	s.Must(cli.ExitOK, append(s.Create(), "--prepare")...)
	file := s.BackUp()
	s.Try(s.Reset(t.Context()))
	r := s.Must(cli.ExitOK, "--yes", "restore", file, "n1", "n3", "--prepare")
	t.Log(r)
	s.Mentions(r, "n2: the node will not be restored")
	if st := s.GoodStatus(); len(st.Nodes) != 2 || st.Nodes[1].ID != 3 {
		t.Errorf("nodes: %+v", st.Nodes)
	}
}
