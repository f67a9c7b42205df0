//go:build linux && node

package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
	"clusterctl/test/lab"
	"clusterctl/test/sim"
)

// The first ten random walks run in the simulator and on real nodes. After each move, both have the same errors,
// versions, members, votes and links. No command gives a second partition quorum.
//
//suite:containers 900s
func TestNodeWalks(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			simulated := sim.RandomWalk(t, seed+1, sim.WalkOptions{ForLab: true})
			t.Log(simulated.Walk)
			if len(simulated.Troubles) > 0 {
				t.Fatalf("the walk fails in the simulator: %v", simulated.Troubles)
			}

			w := newLabWalker(t, simulated.Walk.Members())
			defer w.watch.check()
			for i, move := range simulated.Walk.Moves {
				w.makeMove(move, simulated.Steps[i])
			}
		})
	}
}

// labWalker makes the moves of a walk on real nodes.
type labWalker struct {
	*site
	watch *quorumWatch

	sideOf    map[string]int // nodes reach each other if they are on the same side
	sides     int            // how many there have been
	blocksSSH map[string]bool
}

// newLabWalker sets up a healthy cluster, and one more machine without corosync.conf.
func newLabWalker(t *testing.T, members int) *labWalker {
	s := newSite(t, lab.Options{Nodes: members + 1, Links: 2})
	s.on(s.names()[members], "systemctl -q disable --now corosync && rm "+node.ConfPath)
	s.must(cli.ExitOK, append(s.createOf(s.names()[:members]...), "--token", "1500")...)
	return &labWalker{site: s, watch: s.watchQuorum(), sideOf: map[string]int{}, blocksSSH: map[string]bool{}}
}

// makeMove makes a move, and ends the test unless it has the same result as in the simulator.
func (w *labWalker) makeMove(move sim.Move, want sim.WalkStep) {
	began := time.Now()
	if move.IsCommand() {
		w.runCommand(move, want.Problems)
		w.awaitNodes(move, want.Nodes)
	} else {
		w.watch.allowing(func() {
			w.applyEvent(move[0], move[1:])
			w.awaitNodes(move, want.Nodes)
		})
	}
	w.t.Logf("%s: %s %q", move, time.Since(began).Round(time.Second), codes(want.Problems))
}

func (w *labWalker) runCommand(move sim.Move, want problem.Problems) {
	// As in the simulator, there is no saved cluster.
	r := w.elsewhere().ctl(slices.Concat(move, []string{"--yes", "-o", "json", "--connect-timeout", "3s"})...)
	var got []string
	if r.code != cli.ExitBad { // that is the answer of a query
		got = refusals(w.t, r)
	}
	if !slices.Equal(got, codes(want)) {
		w.t.Errorf("%s: real nodes say %q, simulated ones %q\n%v\nsimulated: %v", move, got, codes(want), r, want)
	}
}

// applyEvent makes a move that does not run clusterctl. The tools may refuse, as they do in the simulator.
func (w *labWalker) applyEvent(name string, args []string) {
	switch name {
	case "split":
		w.sides++
		for _, node := range args {
			w.sideOf[node] = w.sides
		}
		w.setFirewalls()
	case "heal":
		clear(w.sideOf)
		w.setFirewalls()
	case "block-ssh":
		w.blocksSSH[args[0]] = true
		w.setFirewalls()
	case "allow-ssh":
		clear(w.blocksSSH)
		w.setFirewalls()
	case "crash":
		w.watch.cutPower(args[0])
	case "boot":
		w.try(w.Node(args[0]).Boot(w.t.Context()))
		w.setFirewalls() // until now, only the other sides have dropped packets
	case "kill":
		w.on(args[0], "systemctl kill -s KILL corosync")
	case "quorumtool-e":
		w.on(args[0], "corosync-quorumtool -e "+args[1]+"; true")
	case "systemctl-stop":
		for _, node := range lists.Filter(args, w.isOn) {
			w.on(node, "systemctl stop corosync")
		}
	case "systemctl-start":
		w.on(args[0], "systemctl start corosync; true")
	case "edit":
		w.try(w.Node(args[0]).WriteFile(node.ConfPath, []byte(sim.Edited(w.conf(args[0]))), 0o644))
	case "cfgtool-R":
		w.on(args[0], "corosync-cfgtool -R; true")
	default:
		w.t.Fatalf("the lab cannot repeat the move %s", name)
	}
}

func (w *labWalker) isOn(node string) bool { return w.Node(node).State() == lab.Running }

func (w *labWalker) setFirewalls() {
	w.each(func(n *lab.Node) error {
		if !w.isOn(n.Name()) {
			return nil
		}
		others := lists.Filter(w.names(), func(name string) bool { return w.sideOf[name] != w.sideOf[n.Name()] })
		rules := w.dropFrom(others, "")
		if w.blocksSSH[n.Name()] {
			rules = append(rules, "tcp dport 22 drop")
		}
		return n.Firewall(w.t.Context(), rules...)
	})
}

// awaitNodes waits until all nodes are in their simulated states at the same time.
func (w *labWalker) awaitNodes(move sim.Move, want map[string]*node.Runtime) {
	for deadline := time.Now().Add(40 * time.Second); ; time.Sleep(300 * time.Millisecond) {
		differences := w.differences(want)
		if len(differences) == 0 {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("%s:\n%s", move, strings.Join(differences, "\n"))
		}
	}
}

func (w *labWalker) differences(want map[string]*node.Runtime) []string {
	var differences []string
	for _, node := range w.names() {
		rt, isOn := want[node]
		predicted, seen := view(rt), observed(w.site, node)
		if !isOn {
			predicted = "is off"
		}
		if rt != nil && seen == predicted {
			predicted, seen = connections(rt.Links), connections(w.ownViews(node)[node].links)
		}
		if seen != predicted {
			differences = append(differences, fmt.Sprintf("%s: real: %s, simulated: %s", node, seen, predicted))
		}
	}
	return differences
}

// connections lists the peers to which a node is connected, for comparison.
func connections(links quorum.Links) string {
	var all []string
	for _, l := range links.Links {
		for _, p := range l.Peers {
			if p.State == quorum.Connected {
				all = append(all, fmt.Sprintf("link %d to %d", l.Number, p.NodeID))
			}
		}
	}
	slices.Sort(all)
	return fmt.Sprintf("connected on %q", all)
}
