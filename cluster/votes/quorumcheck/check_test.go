package quorumcheck_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/quorum"
)

// describe returns a text such as "n2 beside n1 if unjoined" for each witness, sorted and joined by semicolons.
func describe(ws quorumcheck.Witnesses) string {
	var lines []string
	for _, w := range ws {
		line := strings.Join(w.Nodes, " ")
		add := func(applies bool, words string) {
			if applies {
				line += " " + words
			}
		}
		add(len(w.Others) > 0, "beside "+strings.Join(w.Others, " "))
		add(w.IsBrief, "briefly")
		add(w.IsUnavoidable, "unavoidably")
		add(w.InRollback, "in the undo of "+w.Step)
		add(w.Assumes != quorumcheck.Certain, "if")
		add(w.Assumes&quorumcheck.Unjoined != 0, "unjoined")
		add(w.Assumes&quorumcheck.StartsApart != 0, "apart")
		add(w.Assumes&quorumcheck.Unplaced != 0, "unplaced")
		add(w.Assumes&quorumcheck.UnreadRunning != 0, "running")
		add(w.Assumes&quorumcheck.UnreadForced != 0, "forced")
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "; ")
}

type acts = []node.Act

func planFor(played acts) *node.Plan { return planOf(step("", node.Act{}, played...)) }

type witnessCase struct {
	name, conf, layout string
	acts               acts
	want               string
}

func testWitnesses(t *testing.T, kind quorumcheck.Kind, cases []witnessCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got := describe(observe(t, c.conf, c.layout).Check(planFor(c.acts), c.acts...).Of(kind)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func expect(names string, votes int) node.Act { return on(names, op.ExpectVotes(votes)) }

func TestWhoGetsASecondQuorum(t *testing.T) {
	const pair = "1 1 with " + neverWait
	testWitnesses(t, quorumcheck.SecondQuorum, []witnessCase{
		{"a minority that expects fewer votes", "1 1 1", "n1 | n2 n3", acts{expect("n1", 1)}, "n1 beside n2 n3"},
		{"a larger partition beside a smaller one", "3 1 1", "n1 | n2 n3", acts{expect("n2", 2)}, "n2 n3 beside n1"},
		{"both sides in one act", "1 1", "n1 | n2", acts{expect("n1 n2", 1)}, "n2 beside n1"},
		{"nobody beside stopped nodes", "1 1 1", "n1 | stopped n2 n3", acts{expect("n1", 1)}, ""},
		{"a split brain that exists is not new", pair, "n1 | n2", acts{reload("n1 n2")}, ""},
		{"a removed node that reads two_node", "1 1 1", "n1 n2 n3", acts{put("n1 n2 n3", "1 1 - with "+twoNode), reload("n1")}, "n3 beside n1 n2"},

		{"unread nodes may be running", "1 1 1", "n1", acts{expect("n1", 1)}, "n1 beside n2 n3 if running"},
		{"a minority of them has quorum only by force", "1 1 1 1", "n1 n2 | stopped n3", acts{expect("n1", 2)}, "n1 n2 beside n4 if running forced"},
		{"silent nodes may be a partition", "1 1 1", "n1 | silent n2 n3", acts{expect("n1", 1)},
			"n1 beside n2 n3 if running; n1 beside n2 n3 if unplaced"},

		{"a node that starts without wait_for_all", pair, "n1 | stopped n2", acts{start("n2")}, "n2 beside n1 if unjoined"},
		{"but not with it", "1 1 with " + twoNode, "n1 | stopped n2", acts{start("n2")}, ""},
		{"nor one that is running", pair, "n1 n2", acts{start("n2")}, ""},
		{"a node that restarts", pair, "n1 n2", acts{on("n2", op.RestartUnit("corosync"))}, "n2 beside n1 if unjoined"},
		{"nodes that start and reach only each other", "1 1 1", "n1 | stopped n2 n3", acts{expect("n1", 1), start("n2 n3")},
			"n2 n3 beside n1 if apart"},
		{"but not if they start in turn", "1 1 1", "n1 | stopped n2 n3", acts{expect("n1", 1), start("n2"), start("n3")}, ""},
		{"a node that joins the wrong partition", "1 1 1", "n1 | n2 | stopped n3", acts{expect("n1", 1), start("n3")}, "n2 n3 beside n1 if apart"},
		{"but only one that its file lists", "1 1 1", "n1 | n2 | stopped n3", acts{expect("n1", 1), put("n3", "1 - 1"), start("n3")}, ""},
		{"a node that joins unread ones", "1 1 1", "n1 | stopped n3", acts{expect("n1", 1), start("n3")},
			"n1 beside n2 if running forced; n2 n3 beside n1 if apart running"},
		{"two groups of a cold start", "1 1 1 1", "stopped n1 n2 n3 n4", acts{put("n1 n2", "1 1"), put("n3 n4", "- - 1 1"), start("n1 n2 n3 n4")},
			"n3 n4 beside n1 n2 if unjoined"},
	})
}

// Not every split of many nodes is tried, but the one that matters must be.
func TestASecondQuorumIsFoundAmongManyStartingNodes(t *testing.T) {
	for _, size := range []int{6, 16, 18, 32, 40} {
		for _, first := range []int{2, 3, size / 2, size - 3, size - 2} {
			played := acts{
				put(span(1, first), strings.Repeat("1 ", size)+fmt.Sprint("with expected_votes: ", 2*first-1)),
				put(span(first+1, size), strings.Repeat("1 ", size)+fmt.Sprint("with expected_votes: ", 2*(size-first)-1)),
				start(span(1, size)),
			}
			found := observe(t, strings.Repeat("1 ", size), "stopped "+span(1, size)).Check(planFor(played), played...)
			if len(found.Of(quorumcheck.SecondQuorum)) == 0 {
				t.Errorf("no second quorum for a split of %d nodes after %d", size, first)
			}
		}
	}
}

func TestEverySplitOfSixteenStartingNodesIsTried(t *testing.T) {
	found := observe(t, strings.Repeat("1 ", 16), "stopped "+span(1, 16)).Check(planOf(), start(span(1, 16)))
	for last := 9; last <= 16; last++ {
		isOfPrefix := func(w quorumcheck.Witness) bool { return strings.Join(w.Nodes, " ") == span(1, last) }
		if !slices.ContainsFunc(found.Of(quorumcheck.GainsQuorum), isOfPrefix) {
			t.Errorf("the first %d nodes do not gain quorum", last)
		}
	}
}

func TestWhoLosesQuorum(t *testing.T) {
	stopDevice := func(names string) node.Act { return on(names, op.StopUnit("corosync-qdevice")) }
	startDevice := func(names string) node.Act { return on(names, op.StartUnit("corosync-qdevice")) }
	restart := func(names string) node.Act { return on(names, op.RestartUnit("corosync")) }
	spare := op.SpareVote{Holder: 1, Votes: 1}
	addSpare, dropSpare := on("n1", op.AddSpareVote(spare)), on("n1", op.DropSpareVote(spare))
	onlyOnN3 := op.StopUnit("corosync")
	onlyOnN3.Node = "n3"

	testWitnesses(t, quorumcheck.LosesQuorum, []witnessCase{
		{"a majority keeps it", "1 1 1", "n1 n2 n3", acts{stop("n3")}, ""},
		{"a minority loses it", "1 1 1", "n1 n2 n3", acts{stop("n2 n3")}, "n1"},
		{"a node without quorum has none to lose", "1 1 1 1", "n1 n2 | stopped n3 n4", acts{stop("n2")}, ""},
		{"an Op can be for one node of its act", "1 1 1", "n1 n2 n3", acts{on("n2 n3", onlyOnN3), stop("n2")}, "n1"},
		{"a restart costs it briefly", "1 1", "n1 n2", acts{restart("n2")}, "n1 beside n2 briefly"},
		{"a node that restarts itself does not count", "1 1 with " + twoNode, "n1 | stopped n2", acts{restart("n1")}, ""},
		{"the order of stops matters to a tie breaker", "1 1 1 1 with auto_tie_breaker: 1", "n1 n2 n3 n4", acts{stop("n1 n4")}, "n2 n3"},
		{"the window of last_man_standing may not have passed", "1 1 1 1 with last_man_standing: 1", "n1 n2 n3 n4",
			acts{stop("n4"), stop("n3")}, "n1 n2"},

		{"a new file has no effect by itself", "1 1", "n1 n2", acts{put("n1 n2", "1 1 1 1")}, ""},
		{"until a reload", "1 1", "n1 n2", acts{put("n1 n2", "1 1 1 1"), reload("n1")}, "n1 n2"},
		{"a reload stays in its partition", "1 1 1", "n1 n2 | n3", acts{put("n1 n2 n3", "1 1 1 1"), reload("n3")}, ""},
		{"a reload without a file fails", "1 1", "n1 n2", acts{put("n1 n2", "1 1 1 1"), on("n1 n2", op.MoveAside(node.ConfPath)), reload("n1")}, ""},
		{"a reload can make an old corosync wait", "1 1 with " + twoNode, "n1 | stopped n2",
			acts{{Nodes: []string{"n1"}, Ops: []op.Op{op.ReloadConf()}, Waits: true}}, "n1"},
		{"a lone node dips when it gives up votes", "2 1", "n1 | stopped n2", acts{put("n1", "1"), reload("n1")}, "n1 briefly unavoidably"},

		{"votes given at run time count", "1 1", "n1 n2", acts{on("n1", op.GiveVotes(1, 2)), stop("n2")}, ""},
		{"so does a spare vote", "1 1", "n1 n2", acts{addSpare, stop("n2")}, ""},
		{"until it is dropped", "1 1", "n1 n2", acts{addSpare, dropSpare, stop("n2")}, "n1"},
		{"dropping it keeps quorum", "1 1", "n1 n2", acts{addSpare, dropSpare}, ""},
		{"a holder that is alone keeps it", "1 1", "n1 n2", acts{addSpare, stop("n2"), dropSpare}, ""},
		{"so does one whose file has given it the vote", "1 1", "n1 n2", acts{addSpare, put("n1 n2", "2 1"), dropSpare, stop("n2")}, ""},
		{"or has other votes for the second node", "1 1", "n1 n2", acts{addSpare, put("n1 n2", "1 0"), dropSpare, stop("n2")}, ""},
		{"or has a third node", "1 1", "n1 n2", acts{addSpare, put("n1 n2", "1 1 0"), dropSpare, stop("n2")}, ""},
		{"or is gone", "1 1", "n1 n2", acts{addSpare, on("n1", op.MoveAside(node.ConfPath)), dropSpare, stop("n2")}, ""},
		{"three members get no spare vote", "1 1 0", "n1 n2 n3", acts{addSpare, stop("n2")}, "n1 n3"},

		{"the device keeps it for one node", "1 1 with " + ffsplit, "n1 n2", acts{stop("n2")}, ""},
		{"until it stops", "1 1 with " + ffsplit, "n1 | stopped n2", acts{stopDevice("n1")}, "n1"},
		{"it votes again after a start", "1 1 with " + ffsplit, "n1 n2", acts{stopDevice("n1 n2"), startDevice("n1"), stop("n2")}, ""},
		{"and after a restart of corosync", "1 1 with " + ffsplit, "n1 n2", acts{restart("n1"), stop("n2")}, ""},
		{"but only if it ran", "1 1 with " + ffsplit, "n1 n2", acts{stopDevice("n1"), restart("n1"), stop("n2")}, "n1"},
	})
}

func TestWhoGainsQuorum(t *testing.T) {
	meets := func(act node.Act, members ...node.Member) node.Act {
		act.Postcondition = &node.Postcondition{Members: members}
		return act
	}
	testWitnesses(t, quorumcheck.GainsQuorum, []witnessCase{
		{"a node that expects fewer votes", "1 1 1", "n1 | n2 | n3", acts{expect("n2", 1)}, "n2 beside n1 n3"},
		{"that also ends wait_for_all", "1 1 1 with wait_for_all: 1", "stopped n1 n2 n3", acts{start("n1"), start("n2"), expect("n1", 3)}, "n1 n2"},
		{"a partition that has it gains nothing", "1 1 1", "n1 n2 | stopped n3", acts{start("n3")}, ""},
		{"a node joins the main partition", "1 1 1", "n1 | n2 | stopped n3", acts{start("n3")}, "n1 n3 beside n2; n2 n3 beside n1 if apart"},
		{"or the one that it waits for", "1 1 1", "n1 | n2 | stopped n3", acts{meets(start("n3"), node.Member{Name: "n2", ID: 2})},
			"n1 n3 beside n2 if apart; n2 n3 beside n1"},
		{"any few starting nodes may meet first", "1 1 1", "stopped n1 n2 n3", acts{start("n1 n2 n3")},
			"n1 n2 if unjoined; n1 n2 n3; n1 n3 if unjoined; n2 n3 if unjoined"},
		{"a node without a file does not start", "1 1", "n1 | stopped n2", acts{on("n2", op.MoveAside(node.ConfPath)), start("n2")}, ""},
	})
}

func TestWhoIsLeftAlone(t *testing.T) {
	testWitnesses(t, quorumcheck.IsLeftAlone, []witnessCase{
		{"the last member", "1 1 with " + twoNode, "n1 n2", acts{stop("n2")}, "n1"},
		{"not one of two", "1 1 1", "n1 n2 n3", acts{stop("n3")}, ""},
		{"not one that was alone", "1 1 1", "n1 n2 | n3", acts{reload("n3")}, ""},
		{"a member that is no longer listed", "1 1 1", "n1 n2 n3", acts{put("n1 n2 n3", "1 1 -"), reload("n1")}, "n3"},
	})
}

func TestWhatCorosyncRefuses(t *testing.T) {
	testWitnesses(t, quorumcheck.IsRefused, []witnessCase{
		{"expected votes that cost quorum", "1 1 1", "n1 n2 n3", acts{expect("n2", 6)}, "n2"},
		{"not those that keep it", "1 1 1", "n1 n2 n3", acts{expect("n2", 5)}, ""},
		{"fewer than are present", "1 1 1", "n1 n2 n3", acts{expect("n2", 2)}, "n2"},
		{"not if the Op only tries", "1 1 1", "n1 n2 n3", acts{on("n2", op.TryExpectVotes(2))}, ""},
		{"not for votes, whose Op ignores it", "1 1 1", "n1 n2 | stopped n3", acts{on("n1", op.GiveVotes(2, 0))}, ""},
		{"a spare vote that gives no majority", "1 1 with expected_votes: 7", "n1 n2",
			acts{on("n1", op.AddSpareVote(op.SpareVote{Holder: 1, Votes: 1}))}, "n1"},
	})
}

func TestAWitnessNamesItsStepAndItsVotes(t *testing.T) {
	guarded := stop("n2")
	guarded.Leave, guarded.Postcondition = []node.ID{2}, &node.Postcondition{Quorate: true}
	for name, c := range map[string]struct {
		act       node.Act
		isGuarded bool
	}{
		"a stop":                  {stop("n2"), false},
		"a stop that is guarded":  {guarded, true},
		"the rollback of a start": {on("n2", op.ResetUnit("corosync")), true},
		"a restart":               {on("n2", op.RestartUnit("corosync")), false},
	} {
		t.Run(name, func(t *testing.T) {
			found := observe(t, "1 1", "n1 n2").CheckPlan(planOf(step("first", reload("n1")), step("second", c.act))).Of(quorumcheck.LosesQuorum)
			if len(found) != 1 {
				t.Fatalf("got %q, want one loss", describe(found))
			}
			w, tally := found[0], quorum.Tally{Votes: 1, Expected: 2, Quorum: 2}
			if w.Step != "second" || w.Act != 1 || w.Tally != tally || w.IsGuarded != c.isGuarded || len(w.Starting) > 0 {
				t.Errorf("got %+v", w)
			}
		})
	}
}

func TestEachActHasItsOwnWitness(t *testing.T) {
	found := observe(t, "1 1", "n1 n2").Check(planOf(), stop("n2"), start("n2"), stop("n2")).Of(quorumcheck.LosesQuorum)
	if len(found) != 2 || found[0].Act != 0 || found[1].Act != 2 {
		t.Errorf("got %+v, want losses in acts 0 and 2", found)
	}
}

func TestRollbacksArePlayedAfterEachStep(t *testing.T) {
	harmless := func(id string) node.Step { return step(id, reload("n1")) }
	stopN3 := step("stop", stop("n3"))
	undoStopsN2 := step("first", reload("n1"), stop("n2")) // that costs quorum only while n3 is stopped
	restartsN2 := step("first", reload("n1"), on("n2", op.RestartAfter("restart", "corosync")))

	for _, c := range []struct {
		name  string
		steps []node.Step
		want  string
	}{
		{"a safe rollback has no witness", []node.Step{undoStopsN2, harmless("last")}, ""},
		{"a step is undone itself", []node.Step{step("stop", stop("n3"), stop("n2"))}, "n1 in the undo of stop"},
		{"so are the steps before it", []node.Step{undoStopsN2, stopN3}, "n1 in the undo of first"},
		{"also from the middle of a plan", []node.Step{undoStopsN2, stopN3, step("start", start("n3"))}, "n1 in the undo of first"},
		{"the last step is undone first", []node.Step{undoStopsN2, step("stop", stop("n3"), start("n3"))}, ""},
		{"the acts of an undo run in order", []node.Step{step("stop", stop("n3"), start("n3"), stop("n2"))}, ""},
		{"a commit point that was passed is not undone", []node.Step{commitPoint(undoStopsN2), stopN3}, ""},
		{"one that was only reached is", []node.Step{undoStopsN2, commitPoint(stopN3), harmless("last")}, "n1 in the undo of first"},
		{"so is the step after it", []node.Step{commitPoint(harmless("commit")), undoStopsN2, stopN3}, "n1 in the undo of first"},
		{"a restart is undone once it has begun", []node.Step{restartsN2, stopN3, harmless("restart")},
			"n1 beside n2 briefly in the undo of first"},
		{"a restart that has not begun is not undone", []node.Step{restartsN2, stopN3, step("start", start("n3")), harmless("restart")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := observe(t, "1 1 1", "n1 n2 n3").CheckPlan(planOf(c.steps...))
			if got := describe(found.Of(quorumcheck.LosesQuorum)); got != c.want || len(found.Forward()) > 0 {
				t.Errorf("got %q, want %q; forwards: %q", got, c.want, describe(found.Forward()))
			}
		})
	}
}

func TestNodesThatARollbackStartsJoinTheirPartition(t *testing.T) {
	p := planOf(step("expect", expect("n1", 1), start("n2 n3")))
	if found := observe(t, "1 1 1", "n1 | stopped n2 n3").CheckPlan(p).Of(quorumcheck.SecondQuorum); len(found) > 0 {
		t.Errorf("got %q, want none", describe(found))
	}
}

func TestAFileThatThePlanLacksChangesNothing(t *testing.T) {
	cluster := observe(t, "1 1", "n1 | stopped n2")
	if got := outcome(cluster, cluster.After(planOf(), put("n2", "1 -"), start("n2"))); got != "n1 n2 with quorum" {
		t.Errorf("got %q, want n2 to start with its old file", got)
	}
}

func TestAnUndoReturnsToWhatThePlanHasSeen(t *testing.T) {
	const large = "1 1 1 1"
	reset, restore := on("n2", op.ResetUnit("corosync")), on("n2", op.RestoreFile(node.ConfPath))
	resetDevice := on("n2", op.ResetUnit("corosync-qdevice"))

	for _, c := range []struct {
		name, conf string
		seen       node.Seen // of n2
		acts       acts
		want       string
	}{
		{"corosync stops if it did not run", "1 1", node.Seen{}, acts{reset}, "n1"},
		{"and runs if it was active", "1 1", node.Seen{Active: true}, acts{stop("n2"), reset}, "n1 n2 with quorum"},
		{"or is in the baseline", "1 1", node.Seen{Baseline: &node.Baseline{Running: []string{"corosync"}}}, acts{reset}, "n1 n2 with quorum"},
		{"each node has its own past", "1 1", node.Seen{Active: true}, acts{on("n1 n2", op.ResetUnit("corosync"))}, "n2"},
		{"the device stops if only corosync ran", "1 1 with " + ffsplit, node.Seen{Active: true}, acts{resetDevice, stop("n1")}, "n2"},
		{"the old file returns", "1 1", node.Seen{Conf: large}, acts{put("n1", large), restore, reload("n2")}, "n1 n2"},
		{"a new node has none again", "1 1", node.Seen{Baseline: &node.Baseline{}}, acts{stop("n2"), restore, start("n2")}, "n1"},
		{"an unknown file stays as it is", "1 1", node.Seen{Conf: "unknown", Baseline: &node.Baseline{IsInCluster: true}},
			acts{stop("n2"), restore, start("n2")}, "n1 n2 with quorum"},
		{"also without a baseline", "1 1", node.Seen{}, acts{stop("n2"), restore, start("n2")}, "n1 n2 with quorum"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster, p := observe(t, c.conf, "n1 n2"), planFor(c.acts)
			p.Seen = map[string]node.Seen{"n2": c.seen}
			if got := outcome(cluster, cluster.After(p, c.acts...)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// outcome describes the partitions of each state.
func outcome(c *quorumcheck.Cluster, states []votequorum.State) string {
	var outcomes []string
	for _, s := range states {
		var partitions []string
		for _, members := range s.Partitions() {
			partition := strings.Join(c.NamesOf(members), " ")
			if s.HasQuorum(members) {
				partition += " with quorum"
			}
			partitions = append(partitions, partition)
		}
		outcomes = append(outcomes, strings.Join(partitions, " | "))
	}
	slices.Sort(outcomes)
	return strings.Join(slices.Compact(outcomes), " or ")
}

func TestWhichActsAreCheckedAndGuarded(t *testing.T) {
	stopDevice := op.StopUnit("corosync-qdevice")
	activating := reload("n1")
	activating.Conf = "hash"

	for _, c := range []struct {
		name                    string
		act                     node.Act
		changesVotes, isGuarded bool
	}{
		{"a new file", put("n1", "1"), false, false},
		{"the removal of the file", on("n1", op.MoveAside(node.ConfPath)), false, false},
		{"another unit", on("n1", op.StopUnit("pacemaker")), false, false},
		{"an act without nodes", stop(""), false, false},
		{"a stop", stop("n1"), true, false},
		{"a reload of a new file", activating, true, true},
		{"a stop of the device", on("n1", stopDevice), true, true},
		{"a stop of the device and of corosync", on("n1", stopDevice, op.StopUnit("corosync")), true, false},
	} {
		if changes, isGuarded := quorumcheck.ChangesVotes(c.act), quorumcheck.IsGuarded(c.act); changes != c.changesVotes || isGuarded != c.isGuarded {
			t.Errorf("%s: ChangesVotes = %t, IsGuarded = %t", c.name, changes, isGuarded)
		}
	}
}
