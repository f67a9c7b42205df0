package events

import (
	"testing"
	"time"
)

func TestTheDefaultRunsOfTwoMachinesDoNotSetTheirClocks(t *testing.T) {
	s := newStory(`
		100 n1 corosync: [TOTEM ] Initializing transport (Kronosnet).
		100 n1 corosync: [TOTEM ] A new membership (1.5) was formed. Members joined: 1
		160 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
		160 n2 corosync: [TOTEM ] A new membership (1.5) was formed. Members joined: 1`)

	entries := parseAll(&cluster{names: nodeNames{"1": "n1", "2": "n2"}}, s.logs)
	if got := entries[len(entries)-1].Time.Sub(entries[0].Time); got != time.Minute {
		t.Errorf("the two starts are %v apart, want a minute", got)
	}
}
