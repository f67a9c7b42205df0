//go:build linux && node

package pacemaker

import (
	"encoding/json"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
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
func checkDependents(s *site.Site, node, want string) {
	s.T.Helper()
	got := s.On(node, "for u in direct indirect paced eager resource idle; do systemctl -q is-active $u && echo $u; done | xargs")
	if strings.TrimSpace(got) != want {
		s.T.Errorf("of the units that depend on the cluster, %q run; want %q", got, want)
	}
}

// On a cluster that pcs has made, with fencing enabled, resources move as predicted and no node is fenced.
//
//suite:containers 170s
//suite:runs drain, undrain
func TestNodePacemaker(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	run := func(name string, test func(*site.Site)) {
		t.Run(name, func(t *testing.T) { test(s.In(t)) })
	}
	run("status", func(s *site.Site) {
		r := s.Must(cli.ExitOK, "status")
		s.T.Log(r.Out)
		s.Mentions(r, "Fencing: enabled", "Online: n1, n2, n3", "3 started, 0 stopped")
	})
	run("stop and start", func(s *site.Site) {
		plan := s.Must(cli.ExitOK, "stop", "n3", "--dry-run").Out
		manual.Check(s.T, "docs/pacemaker.md", "clusterctl stop n3 --dry-run", plan)
		s.Mentions(s.Must(cli.ExitFailed, "stop", "n3", "--yes"), "--accept resource:db")
		s.On("n3", "test -e /run/note-db")
		s.Mentions(asPredicted(s, "stop", "n3", acceptDB), "app: n3 -> n", "db: stops (no other node can run it)")
		s.On("n3", "touch /run/slow-db")
		s.Mentions(s.Must(cli.ExitOK, "start", "n3", "--wait"), "db (starting on n3)")
		s.On("n3", "rm /run/slow-db /run/note-db && touch /run/note-db") // fails unless db has started
	})
	run("drain and undrain", func(s *site.Site) {
		s.Must(cli.ExitOK, "drain", "n3", acceptDB)
		s.On("n3", "test ! -e /run/note-app && test ! -e /run/note-db")
		s.Must(cli.ExitOK, "undrain", "n3")
		s.On("n3", "crm_resource --wait && test -e /run/note-db")
	})
	run("restart", func(s *site.Site) {
		dc := s.Status().Pacemaker.DC
		s.On("n2", dependentUnits)
		r := endsAsPredicted(s, cli.ExitBad, "restart", "--all", acceptDB) // one unit stays down
		s.Mentions(r, "warning: n2: broken.service was running before but did not start again")
		checkDependents(s, "n2", "direct indirect paced eager")
		if !strings.Contains(r.Err, "node 3 of 3: restart corosync and Pacemaker on "+dc) {
			s.T.Errorf("the DC %s is not the last: %v", dc, r)
		}
	})
	run("doctor", func(s *site.Site) {
		s.DoctorSaysHealthy()
		s.On("n1", `crm_resource -r fence -p pcmk_host_list -v "n1 n2" && crm_resource --ban -r app -N n1 && crm_resource --wait`)
		r := s.Must(cli.ExitBad, "doctor")
		s.Mentions(r, "n3 cannot be fenced", "cli-ban-app-on-n1", "crm_resource --clear --resource app --node n1")
		if strings.Count(r.Out, "[cannot-fence]") != 1 {
			s.T.Errorf("only n3 cannot be fenced: %v", r)
		}
		s.On("n1", `crm_resource -r fence -d pcmk_host_list && crm_resource --clear --resource app --node n1
for n in n1 n2 n3; do crm_attribute -N $n -n standby -v on; done; crm_resource --wait
echo PCMK_node_start_state=standby >>/etc/default/pacemaker`)
		s.Mentions(s.Must(cli.ExitBad, "status"), "no node can run app and db: all nodes are in standby")
		var found struct{ Causes []doctor.Cause }
		s.Try(json.Unmarshal([]byte(s.Must(cli.ExitBad, "doctor", "-o", "json").Out), &found))
		if len(found.Causes) != 1 || !strings.Contains(found.Causes[0].Message, "PCMK_node_start_state=standby puts n1 in standby") {
			s.T.Fatalf("got %+v", found.Causes)
		}
		commands := found.Causes[0].Steps.Lines()
		if len(commands) != 1 {
			s.T.Fatalf("want one command in %q", found.Causes[0].Remedy)
		}
		remedy := commands[0]
		s.T.Log(remedy)
		if out, err := s.Command(s.T.Context(), "sh", "-c", remedy).CombinedOutput(); err != nil {
			s.T.Fatalf("%s: %v: %s", remedy, err, out)
		}
		s.On("n1", "sed -i '$d' /etc/default/pacemaker; crm_resource --wait")
		s.Must(cli.ExitOK, "doctor")
	})
	run("delnode, and pcs still works", func(s *site.Site) {
		asPredicted(s, "delnode", "n3", acceptDB)
		s.Mentions(s.Must(cli.ExitBad, "status", "-o", "json"), `"cannot-run"`)
		s.On("n1", disableDB)
		s.Must(cli.ExitOK, "status")
		if got := s.On("n1", "pcs status nodes"); !strings.Contains(got, "Online: n1 n2\n") || strings.Contains(got, "n3") {
			s.T.Errorf("pcs status nodes:\n%s", got)
		}
		s.On("n1", "pcs cluster config update totem token=4000")
	})
}
