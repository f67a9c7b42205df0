package node_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// Before pvecm updatecerts has run there is no /etc/pve/nodes, and so no guest: that
// is not the same as a pmxcfs that cannot be read.
func TestPmxcfsWithoutNodesHasNoGuests(t *testing.T) {
	dir := pmxcfs(t, map[string]string{"local": "", "jobs.cfg": ""})
	script := strings.NewReplacer("/usr/bin/pmxcfs", "/bin/sh", "/etc/pve", dir, "$(</proc/mounts)", "' "+dir+" fuse'").Replace(node.SectionsScript + node.FactsScript)
	none := map[string]string{"systemctl": "", "ip": "", "corosync": "", "uname": "echo n1", "stat": "echo 755"}
	f, err := new(node.AnswerCache).ParseFacts("n1", nodetest.RunScript(t, script+"\nput end 0 ''", none, ""), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if _, read := f.PVE.Files["jobs.cfg"]; !read || f.PVE.Homes == nil || len(f.PVE.Homes) > 0 {
		t.Errorf("files %v, homes %v", f.PVE.Files, f.PVE.Homes)
	}
}

// A ring address may be a name, even one that looks like a number.
func TestRingAddressesThatAreNamesAreResolved(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "corosync.conf")
	text := "nodelist {\n\tring0_addr: c1\n\tring0_addr: 10.0.0.2 \n\tring1_addr: fd00::2\n\tring0_addr: db-3.example\t\n}\n"
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(node.SectionsScript+node.FactsScript, node.ConfPath, conf)
	commands := map[string]string{"systemctl": "", "ip": "", "corosync": "", "getent": "echo 10.0.0.9 STREAM $2"}
	f, err := new(node.AnswerCache).ParseFacts("n1", nodetest.RunScript(t, script+"\nput end 0 ''", commands, ""), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Sorted(maps.Keys(f.Resolved)), []string{"c1", "db-3.example"}; !slices.Equal(got, want) {
		t.Errorf("resolved %q, want %q", got, want)
	}
}

// In the root control group corosync's lines are not those of its unit.
func TestTheLogOfCorosyncIsFoundInTheRootControlGroup(t *testing.T) {
	script := node.SectionsScript + node.FactsScript + node.DoctorScript + "\nput end 0 ''"
	commands := map[string]string{"ip": "", "corosync": "", "getent": "", "nft": "", "systemctl": `[[ $* != *ExecMainPID* ]] || echo 77`,
		"journalctl": `[[ " $* " != *" + _COMM=corosync _PID=77 "* ]] || echo '1766280000.5 n1 corosync[77]: [MAIN  ] it says why'`}
	f, err := new(node.AnswerCache).ParseFacts("n1", nodetest.RunScript(t, script, commands, ""), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if len(f.Symptoms.Log) != 1 || f.Symptoms.Log[0].Text != "[MAIN ] it says why" {
		t.Errorf("the log has %v", f.Symptoms.Log)
	}
}

func TestTheNICsBelowEachAddressAreRead(t *testing.T) {
	devices := t.TempDir()
	for _, link := range []string{"vmbr0/lower_bond0", "vmbr0/lower_tap100i0", "bond0/lower_eno1", "bond0/lower_eno2", "eno3.7/lower_eno3"} {
		if err := os.MkdirAll(filepath.Join(devices, link), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	script := strings.ReplaceAll(node.SectionsScript+node.FactsScript, "/sys/class/net", devices)
	commands := map[string]string{"systemctl": "", "corosync": "", "getent": "",
		"ip": `printf '1: %s inet %s/24 scope global\n' lo 10.0.0.1 vmbr0 10.0.1.1 eno3.7 10.0.2.1 eno4 10.0.3.1`}
	f, err := new(node.AnswerCache).ParseFacts("n1", nodetest.RunScript(t, script+"\nput end 0 ''", commands, ""), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(f.NICs), "map[10.0.1.1:[eno1 eno2] 10.0.2.1:[eno3] 10.0.3.1:[eno4]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
