package script_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
)

// These texts look like messages, but Go code branches on them.
func TestParsedTextsKeepTheirWords(t *testing.T) {
	for _, tt := range []struct{ file, text, reader string }{
		{"keeper_checks.sh", "gets no answer from", "operation.silentNetwork"},
		{"keeper_checks.sh", "the gateway $silent does not answer", "operation.silentNetwork"},
		{"keeper_checks.sh", "the node at $2 does not answer", "operation.silentNetwork"},
		{"keeper_addresses.sh", "the gateway $2 does not answer", "operation.silentNetwork"},
		{"updates.sh", "Some of the repositories have not been refreshed", "upgrade.hasRefreshedAny"},
		{"ceph.sh", `echo "ceph $*`, "ceph.question.ask"},
		{"startable.sh", `echo "exit status ${PIPESTATUS[0]}"`, "node.restart.checkTest"},
		{"startable.sh", "echo untested", "node.restart.askNode"},
		{"test_packets.sh", `echo "$1 no firewall"`, "node.sendFrom"},
		{"test_packets.sh", `echo "$key no port"`, "cluster/node/test_packets.go"},
	} {
		if !strings.Contains(script.Named(tt.file), tt.text) {
			t.Errorf("%s lacks %q, which %s relies on", tt.file, tt.text, tt.reader)
		}
	}
}
