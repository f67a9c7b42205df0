package guest

import (
	"maps"
	"strings"
	"testing"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/test/pvetest"
)

// Entries of /proc/cpuinfo, with few of their flags.
const (
	westmere = "vendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 44\nflags\t\t: " + levelTwo
	skylake  = "vendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\nflags\t\t: md_clear " + levelThree
	epyc     = "vendor_id\t: AuthenticAMD\ncpu family\t: 25\nmodel\t\t: 1\nflags\t\t: " + levelThree
)

const cpuTypes = `{"return": {}}
{"return": [{"name": "Nehalem", "unavailable-features": []}, {"name": "Haswell", "unavailable-features": ["avx2"]}, {"name": "Broadwell"}]}`

func describeRisks(risks []risk.Risk) (text string) {
	for _, r := range risks {
		text += r.Message + "\n"
	}
	return text
}

func TestWhatIsNotKnownAboutAGuest(t *testing.T) {
	older, plugin := texts{"cpu": westmere, "cpu-types": cpuTypes}, texts{"storage.cfg": "acme: san\n"}
	reports := func(nas string) texts {
		return texts{"storage": "pve-storage-9.0/n2/local:1000:9:1\npve-storage-9.0/n1/nas:1000:9:1\n" + nas}
	}
	for _, c := range []struct {
		file, datacenter, want string
		isOnlyAtStart          bool
		files, n2              texts
	}{
		{file: "vm:1\nagent: 1\ncpu: x86-64-v2-AES\nscsi0: nas:1/a.raw,iothread=1,mbps_rd=5\nsmbios1: uuid=1\nrng0: source=/dev/urandom"},
		{file: "ct:1\nfeatures: nesting=1\nlxc.cgroup2.devices.allow: c 10:200 rwm\nlxc.mount.entry: /dev/net/tun dev/net/tun none bind"},
		{file: "vm:1\nargs: -spice password=secret", want: "the setting args of vm:1"},
		{file: "vm:1\nsecret\nmy secret: 1\n[old]\nargs: -S"},
		{file: "vm:1\nnpu0: 1", want: "the setting npu0 of"},
		{file: "vm:1\nscsi3: nas:1/a.raw,key=secret", want: "the setting scsi3.key of"},
		{file: "vm:1\nscsi0: nas:1/a.raw,snapshot=1", want: "scsi0.snapshot"},
		{file: "vm:1\nrng0: /dev/hwrng", want: "rng0"},
		{file: "ct:1\nlxc.mount.entry = /srv/a:b srv none bind", want: "the setting lxc.mount.entry of ct:1"},
		{file: "vm:1\ncicustom: user=nas:snippets/a"},
		{file: "vm:1\ncicustom: user=nas:snippets/a,meta=local:snippets/b", want: "cicustom", isOnlyAtStart: true},
		{file: "vm:1\n[PENDING]\ncores: 2\ndelete: tablet"},
		{file: "vm:1\n[PENDING]\nargs: -S", want: "args", isOnlyAtStart: true},
		{file: "vm:1\n[PENDING]\nhostpci0: 01:00", want: "hostpci0 to vm:1 at the next start", isOnlyAtStart: true},
		{file: "ct:1\n[pve:pending]\nnet0: bridge=vmbr1", want: "bridge vmbr1 does not exist on n2"},
		{file: "vm:1\nscsi0: gone:vm-1-disk-0", want: "not defined in storage.cfg"},
		{file: "vm:1\n", files: plugin},
		{file: "vm:1\nscsi0: san:a", files: plugin, n2: texts{"shared-kinds": "nfs acme"}, want: "the storage type acme of san"},
		{file: "vm:1\nide2: nas:iso/a.iso,media=cdrom", files: texts{"storage.cfg": "nfs: nas\n\tcontent images\n"}, want: "content type iso"},
		{file: "vm:1\nscsi0: nas:a", files: texts{"storage.cfg": "nfs: nas\n\tcontent vm-vol\n"}},
		{file: "vm:1\nscsi0: nas:a", files: texts{"storage.cfg": "nfs: nas\n\tcontent ct-vol,vm-state\n"}, want: "content type images"},
		{file: "vm:1\nscsi0: nas:a", n2: reports("pve-storage-9.0/n2/nas:990:9:1")},
		{file: "vm:1\nscsi0: nas:a", n2: reports("pve-storage-9.0/n2/nas:900:9:1"), want: "not active on n2"},
		{file: "vm:1\nscsi0: nas:a", n2: reports(""), want: "not active on n2"},
		{file: "vm:1\nscsi0: nas:a", n2: texts{"storage": ""}, want: "pvestatd is not reporting its status on n2"},
		{file: "vm:1\nscsi0: nas:a", n2: texts{"storage": "pve-storage-9.0/n2/nas:990:9:1", "clock": "1200"},
			want: "not reporting its status on n2"},
		{file: "vm:1\nscsi0: tank:a", n2: texts{"storage": ""}, want: "pvestatd is not reporting its status on n2"},
		{file: "vm:1\ncpu: custom-mine,flags=+hv-evmcs"},
		{file: "vm:1\ncpu: Nehalem", n2: older},
		{file: "vm:1\ncpu: Haswell", n2: older, want: "missing on n2"},
		{file: "vm:1\ncpu: Broadwell", n2: older, want: "missing on n2"},
		{file: "vm:1\ncpu: kvm64,flags=+md-clear", n2: older, want: "missing on n2"},
		{file: "vm:1\n", datacenter: "# a: b\nkeyboard: de\nfencing: watchdog\nmigration: type=secure\n"},
		{file: "vm:1\n", datacenter: "fencing: hardware\n", want: "the setting fencing of datacenter.cfg"},
		{file: "vm:1\n", datacenter: "migration: secure,rdma=1\n", want: "migration.rdma"},
	} {
		s := siteOf(t, c.files, pvetest.Running(c.file), c.n2)
		s.datacenter = migration.ParseDatacenter([]byte(c.datacenter))
		check := func(what string, risks []risk.Risk, want string) {
			got := describeRisks(risks)
			if len(risks) != min(len(want), 1) || !strings.Contains(got, want) || strings.Contains(got, "secret") {
				t.Errorf("%s of %q: got %q, want %q", what, c.file, got, want)
			}
		}
		check("start", s.StartRisks(s.Inventory["n1"].Guests[0], []string{"n2"}), c.want)
		if c.isOnlyAtStart {
			c.want = ""
		}
		risks, _ := s.MigrationRisks(s.Place(migrateN1, nil).Guests, migrateN1.Nodes)
		check("migration", risks, c.want)
	}
}

func TestWhatATargetMustOffer(t *testing.T) {
	const arc = "c_min 4 1073741824\nsize 4 5368709120"
	usage := func(lines string) texts { return texts{"container-memory": lines} }
	for _, c := range []struct {
		file, want string
		n1, n2     texts
	}{
		{"vm:1\ncpu: x86-64-v2-AES", "the CPU of n2 does not support aes", nil, texts{"cpu": westmere}},
		{"vm:1\ncpu: x86-64-v2-AES,flags=-aes", "live n2", nil, texts{"cpu": westmere}},
		{"vm:1\ncpu: x86-64-v3\nkvm: 0", "live n2", nil, texts{"cpu": westmere, "no-kvm": ""}},
		{"vm:1\n", "KVM is not available on n2", nil, texts{"no-kvm": ""}},
		{"vm:1\ncpu: host", "does not support avx512_vnni", texts{"cpu": skylake + " avx512_vnni"}, nil},
		{"vm:1\ncpu: host", "live n2", texts{"cpu": skylake + " invpcid_single"}, nil},
		{"vm:1\ncores: 4\nsockets: 2", "the guest has 8 vCPUs, but n2 allows only 6", nil, texts{"threads": "6"}},
		{"ct:1\ncores: 8", "restart n2", nil, texts{"threads": "6", "no-kvm": ""}},
		{"vm:1\naffinity: 6-7", "affinity does not match any core", nil, texts{"threads": "6"}},
		{"vm:1\naffinity: 8,5-7", "live n2", nil, texts{"threads": "6"}},
		{"vm:1\nnet0: virtio,bridge=vmbr0,mtu=9000", "has MTU 1500", nil, texts{"mtus": "/sys/class/net/vmbr0/mtu:1500"}},
		{"vm:1\nvga: virtio-gl", "uses local device vga (virtio-gl GPU)", nil, nil},
		{"vm:1\nscsi0: tank:vm-11-disk-0", "belongs to guest 11", nil, nil},
		{"vm:1\n[old]\nvmstate: few:vm-1-state-old", "storage few is not available on n2", nil, nil},
		{"vm:1\nhostpci0: mapping=gpu", "no resource mapping on n2", texts{"mapped": `{"id":"vm:1","missing":{"n2":["hostpci0"]}}`}, nil},
		{"vm:1\nhostpci0: mapping=gpu", "uses local device hostpci0", texts{"mapped": `{"id":"vm:1","local":["hostpci0"]}`}, nil},
		{"vm:1\nmemory: 12288", "live n2", nil, texts{"arc": arc}},
		{"vm:1\nmemory: 12289", "12289 MiB", nil, texts{"arc": arc}},
		{"ct:1\nmemory: 65536", "65536 MiB", nil, nil},
		{"ct:1\nmemory: 65536", "restart n2", usage("/sys/fs/cgroup/memory/lxc/1/memory.stat:total_rss 4096"), nil},
		{"ct:1\nmemory: 65536", "8193 MiB", usage("lxc/1/memory.stat:anon 8589934592\nlxc/1/memory.swap.current:4096"), nil},
	} {
		n1 := pvetest.Running(c.file)
		maps.Copy(n1, c.n1)
		if got := fates(siteOf(t, nil, n1, c.n2).Place(migrateN1, nil).Guests); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.file, got, c.want)
		}
	}
}

func TestALiveMigrationKeepsTheMTUOfTheBridge(t *testing.T) {
	for nic, want := range map[string]int{"virtio": 1, "virtio,mtu=1": 1, "virtio,mtu=1500": 0, "e1000,mtu=9000": 0} {
		n1 := pvetest.Running("vm:1\nnet0: bridge=vmbr0," + nic)
		n1["mtus"] = "/sys/class/net/vmbr0/mtu:9000"
		s := siteOf(t, nil, n1, texts{"mtus": "/sys/class/net/vmbr0/mtu:1500"})
		guests := s.Place(migrateN1, nil).Guests
		if risks, _ := s.MigrationRisks(guests, migrateN1.Nodes); len(risks) != want || guests[0].To != "n2" {
			t.Errorf("%s: got %v and %v", nic, guests, risks)
		}
	}
}

func TestANICOfProxmoxVE8DoesNotInheritItsMTU(t *testing.T) {
	n1 := pvetest.Running("vm:1\nnet0: virtio,bridge=vmbr0")
	n1["mtus"], n1["qemu"] = "/sys/class/net/vmbr0/mtu:9000", "version 9.2.0"
	s := siteOf(t, nil, n1, texts{"mtus": "/sys/class/net/vmbr0/mtu:1500"})
	if risks, _ := s.MigrationRisks(s.Place(migrateN1, nil).Guests, migrateN1.Nodes); len(risks) != 0 {
		t.Errorf("got %v", risks)
	}
}

func TestAStoppedVMWithTheHostsCPUMovesToAnyProcessor(t *testing.T) {
	n1, stop := pvetest.Running("vm:1\ncpu: host"), migrateN1
	n1["guests"], stop.Purpose, stop.Stopped = "", risk.Drain, true
	if guests := siteOf(t, nil, n1, texts{"cpu": epyc}).Place(stop, nil).Guests; len(guests) != 1 || guests[0].To != "n2" {
		t.Errorf("got %+v", guests)
	}
}

func TestAnotherVendorIsOnlyAWarning(t *testing.T) {
	s := siteOf(t, nil, pvetest.Running("vm:1\ncpu: x86-64-v3"), texts{"cpu": epyc})
	if risks, warnings := s.MigrationRisks(s.Place(migrateN1, nil).Guests, migrateN1.Nodes); len(risks) != 0 || len(warnings) != 1 {
		t.Errorf("got %v and %v", risks, warnings)
	}
}

func FuzzGuestRisks(f *testing.F) {
	f.Add("cpu: Haswell,flags=+aes;-pcid\naffinity: 1-2\ncicustom: user=a:b\n[PENDING]\nargs: 1", cpuTypes+"\nsize 4 1\na/n2/b:1:2\n"+epyc)
	f.Fuzz(func(t *testing.T, file, answer string) {
		sections := pvetest.Running("vm:1\n"+file, "ct:2\n"+file)
		for name := range strings.FieldsSeq("cpu cpu-types threads arc storage mtus mapped container-memory") {
			sections[name] = answer
		}
		s := siteOf(t, nil, sections, sections)
		for _, g := range s.Inventory["n1"].Guests {
			for _, r := range s.StartRisks(g, []string{"n2"}) {
				if !r.IsUnknown || r.Subject != g.ID && !settingName.MatchString(r.Subject) {
					t.Errorf("got %+v", r)
				}
			}
		}
	})
}

func TestAStoppedGuestNeedsActiveStorageOnItsTarget(t *testing.T) {
	n1 := pvetest.Running("vm:1\ntemplate: 1\nscsi0: tank:base-1-disk-0")
	n1["guests"] = ""
	s := siteOf(t, nil, n1, texts{"storage": "pve-storage-9.0/n2/local:1000:9:1"}, texts{"storage": "pve-storage-9.0/n3/tank:1000:9:1"})
	stop := migrateN1
	stop.Purpose, stop.Stopped = risk.Drain, true

	guests := s.Place(stop, []string{"n2"}).Guests
	if risks, _ := s.MigrationRisks(guests, stop.Nodes); len(guests) != 1 || guests[0].To != "n3" || len(risks) > 0 {
		t.Errorf("with a choice: %v, %v", guests, risks)
	}
	stop.To = []string{"n2"}
	if f := s.Forecast(stop, false); len(f.Guests) > 0 || len(f.Uncertainties) != 1 {
		t.Errorf("without a choice: %+v", f)
	}
}

func TestAStoppedGuestIsNotCopiedToUnreportedStorage(t *testing.T) {
	for storage, wantMoves := range map[string]int{"local": 1, "nas": 1, "tank": 0} {
		n1, stop := pvetest.Running("vm:1\ntemplate: 1\nscsi0: "+storage+":base-1-disk-0"), migrateN1
		n1["guests"], stop.Purpose, stop.Stopped = "", risk.Drain, true
		if guests := siteOf(t, nil, n1, texts{"storage": ""}).Place(stop, nil).Guests; len(guests) != wantMoves {
			t.Errorf("%s: got %+v", storage, guests)
		}
	}
}

func TestATargetThatReportsItsStorageIsPreferred(t *testing.T) {
	n1, stop := pvetest.Running("vm:1\ntemplate: 1\nscsi0: tank:base-1-disk-0"), migrateN1
	n1["guests"], stop.Purpose, stop.Stopped = "", risk.Drain, true
	s := siteOf(t, nil, n1, texts{"storage": ""}, texts{"storage": "pve-storage-9.0/n3/tank:1000:9:1"})
	if guests := s.Place(stop, []string{"n2"}).Guests; len(guests) != 1 || guests[0].To != "n3" {
		t.Errorf("got %+v", guests)
	}
}

func TestSharedStorageNamedLocalNeedsAReport(t *testing.T) {
	files := texts{"storage.cfg": "dir: local\n\tpath /var/lib/vz\n\tcontent images\n\tshared 1\n"}
	for reports, wantRisks := range map[string]int{"": 1, "pve-storage-9.0/n2/local:1000:9:1": 0} {
		s := siteOf(t, files, pvetest.Running("vm:1\nscsi0: local:a"), texts{"storage": reports})
		if risks, _ := s.MigrationRisks(s.Place(migrateN1, nil).Guests, migrateN1.Nodes); len(risks) != wantRisks {
			t.Errorf("with the reports %q: got %+v", reports, risks)
		}
	}
}

func TestWhatIsNotKnownAboutAStoppedGuestIsReported(t *testing.T) {
	n1 := pvetest.Running("vm:1\nscsi0: gone:vm-1-disk-0")
	n1["guests"] = ""
	s, stop := siteOf(t, nil, n1, nil), migrateN1
	stop.Purpose, stop.Stopped = risk.Drain, true
	if risks, _ := s.MigrationRisks(s.Place(stop, nil).Guests, stop.Nodes); len(risks) != 1 || risks[0].Subject != "vm:1" {
		t.Errorf("got %v", risks)
	}
}
