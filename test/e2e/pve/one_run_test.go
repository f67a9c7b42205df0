//go:build linux && node

package pve

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/recording"
)

// idsIn returns a field of each object in a list of Proxmox VE's API.
func (s pveSite) idsIn(path, field string) (ids []string) {
	s.T.Helper()
	var objects []map[string]any
	s.Try(json.Unmarshal([]byte(s.On("n1", "pvesh get "+path+" --output-format json")), &objects))
	for _, object := range objects {
		ids = append(ids, fmt.Sprint(object[field]))
	}
	slices.Sort(ids)
	return ids
}

// runBackupJobs runs the node's backup jobs as pvescheduler does when they are due.
const runBackupJobs = `perl -MPVE::Jobs -e '
PVE::RPCEnvironment->setup_default_cli_env();
my $jobs = PVE::Cluster::cfs_read_file("jobs.cfg")->{ids};
for my $id (sort keys %$jobs) {
  delete $jobs->{$id}{schedule};
  PVE::Jobs::VZDump->run($jobs->{$id}, $id);
}'`

// addBackupJob takes the name and the content types of a new shared storage, and adds a job that backs guests up to it.
const addBackupJob = `pvesm add dir %s --path ` + lab.SharedDir + ` --shared 1 --content %s &&
pvesh create /cluster/backup --id to-%[1]s --schedule 02:00 --all 1 --exclude 100 --mode stop --storage %[1]s --prune-backups keep-last=3`

// Both machines have the same job for all guests, and know its storage under different names. Only the container is
// backed up, because a VM's backup needs Proxmox's own QEMU.
//
//suite:pve 200s
func TestNodePVEEqualStorageAndJobsBecomeOne(t *testing.T) {
	s := newPVESite(t, 2)
	s.OnEach("ip link add vmbr0 up type bridge")
	s.On("n1", fmt.Sprintf(addBackupJob, "nas", "backup"))
	s.On("n2", fmt.Sprintf(addBackupJob, sharedStorage, "backup,images,rootdir"))
	vm := s.startVM("n2")
	s.startContainer("n2")
	s.On("n2", runBackupJobs)
	backups := func() []string {
		return strings.Fields(s.On("n1", "ls "+lab.SharedDir+"/dump/vzdump-lxc-200-*.tar"))
	}
	before := backups()
	create := []string{"create", "prod", "n1", "n2", "--link", s.Net(1).String(), "--keep-guests"}
	recordScene(s.Site, recording.EqualJobs)

	s.step("a rollback restores the old name", func(s pveSite) {
		const show = "cd /etc/pve && cat storage.cfg jobs.cfg && find nodes -name '[12]00.conf' -exec cat {} + | sort"
		own := s.ReadEach(show)
		s.killAfter("pmxcfs-others", create...)
		s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
		if diff := cmp.Diff(own, s.ReadEach(show)); diff != "" {
			s.T.Errorf("/etc/pve (-before +after):\n%s", diff)
		}
	})
	s.step("one run leaves one storage and one job", func(s pveSite) {
		s.T.Log(s.Must(cli.ExitOK, create...))
		s.keptRunning("n2", vm)
		got := slices.Concat(s.idsIn("/storage", "storage"), s.idsIn("/cluster/backup", "id"))
		if want := []string{"local", "nas", "to-nas"}; !slices.Equal(got, want) {
			s.T.Errorf("got %v, want %v", got, want)
		}
	})
	s.step("the guest is backed up after a move", func(s pveSite) {
		recordScene(s.Site, recording.RunningGuests)
		s.On("n2", "qm disk resize 100 virtio0 +1M")
		s.Must(cli.ExitOK, "--yes", "drain", "n2")
		s.keptRunning("n1", vm)
		s.On("n1", runBackupJobs)
		if after := backups(); len(after) != len(before)+1 || after[0] != before[0] {
			s.T.Errorf("the backups were %v, and are %v", before, after)
		}
	})
}

// newOneNodeClusterSite has the cluster prod on n1. n2 has run pvecm create, and has a guest under HA whose id is taken.
func newOneNodeClusterSite(t *testing.T) pveSite {
	t.Helper()
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "--link", s.Net(1).String())
	s.On("n1", "echo 'memory: 48' >/etc/pve/local/qemu-server/100.conf")
	s.On("n2", fmt.Sprintf("ip link add vmbr0 up type bridge && pvecm create own --link0 %s", s.Node("n2").Addr(1)))
	s.awaitWritable("n2")
	s.On("n2", "pvesm add dir tank --path "+storageDirs["tank"]+" --content images")
	s.On("n2", s.prepareVM("n2", 100, "tank")+" && ha-manager add vm:100 --max_restart 3")
	s.awaitManaged(100)
	return s
}

// awaitManaged waits until HA runs the guest of newOneNodeClusterSite under this id, with its settings.
func (s pveSite) awaitManaged(id int) {
	s.T.Helper()
	s.Await(fmt.Sprintf("HA manages VM %d", id), func() bool {
		status := s.On("n2", "ha-manager status")
		return strings.Contains(status, fmt.Sprintf("service vm:%d (n2, started)", id)) && strings.Contains(status, "lrm n2 (active")
	})
	s.awaitCounting("n2", id)
	s.HasOutput("n2", "ha-manager config | tr -d '\\t' | grep -E '^vm|max_restart' | paste -s -d ' '", fmt.Sprintf("vm:%d max_restart 3", id))
}

//suite:pve 300s
func TestNodePVEJoinDissolvesAOneNodeCluster(t *testing.T) {
	s := newOneNodeClusterSite(t)
	recordScene(s.Site, recording.OneNodeCluster)
	flags := []string{"--yes", "--keep-guests", "--guest-id", "auto"}

	s.step("a rollback restores the cluster", func(s pveSite) {
		add := append([]string{"-H", "n1", "add", "n2"}, flags...)
		steps := s.stepsOf(add...)
		s.killAfter(steps[slices.Index(steps, "arrival-n2")-1], add...) // the arrival commits the join
		s.T.Log(s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo"))
		s.On("n2", "pvecm status | grep -E '^Name: +own$'")
		s.On("n1", "! grep -s . /etc/pve/ha/resources.cfg")
		s.awaitManaged(100)
	})
	s.step("one run joins", func(s pveSite) {
		join := []string{"join", s.letLogIn("n2"), "--link0", s.Node("n2").Addr(1).String()}
		s.T.Log(s.MustOn("n2", cli.ExitOK, append(join, flags...)...))
		s.isPVECluster("n1", "n2")
		s.awaitManaged(101)
		s.Mentions(site.Result{Out: s.On("n1", "pvesh get /cluster/ha/rules/pin-101 --output-format json")},
			`"nodes":"n2"`, `"resources":"vm:101"`, `"strict":1`)
	})
}

// The join also merges a storage and a backup job. VM 300 runs on that storage throughout.
//
//suite:pve 1800s
func TestNodePVEAJoinInOneRunIsKilledAfterEachStep(t *testing.T) {
	s := newOneNodeClusterSite(t)
	s.On("n1", fmt.Sprintf(addBackupJob, "nas", "backup"))
	s.On("n2", fmt.Sprintf(addBackupJob, sharedStorage, "backup,images"))
	s.On("n2", s.prepareVM("n2", 300, sharedStorage))
	bystander := s.awaitCounting("n2", 300)
	add := []string{"-H", "n1", "--yes", "add", "n2", "--keep-guests", "--guest-id", "auto"}
	steps := s.stepsOf(add...)

	show := `cd /etc/pve && grep -s cluster_name corosync.conf; cat storage.cfg jobs.cfg
{ grep -rs . nodes/*/qemu-server ha/resources.cfg ha/rules.cfg; find ` + storageDirs["tank"] + ` -name '*.raw'; } 2>/dev/null | sort`
	before := s.ReadEach(show)
	for _, step := range steps[:slices.Index(steps, "arrival-n2")] { // the arrival commits the join
		s.step("undo after "+step, func(s pveSite) {
			s.killAfter(step, add...)
			s.Must(cli.ExitOK, "-H", "n1", "--yes", "op", "undo")
			s.awaitManaged(100)
			if diff := cmp.Diff(before, s.ReadEach(show)); diff != "" {
				s.T.Errorf("(-before +after):\n%s", diff)
			}
			s.keptRunning("n2", bystander)
		})
	}
	s.step("resumed after each step", func(s pveSite) {
		command := add
		for _, step := range steps {
			s.killAfter(step, command...)
			command = []string{"-H", "n1", "--yes", "op", "resume"}
		}
		s.Must(cli.ExitOK, command...)
		s.isPVECluster("n1", "n2")
		s.awaitManaged(101)
		s.keptRunning("n2", bystander)
		s.HasOutput("n1", "cd /etc/pve/nodes && ls */qemu-server/*", "n1/qemu-server/100.conf n2/qemu-server/101.conf n2/qemu-server/300.conf")
		s.HasOutput("n2", "grep -ho '^virtio0: [^,]*' /etc/pve/local/qemu-server/* | cut -d ' ' -f 2",
			"tank:101/vm-101-disk-0.raw nas:300/vm-300-disk-0.raw")
	})
}

// reinstallPVE leaves the node with the database, the root key and the local storage of a new installation.
const reinstallPVE = `set -e
keys=$(grep -v ' root@n[0-9]$' /etc/pve/priv/authorized_keys)
systemctl stop pve-ha-lrm pve-ha-crm corosync pve-cluster
rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster/* /var/lib/clusterctl /root/.ssh/id_rsa* /var/lib/vz/images/*
systemctl start pve-cluster pve-ha-crm pve-ha-lrm
pvecm updatecerts
echo "$keys" >>/etc/pve/priv/authorized_keys`

//suite:pve 120s
func TestNodePVEAReinstalledNodeHasLostItsDisksAndItsKey(t *testing.T) {
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(1).String())
	s.On("n1", "qm create 100 --kvm 0 --memory 48 --onboot 1 --virtio0 local:0.001")
	s.On("n2", "qm create 200 --kvm 0 --memory 48 --virtio0 local:0.001")
	const printKey = "cut -d ' ' -f 2 /root/.ssh/id_rsa.pub"
	oldKey := strings.TrimSpace(s.On("n1", printKey))

	s.On("n1", reinstallPVE)
	s.Must(cli.ExitOK, "-H", "n2", "--yes", "expected", "1")
	s.T.Log(s.Must(cli.ExitOK, "-H", "n2", "--yes", "add", "n1"))
	s.isPVECluster("n2", "n1")
	if keys := s.On("n2", "cat /etc/pve/priv/authorized_keys"); strings.Contains(keys, oldKey) || !strings.Contains(keys, s.On("n1", printKey)[:100]) {
		t.Errorf("the old key is %s, and the cluster authorizes:\n%s", oldKey, keys)
	}

	t.Log(s.Must(cli.ExitBad, "-H", "n2", "doctor"))
	var diagnosis struct{ Impact []status.Impact }
	s.Try(json.Unmarshal([]byte(s.Ctl("-H", "n2", "doctor", "-o", "json").Out), &diagnosis))
	if len(diagnosis.Impact) != 1 || diagnosis.Impact[0].ID != "vm:100" {
		t.Errorf("doctor's impact is %v", diagnosis.Impact)
	}

	// status does not look at disks, but sees that a start has failed. VM 200 has no onboot.
	s.On("n1", "! qm start 100")
	s.On("n2", "qm set 200 --args -no-such-option && ! qm start 200")
	if impact := s.Status("-H", "n2").Impact; len(impact) != 1 || impact[0].ID != "vm:100" {
		t.Errorf("status's impact is %v", impact)
	}
	if r := s.Must(cli.ExitOK, "-H", "n2", "conf", "set", "totem.token", "4000"); !strings.Contains(fmt.Sprint(r), "vm:100") {
		t.Errorf("the change does not name the guest that is still down:\n%v", r)
	}

	causes := slices.DeleteFunc(s.causesOn("n2"), func(c doctor.Cause) bool { return c.Code != problem.CodeGuests })
	if len(causes) != 1 || causes[0].Node != "n1" || !strings.Contains(causes[0].Message, "vm:100") {
		t.Errorf("got %+v", causes)
	}
	s.On("n1", "qm destroy 100")
	s.Must(cli.ExitOK, "-H", "n2", "doctor")
}
