//go:build linux && node

package test

import (
	"strings"
	"time"
)

// killAt runs clusterctl, and kills it when a node has noted these words in its journal.
func (s *site) killAt(node, note string, args ...string) {
	s.t.Helper()
	var output strings.Builder
	cmd := s.command(s.t.Context(), args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, time.Second
	s.try(cmd.Start())
	wait := `timeout 100 sh -c 'until grep -qs " ` + note + `$" /var/lib/clusterctl/op/*/log; do sleep 0.02; done'`
	_, err := s.Node(node).Run(s.t.Context(), wait)
	_ = cmd.Process.Kill() // it may have failed earlier
	_ = cmd.Wait()
	if err != nil {
		s.t.Fatalf("%s has not noted %q:\n%s", node, note, &output)
	}
	s.onEach("flock /var/lib/clusterctl/lock true")
}

// shows runs clusterctl, expects an exit code, and logs what it has printed.
func (s *site) shows(code int, args ...string) result {
	s.t.Helper()
	began := time.Now()
	r := s.must(code, args...)
	s.t.Logf("%v, %s:\n%s%s", args, time.Since(began).Round(time.Second), r.err, r.out)
	return r
}

// hasOutput checks what a script prints on a node.
func (s *site) hasOutput(node, script, want string) {
	s.t.Helper()
	if got, err := s.Node(node).Run(s.t.Context(), script); err != nil || strings.Join(strings.Fields(got), " ") != want {
		s.t.Errorf("%s: %s: want %q, got %q (%v)", node, script, want, got, err)
	}
}
