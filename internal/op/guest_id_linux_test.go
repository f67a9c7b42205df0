package op_test

import (
	"fmt"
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
