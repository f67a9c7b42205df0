package verdict_test

import "testing"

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

func TestHAMustNotChooseANodeWithoutTheReplica(t *testing.T) {
	s := newGuestSite(t, "vm:100", "scsi0: tank:vm-100-disk-0", true)
	s.share("storage.cfg", "zfspool: tank\n\tpool tank\n")
	s.share("replication.cfg", "local: 100-0\n\ttarget n3\n")
	for _, command := range []string{"reboot", "stop --poweroff", "drain", "park"} {
		_, err := s.plan(t, command, "n2", asUsual)
		mentions(t, command, err, "HA may move vm:100 to n1, where it has no replica", "--accept no-replica:vm:100")
	}
	s.share("ha/groups.cfg", "group: pair\n\tnodes n2,n3\n\trestricted 1\n")
	s.share("ha/resources.cfg", "vm: 100\n\tgroup pair\n")
	if p, err := s.plan(t, "drain", "n2", asUsual); err != nil || p.Stops[0].Guests[0].To != "n3" {
		t.Errorf("with a group: %+v, %v", p, err)
	}
}
