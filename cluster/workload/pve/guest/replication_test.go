package guest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

func TestAReplicatedGuestMovesOnlyToItsReplica(t *testing.T) {
	for _, c := range []struct{ id, job, want string }{
		{"vm:1", "target n3", "live n3"},
		{"ct:1", "target n3", "restart n3"},
		{"vm:1", "target n3\n\tdisable 1", "live n3"},
		{"vm:1", "target n3\n\tremove_job full", "the guest's replication job to n3 is being removed"},
		{"ct:1", "target n2\n\tremove_job full", "restart n3"},
	} {
		s := siteOf(t, texts{"replication.cfg": "local: 1-0\n\t" + c.job}, pvetest.Running(c.id+"\n"), nil, nil)
		if got := fates(s.Place(migrateN1, nil).Guests); !strings.HasSuffix(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.job, got, c.want)
		}
	}
}

func TestHAMustNotReturnAGuestToANodeWithoutItsReplica(t *testing.T) {
	const away = `{"node_status":{"n1":"maintenance"},"service_status":{"vm:1":{"node":"n2","state":"started","maintenance_node":"n1"}}}`
	for job, want := range map[string]int{"target n1": 0, "target n3": 1, "target n3\n\tdisable 1": 0} {
		var ps problem.Problems
		CheckReturnsOfHA(&ps, siteOf(t, texts{pveconf.ManagerStatusFile: away, "replication.cfg": "local: 1-0\n\t" + job}, nil, nil, nil).v, []string{"n1"}, nil)
		if len(ps) != want {
			t.Errorf("%q: got %v", job, ps)
		}
	}
}

func TestAPriorityAlsoDrawsAGuestBack(t *testing.T) {
	for nodes, want := range map[string]int{"n1:2,n2": 1, "n1,n2": 0} {
		var ps problem.Problems
		CheckReturnsOfHA(&ps, siteOf(t, texts{
			pveconf.ManagerStatusFile: strings.Replace(twoHAGuests, "online", "maintenance", 1), "replication.cfg": "local: 2-0\n\ttarget n3",
			pveconf.HARulesFile: "node-affinity: a\n\tresources vm:2\n\tnodes " + nodes,
		}, nil, nil, nil).v, []string{"n1"}, nil)
		if len(ps) != want {
			t.Errorf("%s: got %v", nodes, ps)
		}
	}
}

func TestTheLongestPauseOfASchedule(t *testing.T) {
	for schedule, hours := range map[string]float64{
		"": 1, "*/30": 1, "*/2:00": 24, "2,22:30": 24, "mon..fri 7..18:00/15": 168, "sun 01:00": 168, "monthly": 840, "sat *-1..7 15:00": 840,
		"*-*-* *:00/5": 0, "*-31": 0,
	} {
		if got := longestPause(schedule); got.Hours() != hours {
			t.Errorf("%q: got %v", schedule, got)
		}
	}
}

// The states are those that pvesr has written after a run that succeeded, and after one that failed.
func TestAJobThatFailsShowsInAFailureAndInADrain(t *testing.T) {
	recorded, err := os.ReadFile("testdata/ha/replication-states.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	sound, failed, _ := strings.Cut(string(recorded), "\n")
	files := texts{
		pveconf.HAGroupsFile: "group: pair\n\tnodes n1,n3\n", pveconf.HAResourcesFile: "vm: 100\n\tgroup pair\n",
		"replication.cfg": "local: 100-0\n\ttarget n3\n",
	}
	files[pveconf.ManagerStatusFile] = strings.Replace(twoHAGuests, "vm:1", "vm:100", 1)
	for state, want := range map[string]string{
		sound: "[]", failed: "[replication job 100-0 to n3 is failing (the replica is 6 min old): a command failed: exit code 255]",
	} {
		n1 := pvetest.Running("vm:100\nvirtio1: tank:vm-100-disk-0")
		maps.Copy(n1, texts{"replication": state, "replication-clock": "1798453000", "replication-units": "active"})
		s := siteOf(t, files, n1, nil, texts{"datasets": "tank/vm-100-disk-0"})
		e := lose(s, "n1")
		if got := fmt.Sprint(e.Moves, e.Unknown, e.Harms); got != "[vm:100: n1 -> n3 (replica 6 min old)] [] "+want {
			t.Errorf("got %s, want %s", got, want)
		}
		if warnings, _ := s.CheckMoves(migrateN1, s.Place(migrateN1, nil).Guests); len(warnings) != len(e.Harms) {
			t.Errorf("with %s, a drain says %v", want, warnings)
		}
	}
}

// The samples are from three nodes with ZFS 2.3.9, on which VM 100 was replicated between n1 and n3.
func TestReplicationOfRealZFSThroughADrainAndAFailover(t *testing.T) {
	recorded, err := os.ReadFile("testdata/ha/replication-zfs.json")
	if err != nil {
		t.Fatal(err)
	}
	var samples map[string]texts
	if err := json.Unmarshal(recorded, &samples); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ on, want string }{
		"first run": {"n1", "[vm:100: n1 -> n3 (replica 1 min old)] [] []"},
		"no common snapshot": {"n1", "[vm:100: n1 -> n3 (replica 7 min old)] [] [replication job 100-0 to n3 is failing " +
			"(the replica is 7 min old): No common base snapshot on volume(s) tank:vm-100-disk-0]"},
		"drained":             {"n3", "[vm:100: n3 -> n1 (replica 2 min old)] [] []"},
		"run after the drain": {"n3", "[vm:100: n3 -> n1 (replica 1 min old)] [] []"},
		"undrained":           {"n1", "[vm:100: n1 -> n3 (replica 2 min old)] [] []"},
		// The job has yet to turn around.
		"failed over": {"n3", "[] [{vm:100 local disk tank:vm-100-disk-0 is not replicated to n1}] []"},
	} {
		sample := samples[name]
		files := texts{
			pveconf.HAGroupsFile: "group: pair\n\tnodes n1,n3\n\trestricted 1\n", pveconf.HAResourcesFile: "vm: 100\n\tgroup pair\n",
			pveconf.ManagerStatusFile: strings.Replace(twoHAGuests, `"vm:1":{"node":"n1"`, `"vm:100":{"node":"`+c.on+`"`, 1),
			"replication.cfg":         sample["replication.cfg"],
		}
		const datasets = "tank\ntank/vm-100-disk-0"
		hosts := map[string]texts{"n1": {"datasets": datasets}, "n3": {"datasets": datasets}}
		maps.Copy(hosts[c.on], pvetest.Running("vm:100\nvirtio0: tank:vm-100-disk-0,size=1M"))
		maps.Copy(hosts[c.on], sample)
		hosts[c.on]["replication-units"] = "active\ninactive"
		e := lose(siteOf(t, files, hosts["n1"], nil, hosts["n3"]), c.on)
		if got := fmt.Sprint(e.Moves, e.Stops, e.Harms); got != c.want || len(e.Unknown) > 0 {
			t.Errorf("%s: got %s, want %s; not known: %v", name, got, c.want, e.Unknown)
		}
	}
}
