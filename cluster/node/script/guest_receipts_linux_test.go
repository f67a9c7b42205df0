package script_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
)

func TestOnlyWhatClusterctlDidIsTakenBack(t *testing.T) {
	standIns, err := os.ReadFile("testdata/guests.sh")
	if err != nil {
		t.Fatal(err)
	}
	const (
		away     = "send n1 migrate 'vm:100=n2 away'; on n2; "
		back     = "send $node migrate 'vm:100=n1 back'"
		passOn   = "send n2 adoptguests vm:100; send n2 migrate 'vm:100=n3 away'; send n2 reviveguests any; on n3; "
		shutDown = "send n1 stopguests vm:100; "
		replace  = "echo 'smbios1: uuid=new' >/etc/pve/local/qemu-server/100.conf; "
		left     = "vm:100 was skipped: "

		// vm:101 has moved to n2, and does not start there.
		stranded = "echo 'smbios1: uuid=b' >/etc/pve/local/qemu-server/101.conf; " +
			"read_nodes; read_guest vm:101; write_receipt vm:101 2 due 1; "
		bothBack = "send n2 migrate 'vm:100=n1 vm:101=n1 back' 2>/dev/null; cat tried; exit"
	)
	write := func(config string) string { return "printf '" + config + "' >/etc/pve/nodes/*/qemu-server/100.conf; " }
	for name, c := range map[string]struct{ events, want string }{
		"it gets a uid on its target": {write(`name: a\n`) + away + write(`meta: rtime=5,uid=b\nname: a\n`) + back, "running on n1"},
		"it gets a uid beside its creation time": {
			write(`meta: ctime=1\n`) + away + write(`meta: ctime=1,rtime=5,uid=b\n`) + back, "running on n1"},
		"replaced by a namesake with another uid": {
			write(`meta: rtime=5,uid=b\nname: a\n`) + away + write(`meta: rtime=6,uid=c\nname: a\n`) + back,
			left + "its ID now belongs to another guest\nrunning on n2"},
		"passed on by a second drain": {away + passOn + back, "running on n1"},
		"crashed on its target": {away + ": >running; send n2 aliveguests vm:100; send n2 aliveguests vm:100 && " + back,
			"these guests crashed or shut themselves down after migration: vm:100\n" +
				left + "its state changed from running to stopped\nstopped on n2"},
		"a guest that is down returns first, and a failure does not stop the others": {
			away + stranded + `qm() { echo "$2" >>tried; return 1; }; ` + bothBack, "101\n100"},
		"replicated elsewhere": {away + `printf 'local: 100-0\n\ttarget n3\n' >/etc/pve/replication.cfg; ` + back,
			left + "the guest is replicated, but not to n1\nrunning on n2"},
		"replicated elsewhere since the plan": {`printf 'local: 100-0\n\ttarget n3\n' >/etc/pve/replication.cfg; ` +
			"send n1 migrate 'vm:100=n2 away' 2>&1 | grep -o 'not to n2'; cat running; exit", "not to n2\nn1"},
		"its replication cannot be read": {away + "ln -s gone /etc/pve/replication.cfg; " + back +
			" 2>&1 | grep -o 'cannot read'; cat running; exit",
			"cannot read\nn2"},
		"its tasks cannot be read before a shutdown": {"mkdir -p n1/tasks/active; send n1 stopguests vm:100 2>&1 | grep -o tasks/active | uniq; cat running; exit",
			"tasks/active\nn1"},
		"its tasks cannot be read before a start": {shutDown + "mkdir n1/tasks/active; send n1 reviveguests any 2>/dev/null || echo refused; cat running; exit",
			"refused"},
		"replaced before its turn": {"echo 'meta: ctime=9999999999' >/etc/pve/nodes/n1/qemu-server/100.conf; " + shutDown,
			left + "its ID now belongs to another guest\nrunning on n1"},
		"its home is removed":                {away + "send n2 forgethomes 1; rm n1/displaced", "running on n2"},
		"another node is removed":            {away + "send n2 forgethomes '3 11'; " + back, "running on n1"},
		"passed on, and its home is removed": {away + passOn + "send n3 forgethomes 1; rm n1/displaced", "running on n3"},
		"passed on by a node that is removed": {away + passOn + `send n3 forgethomes 2; cut -d ' ' -f 5 "$RECEIPTS"/*; ` + back,
			"1\nrunning on n1"},
		"its home is removed, and another node lists it": {away + "send n2 migrate 'vm:100=n3 away'; send n3 forgethomes '1 vm:100'; " +
			"rm n1/displaced; send n3 migrate 'vm:100=n2 back'; send n2 reviveguests any", "running on n2"},
		"replaced, and a later home is removed": {away + passOn + replace + "send n3 forgethomes 2; " + back,
			left + "its ID now belongs to another guest\nrunning on n3"},
		"shut down":                 {shutDown, "running on n1"},
		"replaced":                  {shutDown + replace, left + "its ID now belongs to another guest\nstopped on n1"},
		"started and stopped again": {shutDown + "qm start; qm stop", left + "it was stopped outside this operation\nstopped on n1"},
		"listed by release 1.0.0":   {"send n1 noteguests; qm migrate 100 n2; send n1 adoptguests; on n2; " + back, "running on n1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			code := script.Change("guest_ops.sh", "guest_jobs.sh", "guest_homes.sh") + string(standIns) + c.events + "\nsend n1 reviveguests any; print_result; true"
			inDir := strings.NewReplacer("/etc/pve", dir+"/etc/pve", "/var/l", dir+"/var/l", "/run/", dir+"/run/")
			cmd := exec.CommandContext(t.Context(), "bash", "-c", inDir.Replace(code), "bash", "true")
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C") // as on a node
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != c.want+"\n" {
				t.Errorf("got %q, %v; want %q", out, err, c.want)
			}
		})
	}
}
