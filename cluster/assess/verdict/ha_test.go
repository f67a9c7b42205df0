package verdict_test

import (
	"testing"
	"testing/synctest"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

func (s *site) share(file, text string) {
	for _, m := range s.Machines() {
		m.SetShared(file, text)
	}
}

func TestHAGuestsOutliveAShutdownOnlyWithThePolicyMigrate(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", true)
	mentions(t, "the default", s.okToStop(t, "n2"), "shutdown_policy=conditional", "vm:100", "drain n2")
	s.share("datacenter.cfg", "ha: shutdown_policy=failover\n")
	mentions(t, "failover", s.okToStop(t, "n2"), "shutdown_policy=failover")
	s.share("datacenter.cfg", "ha: shutdown_policy=migrate\n")
	if reasons := s.okToStop(t, "n2"); len(reasons) > 0 {
		t.Errorf("migrate: %v", reasons)
	}
}

func TestStopWithoutOutageIsRefusedForHAGuests(t *testing.T) {
	s := newGuestSite(t, "vm:100", "memory: 16", true)
	for _, policy := range []string{"conditional", "migrate"} {
		s.share("datacenter.cfg", "ha: shutdown_policy="+policy+"\n")
		_, err := s.plan(t, "stop", "n2", noOutage)
		mentions(t, policy, err, "HA will keep these guests frozen", "vm:100", "drain n2")
	}
	if _, err := s.plan(t, "stop", "n2", asUsual); err != nil {
		t.Errorf("without the flag: %v", err)
	}
	if _, err := s.plan(t, "stop", "n3", noOutage); err != nil {
		t.Errorf("a node without guests: %v", err)
	}
}

func TestHAMustNotChooseANodeWithoutTheReplica(t *testing.T) {
	s := newReplicatedSite(t)
	for _, command := range []string{"reboot", "stop --poweroff", "drain", "park"} {
		mentions(t, command, s.refusal(t, command, "n2", asUsual), "HA may move vm:100 to n1, where the guest has no replica", "--accept no-replica:vm:100")
	}
	s.share("ha/groups.cfg", "group: pair\n\tnodes n2,n3\n\trestricted 1\n")
	s.share("ha/resources.cfg", "vm: 100\n\tgroup pair\n")
	if p, err := s.plan(t, "drain", "n2", asUsual); err != nil || p.Stops[0].Guests[0].To != "n3" {
		t.Errorf("with a group: %+v, %v", p, err)
	}
}

// newReplicatedSite has an HA guest on n2, whose only replica is on n3.
func newReplicatedSite(t *testing.T) *site {
	t.Helper()
	s := newGuestSite(t, "vm:100", "scsi0: tank:vm-100-disk-0", true)
	s.share("storage.cfg", "zfspool: tank\n\tpool tank\n")
	s.share("replication.cfg", "local: 100-0\n\ttarget n3\n")
	return s
}

func TestHAMustNotChooseANodeWithoutTheReplicaThatIsDrainedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := newReplicatedSite(t).accepting("not-known").Drain(t.Context(), seeds, planner.ServiceSpec{Nodes: []string{"n2", "n1"}})
		mentions(t, "drain", err, "HA may move vm:100 to n1, where the guest has no replica")
	})
}

func TestADrainLooksAtReplicasAgainAfterItsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newReplicatedSite(t)
		s.share("replication.cfg", "")
		s.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
			switch o.Kind {
			case op.KindMarkDrained:
				s.share("replication.cfg", "local: 100-0\n\ttarget n3\n")
			case op.KindDrain:
				t.Error("maintenance mode has begun")
			}
			return nil
		}
		_, err := s.accepting("not-known").Drain(t.Context(), seeds, planner.ServiceSpec{Nodes: []string{"n2"}})
		mentions(t, "drain", err, "HA may move vm:100 to n1, where the guest has no replica")
	})
}

func TestARunningGuestThatHADoesNotMoveIsNotOverlooked(t *testing.T) {
	for _, state := range []string{"freeze", "error"} {
		s := newGuestSite(t, "vm:100", "memory: 16", true)
		s.share("ha/manager_status", `{"node_status":{"n1":"online","n2":"online","n3":"online"},`+
			`"service_status":{"vm:100":{"node":"n2","state":"`+state+`"}}}`)
		mentions(t, "ok-to-stop", s.okToStop(t, "n2"), "vm:100")
		for _, command := range []string{"reboot", "stop --poweroff", "drain", "park"} {
			_, err := s.plan(t, command, "n2", asUsual)
			mentions(t, command, err, "the guest is running in HA state "+state)
		}
	}
}

func TestANodeThatHAMayChooseInVainIsNoPlainYes(t *testing.T) {
	s := newGuestSite(t, "vm:100", "net0: bridge=vmbr1", true)
	s.sections["n3"] = map[string]string{"interfaces": "vmbr1"}
	s.share("datacenter.cfg", "ha: shutdown_policy=migrate\n")
	mentions(t, "ok-to-stop", s.okToStop(t, "n2").Err(), "bridge vmbr1 does not exist on n1")
}
