//go:build linux && node

package script_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/lab"
)

// Parts of manager_status as pve-ha-manager 5.2.0 wrote it.
const (
	haStarted   = `{"service_status":{"vm:102":{"state":"started","node":"n2","uid":"aBR/Vyr2ncw89Q+4f5iVDg"}}}`
	haMigrating = `{"service_status":{"vm:102":{"node":"n2","state":"migrate","target":"n3","uid":"UisH71eEpvJp0UpixAEthg"}}}`
	haDrained   = `{"node_status":{"n3":"maintenance"},"node_request":{"n3":{"maintenance":1}},` +
		`"service_status":{"vm:102":{"state":"started","node":"n2","running":1,"maintenance_node":"n3"}}}`
	haDisarmed = `{"disarm":{"state":"disarmed","mode":"ignore"},"service_status":{"vm:102":{"state":"started","node":"n2"}}}`
)

//suite:containers 10s short
func TestNodeJSONOfProxmoxVEIsDecoded(t *testing.T) {
	t.Parallel()
	n := lab.Start(t, lab.Options{Nodes: 1, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}}).Node("n1") // they bring Perl
	const armed, started = "master -\ndisarm - -\n", "guest vm:102 started n2 -\n"
	for _, tt := range []struct{ decoder, json, want string }{
		{"decode_ha_status", haStarted, armed + started},
		{"decode_ha_status", haMigrating, armed + "guest vm:102 migrate n2 n3\n"},
		{"decode_ha_status", haDrained, armed + "node n3 maintenance\nmaintenance n3\n" + started},
		{"decode_ha_status", haDisarmed, "master -\ndisarm disarmed ignore\n" + started},
		{"decode_ha_status", `{"node_request": {"n2": {}}, "service_status": {"vm:102": {"a": {}, "state": "started", "node": "n2"}}}`, armed + started},
		{"decode_ha_status", haStarted[:40], "failed\n"},
		{"decode_lrm_results", `{"results":{"u/1+":{"exit_code":1,"sid":"vm:102","state":"migrate"}}}`, "u/1+ vm:102 migrate 1\n"},
		{"decode_lrm_results", `{"mode":"active"}`, ""},
		{"decode_pve_members", `{"nodelist": {"n1": {"online": 1, "ip": "10.0.0.1"}, "n2": {"online": 0}}}`, "n1 1 10.0.0.1\nn2 0 -\n"},
		{"decode_vm_states", `{"return": {"status": "paused"}, "id": "vm:1"}` + "\r\n" + `{"id": "vm:2", "error": {}}`, "vm:1 paused\nvm:2 -\n"},
		{"decode_vm_states", "", ""},
	} {
		command := n.Command(t.Context(), "bash", "-c", script.Named("json.sh")+tt.decoder+" || echo failed")
		command.Stdin = strings.NewReader(tt.json)
		if got, err := command.Output(); err != nil || string(got) != tt.want {
			t.Errorf("%s of %s: got %q, %v; want %q", tt.decoder, tt.json, got, err, tt.want)
		}
	}
}
