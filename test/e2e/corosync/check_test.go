//go:build linux && node

package corosync

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/problem"
	"clusterctl/test/e2e/site"
)

// found are the findings, as severity code node. On a busy machine, packets take longer than is good.
func found(f *netcheck.Result) []string {
	all := []string{}
	for _, p := range f.Findings {
		if p.Code == problem.CodeLatency && p.Severity() == problem.Warning {
			continue
		}
		all = append(all, fmt.Sprintf("%s %s %s", p.Severity(), p.Code, p.Node))
	}
	slices.Sort(all)
	return all
}

func finds(s *site.Site, f *netcheck.Result, want ...string) {
	s.T.Helper()
	slices.Sort(want)
	if got := found(f); !slices.Equal(got, want) {
		s.T.Errorf("found\n%s\nwant\n%s\nin %+v", strings.Join(got, "\n"), strings.Join(want, "\n"), f.Findings)
	}
}

// path is the one path of that kind.
func path(s *site.Site, f *netcheck.Result, link int, from, to string) netcheck.Path {
	s.T.Helper()
	for _, p := range f.Paths {
		if p.Link == link && p.From == from && p.To == to {
			return p
		}
	}
	s.T.Fatalf("no path from %s to %s on link %d in %+v", from, to, link, f.Paths)
	return netcheck.Path{}
}
