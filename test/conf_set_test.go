//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/quorum"
)

// runtime is what the node's corosync runs totem by.
func (s *site) runtime(node string) quorum.Cmap {
	s.t.Helper()
	c, err := quorum.ParseCmap([]byte(s.on(node, "corosync-cmapctl totem.; corosync-cmapctl runtime.config.totem.")))
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// pingsFollowToken checks that the links' ping timers are made from the token
// that runs: corosync takes them along with a second reload only.
func (s *site) pingsFollowToken() {
	s.t.Helper()
	for _, n := range s.names() {
		c := s.runtime(n)
		token, _ := c.Uint("runtime.config.totem.token")
		for link := range s.Links() {
			if ping, _ := c.Uint(fmt.Sprintf("runtime.config.totem.interface.%d.knet_ping_timeout", link)); token == 0 || ping != token/2 {
				s.t.Errorf("%s, link %d: pings wait for %d ms, while the token is %d ms", n, link, ping, token)
			}
		}
	}
}

// setsKeys changes corosync.conf key by key: all nodes run with what was set, or keep what they have.
func (s *site) setsKeys() {
	t := s.t
	watchers := s.watch(s.names()...)

	s.must(0, "-H", "n1", "conf", "set", "totem.token", "1200")
	s.awaitWhole(s.Links())
	s.pingsFollowToken()
	for _, n := range s.names() {
		if token := s.runtime(n)["totem.token"].Text; token != "1200" {
			t.Errorf("%s runs with token %q", n, token)
		}
	}

	// What is refused leaves everything as it is, and says what it would take.
	unchanged := s.state()
	r := s.must(cli.ExitFailed, "-H", "n1", "conf", "set", "totem.link_mode", "active")
	if !strings.Contains(r.err, "link_mode") || !strings.Contains(r.err, "requires a rolling restart of corosync") {
		t.Errorf("the refusal does not say what it takes: %v", r)
	}
	if now := s.state(); !maps.Equal(unchanged, now) {
		t.Errorf("it was refused, and the nodes have changed: %v, before: %v", now, unchanged)
	}

	// One node cannot put the file in place, nor take that back: nothing was
	// reloaded, and when it is mended an undo from elsewhere leaves no node with it.
	bare := func(conf string) string { // the version only ever goes up
		return strings.Replace(conf, fmt.Sprintf("config_version: %d", versionOf(t, conf)), "", 1)
	}
	before := s.conf("n1")
	s.on("n3", blockBackup)
	r = s.must(cli.ExitPartial, "-H", "n1", "conf", "set", "totem.token", "1700")
	if !strings.Contains(r.err, "n3: install the new corosync.conf") {
		t.Errorf("it did not fail where it should: %v", r)
	}
	s.on("n3", unblockBackup)
	s.openOperation("conf set totem.token 1700")
	s.elsewhere().must(0, "-H", "n2", "op", "undo", "--yes")
	s.awaitWhole(s.Links())
	for _, n := range s.names() {
		if now := s.conf(n); bare(now) != bare(before) || s.runtime(n)["totem.token"].Text != "1200" {
			t.Errorf("%s was not brought back:\n%s", n, now)
		}
	}

	for _, w := range watchers {
		w.unbroken(t)
	}
}

// openOperation checks what op list and op show say of the one that is open, from
// elsewhere, and that op undo --dry-run only tells.
func (s *site) openOperation(command string) {
	s.t.Helper()
	elsewhere := s.elsewhere()
	var list struct {
		Operations []struct {
			ID, Cluster, Command, State, Step, Remedy string
			Nodes                                     []string
		}
	}
	out := elsewhere.must(0, "-H", "n2", "op", "list", "-o", "json").out
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Operations) != 1 {
		s.t.Fatalf("op list: %v\n%s", err, out)
	}
	op := list.Operations[0]
	if !strings.HasSuffix(op.Command, command) || op.Cluster != "prod" || op.State != "undoing" || op.Step != "swap-1" || len(op.Nodes) != len(s.names()) || !strings.Contains(op.Remedy, "op undo "+op.ID) {
		s.t.Errorf("op list: %+v", op)
	}
	before := s.state()
	if r := elsewhere.must(0, "-H", "n2", "op", "undo", op.ID, "--dry-run"); !strings.Contains(r.out, "undo: set totem.token") {
		s.t.Error(r)
	}
	if now := s.state(); !maps.Equal(before, now) {
		s.t.Errorf("looking has changed the nodes: %v, before: %v", now, before)
	}
}
