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
	f, err := corosyncconf.Parse(node.ConfPath, r.entry.Plan.Blobs[a.Conf])
	if a.Conf == "" || err != nil || !a.HasOp(op.KindReloadConf) {
		return false
	}
	conf := f.Config()
	if conf.Quorum.Device != nil { // its votes come and go
		return false
	}
	more := func(rt *node.Runtime) bool {
		return rt.Err == nil && rt.Quorum.Expected > max(conf.ExpectedVotes(), rt.Quorum.Total)
	}
	for end := time.Now().Add(time.Second); ; { // the member may be about to learn the new votes
		maps.DeleteFunc(answers, func(_ string, rt *node.Runtime) bool { return !more(rt) })
		if len(answers) == 0 || time.Now().After(end) {
			return len(answers) > 0
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pollLast):
		}
		for name := range answers {
			rt, err := r.readRuntime(ctx, name)
			if err != nil {
				rt = &node.Runtime{Err: err}
			}
			answers[name] = rt
		}
	}
}
