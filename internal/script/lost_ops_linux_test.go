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
	)
	for name, c := range map[string]struct{ events, want string }{
		"each step can be repeated": {take + take + start + start + located + "cat job", "running on n2\ndisable"},
		"undone":                    {take + revert + revert + result, "stopped on n1\nenable"},
		"undone before it began":    {revert + result, "stopped on n1"},
		"not undone once it has run": {take + "on n2; qm start; qm stop; " + revert + located + "cat job",
			"vm:100 was not returned to n1: it has been started or changed since it was recovered\nstopped on n2\ndisable"},
		"the node has rejoined": {"echo n1 >>online; " + take + revert + result,
			"n1 has rejoined the cluster, so its guests may be running\nstopped on n1\nenable"},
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
		"the pool is not imported":  {take + ": >datasets; " + claim + "echo $?", "1"},
		"the node has been removed": {take + start + "send n2 forgethomes 1; " + result, "running on n2\ndisable"},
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
