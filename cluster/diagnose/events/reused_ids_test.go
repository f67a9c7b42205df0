package events

import (
	"slices"
	"testing"
	"time"
)

func TestANewNodeDoesNotInheritTheHistoryOfItsID(t *testing.T) {
	const down = "[KNET  ] link: host: 3 link: 0 is down"
	for removed, want := range map[string][]string{"n3": {"node 3", "n4"}, "n4": {"n4", "n4"}} {
		log := &nodeLog{node: "n1", lines: []line{
			{Time: time.Unix(100, 0), Program: "corosync", Text: down},
			{Time: time.Unix(200, 0), Program: "pvecm", Text: "<root@pam> deleting node " + removed + " from cluster"},
			{Time: time.Unix(300, 0), Program: "pvedaemon", Text: "<root@pam> adding node n4 to cluster"},
			{Time: time.Unix(400, 0), Program: "corosync", Text: down},
		}}
		var peers []string
		for _, e := range parseAll(&cluster{names: nodeNames{"1": "n1", "3": "n4"}}, []*nodeLog{log}) {
			if e.Kind == kindLinkDown {
				peers = append(peers, e.Peer)
			}
		}
		if !slices.Equal(peers, want) {
			t.Errorf("after the removal of %s: %q, want %q", removed, peers, want)
		}
	}
}
