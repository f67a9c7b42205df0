package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
	return fmt.Sprintf("%s did not respond within %ds", e.daemon, e.seconds)
}

func longerTimeoutRemedy(seconds int) string {
	return fmt.Sprintf("The node may be overloaded. Try again with --tool-timeout %ds.", 6*seconds)
}

// systemdError returns the error for a node whose services are unknown, or nil. Such a node has no Facts, because
// nearly all of them depend on what runs.
func systemdError(node string, sec map[string]Section) error {
	units := sec["units"]
	err := units.toolErr("systemctl")
	if err == nil {
		return nil
	}
	// Other users need D-Bus to reach systemd, and a minimal installation has none.
	uid := strings.TrimSpace(sec["uid"].Unchecked())
	hasTimedOut := units.failure.seconds > 0
	if uid != "" && uid != "0" && !hasTimedOut {
		return &problem.NodeError{Node: node, Code: problem.CodeNotRoot, Remedy: howto.Say(howToBeRoot), Err: errors.New(needsRoot)}
	}

	code := problem.CodeFacts
	if hasTimedOut {
		code = problem.CodeNoAnswer
		err = noAnswerError{"systemd", units.failure.seconds}
	}
	return (&problem.NodeError{Node: node, Code: code, Err: fmt.Errorf("cannot read the service status: %w", err)}).With(remedyFor(err))
}

// hasLateTool reports whether a tool has timed out whose answer is worth a second attempt.
func hasLateTool(sec map[string]Section) bool {
	_, isCorosyncLate := sec["late:corosync"]
	_, isPacemakerLate := sec["late:pacemaker"]
	required := []string{"sbdfencing", "hashes", "lock", "addrs", "corosync", "resolver"}
	return isCorosyncLate || isPacemakerLate || slices.ContainsFunc(required, func(name string) bool { return sec[name].hasTimedOut() })
}

// parseTimeout reads the section that a script writes if a daemon's tool took too long. It
// returns nil if there is none.
func parseTimeout(sec map[string]Section, daemon string) error {
	// Unchecked: no tool is involved.
	s, isLate := sec["late:"+daemon]
	if !isLate {
		return nil
	}
	seconds, _ := strconv.Atoi(s.Unchecked())
	return noAnswerError{daemon, seconds}
}
