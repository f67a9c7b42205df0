package netcheck

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/probe"
	"clusterctl/cluster/node/script"
)

// Agent is a probe.Agent on a node, with the session in which it runs.
type Agent struct {
	*probe.Agent
	Session io.Closer
}

func (a *Agent) close() {
	a.Close()
	_ = a.Session.Close()
}

// slowestCopy is the lowest speed, in bytes per second, at which a program is copied to a
// node. It is also the lowest that ssh.Shell waits for.
const slowestCopy = 16 << 10

var agentScript = script.Named("agent.sh")

// StartAgent copies clusterctl to the node and starts it there as an agent. It leaves nothing
// behind. An error says why there can be no agent.
func (p *Program) StartAgent(ctx context.Context, n node.Node) (*Agent, error) {
	packed, err := PackProgram(ctx, p, n)
	if err != nil {
		return nil, err
	}
	limit := measureGrace + time.Duration(len(packed)/slowestCopy)*time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, limit,
		fmt.Errorf("timed out after %s copying clusterctl (%d KiB) to the node: the connection is too slow", limit, len(packed)>>10))
	defer cancel()
	session, err := n.StartProgram(ctx, agentScript, strconv.Itoa(len(packed)))
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = session.Close() })
	defer stop()
	lines := bufio.NewReader(session)
	for _, step := range []struct {
		expectedLine string
		do           func() error
	}{
		{"send", func() error { _, err := session.Write(packed); return err }},
		{"started", func() error { return nil }},
	} {
		said, err := lines.ReadSlice('\n') // a node may send an endless line; ReadSlice stops when the reader's buffer is full
		line := strings.TrimSpace(string(said))
		switch {
		case err == nil && line == step.expectedLine:
			err = step.do()
		case err == nil:
			err = errors.New(line)
		case errors.Is(err, io.EOF):
			err = fmt.Errorf("the session ended while copying clusterctl to the node: %s", session.Stderr())
		}
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			_ = session.Close()
			return nil, err
		}
	}
	return &Agent{probe.NewAgent(lines, session), session}, nil
}
