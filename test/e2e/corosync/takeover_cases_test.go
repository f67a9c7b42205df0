//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

//suite:containers 15s
func TestNodeRequestsAreJudgedByTheClusterAsItIs(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.MakeAdminMachine("n1")
	s.MustOn("n1", cli.ExitOK, "create", "prod", "--if-missing")
	s.Must(cli.ExitOK, "-H", "n1", "add", "n2", "n3")

	t.Run("a first-boot script runs again", func(t *testing.T) {
		(s.In(t)).MustOn("n1", cli.ExitOK, "create", "prod", "--if-missing")
	})
	t.Run("a finding gets worse", func(t *testing.T) {
		s := s.In(t)
		s.OnEach(`sed -i '/token:/d; /^totem {/a token: 5000\nconsensus: 6000' ` + site.ConfFile)
		s.On("n1", "corosync-cfgtool -R")
		if r := s.Ctl("-H", "n1", "conf", "set", "totem.token", "30000", "--dry-run"); !strings.Contains(r.Err, "consensus") {
			t.Error(r)
		}
	})
}
