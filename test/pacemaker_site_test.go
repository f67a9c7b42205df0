//go:build linux && node

package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// pcsPackages are what a node of fencedSite has.
var pcsPackages = []string{"pacemaker", "pacemaker-cli-utils", "pcs"}

// fencedSite is a cluster of all nodes that pcs has made, with fencing enabled and nothing enabled at
// boot. testdata/pacemaker has its resources, and the agents, which record what they do. It runs.
// With fewer than three nodes, the resource db has no node.
func fencedSite(t *testing.T, o lab.Options) *site {
	t.Helper()
	o.Packages = append(o.Packages, pcsPackages...)
	s := newSite(t, o)
	s.onEach(`systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync
rm -f /etc/corosync/corosync.conf /var/lib/pacemaker/cib/*
echo hacluster:secret | chpasswd`)
	setup := "pcs host auth -u hacluster -p secret " + strings.Join(s.names(), " ") + " && pcs cluster setup prod"
	for _, n := range s.Nodes() {
		setup += " " + n.Name()
		for link := range s.Links() {
			setup += " addr=" + n.Addr(link).String()
		}
	}
	s.await("pcsd listens", func() bool {
		return !slices.ContainsFunc(s.names(), func(n string) bool { return s.on(n, "ss -Hltn sport = :2224") == "" })
	})
	s.on("n1", setup+" 2>&1")
	s.startWithNotes()
	return s
}

// startWithNotes starts a stopped cluster with the files of testdata/pacemaker.
func (s *site) startWithNotes() {
	t := s.t
	t.Helper()
	s.each(func(n *lab.Node) error {
		_, err := n.Run(t.Context(), "mkdir -p /usr/lib/ocf/resource.d/lab")
		for name, path := range map[string]string{
			"fence_note": "/usr/sbin/fence_note", "Note": "/usr/lib/ocf/resource.d/lab/Note", "cib.xml": "/var/lib/pacemaker/cib/cib.xml",
		} {
			text, readErr := os.ReadFile(testdata + "pacemaker/" + name)
			err = errors.Join(err, readErr, n.WriteFile(path, []byte(lab.ListInCIB(s.Nodes(), string(text))), 0o755))
		}
		return err
	})
	s.onEach(`chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml; touch /var/log/fenced /var/log/resources
systemctl -q disable corosync pacemaker`)
	known, hosts := filepath.Join(s.home, ".config/clusterctl"), ""
	for _, name := range s.names() {
		hosts += "Host " + name + "\n"
	}
	s.try(os.MkdirAll(known, 0o700), os.WriteFile(known+"/prod.ssh_config", []byte(hosts), 0o600))
	s.must(cli.ExitOK, "start", "--all", "--wait")
}

// fenced returns the nodes for which the fence agent was called.
func (s *site) fenced(on ...string) []string {
	s.t.Helper()
	var all []string
	for _, n := range on {
		all = append(all, strings.Fields(s.on(n, "cat /var/log/fenced"))...)
	}
	return all
}

// resourceLog returns what the resources have recorded, oldest first, as "start app n1".
func (s *site) resourceLog() []string {
	s.t.Helper()
	var lines []string
	for _, log := range s.readEach("cat /var/log/resources") {
		lines = slices.AppendSeq(lines, strings.Lines(log))
	}
	slices.Sort(lines) // all nodes have one clock
	for i, line := range lines {
		_, lines[i], _ = strings.Cut(strings.TrimSpace(line), " ")
	}
	return lines
}

// checkUnharmed checks that no node was fenced, and that no resource has ever run twice.
func (s *site) checkUnharmed() {
	s.t.Helper()
	if fenced := s.fenced(s.names()...); len(fenced) > 0 {
		s.t.Errorf("fenced: %v", fenced)
	}
	s.checkNeverTwice()
}

func (s *site) checkNeverTwice() {
	s.t.Helper()
	log, runsOn := s.resourceLog(), map[string]string{}
	for _, line := range log {
		words := strings.Fields(line)
		switch action, id, node := words[0], words[1], words[2]; {
		case action == "stop":
			delete(runsOn, id)
		case runsOn[id] != "":
			s.t.Fatalf("%s ran on %s and %s: %q", id, runsOn[id], node, log)
		default:
			runsOn[id] = node
		}
	}
}

// asPredicted runs a command, and checks that the recording resources did what its plan said.
func (s *site) asPredicted(args ...string) result {
	s.t.Helper()
	return s.endsAsPredicted(cli.ExitOK, args...)
}

// endsAsPredicted is asPredicted for a command that ends with an exit code.
func (s *site) endsAsPredicted(code int, args ...string) result {
	s.t.Helper()
	var document struct {
		Plan struct{ Resources []crm.Move }
	}
	if err := json.Unmarshal([]byte(s.must(cli.ExitOK, append(args, "--dry-run", "-o", "json")...).out), &document); err != nil {
		s.t.Fatal(err)
	}
	before := len(s.resourceLog())
	r := s.must(code, args...)
	s.t.Logf("%v:\n%s%s", args, r.err, r.out)
	log := s.resourceLog()[before:]
	for _, id := range []string{"app", "db"} {
		var want []string
		for _, m := range document.Plan.Resources {
			if m.Resource == id && len(m.From) > 0 {
				want = append(want, fmt.Sprint("stop ", id, " ", m.From[0]))
			}
			if m.Resource == id && len(m.To) > 0 {
				want = append(want, fmt.Sprint("start ", id, " ", m.To[0]))
			}
		}
		got := lists.Filter(log, func(line string) bool { return strings.Fields(line)[1] == id })
		if !slices.Equal(got, want) {
			s.t.Errorf("%v: predicted %q, but got %q", args, want, got)
		}
	}
	s.checkUnharmed()
	return r
}

// mentions checks that clusterctl has printed all of the texts.
func (s *site) mentions(r result, texts ...string) {
	s.t.Helper()
	printed := strings.Join(strings.Fields(r.out+" "+r.err), " ")
	for _, text := range texts {
		if !strings.Contains(printed, text) {
			s.t.Errorf("want %q: %v", text, r)
		}
	}
}
