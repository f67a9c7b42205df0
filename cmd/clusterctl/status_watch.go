package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

const (
	watchEvery = 2 * time.Second // from the end of one refresh to the next
	watchWait  = 5 * time.Second // for a node that is connected
	watchPast  = time.Minute     // for how long a change is shown
)

// event is a change that was seen.
type event struct {
	at   time.Time
	text string
}

// statusWatch reads the status of a cluster repeatedly.
type statusWatch struct {
	ui      *console
	watcher *cluster.Watcher
	status  *status.Status
	err     error // of the last refresh; if it failed, status is older
	past    []event
}

// watchStatus shows the status until q or Ctrl-C. Without a terminal it prints it once,
// and again whenever something has changed.
func (o *statusOptions) watchStatus(ctx context.Context) error {
	if o.ui.json() {
		return &usageError{
			errors.New("--watch cannot be used with -o json"),
			howto.Step("Run this command periodically instead", howto.Tool("status", "-o", "json")),
		}
	}

	ctx, cancel := o.runner.commandContext(ctx)
	defer cancel()
	conn, seeds, err := o.conns.seeds(ctx)
	if err != nil {
		return err
	}

	client := &cluster.Client{Connector: conn, Complete: o.ui.complete}
	wait := watchWait + 2*max(0, o.target.toolTimeout-watchWait)
	w := &statusWatch{ui: o.ui, watcher: client.Watch(ctx, seeds, wait)}
	if err := w.refresh(ctx); err != nil { // if the first read fails, there is nothing to watch
		return err
	}

	screen, err := o.ui.NewScreen()
	if err != nil {
		return w.printUpdates(ctx)
	}
	err = w.updateScreen(ctx, screen)
	closeErr := screen.Close()
	if err != nil {
		return err
	}
	return closeErr
}

// watchEnd returns the reason why watching has ended. An interrupt is not an error, since it is
// the usual way to leave.
func watchEnd(ctx context.Context) error {
	if err := context.Cause(ctx); !errors.Is(err, errInterrupted) {
		return err
	}
	return nil
}

// refresh reads the status, and notes what has changed since the last time.
func (w *statusWatch) refresh(ctx context.Context) error {
	s, changes, err := w.watcher.Next(ctx)
	now := time.Now()
	w.past = slices.DeleteFunc(w.past, func(e event) bool { return now.Sub(e.at) > watchPast })

	w.err = err
	if err != nil {
		return err
	}

	for _, text := range changes {
		w.past = append(w.past, event{now, text})
	}
	w.status = s
	return nil
}

// updateScreen shows the status on the screen until the admin leaves.
func (w *statusWatch) updateScreen(ctx context.Context, screen *cli.Screen) error {
	for {
		var frame bytes.Buffer
		w.fitScreen(&frame, time.Now(), screen.Rows())
		if err := screen.Show(frame.String()); err != nil {
			return err
		}

		refreshed := make(chan struct{})
		select {
		case <-screen.Quit():
			return nil
		case <-ctx.Done():
			return watchEnd(ctx)
		case <-time.After(watchEvery):
		}

		go func() { // so that a key has an effect even if a node is slow
			_ = w.refresh(ctx) // shown with the next frame
			close(refreshed)
		}()
		select {
		case <-screen.Quit():
			return nil
		case <-ctx.Done():
			return watchEnd(ctx)
		case <-refreshed:
		}
	}
}

// printUpdates prints the status now, and whenever it has changed.
func (w *statusWatch) printUpdates(ctx context.Context) error {
	fmt.Fprintf(w.ui.Out, "%s\n\n", time.Now().Format(time.RFC3339))
	if err := printStatus(w.ui, w.status); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return watchEnd(ctx)
		case <-time.After(watchEvery):
		}

		wasLost := w.err != nil
		w.past = nil
		err := w.refresh(ctx)
		isBack := err == nil && wasLost
		switch {
		case ctx.Err() != nil:
			return watchEnd(ctx)
		case err != nil && !wasLost:
			fmt.Fprintf(w.ui.Out, "\n%s: no node is reachable\n", time.Now().Format(time.RFC3339))
		case len(w.past) > 0 || isBack:
			fmt.Fprintf(w.ui.Out, "\n%s: %s\n\n", time.Now().Format(time.RFC3339), strings.Join(eventTexts(w.past), "; "))
			if err := printStatus(w.ui, w.status); err != nil {
				return err
			}
		}
	}
}

func eventTexts(events []event) []string {
	var out []string
	for _, e := range events {
		out = append(out, e.text)
	}
	return out
}

// This many nodes and changes are shown even if the screen is too small for them.
const (
	minShownNodes  = 3
	minShownEvents = 5
)

// fitScreen writes the whole screen. If there are too few rows, it first leaves out
// healthy nodes, and then old changes.
func (w *statusWatch) fitScreen(out io.Writer, now time.Time, rows int) {
	var all bytes.Buffer
	w.writeScreen(&all, now, w.status.Nodes, len(w.past))
	if lineCount(&all) > rows {
		var rest bytes.Buffer
		events := min(len(w.past), minShownEvents)
		w.writeScreen(&rest, now, nil, events)
		all.Reset()
		w.writeScreen(&all, now, w.chooseNodes(max(minShownNodes, rows-lineCount(&rest))), events)
	}
	_, _ = all.WriteTo(out) // into memory
}

func lineCount(text *bytes.Buffer) int { return bytes.Count(text.Bytes(), []byte("\n")) }

// chooseNodes returns count nodes, in order. Nodes with problems are chosen first.
func (w *statusWatch) chooseNodes(count int) []status.Node {
	roomForHealthy := count - len(w.nodesWithProblems(w.status.Nodes))
	var chosen []status.Node
	for _, n := range w.status.Nodes {
		if len(chosen) == count {
			break
		}

		if w.hasProblem(n) {
			chosen = append(chosen, n)
		} else if roomForHealthy > 0 {
			chosen = append(chosen, n)
			roomForHealthy--
		}
	}
	return chosen
}

// nodesWithProblems returns those of the nodes that have a problem.
func (w *statusWatch) nodesWithProblems(nodes []status.Node) []status.Node {
	return lists.Filter(nodes, w.hasProblem)
}

func (w *statusWatch) hasProblem(n status.Node) bool {
	isActiveMember := n.Member && n.Reachable
	if !isActiveMember && !n.Parked {
		return true
	}
	return slices.ContainsFunc(w.status.Problems, func(p problem.Problem) bool { return p.Node == n.Name })
}

// writeScreen writes the screen, with some of the nodes and the last of the changes.
func (w *statusWatch) writeScreen(out io.Writer, now time.Time, nodes []status.Node, events int) {
	w.writeSummary(out, now)
	w.writeNodes(out, nodes)
	w.writeChanges(out, events)
	w.writeProblems(out)
}

func (w *statusWatch) writeSummary(out io.Writer, now time.Time) {
	s := w.status
	q := s.Quorum
	fmt.Fprintf(out, "%s  %s  refreshing every %s, press q to quit\n", cli.Clean(s.Cluster.Name), now.Format("15:04:05"), watchEvery)
	fmt.Fprintf(out, "Quorate: %s\n", quorumVerdict(w.ui, q))
	fmt.Fprintf(out, "Votes:   %s of %d expected, %d needed   %s\n",
		totalVotes(s), q.ExpectedVotes, q.Quorum, strings.Join(q.Flags, " "))
	fmt.Fprintf(out, "Config:  version %s   %s, %s   %s\n\n",
		configVersion(s), s.Cluster.Transport, problem.CountOf(s.Cluster.Links, "link"), encryptionText(s.Cluster))
}

// writeNodes writes the table of the chosen nodes and the partitions, and says so if they are out of date.
func (w *statusWatch) writeNodes(out io.Writer, nodes []status.Node) {
	s := w.status
	st := w.ui.To(out)
	t := cli.NewTable("ID", "VOTES", "NODE", "STATE", "COROSYNC", "CONFIG", "LINKS")
	for _, n := range nodes {
		t.Row(cli.Text(idText(n.ID)), cli.Text(strconv.Itoa(n.Votes)), cli.Text(n.Name),
			membershipCell(n), daemonCell(n), configCell(n), linksCell(n))
	}
	_ = t.Render(st) // into memory

	if more := len(s.Nodes) - len(nodes); more > 0 {
		health := "no problems"
		if bad := len(w.nodesWithProblems(s.Nodes)) - len(w.nodesWithProblems(nodes)); bad > 0 {
			health = fmt.Sprintf("%d with problems", bad)
		}
		fmt.Fprintf(out, "... and %s, %s\n", problem.CountOf(more, "more node"), health)
	}

	if len(s.Partitions) > 1 {
		fmt.Fprintln(out)
		for i, p := range s.Partitions {
			fmt.Fprintf(out, "Partition %d: %s\n", i+1, cli.Clean(w.ui.nodeList(p, " ")))
		}
	}
	if w.err != nil {
		fmt.Fprintf(out, "\n%s\n", st.Style(cli.Bad, "no node is reachable; showing the last known state"))
	}
}

// writeChanges writes the last changes, the newest first. events is their number.
func (w *statusWatch) writeChanges(out io.Writer, events int) {
	fmt.Fprintf(out, "\nChanges in the last minute:\n")
	for _, e := range slices.Backward(w.past[len(w.past)-events:]) {
		fmt.Fprintf(out, "  %s  %s\n", e.at.Format("15:04:05"), cli.Clean(e.text))
	}
	if more := len(w.past) - events; more > 0 {
		fmt.Fprintf(out, "  ... and %s\n", problem.CountOf(more, "earlier change"))
	}
	if len(w.past) == 0 {
		fmt.Fprintln(out, "  no changes")
	}
}

func (w *statusWatch) writeProblems(out io.Writer) {
	s := w.status
	st := w.ui.To(out)
	if len(s.Problems) > 0 {
		fmt.Fprintf(out, "\nProblems (for remedies, run %s):\n", cli.Clean(w.ui.completed(howto.Tool("doctor")).String()))
	}
	for _, p := range w.ui.foldProblems(s.Problems) {
		style := map[problem.Severity]cli.Style{problem.Error: cli.Bad, problem.Warning: cli.Warn}[p.Severity()]
		text, _, _ := strings.Cut(p.Message, "\n")
		fmt.Fprintf(out, "  %s  %s\n", st.Style(style, fmt.Sprintf("%-7s", p.Severity())), cli.Clean(withNode(p.Node, text)))
	}
}

// linksCell shows "ok" if a node reaches all others, and otherwise which ones it does not reach
// on each link.
func linksCell(n status.Node) cli.Cell {
	var down []string
	known := false
	for _, l := range n.Links {
		names := l.Peers.In("disconnected")
		known = known || len(l.Peers.In("unknown")) < len(l.Peers)
		if len(names) > 0 {
			down = append(down, fmt.Sprintf("%d: not %s", l.Number, shortList(names, len(l.Peers))))
		}
	}
	switch {
	case !known:
		return cli.Styled(cli.Dim, "?")
	case len(down) > 0:
		return cli.Styled(cli.Bad, strings.Join(down, "; "))
	}
	return cli.Styled(cli.OK, "ok")
}
