package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestDropNameKeepsWhatTheNodeStillNeeds(t *testing.T) {
	for names, want := range map[string]string{
		"n2 n2":  "ha_agent_n2_lock n2 host root@n2 user root@n2",
		"n2 db2": "db2 host root@n2 user root@db2",
	} {
		root := pmxcfs(t, map[string]string{
			"etc/ssh/ssh_host_rsa_key.pub": "host root@n2\n", "root/.ssh/id_rsa.pub": "user root@n2\n",
			"var/lib/rrdcached/db/pve2-node/n2": "",
		})
		code := script.Named("rename.sh") + `
is_pve() { true; }
mkdir -p /etc/pve/priv/lock/ha_agent_n2_lock
name=$1 n=0 op_dropname
ls /etc/pve/priv/lock
ls /var/lib/rrdcached/db/pve2-node
cat /etc/ssh/*.pub /root/.ssh/*.pub`
		code = strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/", "/root/", root+"/root/").Replace(code)
		if got := strings.Join(strings.Fields(string(nodetest.RunScript(t, code, nil, names))), " "); got != want {
			t.Errorf("%s: got %q, want %q", names, got, want)
		}
	}
}

func TestAnotherHostNameAfterABootIsReported(t *testing.T) {
	const check = "\nwarn() { printf warning; }; fail() { printf failure; }; name=n2.example.com op_keptname"
	for now, want := range map[string]string{"N2.example.com": "", "n2": "warning", "n2.lan": "warning", "n22.example.com": "failure"} {
		if got := nodetest.RunScript(t, script.Named("rename.sh")+check, map[string]string{"uname": "echo " + now}); string(got) != want {
			t.Errorf("%s: got %q, want %q", now, got, want)
		}
	}
}
