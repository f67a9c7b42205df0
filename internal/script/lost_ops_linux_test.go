package script_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/internal/script"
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
pgrep() { [ -e importer ] && grep -qsE "$2" importer; }
pkill() { ! grep -qE "$2" receiver || { rm importer; print_result | head -n 1; }; }
send_op() { (on "$1" && name=$3 phase=do n=1 "op_$2"); }
`

func TestTheRecoveryOfAGuest(t *testing.T) {
	standIns, err := os.ReadFile("testdata/guests.sh")
	if err != nil {
		t.Fatal(err)
	}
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
		receiving = "echo 'perl /usr/sbin/pvesm import tank:vm-100-disk-0 zfs -' >importer; echo 'zfs recv -F -- tank/vm-100-disk-0' >receiver; "
		awaitHA   = quietly + "print_ha_file() { :; }; json_rows() { echo \"$rows\"; }; name=vm:100 describe_ha_recovery; echo $?"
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
		"no way to look for one":                                 {quietly + "pgrep() { return 127; }; " + take + "echo $?; " + located, "1\nstopped on n1"},
		"a replication that does not end": {
			quietly + receiving + "pkill() { SECONDS=$((SECONDS + 40)); }; " + take + "echo $?; " + located, "1\nstopped on n1"},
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
			take + "on n2; qm migrate 100 n1; " + claim + "cat datasets", "tank\ntank/vm-100-disk-0"},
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
			dir := t.TempDir()
			code := script.Change("lost_ops.sh", "guest_ops.sh", "guest_jobs.sh", "guest_homes.sh") + string(standIns) + lostStandIns + c.events + "\ntrue"
			inDir := strings.NewReplacer("/etc/pve", dir+"/etc/pve", "/var/l", dir+"/var/l", "/run/", dir+"/run/")
			cmd := exec.CommandContext(t.Context(), "bash", "-c", inDir.Replace(code), "bash", "true")
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C") // as on a node
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != c.want+"\n" {
				t.Errorf("got %q, %v; want %q", out, err, c.want)
			}
		})
	}
}
