package operation_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/quorum"
)

// report is what a node reports that runs version 1 and sees these members, each with
// one vote.
func report(quorate bool, members ...uint32) *node.Runtime {
	rt := &node.Runtime{Cmap: quorum.Cmap{"totem.config_version": {Type: "u64", Text: "1"}}}
	rt.Quorum = quorum.Status{RingID: fmt.Sprint(members), Quorate: quorate, Expected: 3, Total: len(members), Quorum: 2}
	for _, id := range members {
		rt.Quorum.Members = append(rt.Quorum.Members, quorum.Member{NodeID: id, Votes: 1})
	}
	return rt
}

// confOf is a corosync.conf of version 9 in which n1, n2 ... have these votes.
func confOf(votes ...int) []byte {
	text := "totem {\n version: 2\n config_version: 9\n}\nquorum {\n provider: corosync_votequorum\n}\nnodelist {\n"
	for i, v := range votes {
		text += fmt.Sprintf(" node {\n  name: n%d\n  nodeid: %d\n  ring0_addr: 10.0.0.%d\n  quorum_votes: %d\n }\n", i+1, i+1, i+1, v)
	}
	return []byte(text + "}\n")
}

var (
	all3    = []string{"n1", "n2", "n3"}
	putBack = node.Act{Nodes: all3, Ops: []op.Op{{Kind: op.KindPutFile, Path: node.ConfPath, Blob: "back"}}}
	start   = node.Act{Nodes: all3, Ops: []op.Op{{Kind: op.KindStartUnit, Unit: "corosync"}}}
	reload  = node.Act{Nodes: all3, One: true, Ops: []op.Op{{Kind: op.KindReloadConf}}, Conf: "back", Postcondition: &node.Postcondition{
		Members: []node.Member{{Name: "n1", ID: 1}, {Name: "n2", ID: 2}, {Name: "n3", ID: 3}}, Quorate: true}}
	again   = node.Act{Nodes: all3, Ops: []op.Op{{Kind: op.KindRestartUnit, Unit: "corosync", Name: "stop-n1"}}}
	publish = node.Act{Nodes: all3, One: true, Ops: []op.Op{{Kind: op.KindPublishConf, Blob: "back"}}}
)

// undoPlan is a plan of two steps, each of which puts a file back, starts corosync and
// reloads when it is undone.
func undoPlan() *node.Plan {
	p := &node.Plan{Blobs: map[string][]byte{"back": confOf(1, 1, 1)}, Seen: map[string]node.Seen{}}
	for _, name := range all3 {
		p.Nodes = append(p.Nodes, node.PlanNode{Name: name})
		p.Seen[name] = node.Seen{Active: true, Version: 1, Quorate: true}
	}
	undo := []node.Act{putBack, start, reload}
	p.Steps = []node.Step{{ID: "first", Undo: undo}, {ID: "second", Undo: undo}, {ID: "stop-n1"}}
	return p
}

// together is a healthy cluster of three.
func together() map[string]*node.Runtime {
	rt := report(true, 1, 2, 3)
	return map[string]*node.Runtime{"n1": rt, "n2": rt, "n3": rt}
}

func undid(names ...string) []node.Note {
	var log []node.Note
	for _, name := range names {
		log = append(log, node.Note{Phase: node.Undid, Step: name})
	}
	return log
}

func TestWhatUndoHasLeftToDo(t *testing.T) {
	split := map[string]*node.Runtime{"n1": report(true, 1, 2), "n2": report(true, 1, 2), "n3": report(false, 3)}
	stopped := map[string]*node.Runtime{"n1": report(true, 1, 2), "n2": report(true, 1, 2), "n3": nil}
	tests := []struct {
		name  string
		from  operation.Rollback
		act   string
		do    node.Act
		nodes string
		ops   int
	}{
		{"all nodes get their file", operation.Rollback{Answers: together()}, "second/0", putBack, "n1 n2 n3", 1},
		{"a lost node is left out", operation.Rollback{Answers: together(), LeftOut: []string{"n3"}}, "second/0", putBack, "n1 n2", 1},
		{"one node reloads for all", operation.Rollback{Answers: together()}, "second/2", reload, "n1", 1},
		{"one node of each membership reloads", operation.Rollback{Answers: split}, "second/2", reload, "n1 n3", 1},
		{"/etc/pve is written where there is quorum", operation.Rollback{Answers: split}, "second/3", publish, "n1", 1},
		{"no node is started while a lost one is seen", operation.Rollback{Answers: together(), LeftOut: []string{"n3"}}, "second/1", start, "", 0},
		{"a node that is behind gets its file", operation.Rollback{Answers: together(), Logs: map[string][]node.Note{
			"n1": undid("second/0", "second/1", "first/0"), "n2": undid("second/0", "first/0"), "n3": nil}}, "second/0", putBack, "n3", 1},
		{"... and is not started with it", operation.Rollback{Answers: stopped, Logs: map[string][]node.Note{
			"n1": undid("second/0", "second/1", "first/0")}}, "second/1", start, "", 0},
		{"... nor is a reload repeated that is past", operation.Rollback{Answers: together(), Logs: map[string][]node.Note{
			"n1": undid("second/0", "second/2", "first/0")}}, "second/2", reload, "", 1},
		{"corosync is started where it does not run", operation.Rollback{Answers: stopped}, "second/1", start, "n3", 1},
		{"the last act is repeated", operation.Rollback{Answers: stopped, Logs: map[string][]node.Note{
			"n1": undid("second/0", "second/1"), "n3": undid("second/0", "second/1")}}, "second/1", start, "n3", 1},
		{"a late node gets its file", operation.Rollback{Answers: together(), Late: []string{"n3"}}, "second/0", putBack, "n3", 1},
		{"... whatever guests it remembers", operation.Rollback{Answers: together(), Late: []string{"n3"}}, "second/0",
			node.ActOn(all3, op.Op{Kind: op.KindCheckNoHAGuests}, putBack.Ops[0]), "n3", 1},
		{"a late node is not started", operation.Rollback{Answers: stopped, Late: []string{"n3"}}, "second/1", start, "", 0},
		{"a late node reloads if corosync runs", operation.Rollback{Answers: together(), Late: []string{"n3"}}, "second/2", reload, "n3", 1},
		{"... and only then", operation.Rollback{Answers: map[string]*node.Runtime{"n3": nil}, Late: []string{"n3"}}, "second/2", reload, "", 1},
		{"only what the operation restarted is restarted", operation.Rollback{Answers: together(), Last: 2, Logs: map[string][]node.Note{
			"n1": {{Phase: node.Doing, Step: "stop-n1"}}, "n2": nil}}, "second/3", again, "n1", 1},
		{"... and only once", operation.Rollback{Answers: together(), Last: 2, Logs: map[string][]node.Note{
			"n1": append([]node.Note{{Phase: node.Doing, Step: "stop-n1"}}, undid("second/3")...)}}, "second/3", again, "", 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.from.Plan = undoPlan()
			left := test.from.Remaining(test.act, test.do)
			if got := strings.Join(left.Nodes, " "); got != test.nodes || len(left.Ops) != test.ops {
				t.Errorf("nodes %q with %d operations, want %q with %d", got, len(left.Ops), test.nodes, test.ops)
			}
		})
	}
}

// A node that stops corosync while the others still stop their resources takes their quorum.
func TestARepeatedUndoStopsPacemakerEverywhereFirst(t *testing.T) {
	first := node.ActOn(all3, op.StopUnit("pacemaker"))
	second := node.ActOn(all3, op.StopUnit("pacemaker"), op.StopUnit("corosync"), putBack.Ops[0])
	p := undoPlan()
	p.Steps[1].Undo = []node.Act{first, second}
	p.Quorum.Before.Votes = 3
	both := undid("second/0", "second/1")
	for want, done := range map[int][]node.Note{3: both[:1], 0: both} { // once all have their file, nothing stops again
		from := operation.Rollback{Plan: p, Answers: together(), Logs: map[string][]node.Note{"n1": both, "n2": both, "n3": done}}
		if a, b := from.Remaining("second/0", first), from.Remaining("second/1", second); len(a.Nodes) != want || len(b.Nodes) != want {
			t.Errorf("after %v on n3, pacemaker stops on %v, and then corosync on %v", done, a.Nodes, b.Nodes)
		}
		from.LeftOut = []string{"n3"}
		if a := from.Remaining("second/0", first); len(a.Nodes) > 0 {
			t.Errorf("n3 is dead, and pacemaker stops again on %v", a.Nodes)
		}
	}
}

func TestUndoWaitsWhereItIsNotSafe(t *testing.T) {
	pair := map[string]*node.Runtime{"n1": report(true, 1, 2), "n2": report(true, 1, 2), "n3": nil}
	single := map[string]*node.Runtime{"n1": report(false, 1), "n2": nil, "n3": nil}
	onLink := func(numbers ...int) map[string]*node.Runtime {
		answers := map[string]*node.Runtime{}
		for i, number := range numbers {
			rt := report(true, 1, 2, 3)
			link := quorum.Link{Number: number}
			for id := range uint32(3) {
				link.Peers = append(link.Peers, quorum.Peer{NodeID: id + 1, State: quorum.Connected})
			}
			rt.Links = quorum.Links{NodeID: uint32(i + 1), Links: []quorum.Link{link}}
			answers[all3[i]] = rt
		}
		return answers
	}
	stop, removal := again, reload
	stop.Leave, stop.Postcondition = []node.ID{1}, reload.Postcondition
	removal.Carry = []int{0}
	tests := []struct {
		name string
		from operation.Rollback
		conf []byte
		act  node.Act
		want string // "": it is safe
	}{
		{"a file, with all nodes there", operation.Rollback{Answers: together()}, nil, putBack, ""},
		{"a file, while a lost node is a member", operation.Rollback{Answers: together(), LeftOut: []string{"n3"}}, nil, putBack,
			"n3: the node is unreachable, but may still be running"},
		{"a file, without a node that is gone", operation.Rollback{Answers: map[string]*node.Runtime{"n1": report(true, 1, 2), "n2": report(true, 1, 2)}, LeftOut: []string{"n3"}}, nil, putBack, ""},
		{"a file, while the lost nodes may have quorum", operation.Rollback{Answers: single, LeftOut: []string{"n2", "n3"}}, nil, putBack,
			"n2: the node is unreachable, but may still be running"},
		{"a reload with all votes", operation.Rollback{Answers: together()}, nil, reload, ""},
		{"a reload that needs the vote of a stopped node", operation.Rollback{Answers: pair}, confOf(1, 1, 2), reload,
			"would cause a loss of quorum: 2 of 4 votes present, 3 required"},
		{"a reload where no node has quorum", operation.Rollback{Answers: single}, nil, reload, "no node has quorum"},
		{"a restart with two others", operation.Rollback{Answers: together()}, nil, stop, ""},
		{"a restart with one other", operation.Rollback{Answers: pair}, nil, stop,
			"stopping corosync now would cause a loss of quorum"},
		{"to remove a link that nobody needs", operation.Rollback{Answers: onLink(0, 0, 0)}, nil, removal, ""},
		{"to remove the only link of a member", operation.Rollback{Answers: onLink(0, 0, 1)}, nil, removal,
			"n3: corosync is not using any of the links that will remain"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.from.Plan = undoPlan()
			if test.conf != nil {
				test.from.Plan.Blobs["back"] = test.conf
			}
			err := test.from.Refuse(test.act)
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}

func TestUndoAwaitsOnlyWhatCanCome(t *testing.T) {
	post := node.Postcondition{Members: reload.Postcondition.Members, Quorate: true, Links: []int{0, 1}}
	got := operation.Rollback{Plan: undoPlan(), Answers: together()}.Awaited(post)
	if len(got.Members) != 3 || !got.Quorate || got.Links != nil {
		t.Errorf("with all members: %+v", got)
	}
	answers := together()
	answers["n2"] = nil
	got = operation.Rollback{Plan: undoPlan(), Answers: answers}.Awaited(post)
	if slices.ContainsFunc(got.Members, func(m node.Member) bool { return m.Name == "n2" }) || len(got.Members) != 2 || got.Quorate {
		t.Errorf("while n2 is stopped: %+v", got)
	}
}
