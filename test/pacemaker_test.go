//go:build linux && node

package test

import (
	"encoding/json"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// dependentUnits makes units that systemd stops with corosync or Pacemaker, and starts all but idle. eager would start
// Pacemaker early, resource is marked as one of Pacemaker's, and broken starts only once.
const dependentUnits = `cd /run/systemd/system
unit() { printf '[Unit]\n%b\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s\n' "$2" "${3:-true}" >$1.service; }
unit direct Requires=corosync.service
unit indirect BindsTo=direct.service
unit paced PartOf=pacemaker.service
unit eager 'Requires=corosync.service\nWants=pacemaker.service' 'sh -c "corosync-quorumtool -s | grep -q Nodes:.*[23]"'
unit resource Requires=corosync.service
unit idle Requires=corosync.service
unit broken Requires=corosync.service 'mkdir /run/broken'
mkdir resource.service.d; echo '[Unit]' >resource.service.d/50-pacemaker.conf
systemctl daemon-reload; systemctl start direct indirect paced eager resource broken`

// checkDependents checks which of dependentUnits run on a node.
func (s *site) checkDependents(node, want string) {
	s.t.Helper()
	got := s.on(node, "for u in direct indirect paced eager resource idle; do systemctl -q is-active $u && echo $u; done | xargs")
	if strings.TrimSpace(got) != want {
		s.t.Errorf("of the units that depend on the cluster, %q run; want %q", got, want)
	}
}

// On a cluster that pcs has made, with fencing enabled, resources move as predicted and no node is fenced.
//
//suite:containers 170s
//suite:runs restart, drain, undrain
func TestNodePacemaker(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}
	run("status", func(s *site) {
		r := s.must(cli.ExitOK, "status")
		s.t.Log(r.out)
		s.mentions(r, "Fencing: enabled", "Online: n1, n2, n3", "3 started, 0 stopped")
	})
	run("stop and start", func(s *site) {
		plan := s.must(cli.ExitOK, "stop", "n3", "--dry-run").out
		manual.Check(s.t, "docs/pacemaker.md", "clusterctl stop n3 --dry-run", plan)
		s.mentions(s.must(cli.ExitFailed, "stop", "n3", "--yes"), "--accept resource:db")
		s.on("n3", "test -e /run/note-db")
		s.mentions(s.asPredicted("stop", "n3", "--accept", "resource:db"), "app: n3 -> n", "db: stops (no other node can run it)")
		s.on("n3", "touch /run/slow-db")
		s.mentions(s.must(cli.ExitOK, "start", "n3", "--wait"), "db (starting on n3)")
		s.on("n3", "rm /run/slow-db /run/note-db && touch /run/note-db") // fails unless db has started
	})
	run("drain and undrain", func(s *site) {
		s.must(cli.ExitOK, "drain", "n3", "--accept", "resource:db")
		s.on("n3", "test ! -e /run/note-app && test ! -e /run/note-db")
		s.must(cli.ExitOK, "undrain", "n3")
		s.on("n3", "crm_resource --wait && test -e /run/note-db")
	})
	run("restart", func(s *site) {
		dc := s.status().Pacemaker.DC
		s.on("n2", dependentUnits)
		r := s.asPredicted("restart", "--all", "--accept", "resource:db")
		s.mentions(r, "warning: n2: broken.service was running before but did not start again")
		s.checkDependents("n2", "direct indirect paced eager")
		if !strings.Contains(r.err, "node 3 of 3: restart corosync and Pacemaker on "+dc) {
			s.t.Errorf("the DC %s is not the last: %v", dc, r)
		}
	})
	run("doctor", func(s *site) {
		s.doctorSaysHealthy()
		s.on("n1", `crm_resource -r fence -p pcmk_host_list -v "n1 n2" && crm_resource --ban -r app -N n1 && crm_resource --wait`)
		r := s.must(cli.ExitBad, "doctor")
		s.mentions(r, "n3 cannot be fenced", "cli-ban-app-on-n1", "crm_resource --clear --resource app --node n1")
		if strings.Count(r.out, "[cannot-fence]") != 1 {
			s.t.Errorf("only n3 cannot be fenced: %v", r)
		}
		s.on("n1", `crm_resource -r fence -d pcmk_host_list && crm_resource --clear --resource app --node n1
for n in n1 n2 n3; do crm_attribute -N $n -n standby -v on; done; crm_resource --wait
echo PCMK_node_start_state=standby >>/etc/default/pacemaker`)
		s.mentions(s.must(cli.ExitBad, "status"), "no node can run app and db: all nodes are in standby")
		var found struct{ Causes []doctor.Cause }
		s.try(json.Unmarshal([]byte(s.must(cli.ExitBad, "doctor", "-o", "json").out), &found))
		if len(found.Causes) != 1 || !strings.Contains(found.Causes[0].Message, "PCMK_node_start_state=standby puts n1 in standby") {
			s.t.Fatalf("got %+v", found.Causes)
		}
		commands := found.Causes[0].Steps.Lines()
		if len(commands) != 1 {
			s.t.Fatalf("want one command in %q", found.Causes[0].Remedy)
		}
		remedy := commands[0]
		s.t.Log(remedy)
		if out, err := s.Command(s.t.Context(), "sh", "-c", remedy).CombinedOutput(); err != nil {
			s.t.Fatalf("%s: %v: %s", remedy, err, out)
		}
		s.on("n1", "sed -i '$d' /etc/default/pacemaker; crm_resource --wait")
		s.must(cli.ExitOK, "doctor")
	})
	run("delnode, and pcs still works", func(s *site) {
		s.asPredicted("delnode", "n3", "--accept", "resource:db")
		s.must(cli.ExitOK, "status")
		if got := s.on("n1", "pcs status nodes"); !strings.Contains(got, "Online: n1 n2\n") || strings.Contains(got, "n3") {
			s.t.Errorf("pcs status nodes:\n%s", got)
		}
		s.on("n1", "pcs cluster config update totem token=4000")
	})
}
