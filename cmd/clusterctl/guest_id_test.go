package main

import (
	"errors"
	"io"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/cli"
)

func TestNewGuestIDsAreOfferedOnlyToAPerson(t *testing.T) {
	for _, tt := range []struct {
		name                       string
		isTerminal, yes, isOffered bool
	}{
		{name: "a terminal", isTerminal: true, isOffered: true},
		{name: "a terminal with --yes", isTerminal: true, yes: true},
		{name: "a script"},
	} {
		sh := testShared(Env{})
		sh.prompt.yes = tt.yes
		sh.ui.Streams = &cli.Streams{In: strings.NewReader("n\n"), Err: io.Discard, InTTY: tt.isTerminal, ErrTTY: tt.isTerminal}
		var ids []string
		ask := sh.prompt.joinQuestion(true, &ids)

		stopped := node.Step{Do: node.ActOn([]string{"n3"}, op.ChangeGuestID(op.IDChange{Type: "vm", Old: "100", New: "101"}))}
		err := ask(t.Context(), &cluster.Task{Plan: &node.Plan{Steps: []node.Step{stopped}}})
		if (len(ids) > 0) != tt.isOffered || errors.Is(err, errDeclined) != tt.isOffered {
			t.Errorf("%s: --guest-id %v, %v", tt.name, ids, err)
		}
	}
}
