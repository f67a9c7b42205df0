package simtest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/test/clustertest"
)

// guestNode records the guests that migrate back. No guest starts on it.
type guestNode struct {
	node.Node
	returned *[]string
}

func (n guestNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	for _, o := range ops {
		switch {
		case o.Kind == op.KindRunGuests:
			return errors.New("vm:101 does not start")
		case o.Kind == op.KindMigrateGuests && op.MigrationOf(o).Way == op.Back:
			for _, move := range op.MigrationOf(o).Moves {
				*n.returned = append(*n.returned, move.Guest)
			}
		}
	}
	return n.Node.Do(ctx, id, note, nil, limit)
}

func migration(from, to string, way op.Way) node.Act {
	moves := []op.Move{{Guest: "vm:100", To: to}, {Guest: "vm:101", To: to}}
	return node.ActOn([]string{from}, op.MigrateGuests(op.Migration{Moves: moves, Way: way}))
}

func TestARecoveryDoesNotReturnAGuestThatItsNodeCannotRun(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	plan := planOf(w,
		node.Step{
			ID: "drain", What: "drain n1", Class: node.ClassPrepare, Do: node.ActOn([]string{"n1"}, op.Drain()),
			Undo: []node.Act{migration("n2", "n1", op.Back), node.ActOn([]string{"n1"}, op.RunNotedGuests())},
		},
		node.Step{ID: "migrate", What: "migrate the guests", Class: node.ClassPrepare, Do: migration("n1", "n2", op.Away)},
		node.Step{ID: "run", What: "check the guests", Class: node.ClassPrepare, Do: node.ActOn([]string{"n2"}, op.RunGuests([]string{"vm:101"}))},
	)
	plan.Pauses = true // so no rollback follows the recovery

	var returned []string
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	for name, n := range nodes {
		nodes[name] = guestNode{n, &returned}
	}
	x := w.Executor()
	x.Recheck = func(context.Context, *node.Plan, node.Step, map[string]node.Node) error {
		return &risk.UnsafeReturnError{Guests: []string{"vm:100"}, Err: errors.New("n1 lacks a processor flag")}
	}

	err := x.Run(t.Context(), plan, nodes)

	if !slices.Equal(returned, []string{"vm:101"}) {
		t.Errorf("these guests have returned: %v", returned)
	}
	if err == nil || !strings.Contains(err.Error(), "the guests are running on n1 again, except for vm:100") {
		t.Errorf("got %v", err)
	}
}
