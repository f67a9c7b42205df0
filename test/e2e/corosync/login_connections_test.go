//go:build linux && node

package corosync

import (
	"os"
	"testing"

	"clusterctl/test/termtest"
)

// Where ssh has a connection to each node open, clusterctl uses it and asks nothing.
//
//suite:containers 15s
func TestNodeOpenConnectionsOfSSH(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	for _, n := range s.Names() {
		master := s.Command(t.Context(), "/bin/sh", "-c", termtest.OpenMaster, s.config, "root@"+n)
		null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
		s.Try(err)
		master.Stdin, master.Stdout, master.Stderr = null, null, null
		s.run(0, "root", master)
		s.Try(null.Close())
	}
	s.changesAsked("root", 0, "--ssh", "ssh -F "+s.config)
}
