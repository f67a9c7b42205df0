//go:build linux && node

package site

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/cli"
	"clusterctl/quorum"
	"clusterctl/test/lab"
)

// Status returns what status reports, whatever its exit code.
func (s *Site) Status(args ...string) status.Status {
	s.T.Helper()
	r := s.Ctl(append([]string{"status", "-o", "json"}, args...)...)
	var st status.Status
	if err := json.Unmarshal([]byte(r.Out), &st); err != nil {
		s.T.Fatalf("status: %v\n%v", err, r)
	}
	return st
}

// Healthy checks that status, and each node's own tools, say that all nodes are
// together, quorate and connected on every link, with one configuration.
func (s *Site) Healthy() { s.T.Helper(); s.HealthyOn(s.Links()) }

// GoodStatus returns what status says when it finds no problem. It waits for links: where the
// token timeout is 1 s, a busy machine loses them for a moment.
func (s *Site) GoodStatus(flags ...string) status.Status {
	s.T.Helper()
	var r Result
	s.Await("all links connect", func() bool {
		r = s.Ctl(append(flags, "status", "-o", "json")...)
		return r.Code == cli.ExitOK || !strings.Contains(r.Out, `"link-down"`)
	})
	var st status.Status
	if err := json.Unmarshal([]byte(r.Out), &st); err != nil || r.Code != cli.ExitOK {
		s.T.Fatalf("status (%v): %v", err, r)
	}
	return st
}

// CheckNoAlarm requires that status and doctor call the cluster healthy, so many times in a row.
func (s *Site) CheckNoAlarm(times int, flags ...string) {
	s.T.Helper()
	for range times {
		s.Must(cli.ExitOK, append(flags, "status")...)
		if r := s.Must(cli.ExitOK, append(flags, "doctor")...); strings.Count(r.Out, "\n") != 1 {
			s.T.Fatalf("the answer has more than one line: %v", r)
		}
	}
}

// CheckNoAlarmWhileBusy is CheckNoAlarm while every node's processor is busy.
func (s *Site) CheckNoAlarmWhileBusy(flags ...string) {
	s.T.Helper()
	s.GoodStatus(flags...)
	s.OnEach("systemd-run -q --nice 5 sha256sum /dev/zero")
	s.CheckNoAlarm(20, flags...)
}

// HealthyOn is Healthy for a cluster of so many links.
func (s *Site) HealthyOn(links int) {
	s.T.Helper()
	st := s.GoodStatus()
	want := s.Names()
	if !st.Quorum.Quorate || st.Quorum.Nodes != len(want) || !cmp.Equal(st.Partitions, [][]string{want}) {
		s.T.Errorf("quorum: %+v, partitions: %v", st.Quorum, st.Partitions)
	}
	hashes := map[string]bool{}
	own := s.OwnViews(want...)
	for _, n := range st.Nodes {
		hashes[n.ConfigSHA256] = true
		if len(n.Links) != links {
			s.T.Errorf("%s has %d links", n.Name, len(n.Links))
		}
		for _, l := range n.Links {
			if len(l.Peers) != len(want)-1 {
				s.T.Errorf("%s link %d knows %v", n.Name, l.Number, l.Peers)
			}
			for peer, state := range l.Peers {
				if state != "connected" {
					s.T.Errorf("%s link %d to %s: %s", n.Name, l.Number, peer, state)
				}
			}
		}
		s.Agrees(n, st, own[n.Name])
	}
	if len(hashes) != 1 {
		s.T.Errorf("different files: %v", hashes)
	}
}

// OwnViews asks the tools of these nodes, all at once: that takes a tenth of the time of a
// status. Where corosync does not run, only the hash is set.
func (s *Site) OwnViews(nodes ...string) map[string]OwnView {
	s.T.Helper()
	const script = "sha256sum /etc/corosync/corosync.conf; echo ===; corosync-quorumtool -s; echo ===; corosync-cfgtool -s; true"
	answers := make([]OwnView, len(nodes))
	s.Each(func(n *lab.Node) error {
		i := slices.Index(nodes, n.Name())
		if i < 0 {
			return nil
		}
		out, err := n.Run(s.T.Context(), script)
		parts := strings.SplitN(out, "===\n", 3)
		if err != nil || len(parts) < 3 {
			return fmt.Errorf("%s: %s: %w", n.Name(), out, err)
		}
		v := &answers[i]
		v.hash, _, _ = strings.Cut(parts[0], " ")
		if q, err := quorum.ParseStatus([]byte(parts[1])); err == nil {
			v.Quorum = q
		}
		if l, err := quorum.ParseLinks([]byte(parts[2])); err == nil {
			v.Links = l
		}
		return nil
	})
	views := map[string]OwnView{}
	for i, name := range nodes {
		views[name] = answers[i]
	}
	return views
}

// AwaitWhole waits until all nodes are one cluster with one file, by their own tools.
func (s *Site) AwaitWhole(links int) {
	s.T.Helper()
	names := s.Names()
	s.Await(fmt.Sprintf("%v are one cluster with one file, and connected on %d links", names, links), func() bool {
		views := s.OwnViews(names...)
		for _, v := range views {
			if !v.IsWhole(len(names), links) || v.hash != views[names[0]].hash {
				return false
			}
		}
		return true
	})
}

// Agrees checks what status says of a node against the node's own tools.
func (s *Site) Agrees(n status.Node, st status.Status, own OwnView) {
	s.T.Helper()
	q := own.Quorum
	if q.Quorate != st.Quorum.Quorate || q.Total != st.Quorum.TotalVotes || q.Expected != st.Quorum.ExpectedVotes || q.Quorum != st.Quorum.Quorum || q.NodeID != n.ID {
		s.T.Errorf("%s: corosync-quorumtool says %+v, status %+v", n.Name, q, st.Quorum)
	}
	for _, l := range own.Links.Links {
		isShown := func(sl status.Link) bool {
			_, err := netip.ParseAddr(sl.Address) // status shows a name where the file has one
			return sl.Number == l.Number && (sl.Address == l.Addr || err != nil)
		}
		if !slices.ContainsFunc(n.Links, isShown) {
			s.T.Errorf("%s: corosync-cfgtool has link %d at %s, status %+v", n.Name, l.Number, l.Addr, n.Links)
		}
	}
	if len(own.Links.Links) == 0 || own.hash != n.ConfigSHA256 {
		s.T.Errorf("%s: it has %d links, and a file with hash %s; status says %+v", n.Name, len(own.Links.Links), own.hash, n)
	}
}

// OwnView is what a node's own tools say of its cluster.
type OwnView struct {
	Quorum quorum.Status
	Links  quorum.Links
	hash   string // of corosync.conf
}

// IsWhole tells whether a node sees a cluster of so many nodes, quorate and connected on so many links.
func (v OwnView) IsWhole(nodes, links int) bool {
	for _, l := range v.Links.Links {
		if slices.ContainsFunc(l.Peers, func(p quorum.Peer) bool { return p.State != quorum.Connected && p.State != quorum.Localhost }) {
			return false
		}
	}
	return v.Quorum.Quorate && v.Quorum.Nodes == nodes && len(v.Links.Links) == links
}

// Until waits for the effect of a fault.
func (s *Site) Until(what string) {
	s.T.Helper()
	first := s.Names()[0]
	switch {
	case what == "":
	case what == "link":
		s.Await("a link that is down", func() bool {
			for _, v := range s.OwnViews(s.Names()...) {
				for _, l := range v.Links.Links {
					if slices.ContainsFunc(l.Peers, func(p quorum.Peer) bool { return p.State == quorum.Disconnected }) {
						return true
					}
				}
			}
			return false
		})
	case strings.HasSuffix(what, " nodes"):
		s.Await(what, func() bool { return strings.HasPrefix(what, fmt.Sprint(s.MembersOf(first).Nodes)) })
	case strings.HasSuffix(what, " off"):
		node := strings.TrimSuffix(what, " off")
		s.Await(what, func() bool { return strings.TrimSpace(s.On(node, "pidof corosync || echo none")) == "none" })
	case strings.HasSuffix(what, " away"):
		s.Await(what, func() bool {
			members := s.MembersOf(first).Members
			isMember := func(name string) bool {
				return slices.ContainsFunc(members, func(m quorum.Member) bool { return m.Name == name })
			}
			return isMember(first) && !isMember(strings.TrimSuffix(what, " away"))
		})
	default:
		s.T.Fatalf("what is %q?", what)
	}
}

// MembersOf is what a node's own tool says of its membership; nothing, if corosync does not run there.
func (s *Site) MembersOf(node string) quorum.Status {
	s.T.Helper()
	q, _ := quorum.ParseStatus([]byte(s.On(node, "corosync-quorumtool -s; true")))
	return q
}

// SeesMembers waits until a node has so many members.
func (s *Site) SeesMembers(node string, count int) {
	s.T.Helper()
	s.Await(fmt.Sprintf("%s sees %d members", node, count), func() bool { return s.OwnViews(node)[node].Quorum.Nodes == count })
}

// SameQuorum waits until status and corosync-quorumtool say the same of the votes on each of
// the nodes, and that they are quorate.
func (s *Site) SameQuorum(nodes ...string) {
	s.T.Helper()
	s.Await(fmt.Sprintf("status and corosync-quorumtool agree on %v", nodes), func() bool {
		said := s.Status("-H", nodes[0]).Quorum
		for _, own := range s.OwnViews(nodes...) {
			if q := own.Quorum; !q.Quorate || !said.Quorate || q.Total != said.TotalVotes || q.Expected != said.ExpectedVotes || q.Quorum != said.Quorum {
				return false
			}
		}
		return true
	})
}

// IsParked checks that status finds nothing wrong, and shows the node as parked.
func (s *Site) IsParked(name string, flags ...string) {
	s.T.Helper()
	st := s.GoodStatus(flags...)
	last := st.Nodes[len(st.Nodes)-1]
	if last.Name != name || !last.Parked || last.Member || last.Votes != 0 || st.Quorum.Nodes != len(st.Nodes)-1 {
		s.T.Errorf("%s is not parked: %+v", name, st)
	}
}

// NothingIsParked checks that no trace of a parked node is left.
func (s *Site) NothingIsParked() {
	s.T.Helper()
	for name, left := range s.ReadEach("find /etc/systemd/system -name '*parked*'; grep -s parked /etc/corosync/corosync.conf; true") {
		if left != "" {
			s.T.Errorf("%s: %s", name, left)
		}
	}
}

// Check runs check with -o json and expects an exit code.
func (s *Site) Check(code int, args ...string) *netcheck.Result {
	s.T.Helper()
	r := s.Must(code, append([]string{"check", "-o", "json"}, args...)...)
	var f netcheck.Result
	if err := json.Unmarshal([]byte(r.Out), &f); err != nil {
		s.T.Fatalf("read %q: %v", r.Out, err)
	}
	if f.Fit != (code == cli.ExitOK) {
		s.T.Errorf("fit is %v, the exit code %d", f.Fit, code)
	}
	return &f
}

// DoctorSaysHealthy checks that doctor says so in its first line, prints at most eight lines, and names each limit once.
func (s *Site) DoctorSaysHealthy() Result {
	s.T.Helper()
	r := s.Shows(cli.ExitOK, "doctor")
	lines := strings.Split(strings.TrimSpace(r.Out), "\n")
	if lines[0] != "the cluster is healthy" || len(lines) > 8 {
		s.T.Errorf("want a short, healthy diagnosis: %v", r)
	}

	for _, limit := range []string{"only link", "loses power cannot", "would stay down", "split brain"} {
		if strings.Count(r.Out, limit) > 1 {
			s.T.Errorf("%q is repeated: %v", limit, r)
		}
	}
	if len(slices.Compact(slices.Sorted(slices.Values(lines)))) != len(lines) {
		s.T.Errorf("a line is repeated: %v", r)
	}
	return r
}

// Causes asks doctor.
func (s *Site) Causes(args ...string) []doctor.Cause {
	s.T.Helper()
	r := s.Ctl(append([]string{"doctor", "-o", "json", "--connect-timeout", "2s"}, args...)...)
	var doc struct{ Causes []doctor.Cause }
	if err := json.Unmarshal([]byte(r.Out), &doc); err != nil {
		s.T.Errorf("doctor: %v", r)
	}
	if want := map[bool]int{true: cli.ExitBad, false: cli.ExitOK}[len(doc.Causes) > 0]; r.Code != want {
		s.T.Errorf("doctor: exit code %d, want %d", r.Code, want)
	}
	return doc.Causes
}

// History returns what events reports.
func (s *Site) History(args ...string) events.History {
	s.T.Helper()
	var h events.History
	r := s.Must(cli.ExitOK, append([]string{"events", "-o", "json", "--connect-timeout", "2s"}, args...)...)
	if err := json.Unmarshal([]byte(r.Out), &h); err != nil {
		s.T.Fatalf("events: %v\n%v", err, r)
	}
	return h
}
