package transfer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/test/clustertest"
)

func harmWords(ps problem.Problems) (words []string) {
	for _, p := range ps {
		words = append(words, p.Harm.Words()...)
	}
	return words
}

func TestAPlainJoinComparesTheReleases(t *testing.T) {
	const chains = "lvm: san\n\tvgname san\n\tshared 1\n\tsnapshot-as-volume-chain 1\n"
	for _, tt := range []struct {
		name, release, storage string
		warns                  bool
		harms                  []string
	}{
		{"the same release", "9.0", chains, false, nil},
		{"an unknown release", "", chains, false, nil},
		{"an older release", "8.4", "", true, []string{"version:n2"}},
		{"an older release and volume chains", "8.4", chains, true, []string{"version:n2"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ps, _ := checkJoinWith(t, view.Joining{},
				installed("n1", pmxcfs.Database{"?release": "9.1", "storage.cfg": installedLocal + tt.storage}),
				installed("n2", pmxcfs.Database{"?release": tt.release, "storage.cfg": installedLocal}))
			if ps.HasCode(problem.CodeVersion, "n2") != tt.warns || !slices.Equal(harmWords(ps), tt.harms) || ps.Err() != nil {
				t.Error(ps, harmWords(ps))
			}
		})
	}
}

func TestNarrowContentTypesNeedANewReleaseOnAllNodes(t *testing.T) {
	const localForDisks, tankForDisks = "dir: local\n\tpath /var/lib/vz\n\tcontent vm-vol\n", "dir: tank\n\tpath /srv/tank\n\tcontent vm-vol\n"
	for _, tt := range []struct {
		name, guest                    string
		clusterRelease, clusterStorage string
		release, storage               string
		harms                          []string
	}{
		{"all nodes know them", "scsi0: local:100/a.raw\n", "9.2.29", installedLocal, "9.10.0", localForDisks, nil},
		{"an entry would get one", "scsi0: local:100/a.raw\n", "9.2.28", installedLocal, "9.3.1", localForDisks, []string{"version:n1"}},
		{"a new entry has one", "scsi0: tank:100/a.raw\n", "9.1.1", installedLocal, "9.3.1", installedLocal + tankForDisks, []string{"version:n1"}},
		{"the cluster has one", "", "9.3.1", installedLocal + tankForDisks, "9.2.3", installedLocal, []string{"version:n2"}},
		{"a version is not known", "", "9.3.1", installedLocal + tankForDisks, "", installedLocal, []string{"version:n2"}},
		{"nobody has one", "", "9.3.1", installedLocal, "9.2.3", installedLocal, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ps, _ := checkJoin(t,
				installed("n1", pmxcfs.Database{"?release": tt.clusterRelease, "storage.cfg": tt.clusterStorage}),
				installed("n2", pmxcfs.Database{"?release": tt.release, "storage.cfg": tt.storage, vmFile: "memory: 48\n" + tt.guest}))
			if !slices.Equal(harmWords(ps), tt.harms) || ps.Err() != nil {
				t.Error(ps, harmWords(ps))
			}
		})
	}
}

// n1 and the new node n3 are up to date, but the version of the member n2 cannot be read.
func TestMembersAreCheckedOnlyForNewContentTypes(t *testing.T) {
	const withNarrowType = installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent vm-vol\n"
	for clusterStorage, want := range map[string][]string{installedLocal: {"version:n2"}, withNarrowType: nil} {
		w := clustertest.WithPVE(t, 2, 3)
		v, facts := w.View(t), w.Facts()[2:]
		facts[0].PVE.Guests = []string{"100"}
		nodes := map[string]node.Node{
			"n1": databaseNode{db: installed("n1", pmxcfs.Database{"?release": "9.3.1", "storage.cfg": clusterStorage})},
			"n3": databaseNode{db: installed("n3", pmxcfs.Database{
				"?release": "9.3.1", "storage.cfg": withNarrowType, "nodes/n3/qemu-server/100.conf": "scsi0: tank:100/a.raw\n",
			})},
		}

		j := view.NewJoining(v, facts)
		j.KeepsGuests = true
		var ps problem.Problems
		transfer.ReadForJoin(t.Context(), v, facts, nodes).CheckJoin(&ps, j)
		if !slices.Equal(harmWords(ps), want) || ps.Err() != nil {
			t.Errorf("got %v, want %v: %v", harmWords(ps), want, ps)
		}
	}
}

func TestTheHarmsOfAJoinWithGuests(t *testing.T) {
	const owner = "user:ann@pve:1:0::::::\nacl:1:/vms/100:ann@pve:PVEVMUser:\n"
	for _, tt := range []struct {
		name, guest, want string
		own, cluster      pmxcfs.Database
		ids               []string
	}{
		{
			name: "a disk that is named after another guest", guest: "scsi0: local-lvm:vm-200-disk-0\n",
			cluster: pmxcfs.Database{"nodes/n1/qemu-server/200.conf": "memory: 48\n"}, want: "guests:local-lvm:vm-200-disk-0",
		},
		{
			name: "firewall rules that begin to apply", want: "guests:vm:100",
			own: pmxcfs.Database{"firewall/100.fw": firewallOn}, cluster: pmxcfs.Database{"firewall/cluster.fw": firewallOn},
		},
		{
			name: "perhaps one storage with two names", guest: "scsi0: nas:100/a.raw\n", want: "guests:nas",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + nasStorage},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + strings.Replace(filerStorage, "10.0.0.9", "filer.example.org", 1)},
		},
		{
			name: "an old job that prunes", want: "guest-backups:vm:100",
			cluster: pmxcfs.Database{"vzdump.cron": "0 2 * * * root vzdump --all 1 --node n1\n"},
		},
		{
			name: "backups that keep the ID of another owner's guest", ids: []string{"auto"}, want: "guest-rights:vm:100",
			own: pmxcfs.Database{"?volumes": localBackup}, cluster: pmxcfs.Database{"nodes/n1/lxc/100.conf": "memory: 64\n", "user.cfg": owner},
		},
		{
			name: "backups that only root can restore", ids: []string{"auto"},
			own: pmxcfs.Database{"?volumes": localBackup}, cluster: pmxcfs.Database{"nodes/n1/lxc/100.conf": "memory: 64\n"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own := installed("n2", tt.own)
			own[vmFile] = "memory: 48\n" + tt.guest
			ps, _ := checkJoinWith(t, view.Joining{KeepsGuests: true, GuestIDs: tt.ids}, installed("n1", tt.cluster), own)
			if got := strings.Join(slices.Compact(harmWords(ps)), ","); got != tt.want || ps.Err() != nil {
				t.Errorf("got %q, want %q: %v", got, tt.want, ps)
			}
		})
	}
}

// withRBD returns the files of an external RBD storage, as release 9 writes them.
func withRBD(name, pool, key string) pmxcfs.Database {
	return pmxcfs.Database{
		"storage.cfg":                    installedLocal + "rbd: " + name + "\n\tmonhost 10.0.0.7\n\tpool " + pool + "\n\tcontent images\n",
		"priv/ceph/" + name + ".keyring": key,
		"priv/ceph/" + name + ".conf":    "[global]\n\tkeyring = /etc/pve/priv/ceph/" + name + ".keyring\n\n",
	}
}

func TestAnRBDStorageTakesTheClustersName(t *testing.T) {
	for _, tt := range []struct {
		name, key          string
		hasConf, isRefused bool
	}{
		{"the same key", "key", true, false},
		{"no configuration, as in release 8", "key", false, false},
		{"another key", "other", true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own := withRBD("own", "p", tt.key)
			own[vmFile] = "scsi0: own:vm-100-disk-0\n"
			if !tt.hasConf {
				delete(own, "priv/ceph/own.conf")
			}
			ps, transfers := checkJoin(t, installed("n1", withRBD("ceph", "p", "key")), installed("n2", own))
			if (ps.Err() != nil) != tt.isRefused {
				t.Fatal(ps)
			}
			if got := written(t, transfers[0])[vmFile]; !tt.isRefused && got != "scsi0: ceph:vm-100-disk-0\n" {
				t.Errorf("the guest is copied as %q", got)
			}
		})
	}
}

// With two names, each side would take the other's volumes for unused ones.
func TestOneSANDoesNotSilentlyGetTwoNames(t *testing.T) {
	for _, entry := range []string{
		"nvmeof: %s\n\tsubsysnqn nqn.2026-01.org.example:a\n\tportals %s\n",
		"iscsi: %s\n\ttarget iqn.2026-01.org.example:a\n\tportal %s\n",
	} {
		cluster := pmxcfs.Database{"storage.cfg": installedLocal + fmt.Sprintf(entry, "san", "10.0.0.9")}
		own := pmxcfs.Database{"storage.cfg": installedLocal + fmt.Sprintf(entry, "array", "10.0.0.8"), vmFile: "scsi0: array:lun0\n"}
		if ps, _ := checkJoin(t, installed("n1", cluster), installed("n2", own)); !ps.HasCode(problem.CodeGuests, "n2") {
			t.Errorf("%s: the join does not object: %v", entry, ps)
		}
	}
}
