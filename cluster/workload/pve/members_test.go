package pve

import (
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

// recordedMembers returns the answers of real nodes. TestNodePVEUnusableMembers writes them to $CLUSTERCTL_RECORD.
func recordedMembers(t *testing.T, sample string) Members {
	t.Helper()
	members := Members{}
	for name, login := range map[string]string{"n2": "n3=10.99.10.13", "n3": "n2=10.99.10.12"} {
		answer, err := os.ReadFile("testdata/members/" + sample + "." + name)
		if err != nil {
			t.Fatal(err)
		}
		members[name] = parseMember(answer, []string{login})
	}
	return members
}

func TestWhatKeepsProxmoxFromUsingAMember(t *testing.T) {
	v := siteOf(t, nil, nil, nil, nil).v
	if faults := recordedMembers(t, "sound").FindFaults(v); len(faults) > 0 {
		t.Errorf("sound: %+v", faults)
	}
	for _, c := range []struct{ sample, node, says, script string }{
		{"new-host-key", "n3", "host key in /etc/pve is outdated", UpdateCerts},
		{"new-root-key", "n3", "root's SSH key is not in", UpdateCerts},
		{"unlinked-keys", "n3", "is not a symlink", linkKeys},
		{"root-refused", "n3", "does not allow root to log in", ""},
		{"noisy-shell", "n3", "prints extra output", ""},
		{"foreign-certificate", "n3", "not issued by the cluster's CA", renewCertificate},
		{"missing-directory", "n3", "files that pvecm add normally creates are missing", UpdateCerts},
		{"stopped-service", "n3", "without pvestatd", "systemctl start pvestatd"},
		{"guest-without-configuration", "n2", "vm:100 is running without a configuration", ""},
	} {
		faults := recordedMembers(t, c.sample).FindFaults(v)
		if len(faults) != 1 || faults[0].Node != c.node || !strings.Contains(faults[0].Message, c.says) || faults[0].Script != c.script {
			t.Errorf("%s: %+v", c.sample, faults)
		}
	}
}

func TestAMemberThatCannotBeAskedIsNotHealthy(t *testing.T) {
	faults := Members{"n1": parseMember([]byte("missing 0 0\n\n"), nil)}.FindFaults(siteOf(t, nil, nil).v)
	if len(faults) != 1 || faults[0].Code != problem.CodeNotKnown {
		t.Errorf("got %+v", faults)
	}
}

func TestACertificateIsUnknownIfOpenSSLCannotRun(t *testing.T) {
	sound, err := os.ReadFile("testdata/members/sound.n2")
	if err != nil {
		t.Fatal(err)
	}
	answer := strings.Replace(string(sound), "\nverify 0 ", "\nverify 127 ", 1)
	faults := Members{"n2": parseMember([]byte(answer), []string{"n3=10.99.10.13"})}.FindFaults(siteOf(t, nil, nil, nil, nil).v)
	if len(faults) != 1 || faults[0].Code != problem.CodeNotKnown {
		t.Errorf("got %+v", faults)
	}
}

func TestNoGuestMigratesOverALoginThatFails(t *testing.T) {
	s := siteOf(t, nil, nil, running("vm:1\n"), nil)
	for name, m := range recordedMembers(t, "new-host-key") {
		s.Inventory[name].ssh = m.ssh
	}
	stop := risk.Stop{Purpose: risk.Maintain, Nodes: []string{"n2"}, Options: risk.Options{Migrate: true}}
	if got := fates(s.Place(stop, []string{"n3"}).Guests); got != "vm:1 live n1" {
		t.Errorf("with another target: %s", got)
	}
	stop.To = []string{"n3"}
	if got := fates(s.Place(stop, nil).Guests); !strings.Contains(got, "host key") || !strings.Contains(got, UpdateCerts) {
		t.Errorf("with --to n3: %s", got)
	}
}

func TestAStoppedDatabaseWithOwnGuestsIsNotStartedInTheCluster(t *testing.T) {
	cluster := Database{"corosync.conf": "", CAFile: "ca", "nodes/n1/lxc/200.conf": "recovered by HA"}
	for _, c := range []struct {
		name  string
		own   Database
		first string // "-": the node is not half done
	}{
		{"it has only missed changes", Database{"corosync.conf": "", CAFile: "ca", "nodes/n2/lxc/200.conf": "old"}, "-"},
		{"its old guest was removed", Database{"corosync.conf": "", CAFile: "ca", "nodes/n2/lxc/202.conf": "old"}, "-"},
		{"the cluster has used the id of its new guest", Database{"corosync.conf": "", CAFile: "ca", "nodes/n2/qemu-server/200.conf": "new"}, "pmxcfs -l"},
		{"it has a new guest", Database{"corosync.conf": "", CAFile: "ca", "nodes/n2/lxc/201.conf": "new"}, "pmxcfs -l"},
		{"it has no corosync.conf", Database{CAFile: "ca"}, "ignore-dependencies"},
	} {
		v := siteOf(t, nil, nil, nil).v
		v.Nodes[0].Facts.PVE.Conf.Exists = true
		v.Nodes[1].Facts.PVE = &node.PVE{}
		found := FindHalfDone(v, nil, Comparisons{"n2": compareDatabase(Replica{Files: c.own}, Replica{Files: cluster}, "n2", []string{"ct:201", "vm:200"})})
		if (len(found) == 0) != (c.first == "-") || len(found) > 0 && !strings.Contains(found[0].FirstScript, c.first) {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

func TestMissingLocalStorageIsRestrictedToTheOtherNodes(t *testing.T) {
	inactive, err := parseInactiveStorage(map[string]node.Section{
		"storage": {Out: []byte("Name Type Status Total\ntank zfspool inactive 0\nName Type Status Total\nlocal dir active 9")},
	})
	if err != nil {
		t.Fatal(err)
	}
	lacking := &member{inactiveStorage: inactive}
	for command, members := range map[string]Members{
		"pvesm set tank --nodes n1,n3": {"n2": lacking},
		"pvesm set tank --nodes n1":    {"n2": lacking, "n3": lacking},
		"pvesm set tank --disable 1":   {"n1": lacking, "n2": lacking, "n3": lacking},
	} {
		faults := members.FindFaults(siteOf(t, nil, nil, nil, nil).v)
		if len(faults) != len(members) {
			t.Errorf("%s: %+v", command, faults)
		}
		for _, f := range faults {
			if f.Code != problem.CodeUnusable || f.Script != "" || !strings.HasSuffix(strings.Trim(f.Remedy.Lines()[0], "'"), command) {
				t.Errorf("%s: %+v", command, f)
			}
		}
	}
}
