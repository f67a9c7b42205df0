//go:build linux && node

package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/internal/cli"
	"clusterctl/quorum"
)

// sh is a plant or mend that runs a script on a node.
func sh(node, script string) func(*site) { return func(s *site) { s.on(node, script) } }

// onAll is sh on every node.
func onAll(script string) func(*site) {
	return func(s *site) { s.onEach(script) }
}

func both(fs ...func(*site)) func(*site) {
	return func(s *site) {
		for _, f := range fs {
			f(s)
		}
	}
}

const (
	conf = "/etc/corosync/corosync.conf"
	// bump raises config_version by one.
	bump = "v=$(sed -n 's/^[[:space:]]*config_version: *//p' " + conf + "); sed -i \"s/config_version: $v/config_version: $((v+1))/\" " + conf + "; "
	stop = "systemctl stop corosync; "
)

// try ends the test if one of the errors is not nil.
func (s *site) try(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

func power(on bool, nodes ...string) func(*site) {
	return func(s *site) {
		for _, n := range nodes {
			if on {
				s.try(s.Node(n).Boot(s.t.Context()))
			} else {
				s.try(s.Node(n).Kill(s.t.Context()))
			}
		}
	}
}

// until waits for the effect of a fault.
func (s *site) until(what string) {
	s.t.Helper()
	first := s.names()[0]
	switch {
	case what == "":
	case what == "link":
		s.await("a link that is down", func() bool {
			for _, v := range s.ownViews(s.names()...) {
				for _, l := range v.links.Links {
					if slices.ContainsFunc(l.Peers, func(p quorum.Peer) bool { return p.State == quorum.Disconnected }) {
						return true
					}
				}
			}
			return false
		})
	case strings.HasSuffix(what, " nodes"):
		s.await(what, func() bool { return strings.HasPrefix(what, fmt.Sprint(s.membersOf(first).Nodes)) })
	case strings.HasSuffix(what, " off"):
		node := strings.TrimSuffix(what, " off")
		s.await(what, func() bool { return strings.TrimSpace(s.on(node, "pidof corosync || echo none")) == "none" })
	case strings.HasSuffix(what, " away"):
		s.await(what, func() bool {
			members := s.membersOf(first).Members
			isMember := func(name string) bool {
				return slices.ContainsFunc(members, func(m quorum.Member) bool { return m.Name == name })
			}
			return isMember(first) && !isMember(strings.TrimSuffix(what, " away"))
		})
	default:
		s.t.Fatalf("what is %q?", what)
	}
}

// membersOf is what a node's own tool says of its membership; nothing, if corosync does not run there.
func (s *site) membersOf(node string) quorum.Status {
	s.t.Helper()
	q, _ := quorum.ParseStatus([]byte(s.on(node, "corosync-quorumtool -s; true")))
	return q
}

// causes asks doctor.
func (s *site) causes(args ...string) []doctor.Cause {
	s.t.Helper()
	r := s.ctl(append([]string{"doctor", "-o", "json", "--connect-timeout", "2s"}, args...)...)
	var doc struct{ Causes []doctor.Cause }
	if err := json.Unmarshal([]byte(r.out), &doc); err != nil {
		s.t.Errorf("doctor: %v", r)
	}
	if want := map[bool]int{true: cli.ExitBad, false: cli.ExitOK}[len(doc.Causes) > 0]; r.code != want {
		s.t.Errorf("doctor: exit code %d, want %d", r.code, want)
	}
	return doc.Causes
}
