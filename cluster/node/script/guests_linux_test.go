package script_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestTheTPMOfAVMIsNoGuest(t *testing.T) {
	code := script.Named("guests.sh") + `
for file in 100.pid 100.swtpm.pid qsd-100.pid; do echo $$ >/run/qemu-server/$file; done
list_running_guests`
	code = strings.NewReplacer("/run/qemu-server", t.TempDir(), "/proc/net/unix", "/dev/null").Replace(code)
	if got := string(nodetest.RunScript(t, code, nil)); got != "vm:100\n" {
		t.Errorf("got %q", got)
	}
}
