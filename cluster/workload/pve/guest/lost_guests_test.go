package guest

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

// lostN3 returns a cluster whose third node has failed with these guests. n1 and n2 answer with the given sections.
func lostN3(t *testing.T, files, n1, n2 texts, guests ...string) *LostNodes {
	t.Helper()
	s := siteOf(t, files, nil, nil, nil)
	s.v.Nodes[2].Facts = nil
	delete(s.Inventory, "n3")
	for _, f := range s.v.ReachedFacts() {
		f.Runtime.Quorum.Members = f.Runtime.Quorum.Members[:2]
	}

	answers := map[string]remote.Sections{}
	for name, own := range map[string]texts{"n1": n1, "n2": n2} {
		all := texts{"guests": "", "clock": "1000", "configurations:n3": pvetest.Running(guests...)["configurations"]}
		maps.Copy(all, own)
		answers[name] = remote.Sections{}
		for key, text := range all {
			answers[name][key] = node.Section{Out: []byte(text)}
		}
	}
	lost, err := parseLostNodes(s, []string{"n3"}, answers, "n1")
	if err != nil {
		t.Fatal(err)
	}
	return lost
}

func TestHowTheGuestsOfALostNodeAreSorted(t *testing.T) {
	const (
		shared     = "vm:1\nonboot: 1\nscsi0: nas:1/a.raw\n"
		onZFS      = "vm:1\nonboot: 1\nscsi0: tank:vm-1-disk-0\n"
		stays      = "none  false 0"
		haStatus   = `{"service_status":{"vm:1":{"node":"n3","state":"%s"}}%s}`
		oldReplica = "tank/vm-1-disk-0@__replicate_1-0_100__\n"
	)
	job := func(lines string) texts { return texts{"replication.cfg": "local: 1-0\n\t" + lines} }
	inHA := func(state, more string) texts {
		return texts{pveconf.ManagerStatusFile: fmt.Sprintf(haStatus, state, more)}
	}
	replica := texts{"snapshots": oldReplica + "tank/vm-1-disk-0@__replicate_1-0_700__\ntank/vm-1-disk-1@__replicate_1-0_400__\n"}
	fromReplica := RecoveryOptions{FromReplica: true}

	for name, c := range map[string]struct {
		guest, want   string // want has the way, the target, whether the guest starts, and the age of its replica
		files, n1, n2 texts
		options       RecoveryOptions
	}{
		"shared disks":              {guest: shared, want: "shared n1 true 0"},
		"--to":                      {guest: shared, options: RecoveryOptions{To: []string{"n2"}}, want: "shared n2 true 0"},
		"without onboot":            {guest: "vm:1\nscsi0: nas:1/a.raw", want: "shared n1 false 0"},
		"onboot only in a snapshot": {guest: "vm:1\n[old]\nonboot: 1", want: "shared n1 false 0"},
		"a template":                {guest: shared + "template: 1", want: "shared n1 false 0"},
		"no memory":                 {guest: shared + "memory: 99999", want: "shared n1 false 0"},
		"a detached local disk":     {guest: shared + "unused0: local:1/b.raw", want: "shared n1 true 0"},
		"an interrupted backup":     {guest: shared + "lock: backup", want: "shared n1 true 0"},
		"an interrupted rollback":   {guest: shared + "lock: rollback", want: stays},
		"a local disk":              {guest: shared + "scsi1: local:1/b.raw", want: stays},
		"a local ISO image":         {guest: shared + "ide2: local:iso/a.iso,media=cdrom", want: stays},
		"a bind mount":              {guest: "ct:1\nmp0: /srv,mp=/srv", want: stays},
		"a device":                  {guest: shared + "hostpci0: 01:00.0", want: stays},
		"a missing bridge":          {guest: shared + "net0: e1000,bridge=vmbr1", want: stays},
		"restricted storage":        {guest: shared + "scsi1: few:vm-1-disk-0", options: RecoveryOptions{To: []string{"n2"}}, want: stays},
		"a process on a member":     {guest: shared, n2: texts{"guests": "vm:1"}, want: stays},

		"a replica needs consent": {guest: onZFS, files: job("target n2"), n2: replica, want: "none  false 300"},
		"the latest snapshot":     {guest: onZFS, files: job("target n2"), n2: replica, options: fromReplica, want: "replica n2 true 300"},
		"the oldest disk": {
			guest: onZFS + "scsi1: tank:vm-1-disk-1", files: job("target n2"), n2: replica, options: fromReplica, want: "replica n2 true 600",
		},
		"the freshest node": {
			guest: onZFS, files: job("target n1\n\nlocal: 1-1\n\ttarget n2"), n1: texts{"snapshots": oldReplica}, n2: replica,
			options: fromReplica, want: "replica n2 true 300",
		},
		"a reversed job":       {guest: onZFS, files: job("target n3\n\tsource n2"), n2: replica, options: fromReplica, want: "replica n2 true 300"},
		"a job that never ran": {guest: onZFS, files: job("target n2"), options: fromReplica, want: stays},
		"a copy without a job": {guest: onZFS, n2: replica, options: fromReplica, want: stays},
		"a disk that is left out": {
			guest: onZFS + "scsi1: tank:vm-1-disk-1,replicate=0", files: job("target n2"), n2: replica, options: fromReplica, want: stays,
		},

		"HA":                     {guest: shared, files: inHA("started", ""), want: "ha  true 0"},
		"HA has not seen it yet": {guest: shared, files: texts{pveconf.HAResourcesFile: "vm: 1\n"}, want: "ha  true 0"},
		"HA ignores it":          {guest: shared, files: texts{pveconf.HAResourcesFile: "vm: 1\n\tstate ignored\n"}, want: "shared n1 true 0"},
		"HA and a local disk":    {guest: onZFS, files: inHA("started", ""), want: "ha  false 0"},
		"HA has frozen it":       {guest: shared, files: inHA("freeze", ""), want: stays},
		"HA is disarmed":         {guest: shared, files: inHA("started", `,"disarm":{"mode":"ignore"}`), want: stays},
	} {
		g := lostN3(t, c.files, c.n1, c.n2, c.guest).PlaceGuests(c.options)[0]
		if got := fmt.Sprintf("%s %s %t %d", g.Way, g.To, g.Starts, g.ReplicaSeconds); got != c.want || g.Starts != (g.Reason == "") {
			t.Errorf("%s: got %q (%s), want %q", name, got, g.Reason, c.want)
		}
	}
}

func TestRecoveredGuestsShareTheMemoryOfTheMembers(t *testing.T) {
	const large = "\nonboot: 1\nmemory: 6000"
	fates := lostN3(t, nil, nil, nil, "vm:1"+large, "vm:2"+large, "vm:3"+large).PlaceGuests(RecoveryOptions{})
	if fates[0].To == fates[1].To || !fates[0].Starts || !fates[1].Starts || fates[2].Starts {
		t.Errorf("got %+v", fates)
	}

	for _, noOutage := range []bool{false, true} {
		var ps problem.Problems
		if WarnOfRecovery(&ps, fates, noOutage); !ps.HasCode(problem.CodeGuests, "n3") || (ps.Err() != nil) != noOutage {
			t.Errorf("--no-outage=%t: got %v", noOutage, ps)
		}
	}
}

func TestOnlyAnActiveJobIsDisabledForARecovery(t *testing.T) {
	for more, want := range map[string]string{"": "1-0", "\n\tdisable 1": ""} {
		g := lostN3(t, texts{"replication.cfg": "local: 1-0\n\ttarget n2" + more}, nil, texts{"snapshots": "tank/vm-1-disk-0@__replicate_1-0_9__"},
			"vm:1\nscsi0: tank:vm-1-disk-0").PlaceGuests(RecoveryOptions{FromReplica: true})[0]
		if g.Job != want || g.RemovedJob != "1-0" || !slices.Equal(g.Datasets, []string{"tank/vm-1-disk-0"}) {
			t.Errorf("%q: got %+v", more, g)
		}
	}
}

func TestTheCertificateHasTheManagementAddressOfALostNode(t *testing.T) {
	certificate := texts{"certificate:n3": "IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:localhost, IP Address:192.0.2.3, DNS:n3"}
	got := lostN3(t, nil, certificate, nil).Nodes[0].Addresses
	if want := []string{"10.0.0.3", "192.0.2.3"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheJobToTheLostNodeIsDisabledAfterAnUndoneRecovery(t *testing.T) {
	jobs := texts{"replication.cfg": "local: 1-0\n\ttarget n3\n\tsource n1\n\nlocal: 1-1\n\ttarget n2\n\tsource n1"}
	g := lostN3(t, jobs, nil, texts{"snapshots": "tank/vm-1-disk-0@__replicate_1-1_9__"},
		"vm:1\nscsi0: tank:vm-1-disk-0").PlaceGuests(RecoveryOptions{FromReplica: true})[0]
	if g.To != "n2" || g.Job != "1-0" {
		t.Errorf("got %+v", g)
	}
}

func TestARecoveredGuestDoesNotMigrateToItsOldNode(t *testing.T) {
	const guest = "vm:1\nscsi0: tank:vm-1-disk-0"
	for _, recovered := range [][]string{nil, {"vm:1"}} {
		s := siteOf(t, texts{"replication.cfg": "local: 1-0\n\ttarget n3\n\tdisable 1"}, pvetest.Running(guest), nil, nil)
		s.v.Node("n3").Facts.PVE.Recovered = recovered
		if g := s.Forecast(migrateN1, false).Guests[0]; (g.To == "n3") != (recovered == nil) {
			t.Errorf("recovered %v: got %+v", recovered, g)
		}
	}
}

func TestTheVolumesThatAGuestLeavesOnALostNode(t *testing.T) {
	const guest = "vm:1\nscsi0: tank:vm-1-disk-0\nunused0: local:1/b.raw\nunused1: nas:1/c.raw\nunused2: tank:vm-1-disk-1\n" +
		"ide2: local:1/vm-1-cloudinit.qcow2,media=cdrom\n[old]\nscsi0: tank:vm-1-disk-0\nscsi1: local:1/b.raw\nvmstate: local:1/state.raw\n" +
		"ide0: local:iso/a.iso,media=cdrom"
	replicas := texts{"snapshots": "tank/vm-1-disk-0@__replicate_1-0_9__\ntank/vm-1-disk-1@__replicate_1-0_9__"}
	g := lostN3(t, texts{"replication.cfg": "local: 1-0\n\ttarget n2"}, nil, replicas, guest).PlaceGuests(RecoveryOptions{FromReplica: true})[0]
	if want := []string{"local:1/b.raw", "local:1/vm-1-cloudinit.qcow2", "local:1/state.raw"}; !slices.Equal(g.LeftVolumes, want) {
		t.Errorf("got %+v", g)
	}
}

func TestAGuestWithoutItsJobCanBeRecoveredOnItsFormerNode(t *testing.T) {
	lost := lostN3(t, nil, nil, texts{"snapshots": "tank/vm-1-disk-0@__replicate_1-0_9__"}, "vm:1\nscsi0: tank:vm-1-disk-0")
	lost.site.v.Node("n2").Facts.PVE.Recovered = []string{"vm:1"}
	if g := lost.PlaceGuests(RecoveryOptions{FromReplica: true})[0]; g.To != "n2" {
		t.Errorf("got %+v", g)
	}
}
