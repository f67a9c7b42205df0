package op_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// fakeGuest stands in for qm and the storage plugins. It keeps its state in files, and ends the script at its call number $last.
const fakeGuest = `
count() {
  local calls
  echo >>"$ENTRY/calls"
  mapfile calls <"$ENTRY/calls"
  [ "${#calls[@]}" != "$last" ] || kill -KILL "$script" "$BASHPID"
}
mv() { count; command mv "$@"; }
qm() { count; if [ "$1" = start ]; then echo "vm:$2"; fi >running; count; }
list_running_guests() { cat running; }
list_volumes() { echo 'backup 100 old'; }
list_rename_obstacles() { :; }
protect_backups() { echo "$1" >protected; }
rename_volumes() { while read -r old new; do [ ! -e "$old" ] || mv "$old" "$new"; done; }
ln -s nodes/n3 local
name=vm:100:105 n=1
read_digest base local/qemu-server/100.conf
(script=$BASHPID; op_changeguestid) && echo completed
last=0
`

func TestAChangeOfAGuestIDEndsFromAnyPoint(t *testing.T) {
	guest := func(id, protected string) map[string]string {
		disk := "thin:vm-" + id + "-disk-"
		return map[string]string{
			"nodes/n3/qemu-server/" + id + ".conf": "scsi0: " + disk + "0\n\n[old]\nscsi1: " + disk + "1,size=1G\n",
			"firewall/" + id + ".fw":               "[RULES]\n",

			disk + "0": "first", disk + "1": "second", "running": "vm:" + id + "\n", "protected": protected + "\n",
		}
	}

	for ending, want := range map[string]map[string]string{"op_changeguestid": guest("105", "1"), "op_restoreguestid": guest("100", "0")} {
		t.Run(ending, func(t *testing.T) {
			t.Parallel()
			for last, out := 1, ""; !strings.Contains(out, "completed"); last++ {
				var after map[string]string
				out, after = runTransfer(t, guest("100", "0"), fmt.Sprint("last=", last, fakeGuest, ending, " && rm -f local/*/*.tmp.* local"))
				if diff := cmp.Diff(want, after); diff != "" || last > 50 {
					t.Fatalf("killed at call %d: %s\n%s", last, out, diff)
				}
			}
		})
	}
}

// idChangeScript has simple stand-ins for qm and the storage plugins. A case can redefine on_shutdown and on_rename, to act meanwhile.
// create_vm is qm create, which refuses an id that has a configuration.
const idChangeScript = `
on_shutdown() { :; }
on_rename() { :; }
qm() {
  if [ "$1" = start ]; then echo "vm:$2"; fi >running
  [ "$1" != shutdown ] || on_shutdown
}
list_running_guests() { cat running; }
list_volumes() { :; }
list_rename_obstacles() { awk '$1 !~ /^thin:/ { print "volume " $1 " is on storage that this node cannot use" }'; }
rename_volumes() {
  while read -r old new; do
    [ ! -e "$old" ] || { [ ! -e "$new" ] && mv "$old" "$new"; } || return
  done
  on_rename
}
create_vm() { [ ! -e "local/qemu-server/$1.conf" ] && overwrite_vm "$1"; }
overwrite_vm() { echo 'name: new' >"local/qemu-server/$1.conf"; }
lock_vm() { sed -i '1i lock: create' "local/qemu-server/$1.conf"; }
leave_progress() { for step; do echo >"$ENTRY/guest-100.$step"; done; }
ln -s nodes/n3 local
name=vm:100:105 n=1
read_digest base local/qemu-server/100.conf
`

// runningGuest returns the files of a running VM, and further ones as pairs of name and content.
func runningGuest(id string, others ...string) map[string]string {
	disk := "thin:vm-" + id + "-disk-0"
	files := map[string]string{
		"nodes/n3/qemu-server/" + id + ".conf": "name: old\nscsi0: " + disk + "\n",
		"firewall/" + id + ".fw":               "[RULES]\n",

		disk: "data", "running": "vm:" + id + "\n",
	}
	for pair := range slices.Chunk(others, 2) {
		files[pair[0]] = pair[1]
	}
	return files
}

func checkIDChange(t *testing.T, commands string, want map[string]string) {
	t.Helper()
	out, after := runTransfer(t, runningGuest("100"), idChangeScript+commands+" && echo as expected; rm local")
	if diff := cmp.Diff(want, after); diff != "" || !strings.Contains(out, "as expected") {
		t.Errorf("%s\n%s", out, diff)
	}
}

func TestARollbackShutsDownAGuestThatIsStillBooting(t *testing.T) {
	const missTwoRequests = `
list_tasks_since() { echo 'qmstart ok'; }
on_shutdown() {
  echo >>"$ENTRY/requests"
  [ "$(wc -l <"$ENTRY/requests")" -gt 2 ] || ! echo vm:105 >running
}
`
	checkIDChange(t, "op_changeguestid"+missTwoRequests+"op_restoreguestid", runningGuest("100"))
}

const newGuestPath, newGuestConfig = "nodes/n3/qemu-server/105.conf", "name: new\n"

// Proxmox VE offers the lowest free id for a new guest, as --guest-id auto does.
func TestAChangeOfAGuestIDOverwritesNoNewGuest(t *testing.T) {
	const failAndUndo = "; ! op_changeguestid && op_restoreguestid"
	besideNewGuest := runningGuest("100", newGuestPath, newGuestConfig)
	for _, tt := range []struct {
		name, commands string
		want           map[string]string
	}{
		{"the new id is reserved during the shutdown", "on_shutdown() { ! create_vm 105; }; op_changeguestid", runningGuest("105")},
		{
			"the old id is reserved during the rollback",
			"op_changeguestid; on_shutdown() { ! create_vm 100; }; op_restoreguestid", runningGuest("100"),
		},
		{"a failed shutdown leaves no reservation", "on_shutdown() { false; }" + failAndUndo, runningGuest("100")},
		{
			"a reservation that was only unlocked still counts",
			"on_shutdown() { sed -i /^lock:/d local/qemu-server/105.conf; }; op_changeguestid", runningGuest("105"),
		},
		{"a guest replaces the reservation during the shutdown", "on_shutdown() { overwrite_vm 105; }" + failAndUndo, besideNewGuest},
		{"a guest replaces the reservation during the rename", "on_rename() { overwrite_vm 105; }" + failAndUndo, besideNewGuest},
		{
			"the new guest keeps its disk", "on_shutdown() { overwrite_vm 105; echo other >thin:vm-105-disk-0; }" + failAndUndo,
			runningGuest("100", newGuestPath, newGuestConfig, "thin:vm-105-disk-0", "other\n"),
		},
		{
			"firewall rules appear for the new id", "on_shutdown() { echo other >firewall/105.fw; }" + failAndUndo,
			runningGuest("100", "firewall/105.fw", "other\n"),
		},
		{
			"firewall rules appear during the rename", "on_rename() { echo other >firewall/105.fw; }" + failAndUndo,
			runningGuest("100", "firewall/105.fw", "other\n"),
		},
		{
			"no guest is shut down for an id that is taken",
			"op_changeguestid; create_vm 100; ! op_restoreguestid", runningGuest("105", guestPath, newGuestConfig),
		},
		{
			"a deleted guest leaves no reservation",
			"on_shutdown() { rm local/qemu-server/100.conf; false; }; op_changeguestid; op_restoreguestid",
			map[string]string{"firewall/100.fw": "[RULES]\n", "thin:vm-100-disk-0": "data", "running": ""},
		},
	} {
		t.Run(tt.name, func(t *testing.T) { checkIDChange(t, tt.commands, tt.want) })
	}
}

func TestAGuestIDIsReservedUnderItsLock(t *testing.T) {
	const createBeforeTheLockIsFree = `
flock() { [[ $(readlink /proc/self/fd/7) != */lock-105.conf ]] || create_vm 105; }
! op_changeguestid`
	checkIDChange(t, createBeforeTheLockIsFree, runningGuest("100", newGuestPath, newGuestConfig))
}

// Release 1.3.0 reserved no id, so another guest may have taken it since.
func TestAChangeOfAGuestIDByRelease130CanBeFinished(t *testing.T) {
	const (
		stopped    = "qm shutdown 100; leave_progress backups ran; "
		renamed    = stopped + "lock_vm 100; mv thin:vm-100-disk-0 thin:vm-105-disk-0; leave_progress renaming; "
		beforeMove = renamed + "leave_progress moved; "
		moved      = beforeMove + "mv local/qemu-server/{100,105}.conf; "
	)
	for name, state := range map[string]string{"stopped": stopped, "renamed": renamed, "before the move": beforeMove, "moved": moved} {
		t.Run(name, func(t *testing.T) {
			checkIDChange(t, state+"op_changeguestid", runningGuest("105"))
			checkIDChange(t, state+"op_restoreguestid", runningGuest("100"))
			if state == moved {
				checkIDChange(t, state+"mv firewall/{100,105}.fw; create_vm 100; op_changeguestid", runningGuest("105", guestPath, newGuestConfig))
				return
			}
			checkIDChange(t, state+"create_vm 105; ! op_changeguestid && op_restoreguestid", runningGuest("100", newGuestPath, newGuestConfig))
		})
	}
	t.Run("a guest that is being created is left alone", func(t *testing.T) {
		const commands = "create_vm 105; lock_vm 105; ! op_changeguestid && ! op_restoreguestid && " +
			"sed -i 1d local/qemu-server/105.conf && op_restoreguestid"
		checkIDChange(t, beforeMove+commands, runningGuest("100", newGuestPath, newGuestConfig))
	})
}

// After an interrupted join, the guest may have got a volume on storage that only the cluster has.
func TestNoGuestIsShutDownForARollbackThatCannotSucceed(t *testing.T) {
	for name, line := range map[string]string{
		"a disk":          "scsi1: ceph:vm-105-disk-0",
		"a detached disk": "unused0: ceph:vm-105-disk-0",
		"an ISO image":    "ide2: cephfs:iso/a.iso,media=cdrom",
	} {
		t.Run(name, func(t *testing.T) {
			refused := "op_changeguestid; echo '" + line + "' >>local/qemu-server/105.conf; ! op_restoreguestid"
			want := runningGuest("105")
			want[newGuestPath] += line + "\n"
			checkIDChange(t, refused, want)
			checkIDChange(t, refused+" && sed -i /ceph/d local/qemu-server/105.conf && op_restoreguestid", runningGuest("100"))
		})
	}
}

func TestAnISOImageWithASpaceInItsNameIsNoObstacle(t *testing.T) {
	const line = "ide2: local:iso/Win 11.iso,media=cdrom"
	// A second word on a line is the new name of a volume.
	const attach = `list_rename_obstacles() { awk '$1 ~ /:iso/ && NF > 1'; }
echo '` + line + `' >>local/qemu-server/100.conf
read_digest base local/qemu-server/100.conf
`
	for id, commands := range map[string]string{"105": "op_changeguestid", "100": "op_changeguestid && op_restoreguestid"} {
		want := runningGuest(id)
		want["nodes/n3/qemu-server/"+id+".conf"] += line + "\n"
		checkIDChange(t, attach+commands, want)
	}
}
