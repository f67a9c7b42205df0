package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// DefaultToolTimeout is how long a tool that reads a node's state may take, such as
// corosync-quorumtool or crm_mon.
const DefaultToolTimeout = 5 * time.Second

type toolTimeoutKey struct{}

// WithToolTimeout returns a context under which tools on the nodes may take that long. The
// limit is rounded up to whole seconds.
func WithToolTimeout(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, toolTimeoutKey{}, (limit + time.Second - 1).Truncate(time.Second))
}

// withToolLimit passes the limit of ctx to a script, as tool_limit. A script may wait for
// several tools in turn, so it gets more time itself.
func withToolLimit(ctx context.Context, c ssh.Command) ssh.Command {
	limit, _ := ctx.Value(toolTimeoutKey{}).(time.Duration)
	if limit <= 0 || limit == DefaultToolTimeout || c.InShell {
		return c
	}
	const toolsInTurn = 6
	c.Script = fmt.Sprintf("tool_limit=%d\n", limit/time.Second) + c.Script
	c.Timeout = cmp.Or(c.Timeout, time.Minute) + toolsInTurn*max(0, limit-DefaultToolTimeout)
	return c
}

// noAnswerError reports that the tools that ask a daemon were ended because they took too long.
type noAnswerError struct {
	daemon  string
	seconds int
}

func (e noAnswerError) Error() string {
	return fmt.Sprintf("%s did not answer within %d s", e.daemon, e.seconds)
}

func (e noAnswerError) remedy() string {
	return fmt.Sprintf("the node may be overloaded: run the command again with --tool-timeout %ds", 6*e.seconds)
}

// systemdError reads the section that script/facts.sh writes if systemd has not answered. It
// has no time if systemctl failed by itself.
func systemdError(node string, s Section) error {
	// Unchecked: no tool is involved.
	seconds, err := strconv.Atoi(s.Unchecked())
	if err != nil {
		return fmt.Errorf("%s: systemd does not answer, so it is unknown what runs there", node)
	}
	late := noAnswerError{"systemd", seconds}
	return &problem.NodeError{
		Node: node, Code: problem.CodeNoAnswer, Remedy: late.remedy(),
		Err: fmt.Errorf("%w, so it is unknown what runs there", late),
	}
}

// parseTimeout reads the section that script/runtime.sh writes if a tool took too long. It
// returns nil if there is none.
func parseTimeout(sec map[string]Section) error {
	// Unchecked: no tool is involved.
	s, isLate := sec["late:corosync"]
	if !isLate {
		return nil
	}
	seconds, _ := strconv.Atoi(s.Unchecked())
	return noAnswerError{"corosync", seconds}
}

// NoAnswer returns the problem of a node on which corosync's tools timed out, or nil. Such a
// node may be a healthy member. f may be nil.
func (f *Facts) NoAnswer() *problem.Problem {
	if f == nil || f.Runtime == nil {
		return nil
	}
	late, ok := errors.AsType[noAnswerError](f.Runtime.Err)
	if !ok {
		return nil
	}
	p := problem.New(problem.Error, problem.CodeNoAnswer, f.Node, late.remedy(), "%v, so its state is unknown", late)
	return &p
}
