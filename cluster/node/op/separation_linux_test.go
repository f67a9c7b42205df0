package op_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node/op"
	"clusterctl/test/nodetest"
)

type beforeAndAfter struct{ before, after string }

// separatedFiles has the cluster's files before and after n3 has left with its guests 103 and 203.
var separatedFiles = map[string]beforeAndAfter{
	"corosync.conf":                 {"  name: n1\n  name: n33\n", "  name: n1\n  name: n33\n"},
	"nodes/n1/qemu-server/101.conf": {"a", "a"},
	"nodes/n3/qemu-server/103.conf": {"b", ""},
	"nodes/n3/lxc/203.conf":         {"c", ""},
	"firewall/101.fw":               {"d", "d"},
	"firewall/103.fw":               {"e", ""},
	"ha/manager_status":             {"{}", "{}"},
	"ha/resources.cfg":              {"vm: 103\n\tstate ignored\n\nct: 203\n\nvm: 1030\n", "vm: 1030\n"},
	"ha/rules.cfg": {
		"node-affinity: a\n\tnodes n1\n\tresources ct:203\n\nnode-affinity: b\n\tnodes n1:2,n3:1\n\tresources vm:101,vm:103\n",
		"node-affinity: b\n\tnodes n1:2\n\tresources vm:101\n",
	},
	"replication.cfg": {
		"local: 101-0\n\ttarget n3\n\nlocal: 103-0\n\ttarget n1\n\nlocal: 101-1\n\ttarget n33\n",
		"local: 101-0\n\tremove_job local\n\ttarget n3\n\nlocal: 101-1\n\ttarget n33\n",
	},
	"jobs.cfg": {
		"vzdump: a\n\tnode n3\n\nvzdump: b\n\tvmid 103,203\n\nvzdump: c\n\tvmid 101,103\n\nvzdump: d\n\texclude 103\n\tall 1\n",
		"vzdump: c\n\tvmid 101\n\nvzdump: d\n\tall 1\n",
	},
	"storage.cfg": {
		"dir: local\n\tnodes n3\n\nzfspool: z\n\tnodes n3\n\niscsi: n3\n\ttarget n3\n\tnodes n3,n33\n",
		"dir: local\n\tnodes n3\n\niscsi: n3\n\ttarget n3\n\tnodes n33\n",
	},
	"mapping/usb.cfg": {"a\n\tmap id=1:2,node=n3\n\nb\n\tmap id=1:2,node=n3\n\tmap id=1:2,node=n1\n", "b\n\tmap id=1:2,node=n1\n"},
	"user.cfg": {
		"pool:p::101,103:local:\nacl:1:/vms/103:a@pve:R:\nacl:1:/nodes/n3:a@pve:R:\nacl:1:/vms/101:a@pve:R:\n",
		"pool:p::101:local:\nacl:1:/vms/101:a@pve:R:\n",
	},
	"vzdump.cron": {
		"0 1 * * * root vzdump 103 --quiet 1\n0 2 * * * root vzdump 101 103 102 --quiet 1\n" +
			"0 3 * * * root vzdump --all 1 --node n3\n0 4 * * * root vzdump --exclude 103 --all 1\n",
		"0 2 * * * root vzdump 101 102 --quiet 1\n0 4 * * * root vzdump --all 1\n",
	},
}

func setAside(t *testing.T, name string, files map[string]beforeAndAfter) (output string, read func(path string) string) {
	t.Helper()
	return runTwice(t, op.SetAsideNodes(strings.Fields(name)), files)
}

// runTwice runs an Op twice, on n3 unless it sets n3 aside. It returns the output, and a function that reads a file afterwards.
func runTwice(t *testing.T, o op.Op, files map[string]beforeAndAfter) (output string, read func(path string) string) {
	t.Helper()
	root := t.TempDir()
	for file, text := range files {
		path := filepath.Join(root, "etc/pve", file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text.before), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code := strings.TrimSuffix(op.ScriptFor([]op.Op{o}), "\"$@\"\n") + `
is_pve_writable() { :; }
uname() { echo "$host_name"; }
systemctl() { :; }
update_pve_certificates() { :; }
lend_login_keys() { :; }
take_login_keys_back() { :; }
stop_pmxcfs() { :; }
start_pmxcfs() { :; }
ENTRY=$JOURNAL/op/7 kind=$1 name=$2 n=$3 host_name=n3
[ "$kind" != disown ] || host_name=other
{ mkdir -p "$ENTRY" && "op_$kind" && "op_$kind"; } 2>&1
echo $?`
	code = strings.NewReplacer("/etc/pve", root+"/etc/pve", "/etc/ceph", root+"/etc/ceph", "/var/lib", root+"/var/lib").Replace(code)
	out := nodetest.RunScript(t, code, nil, string(o.Kind), o.Name, fmt.Sprint(o.N))
	return string(out), func(path string) string {
		text, _ := os.ReadFile(root + path) // a missing file counts as empty
		return string(text)
	}
}

func TestTheOtherSideIsSetAsideWithACopy(t *testing.T) {
	output, read := setAside(t, "n3", separatedFiles)
	if output != "0\n" {
		t.Fatal(output)
	}
	for file, want := range separatedFiles {
		if got := read("/etc/pve/" + file); got != want.after {
			t.Errorf("%s: got %q, want %q", file, got, want.after)
		}
		if saved := read(op.SeparatedDir + "/7/" + file); want.before != want.after && saved != want.before {
			t.Errorf("the copy of %s: %q", file, saved)
		}
	}
}

// Proxmox VE leaves every start and stop of a guest to HA unless its resource is ignored, even if HA is not running.
func TestHAIgnoresTheGuestsOfAStandaloneNode(t *testing.T) {
	resources := beforeAndAfter{
		"# web\nvm: 101\n\tmax_restart 3\n\tstate started\n\nct: 102\n\nvm: 103\n\tstate disabled\n\n" +
			"vm: 104\n\tcomment state started\n\tstate ignored\n\nvm: 105\n\tstate stopped\n\nvm: 106",
		"# web\nvm: 101\n\tstate ignored\n\tmax_restart 3\n\nct: 102\n\tstate ignored\n\nvm: 103\n\tstate ignored\n\n" +
			"vm: 104\n\tcomment state started\n\tstate ignored\n\nvm: 105\n\tstate ignored\n\nvm: 106\n\tstate ignored\n",
	}
	files := map[string]beforeAndAfter{
		"ha/resources.cfg":           resources,
		"local/qemu-server/101.conf": {before: "onboot: 1\n"},
		"local/lxc/102.conf":         {before: "memory: 16\n\n[old]\nonboot: 1\n"},
		"local/qemu-server/103.conf": {before: "onboot: 1\n"},
		"local/qemu-server/104.conf": {before: "memory: 16\n"},
		"local/qemu-server/105.conf": {before: "onboot: 0\n"},
	}
	for name, others := range map[string]string{"with other nodes": "n3", "the only node": ""} {
		t.Run(name, func(t *testing.T) {
			if err := op.Check(op.SetAsideNodes(strings.Fields(others))); err != nil {
				t.Error(err)
			}
			output, read := setAside(t, others, files)
			if got := read("/etc/pve/ha/resources.cfg"); got != resources.after || !strings.HasSuffix(output, "\n0\n") {
				t.Errorf("got %q, want %q: %s", got, resources.after, output)
			}
			if saved := read(op.SeparatedDir + "/7/ha/resources.cfg"); saved != resources.before {
				t.Errorf("the copy is %q", saved)
			}
			// Only for these two does onboot differ from what HA did at boot.
			if named := regexp.MustCompile(`(vm|ct):\d+`).FindAllString(output, -1); !slices.Equal(named, []string{"ct:102", "vm:103"}) {
				t.Errorf("the warnings name %v: %s", named, output)
			}
		})
	}
}

func TestAMemberIsNotSetAside(t *testing.T) {
	output, read := setAside(t, "n3 n1", separatedFiles)
	for file, want := range separatedFiles {
		if read("/etc/pve/"+file) != want.before || output == "0\n" {
			t.Errorf("%s: %s", file, output)
		}
	}
}
