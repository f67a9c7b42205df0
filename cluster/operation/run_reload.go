package operation

import (
	"context"
	"maps"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/op"
)

// needsSecondReload reports whether a member still expects more votes than the
// configuration that it runs says. said holds the last answer of each member.
//
// Such a member started with the new configuration before the reload. It took over
// the expected votes of the quorate members, which still had the old configuration.
// Then it was cut off from them during the reload. A second reload corrects its
// expected votes.
func (r *run) needsSecondReload(ctx context.Context, a node.Act, answers map[string]*node.Runtime) bool {
	if a.Conf == "" || !a.HasOp(op.KindReloadConf) {
		return false
	}
	f, err := corosyncconf.Parse(node.ConfPath, r.entry.Plan.Blobs[a.Conf])
	if err != nil {
		return false
	}
	conf := f.Config()
	if conf.Quorum.Device != nil { // its votes come and go
		return false
	}

	expectsTooMany := func(rt *node.Runtime) bool {
		return rt.Err == nil && rt.Quorum.Expected > max(conf.ExpectedVotes(), rt.Quorum.Total)
	}
	deadline := time.Now().Add(time.Second) // the member may be about to learn the new votes
	for {
		maps.DeleteFunc(answers, func(_ string, rt *node.Runtime) bool { return !expectsTooMany(rt) })
		if len(answers) == 0 {
			return false
		}
		if time.Now().After(deadline) {
			return true
		}
		if !pauseFor(ctx, pollLast) {
			return false
		}

		for name := range answers {
			if rt, err := r.readRuntime(ctx, name); err == nil && rt.Err == nil { // otherwise its last answer stands
				answers[name] = rt
			}
		}
	}
}
