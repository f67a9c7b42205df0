package operation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/progresstest"
)

func TestATrialWaitsForTheNetworkButRepeatsNoRefusedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		x := &Executor{Connect: func(context.Context, node.PlanNode) (node.Node, error) {
			if tries++; tries < 3 {
				return nil, &problem.NodeError{Node: "n1", Code: problem.CodeUnreachable, Err: errors.New("no route to host")}
			}
			return nil, &problem.NodeError{Node: "n1", Code: problem.CodeAuth, Err: errors.New("permission denied")}
		}}
		r := x.newRun(node.Entry{Plan: &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}}}, nil)
		if _, err := r.ConnectOverNewNetwork(t.Context(), "n1", confirmPatience); err == nil || tries != 3 {
			t.Errorf("%d tries: %v", tries, err)
		}
	})
}

// trialRun is a run in which n1 tries a network with a new VLAN and a new bond.
func trialRun(x *Executor, n1 node.Node) (r *run, try, confirm op.Op) {
	try = op.Op{Kind: op.KindTryNetwork, Node: "n1", N: 30}
	confirm = op.Op{Kind: op.KindKeepNetwork, Node: "n1", Name: "eno1@bond0 bond0.5=10.0.0.1/24 vlan:bond0.5=5"}
	plan := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: []node.Step{{Do: node.Act{Ops: []op.Op{confirm}}}}}
	return x.newRun(node.Entry{Plan: plan}, map[string]node.Node{"n1": n1}), try, confirm
}

func TestATrialThatGetsNoAnswersNamesTheNewVLAN(t *testing.T) {
	for name, tt := range map[string]struct {
		err       error
		cause     string
		namesVLAN bool
	}{
		"the node is cut off":  {node.ErrGone, "no route to host", true},
		"corosync is cut off":  {errors.New("corosync gets no answer from node 2 on link 0"), "gets no answer", true},
		"a command has failed": {errors.New("cmd 'false' failed"), "failed", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, try, _ := trialRun(&Executor{Connect: func(context.Context, node.PlanNode) (node.Node, error) {
				dial := ssh.DialError{Target: "n1", Address: "n1:22", Stage: ssh.StageTCP, Err: errors.New("no route to host")}
				other := dial
				dial.Others = []*ssh.DialError{&other, &other}
				return nil, &problem.NodeError{Node: "n1", Code: problem.CodeUnreachable, Err: &dial}
			}}, nil)
			p := problem.ProblemsOf(r.followTrial(t.Context(), "n1", node.Note{}, []op.Op{try}, tt.err))[0]
			if strings.Count(p.Message, tt.cause) != 1 || strings.Contains(p.Remedy.String(), "VLAN 5 (bond0.5)") != tt.namesVLAN ||
				strings.Contains(p.Remedy.String(), "new address") {
				t.Errorf("%s: %s", name, p)
			}
		})
	}
}

// lateBond is a node whose bond0 has a dead port until a time. That of bond1 never recovers.
type lateBond struct {
	node.Node
	until time.Time
}

func (n lateBond) RunScript(context.Context, ssh.Command) ([]byte, error) {
	const dead = "Slave Interface: eno1\nMII Status: down\n"
	out := fmt.Sprintf("bond:bond1 0 %d\n%s\n", len(dead), dead)
	if time.Now().Before(n.until) {
		out += strings.Replace(out, "bond1", "bond0", 1)
	}
	return []byte(out + "end 0 0\n\n"), nil
}

func TestATrialWarnsOfANewBondThatStaysDegraded(t *testing.T) {
	for delay, want := range map[time.Duration]int{3 * time.Second: 0, time.Hour: 1} {
		synctest.Test(t, func(t *testing.T) {
			var warned []string
			r, _, confirm := trialRun(&Executor{Report: progresstest.Warnings(&warned)}, lateBond{until: time.Now().Add(delay)})
			err := r.followTrial(t.Context(), "n1", node.Note{}, []op.Op{confirm}, nil)
			if err != nil || len(warned) != want || want > 0 && !strings.Contains(warned[0], "n1: bond bond0 has no link on eno1") {
				t.Errorf("a port that needs %s: warnings %q, error %v", delay, warned, err)
			}
		})
	}
}

// unreadableBond is a node that answers no script.
type unreadableBond struct{ node.Node }

func (unreadableBond) RunScript(context.Context, ssh.Command) ([]byte, error) {
	return nil, errors.New("timed out")
}

func TestATrialWarnsOfANewBondThatCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warned []string
		r, _, confirm := trialRun(&Executor{Report: progresstest.Warnings(&warned)}, unreadableBond{})
		if err := r.followTrial(t.Context(), "n1", node.Note{}, []op.Op{confirm}, nil); err != nil || len(warned) != 1 {
			t.Errorf("warnings %q, error %v", warned, err)
		}
	})
}
