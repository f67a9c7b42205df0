package operation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
	"clusterctl/quorum"
)

func TestAnEmptyAnswerDoesNotEndAWaitForPacemaker(t *testing.T) {
	wait := &idleWait{name: "n1"}
	for _, state := range []string{"active", ""} {
		if awaited, err := wait.judgePoll(node.PacemakerLook{Unit: node.Unit{Active: state}}); awaited == "" || err != nil {
			t.Errorf("the wait ends when the unit is %q: %v", state, err)
		}
	}
}

func TestAFailedReadDoesNotCorrectTheExpectedVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _, _ := trialRun(&Executor{Connect: func(context.Context, node.PlanNode) (node.Node, error) {
			return nil, errors.New("no route to host")
		}})
		r.entry.Plan.Blobs = map[string][]byte{"new": []byte("quorum {\n provider: corosync_votequorum\n expected_votes: 2\n}\n")}
		reload := node.Act{Conf: "new", Ops: []node.Op{{Kind: op.KindReloadConf}}}

		if !r.needsSecondReload(t.Context(), reload, map[string]*node.Runtime{"n1": {Quorum: quorum.Status{Expected: 3, Total: 2}}}) {
			t.Error("n1 expected too many votes when it last answered")
		}
	})
}
