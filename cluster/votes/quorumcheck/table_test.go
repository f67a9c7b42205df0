package quorumcheck_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/howto"
)

func TestResponseToAWitness(t *testing.T) {
	type witness = quorumcheck.Witness
	second := func(assumes quorumcheck.Assumption) witness {
		return witness{Kind: quorumcheck.SecondQuorum, Assumes: assumes}
	}

	for _, c := range []struct {
		name    string
		witness witness
		want    quorumcheck.Response
	}{
		{"a certain second quorum", second(quorumcheck.Certain), quorumcheck.Refuse},
		{"nodes that start apart", second(quorumcheck.StartsApart), quorumcheck.Refuse},
		{"nodes that do not answer", second(quorumcheck.Unplaced), quorumcheck.Refuse},
		{"a node that has not joined yet", second(quorumcheck.Unjoined), quorumcheck.Warn},
		{"unread nodes", second(quorumcheck.UnreadRunning), quorumcheck.Warn},
		{"a start beside unread nodes", second(quorumcheck.UnreadRunning | quorumcheck.StartsApart), quorumcheck.Warn},
		{"unread nodes with forced quorum", second(quorumcheck.UnreadRunning | quorumcheck.UnreadForced), quorumcheck.Silent},
		{"a rollback", witness{Kind: quorumcheck.SecondQuorum, InRollback: true}, quorumcheck.Silent},
		{"another kind", witness{Kind: quorumcheck.LosesQuorum}, quorumcheck.Silent},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := c.witness.Response(); got != c.want {
				t.Errorf("got response %d, want %d", got, c.want)
			}
			for _, response := range []quorumcheck.Response{quorumcheck.Silent, quorumcheck.Warn, quorumcheck.Refuse} {
				if isListed := len(quorumcheck.Witnesses{c.witness}.Needing(response)) > 0; isListed != (response == c.want) {
					t.Errorf("listed for response %d: %t", response, isListed)
				}
			}
		})
	}
}

func TestWitnessesAreSelected(t *testing.T) {
	ws := quorumcheck.Witnesses{
		{Nodes: []string{"n1"}},
		{Nodes: []string{"n1", "n2"}, Assumes: quorumcheck.Unjoined, InRollback: true},
		{Nodes: []string{"n3"}, Assumes: quorumcheck.Unjoined | quorumcheck.UnreadRunning, Kind: quorumcheck.GainsQuorum},
	}
	for name, c := range map[string]struct {
		selected quorumcheck.Witnesses
		want     []string
	}{
		"certain":     {ws.Assuming(quorumcheck.Certain), []string{"n1"}},
		"unjoined":    {ws.Assuming(quorumcheck.Unjoined), []string{"n1", "n2"}},
		"forward":     {ws.Forward(), []string{"n1", "n3"}},
		"of one kind": {ws.Of(quorumcheck.GainsQuorum), []string{"n3"}},
	} {
		if got := c.selected.Nodes(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	if ws[1].NeedsUnread() || !ws[2].NeedsUnread() {
		t.Error("only the last witness needs unread nodes")
	}
}

func TestLoneStartsNameTheirRivals(t *testing.T) {
	type starts = []quorumcheck.LoneStart
	for _, c := range []struct {
		name, conf, layout, starting string
		want                         starts
	}{
		{"beside a running node", "1 1 with " + neverWait, "n1 | stopped n2", "n2", starts{{Node: "n2", Rival: "n1"}}},
		{"beside each other", "1 1 with " + neverWait, "stopped n1 n2", "n1 n2", starts{{Node: "n2", Rival: "n1"}, {Node: "n1", Rival: "n2"}}},
		{"not beside an unread node", "1 1 with " + neverWait, "stopped n2", "n2", nil},
		{"not with wait_for_all", "1 1 with " + twoNode, "n1 | stopped n2", "n2", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := observe(t, c.conf, c.layout).Check(planOf(), start(c.starting)).LoneStarts(); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestTheWarningOfLoneStartsNamesEachNode(t *testing.T) {
	warning := quorumcheck.LoneStartWarning([]quorumcheck.LoneStart{{Node: "n2", Rival: "n1"}, {Node: "n3", Rival: "n1"}}, howto.Step("Wait"))
	if !strings.Contains(warning.Message, "n2") || !strings.Contains(warning.Message, "n3") {
		t.Errorf("got %q, want n2 and n3", warning.Message)
	}
}

func TestProblemsHaveTheCodeOfASecondQuorum(t *testing.T) {
	lone := quorumcheck.LoneStart{Node: "n2", Rival: "n1"}
	for name, c := range map[string]struct{ got, want problem.Problem }{
		"a refusal": {
			quorumcheck.Witness{Nodes: []string{"n2"}, Others: []string{"n1"}}.Refusal("reloading corosync"),
			problem.Problem{},
		},
		"a lone start":          {quorumcheck.LoneStartWarning([]quorumcheck.LoneStart{lone}, howto.Step("Wait")), problem.Problem{}.AsHarm(problem.SecondQuorum)},
		"a lone start, cut off": {lone.Refusal(), problem.Problem{Node: "n2"}},
	} {
		if c.got.Code != problem.CodeSecondQuorum || c.got.Severity() != c.want.Severity() || c.got.Node != c.want.Node {
			t.Errorf("%s: got %+v", name, c.got)
		}
	}
}
