package events

import (
	"testing"
	"time"
)

func TestOnlyARingThatNodesShareSetsTheirClocks(t *testing.T) {
	for name, tt := range map[string]struct {
		lines string
		want  time.Duration // between the two joins, after the clocks are corrected
	}{
		"default runs": {`
			100 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
			100 n2 corosync: [TOTEM ] A new membership (1.5) was formed. Members joined: 1
			160 n3 corosync: [TOTEM ] Initializing transport (Kronosnet).
			160 n3 corosync: [TOTEM ] A new membership (1.5) was formed. Members joined: 1`, time.Minute},
		"a node joins one other": {`
			100 n1 corosync: [TOTEM ] A new membership (1.9) was formed. Members joined: 2
			159 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
			159 n2 corosync: [TOTEM ] A new membership (2.5) was formed. Members joined: 2
			159 n2 corosync: [QUORUM] Members[1]: 2
			160 n2 corosync: [TOTEM ] A new membership (1.9) was formed. Members joined: 1`, 0},
	} {
		entries := parseAll(&cluster{names: nodeNames{"1": "n1", "2": "n2", "3": "n3"}}, newStory(tt.lines).logs)
		joins := newTimeline(entries).all(kindJoined)
		if got := joins.last().Time.Sub(joins.first().Time); len(joins) != 2 || got != tt.want {
			t.Errorf("%s: %d joins, %v apart; want two, %v apart", name, len(joins), got, tt.want)
		}
	}
}
