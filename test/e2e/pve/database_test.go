//go:build linux && node

package pve

import (
	"testing"

	"clusterctl/internal/cli"
)

// A second client of config.db can crash a pmxcfs that is writing: see script/pmxcfs_database.sh.
//
//suite:pve 40s
func TestNodePVEPmxcfsSurvivesReadsOfItsDatabase(t *testing.T) {
	const (
		startWriter = `systemd-run -q --unit writer sh -ec 'while :; do echo text >/etc/pve/busy; done'`
		pidOfPmxcfs = "systemctl show -p MainPID pve-cluster"
	)
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "--link", s.Net(0).String())
	before := map[string]string{"n1": s.On("n1", pidOfPmxcfs), "n2": s.On("n2", pidOfPmxcfs)}
	s.OnEach(startWriter)

	for round := range 8 {
		s.Must(cli.ExitOK, "backup", s.AdminHome+"/prod.age", "--recipient", s.AdminHome+"/.ssh/id_ed25519.pub")
		s.Must(cli.ExitOK, "add", "root@n2", "--dry-run")
		for name, pid := range before {
			if s.On(name, pidOfPmxcfs) != pid {
				t.Fatalf("pmxcfs has exited on %s in round %d", name, round)
			}
		}
	}
	s.OnEach("systemctl is-active writer")
	s.OnEach("! ls /run/clusterctl.*/config.db")
}
