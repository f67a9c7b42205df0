package transfer_test

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/test/clustertest"
)

const (
	vmFile       = "nodes/n2/qemu-server/100.conf"
	tankStorage  = "dir: tank\n\tpath /srv/tank\n\tcontent images,rootdir\n\n"
	pbsStorage   = "pbs: pbs\n\tdatastore main\n\tserver 10.0.0.8\n\tcontent backup\n\n"
	filerStorage = "nfs: filer\n\texport /vms\n\tpath /mnt/pve/filer\n\tserver 10.0.0.9\n\tcontent backup\n\n"
	localBackup  = "backup 100 local:backup/vzdump-qemu-100-2026_01_01-00_00_00.vma"
	firewallOn   = "[OPTIONS]\nenable: 1\n\n"
)

// checkJoin decides the founding of a cluster in which the machines after the first keep their guests.
func checkJoin(t *testing.T, databases ...pmxcfs.Database) (problem.Problems, []view.Transfer) {
	t.Helper()
	return checkJoinWith(t, view.Joining{KeepsGuests: true}, databases...)
}

// checkJoinWith is checkJoin with the flags of a request.
func checkJoinWith(t *testing.T, request view.Joining, databases ...pmxcfs.Database) (problem.Problems, []view.Transfer) {
	t.Helper()
	ps, j := checkedJoining(t, request, databases...)
	return ps, j.Transfers
}

func checkedJoining(t *testing.T, request view.Joining, databases ...pmxcfs.Database) (problem.Problems, *view.Joining) {
	t.Helper()
	var machines []*node.Facts
	nodes := map[string]node.Node{}
	for i, name := range clustertest.NodeNames(1, len(databases)) {
		machines = append(machines, &node.Facts{Node: name, Hostname: name, PVE: &node.PVE{Guests: []string{"100"}}})
		nodes[name] = databaseNode{db: databases[i]}
	}
	j := view.NewJoining(nil, machines)
	j.KeepsGuests, j.GuestIDs = request.KeepsGuests, request.GuestIDs
	var ps problem.Problems
	transfer.ReadForJoin(t.Context(), nil, machines, nodes).CheckJoin(&ps, j)
	return ps, j
}

// written returns what a transfer writes into the cluster's /etc/pve.
func written(t *testing.T, transfer view.Transfer) map[string]string {
	t.Helper()
	items, err := op.DecodeTransfer(string(transfer.Content))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, item := range items {
		switch {
		case item.Kind == op.ExtendedEntry:
			files[item.File] += "+" + item.ID
		case item.Kind == op.ChangedList:
			files[item.File] += item.ID + " " + item.Text
		case item.Kind == op.RenamedEntry:
		case item.Text != "":
			files[item.File] += item.Text
		}
	}
	return files
}

func TestGuestsBringWhatTheyUse(t *testing.T) {
	const tankOfN2 = "dir: tank\n\tpath /srv/tank\n\tcontent images,rootdir\n\tnodes n2\n"
	for _, tt := range []struct {
		name, guest  string
		own, cluster pmxcfs.Database
		want         map[string]string // besides the guest
		warning      string
	}{
		{name: "storage that the cluster has too", guest: "scsi0: local-lvm:vm-100-disk-0\nide2: local:iso/a.iso,media=cdrom\n"},
		{
			name: "storage that only a snapshot uses", guest: "parent: old\n\n[old]\nscsi0: tank:100/vm-100-disk-0.qcow2\n",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + tankStorage + nasStorage},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + "dir: nas\n\tpath /nas\n"},
			want:    map[string]string{"storage.cfg": tankOfN2}, warning: "settings will be lost: storage nas",
		},
		{
			name: "the storage of a hook script", guest: "hookscript: tank:snippets/hook.sh\n",
			own: pmxcfs.Database{"storage.cfg": installedLocal + tankStorage}, want: map[string]string{"storage.cfg": tankOfN2},
		},
		{
			name: "storage that the cluster has for other nodes", guest: "scsi0: tank:100/vm-100-disk-0.raw\n",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + tankStorage},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + strings.Replace(tankOfN2, "n2", "n1", 1)},
			want:    map[string]string{"storage.cfg": "+tank"},
		},
		{
			name: "the LUN below a volume group", guest: "scsi0: vg:vm-100-disk-0\n",
			own:  pmxcfs.Database{"storage.cfg": installedLocal + "iscsi: san\n\tportal p\n\nlvm: vg\n\tbase san:0.0.0.scsi-1"},
			want: map[string]string{"storage.cfg": "lvm: vg\n\tbase san:0.0.0.scsi-1\n\tnodes n2\niscsi: san\n\tportal p\n\tnodes n2\n"},
		},
		{
			name: "a job, its storage and the credentials",
			own: pmxcfs.Database{
				"storage.cfg": installedLocal + pbsStorage, "priv/storage/pbs.pw": "secret", "priv/storage/pbs.enc": "key",
				"jobs.cfg": "vzdump: daily\n\tall 1\n\tstorage pbs\n",
			},
			want: map[string]string{
				"storage.cfg": strings.TrimSuffix(pbsStorage, "\n") + "\tnodes n2\n", "priv/storage/pbs.pw": "secret",
				"priv/storage/pbs.enc": "key",
				"jobs.cfg": "vzdump: daily\n\tstorage pbs\n\tvmid 100\n\tprune-backups keep-all=1\n" +
					"vzdump: daily-new\n\tall 1\n\tstorage pbs\n\tprune-backups keep-all=1\n\texclude 100\n\tnode n2\n",
			},
			warning: "vm:100 on n1",
		},
		{
			name:    "a job for a pool, whose name is taken",
			own:     pmxcfs.Database{"user.cfg": "pool:web::100,555::\n", "jobs.cfg": "vzdump: daily\n\tpool web\n\nvzdump: other\n\tvmid 555\n"},
			cluster: pmxcfs.Database{"jobs.cfg": "vzdump: daily\n\tall 1\n\tschedule sat\n"},
			want:    map[string]string{"jobs.cfg": "vzdump: daily-n2\n\tvmid 100\n\tnode n2\n", "user.cfg": "pool:web::100::\n"},
			warning: "backup job other;",
		},
		{
			name:    "a job that would keep fewer backups",
			own:     pmxcfs.Database{"jobs.cfg": "vzdump: daily\n\tall 1\n"},
			cluster: pmxcfs.Database{"storage.cfg": installedLVM + "dir: local\n\tpath /var/lib/vz\n\tmaxfiles 1\n"},
			want:    map[string]string{"jobs.cfg": "vzdump: daily\n\tall 1\n\tprune-backups keep-all=1\n\tnode n2\n"},
			warning: "vm:100 on n1",
		},
		{
			name: "a job of the cluster that would prune the guest's backups", own: pmxcfs.Database{"?volumes": localBackup},
			cluster: pmxcfs.Database{"jobs.cfg": "vzdump: every\n\tall 1\n\texclude 555\n\tprune-backups keep-last=1\n"},
			want:    map[string]string{"jobs.cfg": "every exclude 555 555,100"}, warning: "every",
		},
		{
			name: "one that would do so because of the machine's vzdump.conf", own: pmxcfs.Database{"?volumes": localBackup, "?vzdump": "maxfiles: 2\n"},
			cluster: pmxcfs.Database{"jobs.cfg": "vzdump: every\n\tall 1\n"},
			want:    map[string]string{"jobs.cfg": "every prune-backups - keep-all=1"},
		},
		{
			name: "one that would do so because of the member's", own: pmxcfs.Database{"?volumes": localBackup},
			cluster: pmxcfs.Database{"jobs.cfg": "vzdump: every\n\tall 1\n", "?vzdump": "maxfiles: 2\n"},
			want:    map[string]string{"jobs.cfg": "every exclude - 100"}, warning: "keep-last=2",
		},
		{
			name: "two content types that the cluster does not allow", guest: "scsi0: local:100/a.raw\nhookscript: local:snippets/a\n",
			own:  pmxcfs.Database{"storage.cfg": "dir: local\n\tpath /var/lib/vz\n\tcontent images,snippets\n"},
			want: map[string]string{"storage.cfg": "local content iso,vztmpl,backup,import iso,vztmpl,backup,import,images,snippets"},
		},
		{
			name: "one that prunes where the machine has no backups", own: pmxcfs.Database{"?volumes": localBackup},
			cluster: pmxcfs.Database{
				"storage.cfg": installedLocal + installedLVM + pbsStorage,
				"jobs.cfg":    "vzdump: every\n\tall 1\n\tstorage pbs\n\tprune-backups keep-last=1\n",
			},
		},
		{
			name: "one that sees them on a server that the machine knows by another name", warning: "every",
			cluster: pmxcfs.Database{
				"storage.cfg": installedLocal + installedLVM + pbsStorage, "?volumes": "backup 100 pbs:backup/vm/100/2026-01-01T00:00:00Z",
				"jobs.cfg": "vzdump: every\n\tall 1\n\tstorage pbs\n\tprune-backups keep-last=1\n",
			},
			want: map[string]string{"jobs.cfg": "every exclude - 100"},
		},
		{
			name: "unused storage that may be the cluster's", own: pmxcfs.Database{"storage.cfg": installedLocal + nasStorage},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + "nfs: filer\n\texport /vms/\n\tserver filer\n"}, warning: "storage nas",
		},
		{
			name: "storage that nothing uses, and the node's own files",
			own: pmxcfs.Database{
				"storage.cfg": installedLocal + tankStorage, "nodes/n2/config": "acme: account=default\n", "priv/acme/default": "account",
				"nodes/n2/pveproxy-ssl.pem": "certificate", "nodes/n2/pveproxy-ssl.key": "key", "nodes/n2/host.fw": firewallOn,
			},
			want: map[string]string{
				"storage.cfg": tankOfN2, "nodes/n2/config": "acme: account=default\n", "priv/acme/default": "account",
				"nodes/n2/pveproxy-ssl.pem": "certificate", "nodes/n2/pveproxy-ssl.key": "key", "nodes/n2/host.fw": firewallOn,
			},
		},
		{
			name: "host rules that would begin to apply", own: pmxcfs.Database{"nodes/n2/host.fw": "[RULES]\nIN DROP\n"},
			cluster: pmxcfs.Database{"firewall/cluster.fw": firewallOn}, warning: "host.fw",
		},
		{
			name: "maxfiles on a release that ignores it", cluster: pmxcfs.Database{"?release": "9.1"},
			own:  pmxcfs.Database{"?release": "9.1", "?vzdump": "maxfiles: 1\n", "jobs.cfg": "vzdump: j\n\tvmid 100\n\tstorage local\n\tmaxfiles 2\n"},
			want: map[string]string{"jobs.cfg": "vzdump: j\n\tstorage local\n\tvmid 100\n\tprune-backups keep-all=1\n"},
		},
		{
			name: "content types for only some volumes of a VM", guest: "scsi0: local:100/a.raw\nvmstatestorage: local\n",
			own:     pmxcfs.Database{"?release": "9.3.1", "storage.cfg": "dir: local\n\tpath /var/lib/vz\n\tcontent vm-vol,vm-state\n"},
			cluster: pmxcfs.Database{"?release": "9.3.1"},
			want:    map[string]string{"storage.cfg": "local content iso,vztmpl,backup,import iso,vztmpl,backup,import,vm-vol,vm-state"},
		},
		{
			name: "a content type that includes the cluster's", guest: "scsi0: tank:100/a.raw\n",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent images\n"},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent vm-state,iso\n"},
			want:    map[string]string{"storage.cfg": "tank content vm-state,iso iso,images"},
		},
		{
			name: "a content type that the cluster's includes", guest: "scsi0: tank:100/a.raw\n",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent vm-vol\n"},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent images\n"},
		},
		{
			name: "content types that add up to the node's", guest: "scsi0: tank:100/a.raw\n",
			own:     pmxcfs.Database{"?release": "9.3.1", "storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent images,rootdir\n"},
			cluster: pmxcfs.Database{"?release": "9.3.1", "storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent vm-vol,vm-state,ct-vol\n"},
		},
		{
			name: "a storage that the cluster allows no content on", guest: "scsi0: tank:100/a.raw\n",
			own:     pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent images\n"},
			cluster: pmxcfs.Database{"storage.cfg": installedLocal + "dir: tank\n\tpath /srv/tank\n\tcontent none\n"},
			want:    map[string]string{"storage.cfg": "tank content none images"},
		},
		{
			name: "a local disk that is named after a guest of another node", guest: "scsi0: local-lvm:vm-200-disk-0\n",
			cluster: pmxcfs.Database{"nodes/n1/qemu-server/200.conf": "memory: 48\n"}, warning: "vm-200-disk-0",
		},
		{
			name:    "a local disk of another node that is named after the guest",
			cluster: pmxcfs.Database{"nodes/n1/qemu-server/200.conf": "scsi0: local-lvm:vm-100-disk-0\n"}, warning: "vm-100-disk-0",
		},
		{name: "another release", own: pmxcfs.Database{"?release": "8.4"}, cluster: pmxcfs.Database{"?release": "9.1"}, warning: "Proxmox VE 8"},
		{name: "a SPICE console", guest: "vga: qxl\n", own: pmxcfs.Database{"?running": "vm:100"}, warning: "SPICE"},
		{
			name: "firewall rules that begin to apply",
			own:  pmxcfs.Database{"firewall/100.fw": firewallOn}, cluster: pmxcfs.Database{"firewall/cluster.fw": firewallOn},
			want: map[string]string{"firewall/100.fw": firewallOn}, warning: "will take effect",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own := installed("n2", tt.own)
			own[vmFile] = "memory: 48\n" + tt.guest
			ps, transfers := checkJoin(t, installed("n1", tt.cluster), own)
			if ps.Err() != nil || (tt.warning == "") != (len(ps) == 0) || !strings.Contains(ps.Error(), tt.warning) {
				t.Fatalf("%v, want the warning %q", ps, tt.warning)
			}
			want := map[string]string{vmFile: own[vmFile]}
			maps.Copy(want, tt.want)
			if diff := cmp.Diff(want, written(t, transfers[0])); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestConflictsOfGuestsAreRefused(t *testing.T) {
	const onTank, usesGroup = "scsi0: tank:100/vm-100-disk-0.raw\n", "[RULES]\nGROUP web\n"
	const group = "[group web]\nIN ACCEPT -source +dc/admins\n\n[IPSET admins]\nboss\n\n[ALIASES]\nboss "
	const usb = "stick\n\tmap id=1234:5678,node="
	const chains = "\n\tsnapshot-as-volume-chain 1\n"
	withDisksOnFiler := pmxcfs.Database{"storage.cfg": strings.Replace(filerStorage, "content backup", "content images", 1)}
	withTank, withFiler := pmxcfs.Database{"storage.cfg": tankStorage}, pmxcfs.Database{"storage.cfg": filerStorage}
	for _, tt := range []struct {
		name, guest  string
		own, cluster pmxcfs.Database
		want         string // "": it is accepted
	}{
		{name: "the id is taken", cluster: pmxcfs.Database{"nodes/n1/lxc/100.conf": "x"}, want: "--guest-id 100=101"},
		{name: "the cluster has the same guest from before", cluster: pmxcfs.Database{vmFile: "memory: 48\n"}},
		{name: "it has an older version", cluster: pmxcfs.Database{vmFile: "memory: 32\n"}, want: "left over from a previous node named n2"},
		{name: "firewall rules of a removed guest", cluster: pmxcfs.Database{"firewall/100.fw": firewallOn}, want: "different firewall rules"},
		{name: "an HA resource of a removed guest", cluster: pmxcfs.Database{"ha/resources.cfg": "vm: 100\n"}, want: "an HA resource"},
		{name: "permissions of a removed guest", cluster: pmxcfs.Database{"user.cfg": "acl:1:/vms/100:bob@pve:X:\n"}, want: "permissions"},
		{name: "the pool of a removed guest", cluster: pmxcfs.Database{"user.cfg": "pool:web::100::\n"}, want: "user.cfg"},
		{
			name: "the job of a removed guest", own: pmxcfs.Database{"?volumes": localBackup}, want: "keep-last=1",
			cluster: pmxcfs.Database{"jobs.cfg": "vzdump: old\n\tvmid 100\n\tprune-backups keep-last=1\n"},
		},
		{
			name: "the mount point of a storage that has another name", guest: "scsi0: nas:100/a.raw\nargs: -hdb /mnt/pve/nas/b.raw\n",
			own: pmxcfs.Database{"storage.cfg": nasStorage}, cluster: withFiler, want: "vm:100 uses the mount point /mnt/pve/nas",
		},
		{
			name: "its old name in vzdump.conf", guest: "scsi0: nas:100/a.raw\n",
			own: pmxcfs.Database{"storage.cfg": nasStorage, "?vzdump": "storage: nas\n"}, cluster: withFiler, want: "vzdump.conf",
		},
		{
			name: "its new name is taken", guest: "scsi0: nas:100/a.raw\n",
			own: pmxcfs.Database{"storage.cfg": nasStorage + "dir: filer\n\tpath /srv\n"}, cluster: withFiler, want: "s/^dir: filer$/dir: filer-n2/",
		},
		{
			name: "its credentials differ", guest: "scsi0: nas:100/a.raw\n",
			own: pmxcfs.Database{"storage.cfg": nasStorage, "priv/storage/nas.pw": "mine"}, cluster: withFiler, want: "credentials",
		},
		{
			name: "a running guest has volume chains on it", guest: "scsi0: nas:100/a.qcow2\n", want: "qm shutdown 100",
			own:     pmxcfs.Database{"storage.cfg": strings.Replace(nasStorage, "\n", chains, 1), "?running": "vm:100"},
			cluster: pmxcfs.Database{"storage.cfg": strings.Replace(filerStorage, "\n", chains, 1)},
		},
		{
			name: "only one of its names has volume chains", guest: "scsi0: nas:100/a.qcow2\n", want: "snapshot-as-volume-chain",
			own: pmxcfs.Database{"storage.cfg": strings.Replace(nasStorage, "\n", chains, 1)}, cluster: withDisksOnFiler,
		},
		{
			name: "the other name allows only the disks of VMs", guest: "scsi0: nas:100/a.qcow2\n", want: "snapshot-as-volume-chain",
			own:     pmxcfs.Database{"storage.cfg": strings.Replace(nasStorage, "\n", chains, 1)},
			cluster: pmxcfs.Database{"storage.cfg": strings.Replace(filerStorage, "content backup", "content vm-vol", 1)},
		},
		{
			name: "only one of its names has a directory for backups", guest: "scsi0: nas:100/a.raw\n", want: "content-dirs",
			own: pmxcfs.Database{"storage.cfg": strings.Replace(nasStorage, "\n", "\n\tcontent-dirs backup=own\n", 1)}, cluster: withDisksOnFiler,
		},
		{
			name: "one server in two spellings", guest: "scsi0: nas:100/vm-100-disk-0.raw\n", own: pmxcfs.Database{"storage.cfg": nasStorage},
			cluster: pmxcfs.Database{"storage.cfg": strings.ReplaceAll(nasStorage, "10.0.0.9", "filer")}, want: "filer",
		},
		{
			name: "a zone without the node", guest: "net0: virtio,bridge=dmz\n", want: "SDN zone z",
			own:     pmxcfs.Database{"sdn/vnets.cfg": "vnet: dmz\n\tzone z\n", "sdn/zones.cfg": "simple: z\n"},
			cluster: pmxcfs.Database{"sdn/vnets.cfg": "vnet: dmz\n\tzone z\n", "sdn/zones.cfg": "simple: z\n\tnodes n1\n"},
		},
		{
			name: "a subnet with another gateway", guest: "net0: virtio,bridge=dmz\n", want: "SDN subnet z-10.1.0.0-24",
			own:     pmxcfs.Database{"sdn/subnets.cfg": "subnet: z-10.1.0.0-24\n\tvnet dmz\n\tgateway 10.1.0.1\n"},
			cluster: pmxcfs.Database{"sdn/subnets.cfg": "subnet: z-10.1.0.0-24\n\tvnet dmz\n\tgateway 10.1.0.254\n"},
		},
		{
			name: "a shared disk that is named after a guest of the cluster", guest: "scsi0: nas:200/vm-200-disk-0.raw\n",
			own:     pmxcfs.Database{"storage.cfg": nasStorage},
			cluster: pmxcfs.Database{"nodes/n1/qemu-server/200.conf": "memory: 48\n"}, want: "vm-200-disk-0",
		},
		{
			name: "a local disk that is named after a guest on the same node", guest: "scsi0: local-lvm:vm-200-disk-0\n",
			cluster: pmxcfs.Database{"nodes/n2/qemu-server/200.conf": "memory: 48\n"}, want: "vm-200-disk-0",
		},
		{
			name: "a shared disk of the cluster that is named after the guest", want: "vm-100-disk-0",
			cluster: pmxcfs.Database{"storage.cfg": nasStorage, "nodes/n1/qemu-server/200.conf": "scsi0: nas:100/vm-100-disk-0.raw\n"},
		},
		{name: "a backup is running", guest: "lock: backup\n", want: "vm:100 is locked (backup)"},
		{name: "it is under HA", own: pmxcfs.Database{"ha/resources.cfg": "vm: 100\n"}},
		{name: "it hibernates", guest: "lock: suspended\n"},
		{
			name: "another path", guest: onTank, own: withTank,
			cluster: pmxcfs.Database{"storage.cfg": "dir: tank\n\tpath /tank\n"}, want: "a different storage named tank (differences: path)",
		},
		{
			name: "shared in the cluster only", guest: onTank, own: withTank,
			cluster: pmxcfs.Database{"storage.cfg": "dir: tank\n\tpath /srv/tank\n\tshared 1\n"}, want: "(differences: shared)",
		},
		{
			name: "disabled in the cluster", guest: onTank, own: withTank,
			cluster: pmxcfs.Database{"storage.cfg": "dir: tank\n\tpath /srv/tank\n\tdisable\n"}, want: "pvesm set tank --disable 0",
		},
		{
			name: "another encryption key", cluster: pmxcfs.Database{"storage.cfg": pbsStorage},
			own:  pmxcfs.Database{"storage.cfg": pbsStorage, "priv/storage/pbs.enc": "key", "jobs.cfg": "vzdump: j\n\tall 1\n\tstorage pbs\n"},
			want: "cp /etc/pve/priv/storage/pbs.enc /etc/pve/priv/storage/pbs-n2.enc && sed",
		},
		{
			name: "its own Ceph", guest: "scsi0: pool:vm-100-disk-0\n",
			own: pmxcfs.Database{"storage.cfg": "rbd: pool\n\tpool p\n", "ceph.conf": "[global]\n"}, want: "own Ceph cluster",
		},
		{
			name: "a mapping for another node", guest: "usb0: mapping=stick\n",
			own: pmxcfs.Database{"mapping/usb.cfg": usb + "n2\n"}, cluster: pmxcfs.Database{"mapping/usb.cfg": usb + "n1\n"}, want: "usb mapping stick",
		},
		{
			name: "a mapping that was copied", guest: "usb0: mapping=stick\n",
			own: pmxcfs.Database{"mapping/usb.cfg": usb + "n2\n"}, cluster: pmxcfs.Database{"mapping/usb.cfg": usb + "n2\n"},
		},
		{name: "a VNet", guest: "net0: virtio,bridge=dmz\n", own: pmxcfs.Database{"sdn/vnets.cfg": "vnet: dmz\n\tzone z\n"}, want: "SDN VNet dmz"},
		{
			name: "a CPU model", guest: "cpu: custom-old,flags=+aes\n",
			own: pmxcfs.Database{"virtual-guest/cpu-models.conf": "cpu-model: old\n"}, want: "CPU model old",
		},
		{name: "a file", guest: "args: -bios /etc/pve/my.rom\n", own: pmxcfs.Database{"my.rom": "x"}, want: "the file /etc/pve/my.rom"},
		{name: "an old backup job", own: pmxcfs.Database{"vzdump.cron": "0 2 * * 6 root vzdump --all 1\n"}, want: "in vzdump.cron would be lost"},
		{
			name: "the cluster's firewall is off",
			own:  pmxcfs.Database{"firewall/100.fw": firewallOn, "firewall/cluster.fw": firewallOn}, want: "the firewall protects vm:100",
		},
		{
			name: "nftables", cluster: pmxcfs.Database{"firewall/cluster.fw": firewallOn, "nodes/n2/host.fw": firewallOn},
			own:  pmxcfs.Database{"firewall/100.fw": firewallOn, "firewall/cluster.fw": firewallOn, "nodes/n2/host.fw": "[OPTIONS]\nnftables: 1\n"},
			want: "the nftables option",
		},
		{
			name: "the blacklist", cluster: pmxcfs.Database{"firewall/cluster.fw": firewallOn},
			own:  pmxcfs.Database{"firewall/100.fw": firewallOn, "firewall/cluster.fw": firewallOn + "[IPSET blacklist]\n10.6.6.6\n"},
			want: "ipset blacklist",
		},
		{
			name: "an alias behind a security group", cluster: pmxcfs.Database{"firewall/cluster.fw": group + "10.0.0.2\n"},
			own: pmxcfs.Database{"firewall/100.fw": usesGroup, "firewall/cluster.fw": group + "10.0.0.1\n"}, want: "firewall alias boss",
		},
		{
			name: "the same security group", cluster: pmxcfs.Database{"firewall/cluster.fw": group + "10.0.0.1 # the admin\n"},
			own: pmxcfs.Database{"firewall/100.fw": usesGroup, "firewall/cluster.fw": group + "10.0.0.1\n"},
		},
		{
			name: "an IP set of the guest itself",
			own:  pmxcfs.Database{"firewall/100.fw": "[IPSET admins]\n10.0.0.3\n[RULES]\nIN ACCEPT -source +admins\n", "firewall/cluster.fw": group},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own := installed("n2", tt.own)
			own[vmFile] = "memory: 48\n" + tt.guest
			ps, _ := checkJoin(t, installed("n1", tt.cluster), own)
			refusals := ps.Errors()
			if tt.want == "" && len(refusals) == 0 {
				return
			}
			if tt.want == "" || len(refusals) != 1 || refusals[0].Remedy.String() == "" || !strings.Contains(refusals.Error(), tt.want) {
				t.Errorf("%v, want %q", refusals, tt.want)
			}
		})
	}
}

func TestMachinesThatJoinTogetherAreComparedWithEachOther(t *testing.T) {
	machine := func(name, id string) pmxcfs.Database {
		return installed(name, pmxcfs.Database{"storage.cfg": tankStorage, "nodes/" + name + "/lxc/" + id + ".conf": "rootfs: tank:1/a.raw\n"})
	}
	ps, transfers := checkJoin(t, installed("n1", nil), machine("n2", "100"), machine("n3", "101"))
	if ps.Err() != nil || written(t, transfers[1])["storage.cfg"] != "+tank" {
		t.Errorf("%v; n3 brings %v", ps, written(t, transfers[1]))
	}
	if ps, _ = checkJoin(t, installed("n1", nil), machine("n2", "100"), machine("n3", "100")); !strings.Contains(ps.Error(), "in use on n2") {
		t.Errorf("the same id twice: %v", ps)
	}
}

func TestGuestsAreNotTransferredFromADatabaseThatCannotBeRead(t *testing.T) {
	if ps, transfers := checkJoin(t, installed("n1", nil), nil); ps.Err() == nil || len(transfers) > 0 {
		t.Errorf("%v; %d transfers", ps, len(transfers))
	}
}

func TestAFailedJoinLeavesTheGuestsOnTheMachineAlone(t *testing.T) {
	const guest = "nodes/n3/qemu-server/100.conf"
	for failing := 0; ; failing++ {
		w := clustertest.WithPVE(t, 2, 3)
		member, host := w.Machine("n1"), w.Machine("n3")
		member.SetShared("storage.cfg", installedLocal)
		host.SetShared("storage.cfg", tankStorage)
		host.SetShared(guest, "scsi0: tank:100/vm-100-disk-0.raw\n")
		clusters, own := member.Database(), host.Database()

		v, facts := w.View(t), w.Facts()[2:]
		facts[0].PVE.Guests = []string{"100"}
		nodes := map[string]node.Node{"n1": databaseNode{db: clusters}, "n3": databaseNode{db: own}}
		s := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3"}}, KeepGuests: true}
		s.Databases = transfer.ReadForJoin(t.Context(), v, facts, nodes)
		p, err := planner.Add(s, v, facts, clustertest.Key, pacemaker.Handover{})
		if err != nil {
			t.Fatal(err)
		}
		if failing == len(p.Steps) {
			w.MustRun(t, p, nil)
			if host.Shared(guest) != own[guest] || !strings.Contains(member.Shared("storage.cfg"), "tank") {
				t.Errorf("after the join, n3 has %v", host.Database())
			}
			return
		}

		step := p.Steps[failing]
		for _, m := range w.Machines() {
			m.Fail = func(note node.Note, _ op.Op) error {
				if note.Phase == node.Doing && note.Step == step.ID {
					return errors.New("planted")
				}
				return nil
			}
		}
		if _, isUndone := errors.AsType[*operation.UndoneError](w.CarryOut(t, p)); !isUndone {
			t.Fatalf("step %s was not rolled back", step.ID)
		}
		if !maps.Equal(member.Database(), clusters) || !maps.Equal(host.Database(), own) {
			t.Errorf("after step %s, the cluster has %v, and n3 has %v", step.ID, member.Database(), host.Database())
		}
	}
}

func TestEachNodeIsListedForTheLocalStorageThatItHas(t *testing.T) {
	const zfsOfN2 = "zfspool: local-zfs\n\tpool rpool/data\n\tsparse\n\tcontent images,rootdir\n\tnodes n2\n"
	onZFS := func(name, thinPool string) pmxcfs.Database {
		return installed(name, pmxcfs.Database{"storage.cfg": installedLocal + installedZFS, "?storage:local-lvm": thinPool})
	}

	ps, transfers := checkJoinWith(t, view.Joining{}, installed("n1", nil), onZFS("n2", "missing"), installed("n3", nil), onZFS("n4", "found"))
	got := map[string]string{}
	for _, transfer := range transfers {
		got[transfer.Node] = written(t, transfer)["storage.cfg"]
	}
	want := map[string]string{"n2": zfsOfN2 + "local-lvm nodes - n1,n3,n4", "n4": "+local-zfs"}
	if diff := cmp.Diff(want, got); diff != "" || len(ps) > 0 {
		t.Error(ps, diff)
	}
}

func TestOneStorageAndOneJobRemainOfEqualOnes(t *testing.T) {
	const job = "\n\tschedule 02:00\n\tall 1\n\tprune-backups keep-last=3\n\tstorage "
	for name, tt := range map[string]struct{ node, want string }{
		"the cluster's job runs on all nodes": {},
		"it is bound to the only node":        {"\tnode n1\n", "theirs node n1 -"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := installed("n1", pmxcfs.Database{
				"storage.cfg": installedLocal + filerStorage, "jobs.cfg": "vzdump: theirs" + job + "filer\n" + tt.node,
				"nodes/n1/lxc/200.conf": "memory: 48\n", "?volumes": "backup 100 filer:backup/vzdump-qemu-100-2026_01_01-00_00_00.vma",
			})
			machine := installed("n2", pmxcfs.Database{
				"storage.cfg": installedLocal + nasStorage, "jobs.cfg": "vzdump: own" + job + "nas\n\tenabled 1\n", "?running": "vm:100",
				vmFile: "#on nas: a\nscsi0: nas:100/a.raw\nvmstatestorage: nas\n\n[old]\nscsi0: file=nas:100/a.raw\n",
			})
			want := map[string]string{
				vmFile:        "#on nas: a\nscsi0: filer:100/a.raw\nvmstatestorage: filer\n\n[old]\nscsi0: file=filer:100/a.raw\n",
				"storage.cfg": "filer content backup backup,images", "jobs.cfg": tt.want,
			}
			maps.DeleteFunc(want, func(_, text string) bool { return text == "" })

			ps, transfers := checkJoin(t, cluster, machine)
			if diff := cmp.Diff(want, written(t, transfers[0])); diff != "" || len(ps) != 1 || ps.Err() != nil {
				t.Error(ps, diff)
			}
		})
	}
}
