//go:build linux && node

package test

import (
	"encoding/json"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (s *site) history(args ...string) cluster.EventHistory {
	s.t.Helper()
	var h cluster.EventHistory
	r := s.must(cli.ExitOK, append([]string{"events", "-o", "json", "--connect-timeout", "2s"}, args...)...)
	if err := json.Unmarshal([]byte(r.out), &h); err != nil {
		s.t.Fatalf("events: %v\n%v", err, r)
	}
	return h
}
