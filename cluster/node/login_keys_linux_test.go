package node_test

import (
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestRootCanLogInWhilePmxcfsIsOff(t *testing.T) {
	const imitations = `
stop_pmxcfs() { [ ! -e /etc/pve ] || mv /etc/pve /etc/pve.off; }
start_pmxcfs() { mv /etc/pve.off /etc/pve; }
back_up_pmxcfs_database() { mkdir -p "$2"; }
await_pmxcfs_joined() { [ "$JOINS" = yes ]; }
update_pve_certificates() { true; }
systemctl() { if [ "$1" = stop ]; then stop_pmxcfs; else [ -e /etc/pve ]; fi; }
ENTRY=entry JOINS=$1
for name in "${@:2}"; do
  if [ "$name" = unmount ]; then op_unmount; else op_pmxcfs; fi
done
sed "s/ $LENT_MARK//" "$SPARE_KEYS" 2>/dev/null || echo none`
	const admins, lent = "ssh-ed25519 AAAAown own", "ssh-rsa AAAAone root@n1\nfrom=\"10.0.0.1\" ssh-ed25519 AAAAtwo\n"
	for _, tt := range []struct{ name, before, args, want string }{
		{"off", "", "yes off", lent},
		{"off twice", admins, "yes off off", admins + "\n" + lent},
		{"a copy from earlier", "ssh-rsa AAAArevoked clusterctl-while-pmxcfs-is-off\n", "yes off", lent},
		{"joined", "", "yes off fresh", "none\n"},
		{"not joined", "", "no fresh", lent},
		{"rolled back", admins + "\n", "no off fresh off back", admins + "\n"},
		{"nothing to roll back", "", "no back", "none\n"},
		{"stopped early, and not started yet", "", "no unmount back", lent},
		{"stopped early, and started again", "", "no unmount back stay", "none\n"},
	} {
		pve := pmxcfs(t, map[string]string{"priv/authorized_keys": "# keys\n\n" + lent})
		home := t.TempDir()
		if err := os.Symlink(pve+"/priv/authorized_keys", home+"/authorized_keys"); err != nil {
			t.Fatal(err)
		}
		if tt.before != "" {
			if err := os.WriteFile(home+"/authorized_keys2", []byte(tt.before), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		paths := strings.NewReplacer("/etc/pve", pve, "/root/.ssh", home, "/var/lib/pve-cluster", t.TempDir())
		got := string(nodetest.RunScript(t, paths.Replace(node.ChangeScript+imitations), nil, strings.Fields(tt.args)...))
		if got != tt.want {
			t.Errorf("%s: authorized_keys2 has %q, want %q", tt.name, got, tt.want)
		}
	}
}
