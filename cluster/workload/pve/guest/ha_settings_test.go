package guest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

// withRules adds what pve-ha-manager answers for rules that neither conflict nor combine.
func withRules(sections texts, file string) texts {
	rules := map[string]any{}
	for _, e := range pveconf.SectionsOf(file) {
		guests, nodes := map[string]int{}, map[string]any{}
		for _, id := range pveconf.SplitList(e.Text("resources")) {
			guests[id] = 1
		}
		for name, priority := range parsePriorities(e.Text("nodes")) {
			nodes[name] = map[string]int{"priority": priority}
		}
		rules[e.ID] = map[string]any{"type": e.Kind, "affinity": e.Text("affinity"), "strict": e.Text("strict"), "resources": guests, "nodes": nodes}
	}
	answer, _ := json.Marshal(map[string]any{"rules": rules})
	sections["ha-rules"] = string(answer)
	return sections
}

// make test-pve compares schema.txt with the real programs.
func TestAllSettingsOfHAAndReplicationAreKnown(t *testing.T) {
	schema, err := os.ReadFile("testdata/ha/schema.txt")
	if err != nil || len(schema) == 0 {
		t.Fatal("no schema:", err)
	}
	tables := map[string]fileSettings{
		"PVE::HA::Rules": haRuleSettings, "PVE::HA::Groups": haRuleSettings, "PVE::HA::Resources": haResourceSettings,
		"PVE::ReplicationConfig": replicationSettings, "ha": haOptions, "crs": schedulerOptions,
	}
	for line := range strings.Lines(string(schema)) {
		words := strings.Fields(line)
		file, key, values := words[0], words[1], words[2:]
		if len(values) == 0 {
			values = []string{"any"}
		}
		for _, value := range values {
			for _, risk := range tables[file].unread(file, texts{key: value}) {
				t.Error(risk.Message)
			}
		}
	}
}

const twoHAGuests = `{"node_status":{"n1":"online","n2":"online","n3":"online"},
"service_status":{"vm:1":{"node":"n1","state":"started"},"vm:2":{"node":"n2","state":"started"}}}`

func TestWhatTheSettingsOfHAMakeOfAFailure(t *testing.T) {
	const avoid = "node-affinity: a\n\tresources vm:1\n\tnodes n3\n\taffinity negative\n"
	for _, c := range []struct {
		files        texts
		answer, want string
	}{
		{files: texts{"datacenter": "crs: ha-rebalance-on-start=1\nha: shutdown_policy=freeze"}, want: "[vm:1: n1 -> n3] []"},
		{files: texts{"datacenter": "crs: ha=static"}, want: "[vm:1: n1 -> HA's choice] []"},
		{files: texts{"datacenter": "crs: ha=clever"}, want: "the crs option ha=clever of datacenter.cfg"},
		{files: texts{"datacenter": "ha: patience=1"}, want: "the ha option patience"},
		{files: texts{pveconf.HAResourcesFile: "vm: 1\n\tafter vm:2\n"}, want: "the HA setting after of vm:1"},
		{files: texts{pveconf.HAResourcesFile: "vm: 2\n\tafter vm:1\n"}, want: "n3] []"},
		{files: texts{pveconf.HARulesFile: "order: a\n\tresources vm:1\n"}, want: "type=order of HA rule a"},
		{files: texts{pveconf.HARulesFile: "order: a\n\tresources vm:1\n\tdisable 1\n"}, want: "n3] []"},
		{files: texts{pveconf.HARulesFile: "node-affinity: a\n\ttags db\n"}, want: "tags of HA rule a"},
		{files: texts{pveconf.HARulesFile: avoid}, want: "did not report which nodes are allowed by rule a"},
		{files: texts{pveconf.HARulesFile: avoid}, answer: "oops", want: "cannot determine the effect of the HA rules"},
		{files: texts{pveconf.HARulesFile: avoid}, answer: `{"conflicts":{"a":{"nodes":["too few"]}}}`, want: "HA ignores HA rule a: too few"},
		{files: texts{pveconf.HARulesFile: avoid}, want: "[vm:1: n1 -> n2] []", answer: `{"rules":{"a":{"type":"node-affinity","affinity":"negative",
"resources":{"vm:1":1}}},"compiled":{"vm:1":{"nodes":{"n2":{"priority":0},"n3":{"priority":-1}}}}}`},
	} {
		n1, other := pvetest.Running("vm:1\n"), withRules(texts{}, c.files[pveconf.HARulesFile])
		if c.answer != "" {
			other["ha-rules"] = c.answer
		}
		maps.Copy(n1, other)
		c.files[pveconf.ManagerStatusFile] = twoHAGuests
		s := siteOf(t, c.files, n1, other, other)
		s.datacenter = migration.ParseDatacenter([]byte(c.files["datacenter"]))
		e := lose(s, "n1")
		if got := fmt.Sprint(e.Moves, e.Unknown, e.Flaws); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestGuestsThatRunApartCompeteForTheLastNode(t *testing.T) {
	const rule = "resource-affinity: far\n\taffinity negative\n\tresources vm:1,vm:2\n"
	s := siteOf(t, texts{pveconf.ManagerStatusFile: twoHAGuests, pveconf.HARulesFile: rule}, withRules(pvetest.Running("vm:1\n"), rule), pvetest.Running("vm:2\n"), nil)
	if e := lose(s, "n1", "n2"); len(e.Stops) != 1 {
		t.Errorf("after a failure: %+v", e)
	}
	stop := migrateN1
	stop.Nodes = []string{"n1", "n2"}
	if _, risks := s.CheckMoves(stop, s.Place(stop, nil).Guests); len(risks) != 2 {
		t.Errorf("in a drain: %+v", risks)
	}
}

func FuzzHAAndReplication(f *testing.F) {
	f.Add("node-affinity: a\n\tresources vm:1\n", `{"rules":{"a":{"type":"resource-affinity","resources":{"vm:1":1,"vm:2":1}}}}`)
	f.Add("local: 1-0\n\ttarget n3\n", `{"1":{"local/n3":{"last_sync":5,"fail_count":"1","error":"x"}}}`)
	f.Fuzz(func(t *testing.T, file, answer string) {
		n1 := pvetest.Running("vm:1\nscsi0: tank:vm-1-disk-0")
		maps.Copy(n1, texts{"ha-rules": answer, "replication": answer, "replication-clock": "9", "replication-units": "active"})
		files := texts{pveconf.ManagerStatusFile: twoHAGuests, pveconf.HARulesFile: file, pveconf.HAGroupsFile: file, pveconf.HAResourcesFile: file, "replication.cfg": file}
		if e := lose(siteOf(t, files, n1, nil, nil), "n1"); len(e.Moves)+len(e.Stops) != 1 {
			t.Errorf("got %+v", e)
		}
	})
}
