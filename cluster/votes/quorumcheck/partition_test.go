package quorumcheck_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/quorum"
)

const lms = "device {, model: net, net {, algorithm: lms, }, }"

func idsOf(names string) []node.ID {
	var ids []node.ID
	for name := range strings.FieldsSeq(names) {
		ids = append(ids, idOf(name))
	}
	return ids
}

func TestSurvivableFailuresAreTheWorstOnes(t *testing.T) {
	for _, c := range []struct {
		conf, members     string
		anything, ofNodes int
	}{
		{"1", "n1", 0, 0},
		{"1 1", "n1 n2", 0, 0},
		{"1 1 with " + twoNode, "n1 n2", 1, 1},
		{"1 1 1", "n1", 0, 0},
		{"1 1 1 1 1", "n1 n2 n3 n4 n5", 2, 2},
		{"1 1 1 1 1", "n1 n2 n3 n4", 1, 1},
		{"1 1 3", "n1 n2 n3", 0, 0},
		{"1 1 1 1 2", "n1 n2 n3 n4 n5", 1, 1},
		{"1 1 with auto_tie_breaker: 1, auto_tie_breaker_node: highest", "n1 n2", 0, 0},
		{"1 1 1 1 1 with last_man_standing: 1", "n1 n2 n3 n4 n5", 3, 3},
		{"1 1 with " + ffsplit, "n1 n2", 1, 1},
		{"1 1 1 1 with " + lms, "n1 n2 n3 n4", 1, 3},
	} {
		p := observe(t, c.conf, c.members).PartitionOf(idsOf(c.members))
		if anything, ofNodes := p.CountSurvivable(), p.CountSurvivableNodes(); anything != c.anything || ofNodes != c.ofNodes {
			t.Errorf("%s, members %s: survives %d failures, or %d of nodes; want %d and %d", c.conf, c.members, anything, ofNodes, c.anything, c.ofNodes)
		}
	}
}

func TestAPairNeedsTheDeviceOnBothNodes(t *testing.T) {
	for _, voter := range idsOf("n1 n2") {
		p := observe(t, "1 1 with "+ffsplit, "n1 n2").PartitionOf(idsOf("n1 n2")).WithDeviceOnlyOn(voter)
		if p.CountSurvivable() != 0 || p.CountSurvivableNodes() != 0 {
			t.Errorf("the device votes only on node %d, but the pair is said to survive a failure", voter)
		}
	}
}

func TestAnAssumedPartitionHasTheDeviceOnlyWhereItWouldVote(t *testing.T) {
	for _, c := range []struct {
		conf, members string
		want          quorum.Tally
	}{
		{"1 1 1", "", quorum.Tally{Expected: 3, Quorum: 2}},
		{"1 1 with " + twoNode, "", quorum.Tally{Expected: 2, Quorum: 1}},
		{"1 1 with " + twoNode, "n2", quorum.Tally{Votes: 1, Expected: 2, Quorum: 1, Quorate: true}},
		{"1 1 1 1 with " + ffsplit, "n3 n4", quorum.Tally{Votes: 3, Expected: 4, Quorum: 3, Quorate: true}},
		{"1 1 1 1 with " + ffsplit, "n4", quorum.Tally{Votes: 1, Expected: 4, Quorum: 3}},
		{"1 1 1 with " + lms, "n3", quorum.Tally{Votes: 3, Expected: 5, Quorum: 3, Quorate: true}},
	} {
		var members []node.Member
		for _, id := range idsOf(c.members) {
			members = append(members, node.Member{ID: id})
		}
		p := quorumcheck.AssumePartition(parse(t, confText(c.conf)).Config(), members)
		if got, alone := p.Tally(), p.WithoutDevice().Tally(); got != c.want || alone.Votes != len(members) {
			t.Errorf("%s, members %s: got %+v, and %+v without a device; want %+v", c.conf, c.members, got, alone, c.want)
		}
	}
}

func TestExpectedVotesChangeWhatIsSurvived(t *testing.T) {
	p := observe(t, "1 1 1 1 1", "n1 n2 n3").PartitionOf(idsOf("n1 n2 n3"))
	if fewer, isAccepted := p.Expecting(3); !isAccepted || p.CountSurvivable() != 0 || fewer.CountSurvivable() != 1 {
		t.Errorf("three expected votes: accepted %v, survives %d", isAccepted, fewer.CountSurvivable())
	}
	if _, isAccepted := p.Expecting(7); isAccepted {
		t.Error("seven expected votes would cost quorum, but are accepted")
	}
}

func TestTallyAfterStart(t *testing.T) {
	for _, c := range []struct {
		conf, layout, partition, starting string
		votes                             int
		isQuorate                         bool
	}{
		{"1 1 1", "stopped n1 n2 n3", "", "n1", 1, false},
		{"1 1 1", "stopped n1 n2 n3", "", "n1 n3", 2, true},
		{"1 1 1", "n1 | stopped n2 n3", "n1", "n2", 2, true},
		{"1 1 1", "n1 n2 | stopped n3", "n1 n2", "", 2, true},
		{"1 1 1 with wait_for_all: 1", "stopped n1 n2 n3", "", "n1 n2", 2, false},
	} {
		onMembers, onStarted := observe(t, c.conf, c.layout).TallyAfterStart(idsOf(c.partition), strings.Fields(c.starting))
		if onMembers != onStarted || onStarted.Votes != c.votes || onStarted.Quorate != c.isQuorate {
			t.Errorf("%+v: got %+v on the members, and %+v on the started nodes", c, onMembers, onStarted)
		}
	}
}
