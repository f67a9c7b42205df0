package script_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
)

// lostStandIns add a replication job and ZFS to testdata/guests.sh. n1 has failed.
const lostStandIns = `
: >running
echo 'n2 n3' >online
printf 'local: 100-0\n\tsource n1\n\ttarget n2\n' >/etc/pve/replication.cfg
printf '%s\n' tank tank/vm-100-disk-0 >datasets
list_online_nodes() { cat online; }
list_answering_addresses() { cat answers 2>/dev/null; }
pvesr() { echo "$1" >job; }
timeout() { if [ "$4" = zfs ]; then cat datasets; else command timeout "$@"; fi; }
zfs() { sed -i "s|^$2\$|$3|" datasets; }
pgrep() { cat importer receiver 2>/dev/null | grep -E "$2"; }
pkill() { ! grep -qE "$2" receiver || { rm -f importer receiver; print_result | head -n 1; }; }
send_op() { (on "$1" && name=$3 phase=do n=1 "op_$2"); }
`

func TestTheRecoveryOfAGuest(t *testing.T) {
	const (
		words   = " 'vm:100 n1 due 100-0 tank/vm-100-disk-0'; "
		take    = "send_op n2 recoverguest" + words
		revert  = "send_op n2 revertrecovery" + words
		start   = "send n2 runguests vm:100; "
		claim   = "send_op n1 claimrecovered vm:100 2>/dev/null; "
		back    = "send n2 migrate 'vm:100=n1 back'; send n1 reviveguests any; send_op n1 forgetrecovered vm:100; "
		result  = "print_result; cat job 2>/dev/null; "
		located = "print_result | head -n 1; "
		quietly = "exec 2>/dev/null; "
		// n3 has failed too, and has newer data of the guest.
		second    = "echo '5 - tank/vm-100-disk-0' >$RECEIPTS/recovered-3-vm:100; "
		receiver  = "echo 'zfs recv -F -- tank/vm-100-disk-0' >receiver; "
		receiving = receiver + "echo 'perl /usr/sbin/pvesm import tank:vm-100-disk-0 zfs -' >importer; "
		// The form of pve-storage 9.1.26.
		optionsFirst = "echo 'perl /usr/sbin/pvesm import -with-snapshots 1 -base __replicate_100-0_7__ -- tank:vm-100-disk-0 zfs -' >importer; "
		slowEnd      = "pkill() { SECONDS=$((SECONDS + 40)); }; "
		awaitHA      = quietly + "print_ha_file() { :; }; json_rows() { echo \"$rows\"; }; name=vm:100 describe_ha_recovery; echo $?"
	)
	for name, c := range map[string]struct{ events, want string }{
		"each step can be repeated": {take + take + start + start + located + "cat job", "running on n2\ndisable"},
		"undone":                    {take + revert + revert + result, "stopped on n1\nenable"},
		"undone before it began":    {revert + result, "stopped on n1"},
		"not undone once it has run": {take + "on n2; qm start; qm stop; " + revert + located + "cat job",
			"vm:100 was not returned to n1: it has been started or changed since it was recovered\nstopped on n2\ndisable"},
		"the node has rejoined": {"echo n1 >>online; " + take + revert + result,
			"n1 has rejoined the cluster, so its guests may be running\nstopped on n1\nenable"},
		"an interrupted replication ends before the guest moves": {receiving + take + located, "stopped on n1\nstopped on n2"},
		"a pvesm with its options first does not end":            {quietly + optionsFirst + slowEnd + take + "echo $?; " + located, "1\nstopped on n1"},
		"a receiver without pvesm ends too":                      {receiver + take + located, "stopped on n1\nstopped on n2"},
		"the replication of another disk goes on": {
			receiving + "sed -i s/disk-0/disk-01/ importer receiver; " + take + located, "stopped on n2"},
		"no way to look for one": {quietly + "pgrep() { return 127; }; " + take + "echo $?; " + located, "1\nstopped on n1"},
		"a replication that does not end": {
			quietly + receiving + slowEnd + take + "echo $?; " + located, "1\nstopped on n1"},
		"somebody else was faster": {"mv /etc/pve/nodes/n1/qemu-server/* /etc/pve/nodes/n3/qemu-server; " + take + start + result,
			"vm:100 was skipped: it was moved or destroyed outside this operation\nstopped on n3"},
		"the node answers":       {"echo '192.0.2.1 (ping)' >answers; send_op n2 nodedown 'n1 192.0.2.1' 2>/dev/null; echo $?", "1"},
		"a member has a process": {"echo n3 >running; send_op n3 nodedown 'n1 vm:100' 2>/dev/null; echo $?", "1"},
		"moved back":             {take + start + claim + back + result, "running on n1\nenable"},
		"started by its owner":   {"send_op n2 recoverguest 'vm:100 n1 any -'; on n2; qm start; " + claim + back + result, "running on n1"},
		"the newer disk is kept, and its replica is not": {
			take + claim + "echo tank/vm-100-disk-0 >>datasets; " + claim + "tr -d 0-9 <datasets",
			"tank\ntank/before-recovery--vm--disk-\ntank/vm--disk-"},
		"a disk that is in use again is not renamed": {
			take + "on n2; qm migrate 100 n1; echo 'scsi0: tank:vm-100-disk-0,size=1G' >>/etc/pve/nodes/n1/qemu-server/100.conf; " +
				claim + "cat datasets", "tank\ntank/vm-100-disk-0"},
		"no migration overwrites the newer disk": {
			quietly + take + start + "send n2 migrate 'vm:100=n1 away'; send n2 migrate 'vm:100=n1 back'; " + located, "running on n2"},
		"the disk of a template is not renamed": {
			"echo tank/base-100-disk-0 >>datasets; send_op n2 recoverguest 'vm:100 n1 any 100-0 tank/base-100-disk-0'; " + claim + "tail -n 1 datasets",
			"tank/base-100-disk-0"},
		"a second failure keeps the job disabled": {
			quietly + take + start + second + claim + "{ " + back + "} >/dev/null; cat job $RECEIPTS/recovered-*", "disable\n5 100-0 tank/vm-100-disk-0"},
		"the second undrain enables the job": {
			quietly + take + start + second + claim + "{ " + back + "send_op n3 claimrecovered vm:100; send_op n3 forgetrecovered vm:100; } >/dev/null; cat job",
			"enable"},
		"all guests have started":    {take + "send_op n2 runguests 'all vm:100'; echo $?", "0"},
		"a guest has been skipped":   {quietly + "send_op n2 runguests 'all vm:100'; echo $?", "1"},
		"HA has started the guest":   {"rows='vm:100 started n2 1'; " + awaitHA, "0"},
		"HA has stopped the guest":   {"rows='vm:100 stopped n2 -'; " + awaitHA, "1"},
		"HA does not list the guest": {"rows=''; " + awaitHA, "HA has not started vm:100 yet\n0"},
		"the pool is not imported":   {take + ": >datasets; " + claim + "echo $?", "1"},
		"the node has been removed":  {take + start + "send n2 forgethomes 1; " + result, "running on n2\ndisable"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkLostEvents(t, c.events, c.want)
		})
	}
}

func checkLostEvents(t *testing.T, events, want string) {
	t.Helper()
	standIns, err := os.ReadFile("testdata/guests.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	code := script.Change("lost_ops.sh", "guest_ops.sh", "guest_jobs.sh", "guest_homes.sh") + string(standIns) + lostStandIns + events + "\ntrue"
	inDir := strings.NewReplacer("/etc/pve", dir+"/etc/pve", "/var/l", dir+"/var/l", "/run/", dir+"/run/")
	cmd := exec.CommandContext(t.Context(), "bash", "-c", inDir.Replace(code), "bash", "true")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C") // as on a node
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != want+"\n" {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}

// jobStandIns keep the jobs in replication.cfg. n2 has a snapshot of job 100-0, and others that must stay.
const jobStandIns = `
exec 2>/dev/null
jobs_file=/etc/pve/replication.cfg
printf '\tschedule */5\n\tskip-freeze-fs 1\n\tcomment a%%3A $(b) \\n\n' >>$jobs_file
printf 'tank/%s\n' vm-100-disk-0@{__replicate_100-0_7__,mine} before-recovery-1-vm-100-disk-0@__replicate_100-0_5__ >snapshots
timeout() { if [ "$4" != zfs ]; then command timeout "$@"; elif [ "${!#}" = snapshot ]; then cat snapshots; else cat datasets; fi; }
zfs() { if [ "$1" = destroy ]; then sed -i "\|^$2\$|d" snapshots; else sed -i "s|^$2\$|$3|" datasets; fi; }
pvesr() {
	case "$1 $3" in
	'delete --force') sed -i "/^local: $2/,/^\$/d" $jobs_file ;;
	create-local-job*) [ ! -e broken ] && printf 'local: %s\n\ttarget %s\n' "$2" "$3" >>$jobs_file && echo "$*" >created ;;
	*) echo "$1" >job ;;
	esac
}
`

func TestTheJobOfARecoveredGuestWaitsForUndrain(t *testing.T) {
	const (
		detach  = "send_op n2 detachguest 'vm:100 n1 due 100-0'; "
		take    = "send_op n2 recoverguest 'vm:100 n1 due 100-0 tank/vm-100-disk-0'; " + detach
		claim   = "send_op n1 claimrecovered vm:100; "
		back    = "send n2 migrate 'vm:100=n1 back'; send n1 reviveguests any; send_op n1 forgetrecovered vm:100; "
		options = ` --disable 1 --schedule=*/5 --skip-freeze-fs=1 --comment=a: $(b) \n`
		byHand  = "on n2; qm migrate 100 n1; "
	)
	for name, c := range map[string]struct{ events, want string }{
		"no job and no snapshot of it remain": {
			take + detach + "cat $jobs_file snapshots", "tank/vm-100-disk-0@mine\ntank/before-recovery-1-vm-100-disk-0@__replicate_100-0_5__"},
		"another job may need the snapshot": {
			`printf '\nlocal: 100-1\n\ttarget n3\n' >>$jobs_file; ` + take + "grep local $jobs_file; grep -c . snapshots", "local: 100-1\n3"},
		"a snapshot that stays is no danger to the data": {
			"exec 2>warnings; zfs() { return 1; }; " + take + "cat $jobs_file; grep -oE 'snapshots|overwrite' warnings", "snapshots"},
		"undrain recreates it once": {
			take + claim + claim + back + "print_result; cat created job; grep -c local $jobs_file",
			"running on n1\ncreate-local-job 100-0 n1" + options + "\nenable\n1"},
		"not before the disks are safe": {take + ": >datasets; " + claim + "echo $?; cat $jobs_file", "1"},
		"a failure can be retried": {
			take + "touch broken; " + claim + "echo $?; rm broken; " + claim + "grep target $jobs_file", "1\n\ttarget n1"},
		"its options cannot be read": {
			take + "tail() { return 1; }; " + claim + "echo $?; unset -f tail; " + claim + "cat created", "1\ncreate-local-job 100-0 n1" + options},
		"the admin has recreated it": {take + `printf 'local: 100-3\n\ttarget n1\n' >$jobs_file; ` + claim + "echo $?; cat created", "0"},
		"the guest was migrated back by hand": {
			take + byHand + claim + "cat created; tr -d 0-9 <datasets", "create-local-job 100-0 n2" + options + "\ntank\ntank/before-recovery--vm--disk-"},
		"its other end has failed too": {
			take + byHand + "echo '5 - tank/vm-100-disk-0' >$RECEIPTS/recovered-2-vm:100; " + claim + "send_op n1 forgetrecovered vm:100 ; " +
				"echo $?; cat $jobs_file; send_op n2 claimrecovered vm:100; send_op n2 forgetrecovered vm:100; cat created job",
			"0\ncreate-local-job 100-0 n2" + options + "\nenable"},
		"another guest has the ID": {
			take + "echo 'smbios1: uuid=new' >/etc/pve/nodes/n2/qemu-server/100.conf; " + claim + "echo $?; cat $jobs_file $RECEIPTS/job-*", "0"},
		"the node has been removed": {take + "send n2 forgethomes 1; print_result", "stopped on n2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkLostEvents(t, jobStandIns+c.events, c.want)
		})
	}
}

// volumeStandIns give VM 100 volumes on n1 that it starts without.
const volumeStandIns = `
exec 2>/dev/null
cat >>/etc/pve/nodes/n1/qemu-server/100.conf <<'END'
ide2: local:vm-100-cloudinit,media=cdrom
scsi0: nas:vm-100-disk-0
unused0: local:vm-100-disk-0
unused1: nas:vm-100-disk-1

[old]
scsi0: file=local:vm-100-disk-0,size=1G
snaptime: 5
vmstate: local:vm-100-state-old
END
cp /etc/pve/nodes/n1/qemu-server/100.conf before
printf 'local:vm-100-%s\n' cloudinit disk-0 state-old >volumes
timeout() { if [ "$4" = pvesm ]; then cat volumes; else command timeout "$@"; fi; }
pvesm() { sed -i "/^$2\$/d" volumes; }
config() { echo /etc/pve/nodes/*/qemu-server/100.conf; }
by_section() { awk '/^\[/ { section = $1 } { print section, $0 }' "$1" | sort; }
`

func TestTheVolumesOfARecoveredGuestWaitForUndrain(t *testing.T) {
	const (
		detach = "send_op n2 detachguest \"vm:100 n1 due - $(xargs <volumes)\"; "
		take   = ": >/etc/pve/replication.cfg; send_op n2 recoverguest 'vm:100 n1 due -'; " + detach
		claim  = "send_op n1 claimrecovered vm:100; "
		forget = "send_op n1 forgetrecovered vm:100; "
		back   = claim + "send n2 migrate 'vm:100=n1 back'; send n1 reviveguests any; " + forget
	)
	for name, c := range map[string]struct{ events, want string }{
		"only the cloud-init drive stays": {take + "grep local: $(config)", "ide2: local:vm-100-cloudinit,media=cdrom"},
		"all return, and each step can be repeated": {
			take + detach + claim + back + forget + "diff <(by_section before) <(by_section $(config)); print_result; cat volumes",
			"running on n1\nlocal:vm-100-disk-0\nlocal:vm-100-state-old"},
		"the key is taken": {take + "sed -i '1a unused0: nas:new' $(config); " + back + "grep unused $(config) | sort",
			"unused0: nas:new\nunused1: nas:vm-100-disk-1\nunused2: local:vm-100-disk-0"},
		"the admin has attached it":     {take + "sed -i '1a scsi1: local:vm-100-disk-0,size=1G' $(config); " + back + "grep -c unused $(config)", "1"},
		"another snapshot has the name": {take + "sed -i 's/snaptime: 5/snaptime: 6/' $(config); " + back + "grep -c vmstate $(config)", "0"},
		"the node was reinstalled":      {take + ": >volumes; " + back + "echo $?; grep -c local: $(config)", "0\n1"},
		"the storage does not answer":   {take + "rm volumes; " + claim + "echo $?", "1"},
		"the guest has not returned":    {take + claim + forget + "echo $?; grep -c local: $(config)", "0\n1"},
		"the drive is in use again":     {take + "on n2; qm migrate 100 n1; " + claim + "grep cloudinit volumes", "local:vm-100-cloudinit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkLostEvents(t, volumeStandIns+c.events, c.want)
		})
	}
}
