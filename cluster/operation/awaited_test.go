package operation

import (
	"encoding/json"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/quorum"
)

// The steps have only what the journals of release 1.0.0 have.
func TestStepsOfOlderJournalsSayWhatTheyWaitFor(t *testing.T) {
	for want, text := range map[string]string{
		"corosync to stop on n4": `{"do":{"ops":[{"kind":"stop","unit":"corosync","name":"leave"},` +
			`{"kind":"stop","unit":"pacemaker","node":"n3"}]}}`,
		`n4 to finish the step "write the key"`: `{"what":"write the key","do":{"ops":[{"kind":"put"}]}}`,
	} {
		var step node.Step
		if err := json.Unmarshal([]byte(text), &step); err != nil {
			t.Fatal(err)
		}
		if got := awaitedInStep(step, []string{"n4"}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAWantSaysWhatItWaitsFor(t *testing.T) {
	n1, n3, n4 := node.Member{Name: "n1", ID: 1}, node.Member{Name: "n3", ID: 3}, node.Member{Name: "n4", ID: 4}
	alone, pair := []node.Member{n1}, []node.Member{n1, n3}
	plan := &node.Plan{Steps: []node.Step{{Do: node.Act{Postcondition: &node.Postcondition{Members: pair}}}}}

	rt := &node.Runtime{Quorum: quorum.Status{Total: 2, Expected: 4, Quorum: 3, Members: []quorum.Member{{NodeID: 1}, {NodeID: 3}}}}
	rt.Cmap = quorum.Cmap{"totem.token": {Type: "u32", Text: "3000"}, "totem.config_version": {Type: "u64", Text: "6"}}
	rt.Links.Links = []quorum.Link{{Number: 0}, {Number: 1, Faulty: true}}

	for _, tt := range []struct {
		want node.Postcondition
		text string
	}{
		{node.Postcondition{Members: []node.Member{n1, n3, n4}, Quorate: true}, "n4 to join n1"},
		{node.Postcondition{Members: alone, Gone: []node.ID{3}}, "n3 to leave the membership on n1"},
		{node.Postcondition{Members: alone, Exactly: true}, "unexpected nodes to leave the membership on n1"},
		{node.Postcondition{Members: pair, Quorate: true}, "quorum on n1: 2 of 4 votes present, 3 required"},
		{node.Postcondition{Members: pair, Expected: 2}, "expected votes to change from 4 to 2 on n1"},
		{node.Postcondition{Members: pair, Version: 7}, "corosync to load config_version 7 on n1: the running config_version is 6 instead of 7"},
		{
			node.Postcondition{Members: pair, Cmap: []node.CmapValue{{Key: "totem.token", Value: "5000"}}},
			`the new settings to take effect on n1: totem.token is set to "3000" instead of "5000"`,
		},
		{node.Postcondition{Members: pair, Links: []int{0, 1}}, "link 1 to n3 from n1"},
		{node.Postcondition{Members: pair, Links: []int{2}}, "link 2 to n3 from n1: corosync has not set up this link"},
		{node.Postcondition{Members: pair, Links: []int{0}, Device: true}, "the quorum device to provide its vote on n1"},
	} {
		a := &awaiting{run: new(Executor).newRun(node.Entry{Plan: plan}, nil), Postcondition: tt.want}
		missing, _ := a.judgeAnswer(n1, rt)
		a.unseen = map[string]condition{"n1": missing}
		if got := a.whatIsMissing(); got != "waiting for "+tt.text {
			t.Errorf("got %q, want waiting for %s", got, tt.text)
		}
	}
}
