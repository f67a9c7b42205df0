//go:build linux && node

package corosync

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/quorum"
	"clusterctl/test/e2e/site"
)

// runtime is what the node's corosync runs totem by.
func runtime(s *site.Site, node string) quorum.Cmap {
	s.T.Helper()
	c, err := quorum.ParseCmap([]byte(s.On(node, "corosync-cmapctl totem.; corosync-cmapctl runtime.config.totem.")))
	if err != nil {
		s.T.Fatal(err)
	}
	return c
}

// pingsFollowToken checks that the links' ping timers are made from the token
// that runs: corosync takes them along with a second reload only.
func pingsFollowToken(s *site.Site) {
	s.T.Helper()
	for _, n := range s.Names() {
		c := runtime(s, n)
		token, _ := c.Uint("runtime.config.totem.token")
		for link := range s.Links() {
			if ping, _ := c.Uint(fmt.Sprintf("runtime.config.totem.interface.%d.knet_ping_timeout", link)); token == 0 || ping != token/2 {
				s.T.Errorf("%s, link %d: pings wait for %d ms, while the token is %d ms", n, link, ping, token)
			}
		}
	}
}

// setsKeys changes corosync.conf key by key: all nodes run with what was set, or keep what they have.
func setsKeys(s *site.Site) {
	t := s.T
	watchers := s.Watch(s.Names()...)

	s.Must(0, "-H", "n1", "conf", "set", "totem.token", "1200")
	s.AwaitWhole(s.Links())
	pingsFollowToken(s)
	for _, n := range s.Names() {
		if token := runtime(s, n)["totem.token"].Text; token != "1200" {
			t.Errorf("%s runs with token %q", n, token)
		}
	}

	// What is refused leaves everything as it is, and says what it would take.
	unchanged := s.State()
	r := s.Must(cli.ExitFailed, "-H", "n1", "conf", "set", "totem.link_mode", "active")
	if !strings.Contains(r.Err, "link_mode") || !strings.Contains(r.Err, "requires a rolling restart of corosync") {
		t.Errorf("the refusal does not say what it takes: %v", r)
	}
	if now := s.State(); !maps.Equal(unchanged, now) {
		t.Errorf("it was refused, and the nodes have changed: %v, before: %v", now, unchanged)
	}

	// One node cannot put the file in place, nor take that back: nothing was
	// reloaded, and when it is mended an undo from elsewhere leaves no node with it.
	bare := func(conf string) string { // the version only ever goes up
		return strings.Replace(conf, fmt.Sprintf("config_version: %d", versionOf(t, conf)), "", 1)
	}
	before := conf(s, "n1")
	s.On("n3", blockBackup)
	r = s.Must(cli.ExitPartial, "-H", "n1", "conf", "set", "totem.token", "1700")
	if !strings.Contains(r.Err, "n3: install the new corosync.conf") {
		t.Errorf("it did not fail where it should: %v", r)
	}
	s.On("n3", unblockBackup)
	openOperation(s, "conf set totem.token 1700")
	s.Elsewhere().Must(0, "-H", "n2", "op", "undo", "--yes")
	s.AwaitWhole(s.Links())
	for _, n := range s.Names() {
		if now := conf(s, n); bare(now) != bare(before) || runtime(s, n)["totem.token"].Text != "1200" {
			t.Errorf("%s was not brought back:\n%s", n, now)
		}
	}

	for _, w := range watchers {
		w.Unbroken(t)
	}
}

// openOperation checks what op list and op show say of the one that is open, from
// elsewhere, and that op undo --dry-run only tells.
func openOperation(s *site.Site, command string) {
	s.T.Helper()
	elsewhere := s.Elsewhere()
	var list struct {
		Operations []struct {
			ID, Cluster, Command, State, Step, Remedy string
			Nodes                                     []string
		}
	}
	out := elsewhere.Must(0, "-H", "n2", "op", "list", "-o", "json").Out
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Operations) != 1 {
		s.T.Fatalf("op list: %v\n%s", err, out)
	}
	op := list.Operations[0]
	if !strings.HasSuffix(op.Command, command) || op.Cluster != "prod" || op.State != "undoing" || op.Step != "swap-1" || len(op.Nodes) != len(s.Names()) || !strings.Contains(op.Remedy, "op undo "+op.ID) {
		s.T.Errorf("op list: %+v", op)
	}
	before := s.State()
	if r := elsewhere.Must(0, "-H", "n2", "op", "undo", op.ID, "--dry-run"); !strings.Contains(r.Out, "undo: set totem.token") {
		s.T.Error(r)
	}
	if now := s.State(); !maps.Equal(before, now) {
		s.T.Errorf("looking has changed the nodes: %v, before: %v", now, before)
	}
}
