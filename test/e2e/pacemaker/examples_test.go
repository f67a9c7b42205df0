//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

//suite:containers 120s
func TestNodeExamplePacemaker(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Bare: true, DiskMiB: 512, Stock: []string{"pacemaker", "pacemaker-cli-utils"}})
	const create = "create prod n1 n2 n3 --link 10.99.10.0/24 --pacemaker"
	if refused := s.Typed(cli.ExitFailed, create); !strings.Contains(refused, "Pacemaker is not installed") {
		t.Error(refused)
	}
	created := s.Typed(cli.ExitOK, create+" --prepare")
	s.OnEach("systemctl is-active pacemaker && systemctl is-enabled pacemaker && crm_mon -1 | grep -q 'Online: \\[ n1 n2 n3 \\]'")
	s.Typed(cli.ExitOK, create+" --prepare --if-missing")

	s.Each(func(n *lab.Node) error { return n.CopyIn(site.Testdata+"pacemaker/fence_note", "/usr/sbin/fence_note") })
	s.OnEach("chmod 755 /usr/sbin/fence_note")
	s.On("n1", `cibadmin -C -o resources -X '<primitive id="fence" class="stonith" type="fence_note">
<instance_attributes id="fence-options"><nvpair id="fence-hosts" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes>
</primitive>' && crm_resource --wait`)
	status := s.Typed(cli.ExitOK, "status")
	manual.Check(t, "docs/pacemaker.md", "clusterctl create prod n1 n2 n3 --link 10.99.10.0/24 --pacemaker --prepare", created)
	manual.Check(t, "docs/pacemaker.md", "clusterctl status", status)
}
