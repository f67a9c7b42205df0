package simtest

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/quorum"
)

// slowNode is a node whose corosync runs with a token timeout, and sees the others
// only when it has been asked so often.
type slowNode struct {
	node.Node
	token string
	blind int
}

func (n *slowNode) Runtime(ctx context.Context) (*node.Runtime, error) {
	rt, err := n.Node.Runtime(ctx)
	if err != nil || rt == nil {
		return rt, err
	}
	slow := *rt
	slow.Cmap = maps.Clone(rt.Cmap)
	slow.Cmap["runtime.config.totem.token"] = quorum.Value{Type: "u32", Text: n.token}
	if n.blind--; n.blind >= 0 {
		slow.Quorum.Members = nil
	}
	return &slow, nil
}

// Votes has no members, so the executor asks Runtime.
func (*slowNode) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

// The deadline of a plan is for the usual timeouts. A cluster whose own ones are
// longer gets the time that it needs.
func TestMembersWithALongTokenAreWaitedForLonger(t *testing.T) {
	for token, forms := range map[string]bool{"3000": false, "60000": true} {
		t.Run(token, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, p, x := createIn(t)
				for i := range p.Steps {
					if post := p.Steps[i].Do.Postcondition; post != nil {
						post.Deadline = time.Nanosecond
					}
				}
				nodes := w.Nodes()
				nodes["n2"] = &slowNode{nodes["n2"], token, 5}
				if err := x.Run(t.Context(), p, nodes); (err == nil) != forms {
					t.Errorf("token %s: %v", token, err)
				}
			})
		})
	}
}
