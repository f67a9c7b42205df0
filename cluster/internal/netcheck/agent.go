package netcheck

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/probe"
)

// Program is a clusterctl binary that is copied to nodes to measure their network.
type Program struct {
	platform string // output of uname -sm on the platform that it was built for
	packed   func() ([]byte, error)
}

// NewProgram makes a Program of the file at path. goos and goarch name the platform that it
// was built for, as Go does.
func NewProgram(path, goos, goarch string) *Program {
	platform := goos + " " + goarch // no uname prints this text, so the program runs on no node
	if goos == "linux" {
		platform = "Linux " + map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[goarch]
	}
	return &Program{platform, sync.OnceValues(func() ([]byte, error) {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read the program to copy: %w", err)
		}
		var packed bytes.Buffer
		w, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
		if err == nil {
			_, err = w.Write(data)
		}
		if err == nil {
			err = w.Close()
		}
		return packed.Bytes(), err
	})}
}

// agent is a probe.Agent on a node, with the session in which it runs.
type agent struct {
	*probe.Agent
	session io.Closer
}

func (a *agent) close() {
	a.Close()
	_ = a.session.Close()
}

// slowestCopy is the lowest speed, in bytes per second, at which a program is copied to a
// node. It is also the lowest that ssh.Shell waits for.
const slowestCopy = 16 << 10

var agentScript = node.Script("agent.sh")

// agent copies clusterctl to the node and starts it there as an agent. It leaves nothing
// behind. An error says why there can be no agent.
func (n surveyShell) agent(ctx context.Context, p *Program) (*agent, error) {
	packed, err := p.packed()
	if err != nil {
		return nil, err
	}
	limit := measureGrace + time.Duration(len(packed)/slowestCopy)*time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, limit,
		fmt.Errorf("copy clusterctl: %d KiB did not get there in %s: the line to it is too slow", len(packed)>>10, limit))
	defer cancel()
	session, err := n.StartProgram(ctx, agentScript, strconv.Itoa(len(packed)), p.platform)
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
			err = fmt.Errorf("copy clusterctl: it ended: %s", session.Stderr())
		}
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			_ = session.Close()
			return nil, err
		}
	}
	return &agent{probe.NewAgent(lines, session), session}, nil
}

// PackProgram returns the compressed program, and what uname -sm prints where it can run.
func PackProgram(p *Program) (packed []byte, platform string, err error) {
	packed, err = p.packed()
	return packed, p.platform, err
}

// ErrSlow is the error of a node that is connected, but does not answer in time.
var ErrSlow = errors.New("it does not answer in time")
