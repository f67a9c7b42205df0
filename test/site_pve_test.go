//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"clusterctl/test/lab"
)

// treeVariable names the directory with the tree of Proxmox VE.
const treeVariable = "CLUSTERCTL_PVE_TREE"

// pveSite is a site whose nodes run the real programs of Proxmox VE. Link 0 is their management network.
type pveSite struct{ *site }

// newPVESite boots nodes that are in no cluster. As after an installation, each knows only its own name.
func newPVESite(t *testing.T, nodes int, packages ...string) pveSite {
	t.Helper()
	o := lab.Options{Nodes: nodes, Links: 2, Suite: "trixie", Packages: packages, Layer: pveTree(t), Shared: true, DiskMiB: 512}
	s := pveSite{newSite(t, o)}
	s.onEach(`systemctl is-active pve-cluster pve-ha-lrm pve-ha-crm pvestatd watchdog-recorder | grep -vx active && exit 1
mkdir -p /var/lib/pve-manager/jobs /var/lock/pve-manager # as pvescheduler does
sed -i "/localhost/b; / $(uname -n)\$/!d" /etc/hosts`)
	s.each(func(n *lab.Node) error { return n.CopyIn(tool, "/usr/local/bin/clusterctl") })
	t.Cleanup(func() {
		for _, n := range s.Nodes() {
			if resets, _ := n.ReadFile("/var/log/watchdog-resets"); len(resets) > 0 {
				t.Errorf("%s: %s", n.Name(), resets)
			}
		}
	})
	return s
}

// pveTree returns the tree that the tester has named.
func pveTree(t *testing.T) string {
	t.Helper()
	const see = `docs/dev/lab.md, "Proxmox VE", says what it must hold`
	tree := os.Getenv(treeVariable)
	if !filepath.IsAbs(tree) {
		t.Fatalf("set %s to the absolute path of a tree of Proxmox VE: %s", treeVariable, see)
	}
	// The recorder shows that the tree was made for containers, and leaves this machine's watchdog alone.
	for _, file := range []string{"usr/bin/pmxcfs", "usr/bin/pvecm", "usr/sbin/qm", "usr/lib/systemd/system/watchdog-recorder.service"} {
		if _, err := os.Lstat(filepath.Join(tree, file)); err != nil {
			t.Fatalf("%s: %v: %s", treeVariable, err, see)
		}
	}
	return tree
}

// step runs a part of a test. If it fails, the parts that build on it do not run.
func (s pveSite) step(name string, part func(pveSite)) {
	s.t.Helper()
	if !s.t.Run(name, func(t *testing.T) { part(pveSite{s.in(t)}) }) {
		s.t.FailNow()
	}
}

// letLogIn lets root of a new node log in to n1, in place of the password and the question about the host key.
// It returns n1's address.
func (s pveSite) letLogIn(from string) string {
	s.t.Helper()
	const member = "n1"
	address := s.Node(member).Addr(0).String()
	s.on(member, fmt.Sprintf("echo '%s' >>/etc/pve/priv/authorized_keys", strings.TrimSpace(s.on(from, "cat /root/.ssh/id_rsa.pub"))))
	hostKey := strings.TrimSpace(s.on(member, "cat /etc/ssh/ssh_host_ed25519_key.pub"))
	s.on(from, fmt.Sprintf("echo '%s %s' >>/root/.ssh/known_hosts", address, hostKey))
	return address
}

// pmxcfsIsUpToDate is a command that succeeds when a node may join.
//
// pvecm takes quorum from a single node, whose pmxcfs may then leave its group for some seconds. A node that joins meanwhile
// finds an empty database, and replaces the cluster's CA.
const pmxcfsIsUpToDate = `journalctl -o cat -u pve-cluster | grep -E '^.dcdb. (crit|.*up to date)' | tail -n 1 | grep -q 'up to date'`

// pvecmAdd makes a node join the cluster of n1 with Proxmox's own tool. Its link 0 is the lab's link 1.
// Its corosync starts only when n1's pmxcfs is up to date.
func (s pveSite) pvecmAdd(name string) {
	s.t.Helper()
	const dropIn = "/run/systemd/system/corosync.service.d/wait.conf"
	member := s.letLogIn(name)
	s.try(s.Node("n1").WriteFile("/root/await-pmxcfs", []byte("until "+pmxcfsIsUpToDate+"; do sleep 0.2; done\n"), 0o600))
	s.on(name, fmt.Sprintf(`printf '[Service]\nExecStartPre=/usr/bin/ssh root@%s sh await-pmxcfs\n' | install -D -m 644 /dev/stdin %s
systemctl daemon-reload`, member, dropIn))
	s.on(name, fmt.Sprintf("pvecm add %s --use_ssh --link0 %s", member, s.Node(name).Addr(1)))
	s.on(name, "rm "+dropIn+" && systemctl daemon-reload")
}

// isPVECluster checks with Proxmox's own tools that exactly these nodes are one working cluster.
func (s pveSite) isPVECluster(names ...string) {
	s.t.Helper()
	s.await(fmt.Sprintf("pmxcfs has %v online", names), func() bool {
		var members struct {
			Nodelist map[string]struct{ Online int }
		}
		s.try(json.Unmarshal([]byte(s.on(names[0], "cat /etc/pve/.members")), &members))
		online := 0
		for _, name := range names {
			online += members.Nodelist[name].Online
		}
		return online == len(names) && len(members.Nodelist) == len(names)
	})
	status := s.on(names[0], "pvecm status")
	for _, line := range []string{"Quorate: +Yes", "Secure auth: +on", fmt.Sprint("Expected votes: +", len(names)),
		fmt.Sprint("Total votes: +", len(names))} {
		if !regexp.MustCompile("(?m)^" + line + " *$").MatchString(status) {
			s.t.Errorf("pvecm status lacks %q:\n%s", line, status)
		}
	}
	for _, name := range names {
		s.on(name, "cmp /etc/pve/corosync.conf /etc/corosync/corosync.conf && "+
			"openssl verify -CAfile /etc/pve/pve-root-ca.pem /etc/pve/local/pve-ssl.pem")
		// That is how Proxmox VE logs in for a migration.
		s.on(names[0], fmt.Sprintf("ssh -o BatchMode=yes -o HostKeyAlias=%[1]s -o UserKnownHostsFile=/etc/pve/nodes/%[1]s/ssh_known_hosts "+
			"-o GlobalKnownHostsFile=none root@%s true", name, s.Node(name).Addr(0)))
	}
}
