//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// clusterctl runs on a node here, so it knows only the host keys in /etc/pve.
//
//suite:pve 100s
func TestNodePVEJoinWhileANodeIsOff(t *testing.T) {
	s := newPVESite(t, 4)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	ctlOn := func(s pveSite, name, args string) string {
		s.T.Helper()
		out := s.On(name, "clusterctl --yes "+args+" 2>&1; echo exit code $?")
		s.T.Logf("%s: clusterctl %s\n%s", name, args, out)
		return strings.Join(strings.Fields(out), " ")
	}
	mustOn := func(s pveSite, name, args string) {
		s.T.Helper()
		if !strings.HasSuffix(ctlOn(s, name, args), "exit code 0") {
			s.T.Fatalf("%s has failed", args)
		}
	}

	s.step("a machine joins while a node is off", func(s pveSite) {
		mustOn(s, "n1", "stop n3")
		s.Try(s.Node("n3").CutAll(s.T.Context()))
		join := fmt.Sprintf("join %s --link0 %s", s.letLogIn("n4"), s.Node("n4").Addr(1))
		mustOn(s, "n4", join)

		s.Try(s.Node("n3").HealAll(s.T.Context()))
		mustOn(s, "n1", "conf sync")
		mustOn(s, "n1", "start n3")
		s.isPVECluster("n1", "n2", "n3", "n4")
	})
}
