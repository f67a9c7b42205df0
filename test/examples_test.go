//go:build linux && node

package test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

//suite:containers 120s
func TestNodeExamplePacemaker(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Bare: true, DiskMiB: 512, Stock: []string{"pacemaker", "pacemaker-cli-utils"}})
	const create = "create prod n1 n2 n3 --link 10.99.10.0/24 --pacemaker"
	if refused := s.typed(cli.ExitFailed, create); !strings.Contains(refused, "Pacemaker is not installed") {
		t.Error(refused)
	}
	created := s.typed(cli.ExitOK, create+" --prepare")
	s.onEach("systemctl is-active pacemaker && systemctl is-enabled pacemaker && crm_mon -1 | grep -q 'Online: \\[ n1 n2 n3 \\]'")
	s.typed(cli.ExitOK, create+" --prepare --if-missing")

	s.each(func(n *lab.Node) error { return n.CopyIn(testdata+"pacemaker/fence_note", "/usr/sbin/fence_note") })
	s.onEach("chmod 755 /usr/sbin/fence_note")
	s.on("n1", `cibadmin -C -o resources -X '<primitive id="fence" class="stonith" type="fence_note">
<instance_attributes id="fence-options"><nvpair id="fence-hosts" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes>
</primitive>' && crm_resource --wait`)
	status := s.typed(cli.ExitOK, "status")
	manual.Check(t, "docs/pacemaker.md", "clusterctl create prod n1 n2 n3 --link 10.99.10.0/24 --pacemaker --prepare", created)
	manual.Check(t, "docs/pacemaker.md", "clusterctl status", status)
}

// A firewall lets ping through, but not corosync's packets on the new link.
//
//suite:containers 55s
func TestNodeExampleRollback(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.typed(cli.ExitOK, "create prod n1 n2 n3 --link 10.99.10.0/24")
	const settings = "grep -v config_version /etc/corosync/corosync.conf"
	before := s.readEach(settings)
	s.try(s.Node("n3").Firewall(t.Context(), "udp dport 5406 drop"))
	failed := s.typed(cli.ExitFailed, "link add 1 10.99.11.0/24")
	if diff := cmp.Diff(before, s.readEach(settings)); diff != "" {
		t.Errorf("not as before (-before +after):\n%s", diff)
	}
	s.typed(cli.ExitOK, "-H root@n1 status")
	manual.Check(t, "README.md", "clusterctl link add 1 10.99.11.0/24", failed)
}
