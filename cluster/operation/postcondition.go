package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
	"clusterctl/internal/text"
)

// Polling for a Postcondition begins with short pauses, since a membership forms within a second.
// The pauses grow, and the more so the longer the members take to answer. On a busy
// machine, each question delays corosync. A delayed link can cost a whole consensus
// timeout.
const (
	pollFirst = 20 * time.Millisecond
	pollAll   = time.Second     // the first pause between two questions to all members
	pollRest  = 8 * time.Second // the longest pause between two questions to all members
	softLinks = 6 * time.Second // how long to wait for links that may stay down, in addition to Runtime.LinkTime

	restartTime = 5 * time.Second // how long to wait for a corosync that has exited; only systemd could start it again
)

// await waits until every member of w that takes part sees the state that w
// describes. If the deadline passes, the error says what is missing on which
// member. A split brain among the watched nodes ends the wait.
func (r *run) await(ctx context.Context, post node.Postcondition, watched ...string) error {
	_, err := r.awaitMembers(ctx, post, watched)
	return err
}

// awaitMembers is like await, and also returns what each member then reported about
// quorum, by name. The deadline of w is enough for corosync's usual timeouts.
// Members that run with longer timeouts get more time: see Runtime.MoreTime.
func (r *run) awaitMembers(ctx context.Context, post node.Postcondition, watched []string) (map[string]*node.Runtime, error) {
	names := r.Names()
	a := &awaiting{run: r, Postcondition: post, began: time.Now(), answers: map[string]*node.Runtime{}, unseen: map[string]condition{}}
	a.stoppedAt, a.watched = map[string]time.Time{}, watched
	left := lists.Filter(post.Members, func(m node.Member) bool {
		return slices.Contains(names, m.Name) // the others were already offline before the operation
	})

	stop := r.ExplainWait(post.Deadline+r.MoreTime(), a.whatIsMissing)
	defer stop()

	waited := time.Duration(0)
	for limit := post.Deadline; limit > waited && ctx.Err() == nil; limit = post.Deadline + a.more {
		var err error
		left, err = a.pollUntilReady(ctx, left, limit-waited)
		if err != nil || len(left) == 0 {
			return a.answers, err
		}
		waited = limit
	}
	return a.answers, node.Each(left, func(m node.Member) error {
		n, err := r.Node(ctx, m.Name)
		if err != nil {
			return node.WrapError(m.Name, err)
		}
		missing := cmp.Or(a.unseen[m.Name], unanswered())
		message := fmt.Sprintf("timed out after %s waiting for %s%s", op.ShortDuration(waited), missing, text.OrNothing(": ", missing.cause))
		return r.notFormed(n, message, missing)
	})
}

// pollUntilReady waits up to limit, and returns the members that do not see the wanted state by then.
//
// It asks all members at once, and then polls only the first one that is not ready. It asks the others
// again when that one is ready, or after a longer pause. A change reaches all members at about the same
// time, and each poll takes CPU time that corosync may need.
func (a *awaiting) pollUntilReady(ctx context.Context, left []node.Member, limit time.Duration) ([]node.Member, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	a.pollPause = pollFirst
	for interval := pollAll; ; interval = min(2*interval, pollRest) {
		// Ask all members.
		asked := time.Now()
		if err := a.pollMembers(limited, left); err != nil {
			return left, err
		}
		a.pollPause = max(a.pollPause, session.PauseAfter(asked))
		left = slices.DeleteFunc(left, a.seesAll)
		if len(left) == 0 {
			return nil, nil
		}

		if isSlow := interval > pollAll; isSlow && len(a.watched) > 1 {
			if err := a.checkOneQuorum(ctx, a.watched); err != nil {
				return left, err
			}
		}

		// Poll one of them.
		hasTimedOut, err := a.pollOneMember(limited, left[0], interval)
		if err != nil {
			return left, err
		}
		if hasTimedOut {
			return a.pollLastTime(ctx, left)
		}

		if a.seesAll(left[0]) {
			left = left[1:]
		}
		if len(left) == 0 {
			return nil, nil
		}
	}
}

// pollOneMember polls a member until it is ready, or the interval is over. hasTimedOut is set if ctx ends first.
func (a *awaiting) pollOneMember(ctx context.Context, m node.Member, interval time.Duration) (hasTimedOut bool, err error) {
	began := time.Now()
	for range poll.Retries(ctx, poll.NoLimit, func(time.Duration) time.Duration { return a.pollPause }) {
		if time.Since(began) >= interval {
			return false, nil
		}

		asked := time.Now()
		err := a.pollMembers(ctx, []node.Member{m})
		a.pollPause = max(min(2*a.pollPause, session.PollPause), session.PauseAfter(asked))
		if err != nil || a.seesAll(m) {
			return false, err
		}
	}
	return true, nil
}

// pollLastTime asks the members once more after a timeout, because most of their answers are old by then.
func (a *awaiting) pollLastTime(ctx context.Context, left []node.Member) ([]node.Member, error) {
	if ctx.Err() != nil {
		return left, nil
	}

	ctx, cancel := context.WithTimeout(ctx, pollAll)
	defer cancel()
	err := a.pollMembers(ctx, left)
	return slices.DeleteFunc(left, a.seesAll), err
}

// awaiting is the state of one wait for a Postcondition.
type awaiting struct {
	*run
	node.Postcondition
	began     time.Time
	watched   []string      // the members among which a split brain ends the wait
	pollPause time.Duration // before the next poll of a single member

	mu      sync.Mutex
	more    time.Duration            // time beyond the deadline, because the cluster has longer timeouts
	answers map[string]*node.Runtime // answers of members that see the wanted state, by name
	unseen  map[string]condition     // what each member does not see yet, by name; zero: it sees everything

	stoppedAt map[string]time.Time // when corosync was first seen stopped, by name
}

// whatIsMissing returns the waiting line, or "". It names the condition that most members are waiting for.
func (a *awaiting) whatIsMissing() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	names := lists.Filter(node.MemberNames(a.Members), func(name string) bool { return a.unseen[name].what != "" })
	if len(names) == 0 {
		return ""
	}
	groups := lists.GroupBy(names, func(name string) string { return a.unseen[name].what })
	names = slices.MaxFunc(groups, func(a, b []string) int { return len(a) - len(b) })
	return "waiting for " + a.unseen[names[0]].on(names)
}

func (a *awaiting) seesAll(m node.Member) bool { return a.unseen[m.Name].what == "" }

// askMember reads what a member sees. The first question may be only about votes. If the
// member has to be waited for, its timeouts are needed too.
func (a *awaiting) askMember(ctx context.Context, m node.Member, n node.Node) (*node.Runtime, error) {
	a.mu.Lock()
	_, wasAsked := a.unseen[m.Name]
	a.mu.Unlock()
	if !wasAsked && a.NeedsOnlyVotes() {
		return a.VotesOf(ctx, n)
	}
	return session.RuntimeOf(ctx, n)
}

// pollMembers asks members what they see. An error means that there is no point in waiting longer.
func (a *awaiting) pollMembers(ctx context.Context, members []node.Member) error {
	return node.Each(members, func(m node.Member) error { return a.pollMember(ctx, m) })
}

func (a *awaiting) pollMember(ctx context.Context, m node.Member) error {
	n, err := a.Node(ctx, m.Name)
	if err != nil {
		return node.WrapError(m.Name, err)
	}
	rt, err := a.askMember(ctx, m, n)

	a.mu.Lock()
	missing := cmp.Or(a.unseen[m.Name], unanswered())
	a.mu.Unlock()

	var more time.Duration
	if rt != nil {
		more = rt.MoreTime()
		a.NoteTimeouts(rt)
	}

	isWaived := false
	switch {
	case node.LostConnection(err), err != nil && ctx.Err() == nil:
		return node.WrapError(m.Name, err)
	case err != nil: // the wait has timed out, so the previous answer counts
	case rt == nil && a.Later:
		return session.NotRunning(m.Name)
	case a.noteStopped(m.Name, rt == nil) > restartTime && !a.reboots():
		return a.notFormed(n, "corosync has exited", notStarted())
	default:
		missing, isWaived = a.judgeAnswer(m, rt)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.more = max(a.more, more)
	a.unseen[m.Name] = missing
	seesWantedState := missing.what == "" && !isWaived
	if seesWantedState && rt != nil {
		a.answers[m.Name] = rt.QuorumOnly()
	}
	return nil
}

// noteStopped records whether corosync is stopped on a member, and returns for how long it has been seen like that.
func (a *awaiting) noteStopped(name string, isStopped bool) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !isStopped {
		delete(a.stoppedAt, name)
		return 0
	}
	if _, isKnown := a.stoppedAt[name]; !isKnown {
		a.stoppedAt[name] = time.Now()
	}
	return time.Since(a.stoppedAt[name])
}

// reboots reports whether corosync may still be waiting for the rest of a node's boot.
func (a *awaiting) reboots() bool {
	return slices.ContainsFunc(a.Entry.Plan.Steps, func(s node.Step) bool { return op.Means(op.Reboots, s.Do.Ops...) })
}

// judgeAnswer returns what a member does not see yet, or the zero condition. If an optional link stays down, it warns
// and stops waiting for it, and isWaived is true.
func (a *awaiting) judgeAnswer(m node.Member, rt *node.Runtime) (missing condition, isWaived bool) {
	if a.WhatIsMissing(rt) != "" {
		return awaitedState(a.Entry.Plan, a.Postcondition, rt), false
	}

	fault := a.MissingConnection(m, rt)
	if fault == "" {
		return condition{}, false
	}
	if !a.Soft || time.Since(a.began) <= softLinks+rt.LinkTime() {
		return awaitedConnection(a.Postcondition, m, rt), false
	}

	a.Warn(fmt.Sprintf("warning: %s: %s", m.Name, fault))
	return condition{}, true
}

// awaitMost is like await, but only for the members that run corosync. If some of these do not find
// each other, but one of them is quorate, it only warns.
func (r *run) awaitMost(ctx context.Context, post node.Postcondition) error {
	var missing []string
	var running []node.Member
	seen := r.AskNodes(ctx, node.MemberNames(post.Members))
	for _, m := range post.Members {
		if seen.IsRunning(m.Name) {
			running = append(running, m)
		} else {
			missing = append(missing, m.Name)
		}
	}

	post.Members = running
	err := r.await(ctx, post)
	if ctx.Err() != nil {
		return err
	}
	if err == nil && post.Quorate {
		return r.checkUnjoined(ctx, missing)
	}
	if err == nil {
		return nil
	}

	seen = r.AskNodes(ctx, node.MemberNames(running))
	name, best := seen.BestPartition(running)
	for _, m := range running {
		if !session.HasMember(best, m.ID) {
			missing = append(missing, m.Name)
		}
	}
	if best.Quorate {
		return cmp.Or(r.WarnInstead(ctx, err), r.checkUnjoined(ctx, missing))
	}
	if name == "" || !post.Quorate {
		return err
	}

	return problem.Refusal(problem.CodeNotQuorate, "", RemedyForQuorum(name, best.Total),
		"the cluster is not quorate: %d of %d votes present, %d required; missing nodes: %s",
		best.Total, best.Expected, best.Quorum, problem.AndList(missing))
}

// RemedyForQuorum returns a remedy for a cluster in which too few votes are present.
func RemedyForQuorum(host string, votes int) howto.Remedy {
	return howto.Join(howto.Step("Start the other nodes as well"),
		howto.Or("Alternatively, but only if you are certain that they are down, continue without them",
			howto.Tool("-H", host, "expected", fmt.Sprint(votes))))
}

// notFormed returns the error for a Postcondition that was not met in time. It includes the end of corosync's journal unless
// the Reporter declines that. If corosync has exited, it always does, because only the journal says why.
func (r *run) notFormed(n node.Node, message string, missing condition) error {
	if r.ShowsLogs() || missing == notStarted() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if tail, err := n.Tail(ctx, "corosync", 8); err == nil && tail != "" {
			message += "\n    last lines of the corosync log:\n      " + strings.ReplaceAll(tail, "\n", "\n      ")
		}
	}
	remedy := howto.Join(
		howto.Step("Check that the nodes can reach each other on every link (UDP ports 5405 and up), and that no node is overloaded"),
		session.HowToFindCause())
	if missing.cause == noLinkConnected {
		remedy = howto.Join(remedy,
			howto.If("If doctor finds no cause on the nodes, test the network between them before you try again", howto.Tool("check")),
			howto.If("If that test passes, look for a switch or firewall that drops only corosync's port, because running nodes are tested on a spare port"))
	}
	return (&problem.NodeError{Node: n.Name(), Code: problem.CodeNotFormed, Err: errors.New(message)}).With(remedy)
}

// needsSecondReload reports whether a member still expects more votes than the
// configuration that it runs says. answers holds the last answer of each member.
//
// Such a member started with the new configuration before the reload. It took over
// the expected votes of the quorate members, which still had the old configuration.
// Then it was cut off from them during the reload. A second reload corrects its
// expected votes.
func (r *run) needsSecondReload(ctx context.Context, a node.Act, answers map[string]*node.Runtime) bool {
	if a.Conf == "" || !a.HasOp(op.KindReloadConf) {
		return false
	}
	f, err := corosyncconf.Parse(node.ConfPath, r.Entry.Plan.Blobs[a.Conf])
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
	for attempt := range poll.Attempts(ctx, time.Second, poll.Every(session.PollPause)) { // the member may be about to learn the new votes
		if attempt > 0 {
			for name := range answers {
				if rt, err := r.ReadRuntime(ctx, name); err == nil && rt.Err == nil { // otherwise its last answer stands
					answers[name] = rt
				}
			}
		}

		maps.DeleteFunc(answers, func(_ string, rt *node.Runtime) bool { return !expectsTooMany(rt) })
		if len(answers) == 0 {
			return false
		}
	}
	return ctx.Err() == nil
}
