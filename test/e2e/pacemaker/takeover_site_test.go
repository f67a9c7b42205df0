//go:build linux && node

package pacemaker

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/styles"
)

// foreignSite is a cluster that clusterctl has never seen, with Pacemaker and fencing. It has three members and a spare machine.
// The resource app prefers the first member, and db the second.
type foreignSite struct {
	*site.Site
	style styles.Style
	hosts []styles.Host
}

const machinesPerCluster = 4

// foreignCase is a test on a cluster of one style.
type foreignCase struct {
	name  string
	style styles.Style
	test  func(*foreignSite)
}

// runForeignCases runs up to three cases at a time in one lab, because they spend most of their time waiting for Pacemaker.
// No other lab may run beside it.
func runForeignCases(t *testing.T, cases []foreignCase, packages ...string) {
	whole := site.New(t, lab.Options{
		Nodes: machinesPerCluster * min(3, len(cases)), Links: 2,
		Packages: append([]string{"pacemaker", "pacemaker-cli-utils"}, packages...),
	})
	queue := make(chan foreignCase, len(cases))
	for _, c := range cases {
		queue <- c
	}
	close(queue)

	var parts sync.WaitGroup
	for names := range slices.Chunk(whole.Names(), machinesPerCluster) {
		parts.Go(func() {
			isUsed := false
			for c := range queue {
				t.Run(c.name, func(t *testing.T) {
					s := (whole.Only(names...).In(t)).Elsewhere()
					if isUsed {
						s.Try(s.Reset(t.Context()))
					}
					isUsed = true
					c.test(startForeign(s, c.style))
				})
			}
		})
	}
	parts.Wait()
}

// startForeign starts a cluster without the help of clusterctl.
func startForeign(base *site.Site, style styles.Style) *foreignSite {
	s := &foreignSite{base, style, site.HostsOf(base)}
	s.Each(s.install)

	members := s.hosts[:3]
	for _, h := range members {
		n := s.Node(h.Name)
		s.Try(
			n.WriteFile(site.ConfFile, []byte(style.Conf(h, members)), 0o644),
			n.WriteFile("/var/lib/pacemaker/cib/cib.xml", []byte(s.cib()), 0o600))
		if style.HasKeyFile() {
			s.Try(n.WriteFile("/etc/corosync/authkey", []byte(strings.Repeat("key!", 32)), 0o400))
		}
		s.On(h.Name, "chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml; systemctl start corosync")
	}
	for _, h := range members {
		s.On(h.Name, "systemctl start pacemaker")
	}
	s.awaitOnline(members...)
	return s
}

// install prepares a new machine as its admin would: it has the agents, and no cluster.
func (s *foreignSite) install(n *lab.Node) error {
	_, err := n.Run(s.T.Context(), site.QualifyHosts+`systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync
systemctl reset-failed
rm -f /etc/corosync/corosync.conf /var/lib/pacemaker/cib/*
mkdir -p /usr/lib/ocf/resource.d/lab
touch /var/log/fenced /var/log/resources`)
	agent := strings.Replace(site.ReadFile(s.T, site.Testdata+"pacemaker/fence_note"), "n1 n2 n3 n4", strings.Join(s.nodeNames(), " "), 1)
	return errors.Join(err,
		n.WriteFile("/usr/sbin/fence_note", []byte(agent), 0o755),
		n.WriteFile("/usr/lib/ocf/resource.d/lab/Note", []byte(site.ReadFile(s.T, site.Testdata+"pacemaker/Note")), 0o755))
}

func (s *foreignSite) nodeNames() []string {
	var names []string
	for _, h := range s.hosts {
		names = append(names, s.style.NodeName(h))
	}
	return names
}

// cib has a fence device that was prepared for the spare machine too, and an attribute on each node.
func (s *foreignSite) cib() string {
	names := s.nodeNames()
	var nodes []string
	for _, h := range s.hosts[:3] {
		nodes = append(nodes, fmt.Sprintf(`<node id="%d" uname=%q><instance_attributes id="nodes-%[1]d">`+
			`<nvpair id="nodes-%[1]d-rack" name="rack" value="a"/></instance_attributes></node>`, s.style.NodeID(h), s.style.NodeName(h)))
	}
	return strings.NewReplacer(
		"@NODES@", strings.Join(nodes, "\n"), "@NAMES@", strings.Join(names, " "), "@FIRST@", names[0], "@SECOND@", names[1],
	).Replace(site.ReadFile(s.T, site.Testdata+"pacemaker/foreign_cib.xml"))
}

// onFirst runs a script on the first member, which stays throughout.
func (s *foreignSite) onFirst(script string) string {
	s.T.Helper()
	return s.On(s.hosts[0].Name, script)
}

// args returns the arguments of a command for this cluster, which is not saved.
func (s *foreignSite) args(args ...string) []string {
	return append([]string{"-H", s.hosts[0].Name}, args...)
}

// change runs a command during which the resources must do only what its plan says.
func (s *foreignSite) change(args ...string) {
	s.T.Helper()
	asPredicted(s.Site, s.args(append(args, "--yes")...)...)
}

// awaitOnline waits until Pacemaker has exactly these nodes under their usual names, and has nothing left to do.
func (s *foreignSite) awaitOnline(hosts ...styles.Host) {
	s.T.Helper()
	s.Await(fmt.Sprint("Pacemaker has the nodes ", hosts), func() bool {
		state, err := crm.Parse([]byte(s.onFirst("crm_mon --output-as=xml --inactive; true")))
		isMissing := func(h styles.Host) bool {
			return !slices.ContainsFunc(state.Nodes, func(n crm.Node) bool { return n.Name == s.style.NodeName(h) && n.Online })
		}
		return err == nil && len(state.Nodes) == len(hosts) && !slices.ContainsFunc(hosts, isMissing)
	})
	s.onFirst("crm_resource --wait --timeout 90s")
}

type ratedCause struct {
	site.PrintedCause
	Severity problem.Severity
}

func (s *foreignSite) findsNoError() {
	s.T.Helper()
	s.GoodStatus(s.args()...)
	s.doctorWarnings()
}

// doctorWarnings returns what doctor finds, none of which may be an error.
func (s *foreignSite) doctorWarnings() []ratedCause {
	s.T.Helper()
	r := s.Ctl(s.args("doctor", "-o", "json")...)
	var doc struct{ Causes []ratedCause }
	if err := json.Unmarshal([]byte(r.Out), &doc); err != nil || r.Code == cli.ExitFailed {
		s.T.Fatalf("doctor: %v", r)
	}
	for _, c := range doc.Causes {
		s.T.Logf("doctor: %s: %s: %s %s", c.Severity, c.Code, c.Node, c.Message)
		if c.Severity == problem.Error {
			s.T.Fail()
		}
	}
	return doc.Causes
}

// crash cuts the power of a member, and waits until the fence device has been called for it.
func (s *foreignSite) crash(h styles.Host) {
	s.T.Helper()
	s.Try(s.Node(h.Name).Kill(s.T.Context()))
	others := slices.DeleteFunc(s.Names(), func(name string) bool { return name == h.Name })
	s.Await(h.Name+" is fenced", func() bool { return len(s.Fenced(others...)) > 0 })
	s.onFirst("crm_resource --wait --timeout 90s")

	if fenced := slices.Compact(s.Fenced(others...)); !slices.Equal(fenced, []string{s.style.NodeName(h)}) {
		s.T.Errorf("fenced: %v", fenced)
	}
	for _, name := range others {
		s.On(name, ": >/var/log/fenced")
	}
}

// reinstallHost replaces a machine by an empty one with the same name and addresses.
func (s *foreignSite) reinstallHost(h styles.Host) {
	s.T.Helper()
	s.Try(s.Part(h.Name).Reset(s.T.Context()), s.install(s.Node(h.Name)))
}
