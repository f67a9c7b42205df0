package pve_test

import (
	"encoding/base64"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/test/pvetest"
)

// restored returns the /etc/pve that a machine with these addresses gets, and the plan's problems. The old node had 10.0.0.1 on
// link 0, and 192.0.2.1 for its name.
func restored(t *testing.T, files pvetest.Texts, addresses ...string) (pmxcfs.Database, problem.Problems) {
	t.Helper()
	conf, err := corosyncconf.Parse(node.ConfPath, []byte(clusterOfN1(1)))
	if err != nil {
		t.Fatal(err)
	}
	old := backupfile.Node{Name: "n1", ID: 1, Hostname: "n1", Links: map[int]netip.Prefix{0: netip.MustParsePrefix("10.0.0.1/24")}}
	a := &backupfile.Archive{Conf: conf, Files: map[string][]byte{
		old.Dir() + "etc/hosts": []byte("127.0.1.1 n1\n192.0.2.1 n1.example.com n1\n192.0.2.2 n2 # beside n1\n"),
	}}
	a.Nodes = []backupfile.Node{old}
	for name, text := range files {
		a.Files[backupfile.PVEDir+name] = []byte(text)
	}
	machine := &node.Facts{Node: "n1", Hostname: "n1", PVE: &node.PVE{}}
	for _, address := range addresses {
		machine.Addrs = append(machine.Addrs, netip.MustParsePrefix(address+"/24"))
	}

	p, db := &node.Plan{}, pmxcfs.Database{}
	load := pve.RestoreStep(p, a, []*node.Facts{machine}).Do.Ops[0]
	blob := p.Blobs[load.Blob]
	for pair := range slices.Chunk(strings.Split(strings.TrimSuffix(string(blob), "\x00"), "\x00"), 2) {
		text, _ := base64.StdEncoding.DecodeString(pair[1])
		db[pair[0]] = string(text)
	}
	return db, p.Notes
}

func TestRestoreDisablesAFirewallForOtherAddresses(t *testing.T) {
	const file = "firewall/cluster.fw"
	for name, tt := range map[string]struct {
		enable     string
		addresses  []string
		isDisabled bool
	}{
		"the same addresses":         {"1", []string{"10.0.0.1", "192.0.2.1"}, false},
		"another ring address":       {"1", []string{"10.0.0.9", "192.0.2.1"}, true},
		"another management address": {"1", []string{"10.0.0.1", "192.0.2.9"}, true},
		"enabled with a time stamp":  {"1700000000", []string{"10.0.0.9"}, true},
		"it was off":                 {"0", []string{"10.0.0.9"}, false},
	} {
		rules := "[OPTIONS]\nenable: " + tt.enable + "\n\n[RULES]\nIN SSH(ACCEPT) -source 192.0.2.0/24\n"
		db, ps := restored(t, pvetest.Texts{file: rules}, tt.addresses...)
		if tt.isDisabled {
			rules = strings.Replace(rules, "enable: "+tt.enable, "enable: 0", 1)
		}
		if db[file] != rules || (len(ps.Undone()) > 0) != tt.isDisabled {
			t.Errorf("%s: got %q and %v", name, db[file], ps)
		}
	}
}

func TestRestoreDisablesScheduledJobs(t *testing.T) {
	db, ps := restored(t, pvetest.Texts{
		pveconf.JobsFile: "vzdump: daily\n\tschedule 21:00\n\tenabled 1\n\nvzdump: off\n\tschedule 3:00\n\tenabled 0\n\n" +
			"realm-sync: ldap\n\tschedule daily\n",
		pveconf.ReplicationFile: "local: 100-0\n\ttarget n2\n\nlocal: 101-0\n\ttarget n2\n\tdisable\n",
		pveconf.CronFile:        "0 1 * * * root vzdump --all 1\n",
	})

	for file, off := range map[string][2]string{pveconf.JobsFile: {"enabled", "0"}, pveconf.ReplicationFile: {"disable", "1"}} {
		jobs := db.Entries(file)
		if len(jobs) < 2 || slices.ContainsFunc(jobs, func(job pveconf.Entry) bool { return job.Text(off[0]) != off[1] }) {
			t.Errorf("%s is %q", file, db[file])
		}
	}
	if db.Has(pveconf.CronFile) || !db.Has(pveconf.CronFile+".restored") {
		t.Errorf("the files are %v", db.Files())
	}

	var commands []string
	for _, p := range ps {
		for _, c := range p.Remedy.Commands() {
			commands = append(commands, c.Script())
		}
	}
	want := []string{
		"pvesh set /cluster/backup/daily --enabled 1",
		"pvesh set /cluster/jobs/realm-sync/ldap --enabled 1 --schedule daily",
		"pvesr enable 100-0",
		"mv /etc/pve/vzdump.cron.restored /etc/pve/vzdump.cron",
	}
	if !slices.Equal(commands, want) || len(ps.Undone()) > 0 {
		t.Errorf("got %q and %v", commands, ps)
	}
}
