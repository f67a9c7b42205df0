//go:build linux && node

package pve

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
)

// moreGuestData gives a usedMachine what has to follow its guests. Debian's QEMU cannot save a VM's memory in a snapshot, so
// that volume is entered by hand.
const moreGuestData = `set -e
qm destroy 900
pvesm add dir zoo --path /srv/zoo --content images
qm create 101 --name web --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2 --efidisk0 zoo:1,format=qcow2,efitype=4m --ide2 zoo:cloudinit
qm snapshot 101 before
qm set 101 --memory 64 --tpmstate0 zoo:1 --virtio1 zoo:0.001
qm set 101 --delete virtio1
pvesm alloc zoo 101 vm-101-state-memory.raw 1M
printf '\n[memory]\nvmstate: zoo:101/vm-101-state-memory.raw\n' >>/etc/pve/local/qemu-server/101.conf
qm create 901 --kvm 0 --memory 48 --virtio0 tank:0.001,format=qcow2 --template 1
qm clone 901 102
vzdump 200 --storage local --mode stop
pvesh create /cluster/backup --id weekly --schedule 03:00 --vmid 100,200 --storage local
pveum user add alice@pve --password wonderland
pveum user token add root@pam script --privsep 0
pveum pool add web
pveum pool modify web --vms 101
pveum acl modify /vms --users alice@pve --roles PVEAuditor
pveum acl modify /pool/web --users alice@pve --roles PVEVMUser
pvenode config set --description rack7
cd /etc/pve/local
printf '[RULES]\nIN Ping(ACCEPT)\n' >host.fw
cp pve-ssl.pem pveproxy-ssl.pem
cp pve-ssl.key pveproxy-ssl.key`

// collidingSite has a cluster of n1 and n2 that uses the ids of n3's guests 100, 101, 102 and 200, and prunes all backups.
// Only n3's VM 300 and template 901 have free ids.
type collidingSite struct {
	pveSite
	bystander counter
}

// addWithAutoIDs accepts that the permissions on /vms and on the pool become permissions on single guests.
var addWithAutoIDs = slices.Concat(addWithGuests, []string{"--guest-id", "auto", "--accept", "own-settings:n3"})

var addWithNewIDs = slices.Concat(addWithAutoIDs, []string{"--guest-id", "200=210", "--yes"})

func newCollidingSite(t *testing.T) collidingSite {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.On("n1", `set -e
cd /etc/pve/local
echo 'memory: 48' | tee qemu-server/100.conf qemu-server/101.conf qemu-server/102.conf lxc/200.conf
pvesh create /cluster/backup --id all --schedule 02:00 --all 1 --storage local --prune-backups keep-last=1`)
	s.useMachine("n3")
	s.On("n3", moreGuestData)
	s.On("n3", s.prepareVM("n3", 300, "tank"))
	return collidingSite{s, s.awaitCounting("n3", 300)}
}

// guestState lists the files in /etc/pve on both sides, the volumes and backups of n3, and the guests that run there.
func (s collidingSite) guestState() []string {
	volumes := s.On("n3", `find /srv/tank/images /srv/zoo/images /var/lib/vz/dump -maxdepth 2 | sort; ls /run/qemu-server/*.pid; lxc-ls --running`)
	return slices.Concat(s.pveFiles("n1"), s.pveFiles("n3"), strings.Fields(volumes), s.diskSums())
}

func (s collidingSite) diskSums() []string {
	return strings.Fields(s.On("n3", `sha256sum /srv/*/images/*/*.raw /srv/*/images/*/*.qcow2 | cut -c -16 | sort`))
}

// killBetweenVolumes kills clusterctl, and its script on n3, when VM 101 has a renamed disk on tank and none on zoo.
func (s collidingSite) killBetweenVolumes() {
	s.On("n3", "systemd-run -q --collect --unit hold flock /var/lock/pve-manager/pve-storage-zoo sleep infinity")
	r := s.Background(addWithNewIDs...)
	_, err := s.Node("n3").Run(s.T.Context(), `timeout 180 sh -c 'until [ -e /srv/tank/images/104/vm-104-disk-0.qcow2 ]; do sleep 0.05; done'`)
	r.Kill()
	if err != nil {
		s.T.Fatalf("no volume was renamed:\n%s", &r.Errs)
	}
	s.On("n3", "pkill -KILL -f '^perl -Mstrict' && systemctl stop hold && test ! -e /srv/zoo/images/104 && ! qm start 101")
	s.OnEach("flock -w 90 /var/lib/clusterctl/lock true")
}

//suite:pve 200s
func TestNodePVEGuestsGetFreeIDs(t *testing.T) {
	s := newCollidingSite(t)
	sums := s.diskSums()
	const identity = "grep -E '^(net0|smbios1|vmgenid):' /etc/pve/local/qemu-server/"
	before := s.On("n3", identity+"100.conf")

	s.On("n3", "qm suspend 100 && echo 'ide2: local:iso/gone.iso,media=cdrom' >>/etc/pve/local/qemu-server/100.conf")
	s.Mentions(s.Must(cli.ExitFailed, addWithGuests...), "--guest-id auto", "qm resume 100", "local:iso/gone.iso")
	s.On("n3", "sed -i /^ide2:/d /etc/pve/local/qemu-server/100.conf && qm resume 100")
	s.Mentions(s.Must(cli.ExitUsage, addWithAutoIDs...), "--yes")
	s.Shows(cli.ExitOK, append(addWithNewIDs, "--dry-run")...)

	steps := s.stepsOf(addWithNewIDs...)
	s.killBetweenVolumes()
	for _, step := range steps[slices.Index(steps, "guest-id-104"):] {
		s.killAfter(step, "-H", "n1", "op", "resume")
	}
	s.Shows(cli.ExitOK, "-H", "n1", "op", "resume")
	s.isPVECluster(s.Names()...)
	s.keptRunning("n3", s.bystander)
	if diff := cmp.Diff(sums, s.diskSums()); diff != "" {
		t.Errorf("the disks (-before +after):\n%s", diff)
	}

	s.step("the guests work", func(s pveSite) {
		s.awaitCounting("n3", 103)
		if after := s.On("n3", identity+"103.conf"); after != before {
			s.T.Errorf("the VM had\n%s\nand has\n%s", before, after)
		}
		s.HasOutput("n3", "ls /srv/tank/images; ls /srv/zoo/images; pct status 210", "103 104 105 210 300 901 104 status: running")
		s.On("n3", "qm start 104 && qm stop 104 && qm rollback 104 before && qm config 104 | grep -x 'memory: 48'")
		s.On("n3", "qm start 105 && grep SSH /etc/pve/firewall/103.fw && test ! -e /etc/pve/firewall/100.fw")
	})
	s.step("no job prunes the old backups", func(s pveSite) {
		s.HasOutput("n1", "grep -E 'exclude|vmid' /etc/pve/jobs.cfg", "exclude 103,104,105,210,300,901 vmid 103,210")
		s.On("n3", "cd /var/lib/vz/dump && cp vzdump-lxc-200-*.tar vzdump-lxc-200-2099_01_01-00_00_00.tar")
		s.On("n3", "pvesm prune-backups local --vmid 200 --keep-last 1")
		s.HasOutput("n3", "ls /var/lib/vz/dump/*.tar | wc -l", "2")
	})
	s.step("permissions reach only the machine's guests", func(s pveSite) {
		const paths = " --output-format json | grep -o '\"/[^\"]*\":{\"' | cut -d '\"' -f 2 | sort"
		const guests = "/vms/103 /vms/104 /vms/105 /vms/210 /vms/300 /vms/901"
		s.HasOutput("n1", "pveum user permissions alice@pve"+paths, guests)
		s.HasOutput("n1", "pveum user token permissions root@pam script"+paths, "/storage/tank /storage/zoo "+guests)
		s.On("n1", "pveum user permissions alice@pve --path /vms/104 | grep VM.PowerMgmt && grep ^pool:web::104: /etc/pve/user.cfg")
		s.On("n1", `perl -MPVE::AccessControl -e 'PVE::Cluster::cfs_update(); PVE::Auth::PVE->authenticate_user({}, "pve", "alice", "wonderland")'`)
		s.On("n3", "cd /etc/pve/local && grep rack7 config && grep Ping host.fw && test -s pveproxy-ssl.key && ! cmp pve-ssl.pem pveproxy-ssl.pem")
	})
}

//suite:pve 960s
func TestNodePVEGuestIDsAreRestoredAfterEachStep(t *testing.T) {
	s := newCollidingSite(t)
	before := s.guestState()
	undo := func(moment string) {
		s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
		if diff := cmp.Diff(before, s.guestState()); diff != "" {
			t.Fatalf("%s (-before +after):\n%s", moment, diff)
		}
		s.awaitCounting("n3", 100)
	}

	s.killBetweenVolumes()
	undo("between two volumes")
	for _, step := range slices.Backward(s.stepsOf(addWithNewIDs...)) {
		s.killAfter(step, addWithNewIDs...)
		undo("after " + step)
	}
	s.keptRunning("n3", s.bystander)
}

// Containers have neither volume groups nor pools, so the machine's local-zfs is only an entry.
//
//suite:pve 40s
func TestNodePVEAFreshMachineKeepsItsStorage(t *testing.T) {
	s := newPVESite(t, 2)
	s.On("n1", writeStorage(thinEntry))
	s.On("n2", writeStorage(zfsEntry))
	s.Must(cli.ExitOK, "create", "prod", "n1", "--link", s.Net(1).String())
	s.Shows(cli.ExitOK, "-H", "n1", "add", "n2")
	s.HasOutput("n1", listEnabledStorage, "local local-lvm")
	s.HasOutput("n2", listEnabledStorage, "local local-zfs")
}

// The guest storage that the installer sets up.
const (
	thinEntry = `lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n`
	zfsEntry  = `zfspool: local-zfs\n\tpool rpool/data\n\tsparse\n\tcontent images,rootdir\n`

	listEnabledStorage = `pvesm status 2>/dev/null | awk 'NR > 1 && $3 != "disabled" { print $1 }'`
)

func writeStorage(entry string) string {
	return `printf 'dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup,import\n\n` + entry + `' >/etc/pve/storage.cfg`
}
