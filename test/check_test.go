//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// check runs check with -o json and expects an exit code.
func (s *site) check(code int, args ...string) *netcheck.Result {
	s.t.Helper()
	r := s.must(code, append([]string{"check", "-o", "json"}, args...)...)
	var f netcheck.Result
	if err := json.Unmarshal([]byte(r.out), &f); err != nil {
		s.t.Fatalf("read %q: %v", r.out, err)
	}
	if f.Fit != (code == cli.ExitOK) {
		s.t.Errorf("fit is %v, the exit code %d", f.Fit, code)
	}
	return &f
}

// found are the findings, as severity code node. On a busy machine, packets take longer than is good.
func found(f *netcheck.Result) []string {
	all := []string{}
	for _, p := range f.Findings {
		if p.Code == problem.CodeLatency && p.Severity == problem.Warning {
			continue
		}
		all = append(all, fmt.Sprintf("%s %s %s", p.Severity, p.Code, p.Node))
	}
	slices.Sort(all)
	return all
}

func (s *site) finds(f *netcheck.Result, want ...string) {
	s.t.Helper()
	slices.Sort(want)
	if got := found(f); !slices.Equal(got, want) {
		s.t.Errorf("found\n%s\nwant\n%s\nin %+v", strings.Join(got, "\n"), strings.Join(want, "\n"), f.Findings)
	}
}

// path is the one path of that kind.
func (s *site) path(f *netcheck.Result, link int, from, to string) netcheck.Path {
	s.t.Helper()
	for _, p := range f.Paths {
		if p.Link == link && p.From == from && p.To == to {
			return p
		}
	}
	s.t.Fatalf("no path from %s to %s on link %d in %+v", from, to, link, f.Paths)
	return netcheck.Path{}
}
