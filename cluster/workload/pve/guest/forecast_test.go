package guest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

// texts are files below /etc/pve, or the sections of look_at_guests.
type texts = map[string]string

func hostOf(name string, own texts) *Host {
	all := texts{
		"memory": "MemTotal: 20971520 kB\nMemAvailable: 9437184 kB\n", "qemu": "QEMU emulator version 10.0.2 (pve-qemu-kvm_10.0.2-4)",
		"cpu": skylake, "interfaces": "eno1\nvmbr0", "storage": "pve-storage-9.0/" + name + "/local:1:9:1",
	}
	maps.Copy(all, own)
	sections := map[string]node.Section{}
	for key, text := range all {
		sections[key] = node.Section{Out: []byte(text)}
	}
	host, _ := parseHost(sections, name, nil) // the fuzzer also plans with what is left of a bad answer
	return host
}

func siteOf(t testing.TB, files texts, hosts ...texts) *Site {
	t.Helper()
	v, inventory := pvetest.View(t, len(hosts), files), Inventory{}
	for i, name := range v.Names() {
		inventory[name] = hostOf(name, hosts[i])
	}
	return NewSite(v, inventory)
}

var migrateN1 = risk.Stop{Purpose: risk.Maintain, Nodes: []string{"n1"}, Options: risk.Options{Migrate: true, WithLocalDisks: true}}

func fates(guests []risk.Guest) string {
	var all []string
	for _, g := range guests {
		all = append(all, strings.Join(strings.Fields(fmt.Sprint(g.ID, " ", g.Effect, " ", g.To, " ", g.Reason)), " "))
	}
	return strings.Join(all, "\n")
}

// make test-pve compares most of these with the real migration.
func TestWhatKeepsAGuestOnItsNode(t *testing.T) {
	const replicated = "local: 1-0\n\ttarget n2\n"
	for _, c := range []struct {
		file, want    string
		files, n1, n2 texts
	}{
		{file: "vm:1\nscsi0: nas:1/a.raw\nide2: none,media=cdrom\nserial0: socket\nusb0: spice\nnet0: virtio=AA:BB:CC:00:11:22,bridge=vmbr0", want: "live n2"},
		{file: "vm:1\nscsi0: file=local:1/a.raw,size=1G\nide0: local:1/vm-1-cloudinit.qcow2,media=cdrom", want: "live n2"},
		{file: "vm:1\nscsi0: /dev/disk/by-id/a,shared=1", want: "live n2"},
		{file: "vm:1\nscsi0: /dev/disk/by-id/pci-0000:01", want: "shutdown the guest uses local path /dev/disk/by-id/pci-0000:01"},
		{file: "vm:1\nide2: local:iso/a.iso,media=cdrom", want: "shutdown the guest uses local ISO image local:iso/a.iso"},
		{file: "vm:1\n[old]\nide2: local:iso/a.iso,media=cdrom", want: "shutdown the guest uses local ISO image local:iso/a.iso"},
		{file: "vm:1\n[old]\nhostpci0: 01:00.0\nlock: snapshot", want: "live n2"},
		{file: "vm:1\n[old]\nscsi0: tank:vm-1-disk-0", want: "shutdown local disk tank:vm-1-disk-0 has a snapshot"},
		{file: "vm:1\n[old]\nscsi0: tank:vm-1-disk-0", files: texts{"replication.cfg": replicated}, want: "live n2"},
		{file: "vm:1\n[PENDING]\nscsi0: tank:vm-1-disk-0", want: "live n2"},
		{file: "vm:1\nscsi0: tank:base-9-disk-0/vm-1-disk-0", want: "shutdown local disk tank:base-9-disk-0/vm-1-disk-0 is a linked clone"},
		{file: "vm:1\nscsi0: database-ssd:vm-1-disk-0", want: "live n2"},
		{file: "vm:1\nide2: local:iso/a-cloudinit.iso,media=cdrom", want: "shutdown the guest uses local ISO image local:iso/a-cloudinit.iso"},
		{file: "vm:1\nhostpci0: mapping=gpu", want: "shutdown the guest uses local device hostpci0"},
		{file: "vm:1\nhostpci0: mapping=gpu", n1: texts{"mapped": `{"id":"vm:1","local":[]}`}, want: "live n2"},
		{file: "vm:1\nvirtiofs0: share", want: "shutdown the guest uses local device virtiofs0"},
		{file: "vm:1\nscsi0: few:vm-1-disk-0", want: "shutdown storage few is not available on n2"},
		{file: "vm:1\nscsi0: vg:vm-1-disk-0", files: texts{"storage.cfg": pvetest.Storage + "\nlvm: vg\n\tbase few:lun0\n\tshared 1\n"},
			want: "shutdown storage few is not available on n2"},
		{file: "vm:1\nmeta: rtime=5,uid=b", n2: texts{"release": "9.2.33"}, want: "live n2"},
		{file: "vm:1\nmeta: ctime=5", n2: texts{"release": "9.2.32"}, want: "live n2"},
		{file: "ct:1\nmeta: rtime=5,uid=b", n2: texts{"release": "9.2.4"},
			want: "shutdown the guest has a uid, which requires Proxmox VE 9.2.33 or later on n2"},
		{file: "vm:1\nnet0: e1000,bridge=vmbr1", want: "shutdown bridge vmbr1 does not exist on n2"},
		{file: "vm:1\nmemory: current=8193", want: "shutdown no suitable node has 8193 MiB of free memory"},
		{file: "vm:1\nmemory: 16384", n1: texts{"processes": `{"id":"vm:1","kib":4194304,"machine":"-"}`}, want: "live n2"},
		{file: "vm:1\nmemory: 16384\nhugepages: 2", n1: texts{"processes": `{"id":"vm:1","kib":4096,"machine":"-"}`},
			want: "shutdown no suitable node has 16384 MiB of free memory"},
		{file: "vm:1\n", n2: texts{"qemu": "version 9.2.0"}, want: "shutdown n2 has QEMU 9.2, but the guest requires 10.0"},
		{file: "vm:1\n", n1: texts{"processes": `{"id":"vm:1","kib":4096,"machine":"9.2"}`}, n2: texts{"qemu": "version 9.2.0"}, want: "live n2"},
		{file: "vm:1\ncpu: host,flags=+aes", want: "live n2"},
		{file: "vm:1\ncpu: cputype=host", n2: texts{"cpu": epyc},
			want: `shutdown the guest uses CPU type "host", but n2 has a different CPU model`},
		{file: "ct:1\nrootfs: local:1/a.raw\ndev0: /dev/net/tun", n2: texts{"qemu": ""}, want: "restart n2"},
		{file: "ct:1\nmp0: /srv,mp=/srv", want: "shutdown the guest uses local path /srv"},
		{file: "ct:1\nmp0: /srv,mp=/srv,shared=1\n[old]\nrootfs: tank:subvol-1-disk-0", want: "restart n2"},
	} {
		n1 := pvetest.Running(c.file)
		maps.Copy(n1, c.n1)
		if got := fates(siteOf(t, c.files, n1, c.n2).Place(migrateN1, nil).Guests); got[len("vm:1 "):] != c.want {
			t.Errorf("%q: got %q, want %q", c.file, got, c.want)
		}
	}
}

func TestAGuestWithAUIDMovesToANodeThatAnEarlierTurnUpdates(t *testing.T) {
	s := siteOf(t, nil, pvetest.Running("vm:1\nmeta: rtime=5,uid=b"), texts{"release": "9.2.4"})
	stop := migrateN1
	stop.NewerPVE = []string{"n2"}
	if got := fates(s.Place(stop, nil).Guests); got != "vm:1 live n2" {
		t.Error(got)
	}
}

func TestAGuestStaysIfItsOwnNodeCannotMigrate(t *testing.T) {
	s := siteOf(t, nil, pvetest.Running("vm:1\n"), nil, nil)
	s.offNetwork = []string{"n1"}
	if got := fates(s.Place(migrateN1, nil).Guests); !strings.HasSuffix(got, "so the guest could not migrate back") {
		t.Errorf("outside the migration network: %s", got)
	}
	stopped := s.v.Node("n1").Facts
	stopped.Runtime, stopped.Units, stopped.PVE.Writable = nil, nil, false
	if got := fates(s.Place(migrateN1, nil).Guests); got != "vm:1 shutdown n1 has no quorum" {
		t.Errorf("without corosync: %s", got)
	}
}

func TestLocalDisksAreCopiedOnlyOnRequest(t *testing.T) {
	stop := migrateN1
	stop.WithLocalDisks = false
	s := siteOf(t, nil, pvetest.Running("vm:1\nscsi0: local:1/a.raw", "vm:2\ntpmstate0: local:2/a.raw", "ct:3\nrootfs: local:3/a.raw"), nil)
	want := "vm:1 shutdown " + needsLocalDisks + "\nvm:2 live n2\nct:3 shutdown " + needsLocalDisks
	if got := fates(s.Place(stop, nil).Guests); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestGuestsGoToUpdatedNodesWhileTheseHaveMemory(t *testing.T) {
	s := siteOf(t, nil, pvetest.Running("vm:1\nmemory: 3000", "vm:2\nmemory: 6000", "vm:3\nmemory: 2000", "vm:4\nmemory: 5500"), nil, nil)
	want := "vm:1 shutdown no suitable node has 3000 MiB of free memory\nvm:2 live n3\nvm:3 live n3\nvm:4 live n2"
	if got := fates(s.Place(migrateN1, []string{"n3"}).Guests); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestALaterLookChecksThePlannedTargets(t *testing.T) {
	stop := siteOf(t, nil, pvetest.Running("vm:1\nmemory: 4000"), nil, nil).Place(migrateN1, []string{"n2"})
	later := siteOf(t, nil, pvetest.Running("vm:1\nmemory: 4000", "vm:2\n"), texts{"memory": "MemAvailable: 1024 kB"}, nil)
	want := "vm:1 shutdown no suitable node has 4000 MiB of free memory\n" +
		"vm:2 shutdown the guest was not running on this node when the operation was planned"
	if got := fates(later.Forecast(stop, true).Guests); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWhatHADoesWithItsGuests(t *testing.T) {
	const status = `{"node_status":{"n1":"online","n2":"online","n3":"online"},"service_status":{"%s":{"node":"n1","state":"started"},
"vm:8":{"node":"n2","state":"started"},"vm:9":{"node":"n3","state":"started"}}}`
	rule := func(lines string) texts { return texts{"ha/rules.cfg": lines} }
	for _, c := range []struct {
		file, want, doubt string
		files             texts
	}{
		{file: "vm:1\nscsi0: local:1/a.raw", want: "live"},
		{file: "ct:1\n", want: "restart"},
		{file: "vm:1\nide2: local:iso/a.iso,media=cdrom", want: "stuck the guest uses local ISO image local:iso/a.iso"},
		{file: "vm:1\nhostpci0: 01:00.0", want: "stuck the guest uses local device hostpci0"},
		{file: "vm:1\nusb0: host=1:2", want: "live", doubt: "HA will migrate vm:1 without its device usb0"},
		{file: "ct:1\ndev0: /dev/dri/renderD128", want: "restart"},
		{file: "vm:1\nscsi0: few:a", want: "live", doubt: "storage few is not available on n2"},
		{file: "vm:1\nmemory: 9000", want: "live", doubt: "no other node has the required 9000 MiB"},
		{file: "vm:1\n", files: rule("node-affinity: pin\n\tnodes n1\n\tresources vm:1\n\tstrict 1\n"),
			want: "stuck HA rule pin does not allow any other node to run the guest"},
		{file: "vm:1\n", files: rule("node-affinity: pin\n\tdisable 1\n\tnodes n1\n\tresources vm:1\n\tstrict 1\n"), want: "live"},
		{file: "vm:1\n", files: rule("node-affinity: like\n\tnodes n1\n\tresources vm:1\n"), want: "live"},
		{file: "vm:1\nscsi0: few:a", files: rule("node-affinity: like\n\tnodes n2:5,n3:1\n\tresources vm:1\n"),
			want: "stuck storage few is not available on n2"},
		{file: "vm:1\n", files: rule("resource-affinity: far\n\taffinity negative\n\tresources vm:1,vm:8\n"), want: "live n3"},
		{
			file: "vm:1\n", files: rule("resource-affinity: far\n\taffinity negative\n\tresources vm:1,vm:8,vm:9\n"),
			want: "stuck HA rule far does not allow any other node to run the guest",
		},
		{
			file: "vm:1\n", files: texts{"ha/groups.cfg": "group: one\n\tnodes n1\n\trestricted 1\n", pveconf.HAResourcesFile: "vm: 1\n\tgroup one\n"},
			want: "stuck HA group one does not allow any other node to run the guest",
		},
	} {
		files := texts{pveconf.ManagerStatusFile: fmt.Sprintf(status, c.file[:len("vm:1")])}
		maps.Copy(files, c.files)
		f := siteOf(t, files, withRules(pvetest.Running(c.file), files[pveconf.HARulesFile]), nil, nil).Forecast(risk.Stop{Nodes: []string{"n1"}}, false)
		if got := fates(f.Guests); got[len("vm:1 "):] != c.want {
			t.Errorf("%q, %q: got %q, want %q", c.file, c.files, got, c.want)
		}
		var doubts string
		for _, risk := range f.Risks {
			doubts += risk.Message
		}
		if err := f.Uncertainties.Err(); err != nil {
			doubts += err.Error()
		}
		if doubts == "" != (c.doubt == "") || !strings.Contains(doubts, c.doubt) {
			t.Errorf("%q: the doubts are %q, want %q", c.file, doubts, c.doubt)
		}
	}
}

func TestTasksAreAwaitedAndStaleLocksRefused(t *testing.T) {
	locked, backedUp := pvetest.Running("vm:1\nlock: backup"), pvetest.Running("vm:1\nlock: backup")
	backedUp["tasks"] = "vzdump - -"
	for _, c := range []struct {
		name         string
		n1, n2       texts
		tasks, locks int
	}{
		{"a backup", backedUp, nil, 1, 0},
		{"a lock that is left", locked, nil, 0, 1},
		{"a backup elsewhere", nil, backedUp, 0, 0},
		{"a migration to the node", nil, texts{"tasks": "qmigrate 5 n1"}, 1, 0},
		{"a migration that has not named its target", nil, texts{"tasks": "vzmigrate 5 -"}, 1, 0},
		{"a migration between others", nil, texts{"tasks": "qmigrate 5 n3"}, 0, 0},
		{"the end of a migration", pvetest.Running("vm:5\nlock: migrate"), texts{"tasks": "qmigrate 5 n1"}, 1, 0},
	} {
		if tasks, locks := siteOf(t, nil, c.n1, c.n2, nil).CheckTasks([]string{"n1"}); len(tasks) != c.tasks || len(locks) != c.locks {
			t.Errorf("%s: tasks %v, locks %v", c.name, tasks, locks)
		}
	}
}

func FuzzGuestForecast(f *testing.F) {
	f.Add("scsi0: local:1/a.raw,size=1G\nnet0: virtio=AA:BB:CC:00:11:22,bridge=vmbr0\n[a]\nide2: cdrom", "1 4096 9.2", "node-affinity: a\n\tnodes n1:x")
	f.Fuzz(func(t *testing.T, file, processes, rules string) {
		n1 := pvetest.Running("vm:1\n" + file)
		n1["processes"], n1["tasks"] = processes, processes
		guests := siteOf(t, texts{"ha/rules.cfg": rules, "replication.cfg": rules}, n1, nil).Place(migrateN1, nil).Guests
		if len(guests) != 1 || guests[0].To == "n1" || guests[0].To == "" == (guests[0].Reason == "") {
			t.Errorf("got %+v", guests)
		}
	})
}

func TestNoGuestMigratesOverALoginThatFails(t *testing.T) {
	s := siteOf(t, nil, nil, pvetest.Running("vm:1\n"), nil)
	for name, login := range map[string]string{"n2": "n3=10.99.10.13", "n3": "n2=10.99.10.12"} {
		answer, readErr := os.ReadFile("../testdata/members/new-host-key." + name)
		sections, err := node.ParseSections(answer)
		if err = errors.Join(readErr, err); err != nil {
			t.Fatal(err)
		}
		s.Inventory[name].ssh = migration.ParseSSHState(sections, []string{login})
	}
	stop := risk.Stop{Purpose: risk.Maintain, Nodes: []string{"n2"}, Options: risk.Options{Migrate: true}}
	if got := fates(s.Place(stop, []string{"n3"}).Guests); got != "vm:1 live n1" {
		t.Errorf("with another target: %s", got)
	}
	stop.To = []string{"n3"}
	if got := fates(s.Place(stop, nil).Guests); !strings.Contains(got, "host key") || !strings.Contains(got, migration.UpdateCerts) {
		t.Errorf("with --to n3: %s", got)
	}
}
