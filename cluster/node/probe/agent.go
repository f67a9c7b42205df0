package probe

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// Agent controls an agent on another machine. Its methods must be called one at a time.
type Agent struct {
	mu      sync.Mutex // serialises writes
	out     io.Writer
	answers chan answer
	ended   chan struct{}
	err     error // why it ended; to be read after ended
	stop    chan struct{}
	once    sync.Once
}

// NewAgent returns an Agent for the agent with these standard streams. Close it first, and
// then the connection: the agent ends when its input ends.
func NewAgent(in io.Reader, out io.Writer) *Agent {
	a := &Agent{out: out, answers: make(chan answer, 1), ended: make(chan struct{}), stop: make(chan struct{})}
	go a.readAnswers(in)
	go a.sendBeats()
	return a
}

// longestAnswer is the highest number of bytes in one answer. A report on 384 nodes and
// eight links has two megabytes.
const longestAnswer = 8 << 20

func (a *Agent) readAnswers(in io.Reader) {
	defer close(a.ended)
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, longestAnswer)
	for {
		if !lines.Scan() {
			a.err = cmp.Or(lines.Err(), errors.New("the probe agent exited unexpectedly"))
			return
		}
		var got answer
		if err := json.Unmarshal(lines.Bytes(), &got); err != nil {
			a.err = fmt.Errorf("invalid response from the probe agent: %w", err)
			return
		}
		select {
		case a.answers <- got:
		case <-a.stop:
			a.err = errors.New("the connection to the probe agent was closed")
			return
		}
	}
}

func (a *Agent) sendBeats() {
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			_ = a.sendOrder(order{}) // an error shows in read
		case <-a.ended:
			return
		case <-a.stop:
			return
		}
	}
}

func (a *Agent) sendOrder(o order) error {
	line, err := json.Marshal(o)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	_, err = a.out.Write(append(line, '\n'))
	return err
}

func (a *Agent) askAgent(ctx context.Context, what string, o order) (answer, error) {
	if err := a.sendOrder(o); err != nil {
		return answer{}, fmt.Errorf("cannot %s: %w", what, err)
	}
	select {
	case got := <-a.answers:
		return got, nil
	case <-a.ended:
		return answer{}, fmt.Errorf("cannot %s: %w", what, a.err)
	case <-ctx.Done():
		return answer{}, fmt.Errorf("cannot %s: %w", what, context.Cause(ctx))
	}
}

// Bind makes the agent listen, and echo all packets from then on.
func (a *Agent) Bind(ctx context.Context, t Task) ([]Bound, error) {
	got, err := a.askAgent(ctx, "open the test ports", order{Task: &t})
	return got.Bound, err
}

// Run makes the agent send. It returns when the agent has sent everything and has waited
// for the last echoes.
func (a *Agent) Run(ctx context.Context, r Run) error {
	_, err := a.askAgent(ctx, "send probes", order{Run: &r})
	return err
}

// Report returns what the agent has counted so far.
func (a *Agent) Report(ctx context.Context) (Report, error) {
	got, err := a.askAgent(ctx, "collect the results", order{Report: true})
	if err == nil && got.Report == nil {
		err = errors.New("the probe agent did not send a report")
	}
	if err == nil {
		err = got.Report.checkPlausible()
	}
	if err != nil {
		return Report{}, err
	}
	return *got.Report, nil
}

// Close ends the conversation with the agent.
func (a *Agent) Close() { a.once.Do(func() { close(a.stop) }) }
