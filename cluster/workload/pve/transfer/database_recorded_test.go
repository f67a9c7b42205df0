package transfer_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/workload/pve/pmxcfs"
)

// recordedDatabase returns a database of pmxcfs 9.1 from TestNodePVEKeepGuests, with placeholders for keys and certificates.
// The machine n3 is called n2.
func recordedDatabase(t *testing.T, name string) pmxcfs.Database {
	t.Helper()
	text, err := os.ReadFile("testdata/databases/" + name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	var db pmxcfs.Database
	if err := json.Unmarshal([]byte(strings.NewReplacer("n2", "n3", "n3", "n2").Replace(string(text))), &db); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestRealDatabasesAreCompared(t *testing.T) {
	for name, want := range map[string]string{
		"fresh": "",
		"used":  "guest ct:200, vm:100, vm:900; storage tank; backup job nightly; firewall rules in firewall/100.fw",
	} {
		if got := recordedDatabase(t, name).MissingFrom(recordedDatabase(t, "cluster"), "n2").String(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestRealGuestsAreTransferred(t *testing.T) {
	ps, transfers := checkJoin(t, recordedDatabase(t, "cluster"), recordedDatabase(t, "used"))
	if ps.Err() != nil || strings.Contains(ps.Error(), "settings will be lost") {
		t.Fatal(ps)
	}
	want := []string{"firewall/100.fw", "jobs.cfg", "nodes/n2/lxc/200.conf", vmFile, "nodes/n2/qemu-server/900.conf", "storage.cfg"}
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(written(t, transfers[0])))); diff != "" {
		t.Error(diff)
	}
}

// The samples are the guests, jobs and storage of TestNodePVEGuestIDsChangeOnLVMThin, with the answers of the real lvm2 and ZFS.
func TestRealMachinesWithTheSameGuestIDsJoinInEitherOrder(t *testing.T) {
	machine := func(name, layout string) pmxcfs.Database {
		db := pmxcfs.Database{}
		for file, text := range recordedDatabase(t, layout) {
			db[strings.Replace(file, "NODE", name, 1)] = text
		}
		return installed(name, db)
	}

	for first, joining := range map[string]string{"lvm-thin": "zfs", "zfs": "lvm-thin"} {
		ps, transfers := checkJoinWith(t, view.Joining{KeepsGuests: true, GuestIDs: []string{"auto"}}, machine("n1", first), machine("n2", joining))
		if ps.Err() != nil {
			t.Fatal(ps)
		}

		var changes []string
		for _, c := range transfers[0].IDChanges {
			changes = append(changes, fmt.Sprintf("%s=%s %v", c.Old, c.New, c.IsRunning))
		}
		if diff := cmp.Diff([]string{"100=104 true", "101=105 true", "102=106 false", "103=107 false"}, changes); diff != "" {
			t.Error(joining, diff)
		}

		files := written(t, transfers[0])
		hasOldVolume := regexp.MustCompile(`-10[0-3]-`).MatchString(fmt.Sprint(files))
		if hasOldVolume || !strings.HasSuffix(files["storage.cfg"], "nodes - n1") || files["jobs.cfg"] != "" { // their jobs are equal
			t.Errorf("%s brings %q", joining, files)
		}
	}
}
