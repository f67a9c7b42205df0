package verdict_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/nodetest"
)

var (
	asUsual  = risk.Options{}
	noOutage = risk.Options{NoOutage: true}
	forced   = risk.Options{Force: true}

	stoppingCommands = []string{"stop", "restart", "stop --poweroff", "reboot", "delnode"}
)

// onlyOnN1 is a resource that a move has left banned from n2, and the configuration from n3.
func onlyOnN1() resource {
	return resource{id: "db", bans: map[string]string{"n2": "cli-ban-db-on-n2", "n3": "db-not-n3"}}
}

func TestTheLastOfTwoNodesIsNotRestarted(t *testing.T) {
	s := newSite(t, 2)
	s.Lose("n2")
	for _, command := range []string{"restart", "restart --all", "conf set --restart"} {
		_, err := s.plan(t, command, "n1", asUsual)
		mentions(t, command, err, "would lose quorum", "to regain quorum, you would have to bring n2 back online")
		if err != nil && strings.Contains(err.Error(), "stop --all") {
			t.Errorf("%s: the remedy would keep the cluster down too: %v", command, err)
		}
	}
}

func TestAClusterOfOneNodeCanBeRestarted(t *testing.T) {
	if p, err := newSite(t, 1).plan(t, "restart", "n1", asUsual); err != nil || clustertest.CountStops(p) != 1 {
		t.Errorf("plan %+v: %v", p, err)
	}
}

func TestAStopOfAllSaysForWhomQuorumWillWait(t *testing.T) {
	for setting, waits := range map[string]bool{"quorum.wait_for_all=1": true, "quorum.wait_for_all=0": false} {
		s := newSite(t, 3, setting)
		s.Lose("n3")
		p, err := dryrun.Stop(planner.ServiceSpec{All: true}, s.View(t))
		if err != nil || strings.Contains(p.Notes.Error(), "will not regain quorum without n3") != waits {
			t.Errorf("%s: %v, %v", setting, p, err)
		}
	}
}

func TestAForecastThatFailsIsNoYes(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, onlyOnN1())
	s.simulateErr = errors.New("crm_simulate: timed out")
	mentions(t, "ok-to-stop", s.okToStop(t, "n1"), "cannot predict where resources will move: crm_simulate: timed out")
}

func TestAnOutageIsAnnouncedWithItsReasonOrForbidden(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, onlyOnN1())
	reason := []string{"no other node can run db", "cli-ban-db-on-n2", "db-not-n3", "crm_resource --clear --resource db --node n2"}
	mentions(t, "ok-to-stop", s.okToStop(t, "n1"), reason...)
	for _, command := range stoppingCommands {
		p, err := s.plan(t, command, "n1", asUsual)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		mentions(t, command, p.Notes, reason...)
		_, err = s.plan(t, command, "n1", noOutage)
		mentions(t, command+" --no-outage", err, reason...)
	}
}

func TestWhyAResourceCannotMove(t *testing.T) {
	app := resource{id: "app"}
	for want, prepare := range map[string]func(*site){
		"n2 is in standby; n3 is offline":                              func(s *site) { s.standby = []string{"n2", "n4"}; s.Lose("n3") },
		"shutdown-lock is enabled, so the resource stays locked to n1": func(s *site) { s.constraints.HasShutdownLock = true },
	} {
		s := newSite(t, 4).withPacemaker(t, app)
		prepare(s)
		mentions(t, "ok-to-stop", s.okToStop(t, "n1"), want)
	}
}

func TestShutdownLockDoesNotHoldWhatADrainMoves(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, resource{id: "app"})
	s.constraints.HasShutdownLock = true
	for command, want := range map[string]string{"reboot": "app: n1 -> n2", "stop": "app: stops (locked to n1 by shutdown-lock)"} {
		if p, err := s.plan(t, command, "n1", asUsual); err != nil || p.Resources[0].String() != want {
			t.Errorf("%s: %+v, %v", command, p, err)
		}
	}
}

func TestTheOnlyNodeWithPacemakerStrandsItsResources(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, resource{id: "app"})
	s.Machine("n2").Stop("pacemaker")
	s.Machine("n3").Stop("pacemaker")
	mentions(t, "ok-to-stop", s.okToStop(t, "n1"), "no other node can run app")
}

func TestAPromotedResourceStopsWithoutASuccessorOnlyByForce(t *testing.T) {
	db := onlyOnN1()
	db.isPromotable = true
	s := newSite(t, 3).withPacemaker(t, db)
	for _, command := range stoppingCommands {
		mentions(t, command, s.refusal(t, command, "n1", asUsual), "db cannot be promoted on any other node", "--accept no-successor:db")
		if p, err := s.plan(t, command, "n1", forced); err != nil || len(p.Harms()) > 0 || !p.Notes.HasCode(problem.CodeNoSuccessor, "") {
			t.Errorf("%s --force: %v", command, err)
		}
	}
}

func TestTheLastOldPacemakerIsNotRestarted(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t)
	s.featureSets = map[string]string{"n1": "3.19.0", "n2": "3.17.4"}
	const tooOld = "this node has feature set 3.16.1, but the remaining nodes have 3.17.4"
	for _, command := range []string{"restart", "reboot", "conf set --restart"} {
		_, err := s.plan(t, command, "n3", asUsual)
		mentions(t, command, err, tooOld, "upgrade n3")
	}
	if p, err := s.plan(t, "stop", "n3", asUsual); err != nil || !strings.Contains(p.Notes.Error(), tooOld) {
		t.Errorf("stop: %v", err)
	}
	if reasons := s.okToStop(t, "n2"); len(reasons) > 0 {
		t.Errorf("n3 stays, and accepts n2 again: %v", reasons)
	}
	update := risk.Stop{Purpose: risk.Maintain, Nodes: []string{"n3"}, UpdatesPacemaker: true}
	v, err := s.client(nil).Look(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	if reasons := verdict.Of(v, update, verdict.Evidence{}).Reasons(); len(reasons) > 0 {
		t.Errorf("with an update of pacemaker: %v", reasons)
	}
}

func TestWhatGoesDownWithTheMachine(t *testing.T) {
	s := &site{World: clustertest.WithPVE(t, 3, 3), guests: map[string]string{"n2": "vm:200"}, cephRefusal: map[string]string{"n3": "unsafe"}}
	if p, err := s.plan(t, "reboot", "n2", asUsual); err != nil || !strings.Contains(p.Notes.Error(), "vm:200") {
		t.Errorf("reboot with a guest: %v", err)
	}
	_, err := s.plan(t, "reboot", "n3", asUsual)
	mentions(t, "reboot", err, "Ceph reports that this node is not safe to stop: unsafe")
	if p, err := s.plan(t, "restart --all", "", asUsual); err != nil || len(p.Notes) > 0 {
		t.Errorf("a restart of corosync leaves guests and Ceph alone: %v", err)
	}
}

func TestAPacemakerThatWasUpdatedSinceItsStartIsRestarted(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t)
	s.featureSets = map[string]string{"n1": "3.19.0", "n2": "3.19.0"}
	s.edit = func(f *node.Facts) { f.PacemakerFeatureSet = "3.19.0" }
	if _, err := s.plan(t, "restart", "n3", asUsual); err != nil {
		t.Error(err)
	}
}

func TestAPromotedResourceStaysIfItsSuccessorIsUnknown(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, resource{id: "db", isPromotable: true})
	s.simulateErr = errors.New("timed out")
	mentions(t, "reboot", s.refusal(t, "reboot", "n1", asUsual), "cannot determine whether db can be promoted on another node")
}

func TestARemovalWarnsOfAFenceRaceOnlyWithoutADelay(t *testing.T) {
	for parameter, warns := range map[string]bool{"pcmk_host_list=n1 n2 n3": true, "pcmk_delay_max=15": false} {
		s := newSite(t, 3).withPacemaker(t, resource{id: "app"})
		s.sections = map[string]map[string]string{"n3": {"answer:0": nodetest.FenceDevice("power", "fence_virsh", parameter)}}

		p, err := s.plan(t, "delnode", "n3", asUsual)
		if err != nil || strings.Contains(fmt.Sprint(p.Notes), "fence race") != warns {
			t.Errorf("%s: %v, %v", parameter, p.Notes, err)
		}
	}
}

func TestALossOfQuorumNamesWhatIsMissing(t *testing.T) {
	s := newSite(t, 2)
	if err := s.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	for active, want := range map[string]string{
		"failed": "corosync-qdevice, which is not running on n2", "active": "corosync-qdevice is not voting on n2",
	} {
		s.edit = func(f *node.Facts) {
			f.Units["corosync-qdevice"] = node.Unit{Loaded: true, Active: active}
			if f.Runtime != nil {
				f.Runtime.Quorum.Members[1].Qdevice = "NA,NV,NMW"
			}
		}
		mentions(t, "ok-to-stop", s.okToStop(t, "n1"), "would lose quorum", want)
		_, err := s.plan(t, "restart", "n1", asUsual)
		mentions(t, "restart", err, want)
		mentions(t, "both", s.okToStop(t, "n1", "n2"), "Stop fewer nodes")
	}

	s = newSite(t, 3)
	s.Lose("n3")
	mentions(t, "an offline node", s.okToStop(t, "n1"), "Bring n3 back online first")
}

func TestAResourceThatStartsAtBootIsAnOutageOfAReboot(t *testing.T) {
	s := newSite(t, 3).withPacemaker(t, resource{id: "web"})
	s.sections = map[string]map[string]string{"n2": {"enabled": "web"}}
	reason := []string{"n2: web is a Pacemaker resource, but is also enabled at boot", "systemctl disable web"}

	mentions(t, "ok-to-stop", s.okToStop(t, "n2"), append(reason, "--accept left-to-do:web")...)
	for _, command := range []string{"reboot", "stop --poweroff"} {
		p, err := s.plan(t, command, "n2", asUsual)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		mentions(t, command, p.Notes, reason...)

		_, err = s.plan(t, command, "n2", noOutage)
		mentions(t, command+" --no-outage", err, reason...)
	}

	for command, name := range map[string]string{"restart": "n2", "drain": "n2", "reboot": "n3"} {
		if _, err := s.plan(t, command, name, noOutage); err != nil {
			t.Errorf("%s %s: %v", command, name, err)
		}
	}
}
