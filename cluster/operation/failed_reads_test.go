package operation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/quorum"
)

func TestAFailedReadDoesNotCorrectTheExpectedVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _, _ := trialRun(&Executor{Connect: func(context.Context, node.PlanNode) (node.Node, error) {
			return nil, errors.New("no route to host")
		}}, nil)
		r.Entry.Plan.Blobs = map[string][]byte{"new": []byte("quorum {\n provider: corosync_votequorum\n expected_votes: 2\n}\n")}
		reload := node.Act{Conf: "new", Ops: []op.Op{{Kind: op.KindReloadConf}}}

		if !r.needsSecondReload(t.Context(), reload, map[string]*node.Runtime{"n1": {Quorum: quorum.Status{Expected: 3, Total: 2}}}) {
			t.Error("n1 expected too many votes when it last answered")
		}
	})
}
