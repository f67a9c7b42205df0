//go:build linux && node

package pve

import (
	"bufio"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// awaitMessage starts clusterctl, and returns when it has printed a text.
func awaitMessage(s *site.Site, text string, args ...string) site.WaitingRun {
	s.T.Helper()
	cmd := s.CtlCommand(s.T.Context(), args...)
	pipe, err := cmd.StderrPipe()
	s.Try(err, cmd.Start())

	messages := bufio.NewReader(pipe)
	for said := ""; !strings.Contains(said, text); {
		line, err := messages.ReadString('\n')
		if said += line; err != nil {
			s.T.Fatalf("%v has ended without %q:\n%s", args, text, said)
		}
	}
	return site.WaitingRun{Cmd: cmd, Messages: messages}
}

//suite:pve 150s
func TestNodePVEThreeMachinesJoinAtOnce(t *testing.T) {
	s := newPVESite(t, 6)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.JoinAtOnce(s.CtlCommand(t.Context(), "add", "n4", "--if-missing"), s.CtlCommand(t.Context(), "add", "n5", "--if-missing"),
		s.Node("n6").Command(t.Context(), "/usr/local/bin/clusterctl", "join", s.letLogIn("n6"), "--if-missing"))
	s.isPVECluster(s.Names()...)
}
