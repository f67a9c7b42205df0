//go:build linux && node

package pve

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
)

//suite:pve 200s
func TestNodePVEWhatIf(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	s.Mentions(s.run(cli.ExitBad, "whatif"), "vm:100 stops: not managed by HA")
	s.Mentions(s.Must(cli.ExitOK, "status"), "but no guests are managed by HA")
	s.On("n1", "ha-manager add vm:100")
	s.Await("HA runs it", func() bool {
		return strings.Contains(s.On("n1", "cat /etc/pve/ha/manager_status || true"), `"running":1`)
	})

	const file = "/etc/pve/local/qemu-server/100.conf"
	s.On("n1", "cp "+file+" /root/100.conf")
	for lines, words := range map[string]string{
		"scsi1: local:100/vm-100-disk-1.qcow2": "local disk local:100/vm-100-disk-1.qcow2 is not replicated to n2",
		`hugepages: 2\nmemory: 4000000`:        "n2 does not have enough memory", // with huge pages, a VM needs all its memory at once
	} {
		s.On("n1", fmt.Sprintf(`printf '%s\n' >>%s`, lines, file))
		s.Mentions(s.Ctl("whatif"), words)
		s.On("n1", "cat /root/100.conf >"+file)
	}
	s.Mentions(s.run(cli.ExitOK, "whatif", "node", "n1"), "node n1 yes the others none vm:100: n1 -> n2 - 137 s")

	s.Try(errors.Join(s.Node("n1").CutAll(t.Context()), s.Node("n1").Kill(t.Context())))
	began := time.Now()
	for s.nodeOf(100) == "n1" && time.Since(began) < 2*137*time.Second {
		time.Sleep(time.Second)
	}
	t.Logf("HA has recovered the VM after %.0f s", time.Since(began).Seconds())
	s.Await("the VM starts on n2", func() bool { return s.On("n2", "ls /run/qemu-server/100.qmp 2>/dev/null; true") != "" })
	s.awaitCounting("n2", 100)
}
