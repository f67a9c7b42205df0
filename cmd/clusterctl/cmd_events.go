package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

func (a *app) eventsCmd() *cobra.Command {
	var since, until string
	var all, follow bool
	var files []string
	c := &cobra.Command{
		Use:   "events [NODE...]",
		Short: "Tell what has happened, and why a node left or was fenced",
		Long: `Read the logs of all nodes and list the incidents: when each began, how long it
lasted, the node at fault, the cause, the effect, and what to do. If the logs do
not decide the cause, it is "unknown". Times are those of this computer. With
NODE, only what concerns these nodes is shown.

It reads the journal across reboots, and log files for the time before it. It
also works if corosync runs nowhere. Nodes and periods without logs are named.

--file reads logs without a cluster: syslog files, the output of journalctl,
corosync.log and pacemaker.log, also compressed or in folders and archives, such
as those of crm report and sosreport. By default it tells of all their time. It
says what it had to assume, such as the year.

A time is an age (90m, 24h, 7d), a time of day (03:00), "today", "yesterday", a
date (2026-01-31), or both ("2026-01-31 03:00", or as in RFC 3339).

--follow continues until Ctrl-C. It shows an incident a few seconds after it
began, and again when it has ended. With -o json, each update is one line.

Exit code 0: at least one node's log was read. 4: no node answers.`,
		Example: `  # what happened in the last 24 hours
  clusterctl events
  # why n3 was fenced last week
  clusterctl events n3 --since 7d
  # every event of one hour, from all nodes in one list
  clusterctl events --since 03:00 --until 04:00 --all
  # watch what happens from now on
  clusterctl events --since now --follow
  # what happened in somebody else's cluster
  clusterctl events --file sosreport-n1.tar.xz --file n2-messages.txt`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, nodes []string) error {
			if follow && until != "" {
				return usageText("use either --follow or --until, not both")
			}
			if err := checkLogFiles(c, files); err != nil {
				return err
			}
			if err := checkFileArguments(files, nodes, isLogPath); err != nil {
				return err
			}
			s, err := eventsPeriod(since, until, c.Flags().Changed("since"), time.Now())
			if err != nil {
				return err
			}
			s.Nodes, s.All = nodes, all
			if follow {
				return a.followEvents(c.Context(), s)
			}

			err = a.showEvents(c.Context(), files, s)
			if err != nil && problem.ProblemsOf(err).HasCode(problem.CodeNoCluster, "") { // a file was probably meant
				return cmp.Or(checkFileArguments(files, nodes, pathExists), err)
			}
			return err
		},
	}
	c.Flags().StringVar(&since, "since", "24h", "begin at this `time`, or so long ago")
	c.Flags().StringVar(&until, "until", "", "end at this `time`, or so long ago (default: now)")
	c.Flags().BoolVar(&all, "all", false, "also print every event")
	c.Flags().BoolVar(&follow, "follow", false, "continue with what happens from now on")
	logFilesFlag(c, &files)
	return c
}

func logFilesFlag(c *cobra.Command, files *[]string) {
	c.Flags().StringArrayVar(files, "file", nil, "read this log `file`, folder or archive, not the cluster; repeatable; - is standard input")
}

// checkLogFiles refuses what makes no sense with --file.
func checkLogFiles(c *cobra.Command, files []string) error {
	if slices.Contains(files, "") {
		return usageText("--file is empty: name a log file, a folder or an archive, or - for standard input")
	}
	for _, flag := range []string{"follow", "host", "cluster"} {
		if len(files) > 0 && c.Flags().Changed(flag) {
			return usageText("use either --file or --%s, not both", flag)
		}
	}
	return nil
}

// callOnFiles is callCluster for log files.
func callOnFiles[R any](
	ctx context.Context, a *app, paths []string, call func(context.Context, *cluster.Client, cluster.LogFiles) (R, error),
) (R, error) {
	ctx, cancel := a.context(ctx)
	defer cancel()
	return unlessInterrupted(ctx, func() (R, error) {
		return call(ctx, &cluster.Client{Complete: a.complete}, cluster.LogFiles{Paths: paths, Stdin: a.env.In})
	})
}

// eventsPeriod reads --since and --until. Without --since, the period is the 24 hours before --until.
func eventsPeriod(since, until string, hasSince bool, now time.Time) (s cluster.EventsSpec, err error) {
	if until != "" {
		if s.Until, err = parseMoment("--until", until, now); err != nil {
			return s, err
		}
	}
	if !hasSince {
		return s, nil
	}
	s.Since, err = parseMoment("--since", since, now)
	switch {
	case err != nil:
		return s, err
	case s.Since.After(now):
		return s, usageText("--since %s: that is in the future", since)
	case until != "" && !s.Since.Before(s.Until):
		return s, usageText("--since %s is not before --until %s", since, until)
	}
	return s, nil
}

// eventsDocument is the result of events.
type eventsDocument struct {
	Schema schemaVersion `json:"schema"`
	cluster.EventHistory
}

func (a *app) readEvents(ctx context.Context, files []string, s cluster.EventsSpec) (*cluster.EventHistory, error) {
	if len(files) > 0 {
		return callOnFiles(ctx, a, files, func(ctx context.Context, c *cluster.Client, files cluster.LogFiles) (*cluster.EventHistory, error) {
			return c.EventsFromFiles(ctx, files, s)
		})
	}
	return callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.EventHistory, error) {
		return c.Events(ctx, seeds, s)
	}, nil)
}

func (a *app) showEvents(ctx context.Context, files []string, s cluster.EventsSpec) error {
	h, err := a.readEvents(ctx, files, s)
	if err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, eventsDocument{EventHistory: *h})
	}
	return a.printEventHistory(h, true)
}

func (a *app) followEvents(ctx context.Context, s cluster.EventsSpec) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return err
	}
	isFirst := true
	err = (&cluster.Client{Connector: conn, Complete: a.complete}).FollowEvents(ctx, seeds, s, func(h *cluster.EventHistory) error {
		defer func() { isFirst = false }()
		switch {
		case !isFirst && len(h.Incidents)+len(h.Events)+len(h.Gaps) == 0:
			return nil
		case a.json():
			return a.printJSONLine(eventsDocument{EventHistory: *h})
		}
		return a.printEventHistory(h, isFirst)
	})
	if ctx.Err() != nil {
		return watchEnd(ctx)
	}
	return err
}

func (a *app) printJSONLine(document any) error {
	var indented, line bytes.Buffer
	if err := cli.JSON(&indented, document); err != nil {
		return err
	}
	if err := json.Compact(&line, indented.Bytes()); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.env.Out, line.String())
	return err
}

const (
	dayAndTime  = "Jan 02 15:04:05"
	eventIndent = "    "
)

// printEventHistory prints a history, or with --follow what is new.
func (a *app) printEventHistory(h *cluster.EventHistory, isWhole bool) error {
	var blocks []string
	if len(h.Events) > 0 {
		blocks = append(blocks, a.eventLines(h.Events))
	}
	for _, i := range h.Incidents {
		blocks = append(blocks, a.incidentText(i))
	}
	if isWhole && len(h.Incidents) == 0 {
		blocks = append(blocks, a.noIncidentsText(h))
	}
	if len(h.Gaps) > 0 {
		blocks = append(blocks, a.gapsText(h.Gaps))
	}
	if len(h.Assumptions) > 0 {
		blocks = append(blocks, a.assumptionsText(h.Assumptions))
	}
	text := strings.Join(blocks, "\n")
	if !isWhole && len(h.Events) == 0 {
		text = "\n" + text
	}
	_, err := fmt.Fprint(a.env.Out, text)
	return err
}

func (a *app) noIncidentsText(h *cluster.EventHistory) string {
	if h.Logs != nil && h.Logs.End.Before(h.Since) {
		return a.streams.Paragraph("", "the logs end at "+h.Logs.End.Local().Format(time.DateTime)+
			", before the requested period; leave out --since to read them")
	}
	if h.Logs != nil && h.Logs.Start.After(h.Until) {
		return a.streams.Paragraph("", "the logs begin at "+h.Logs.Start.Local().Format(time.DateTime)+
			", after the requested period; leave out --until to read them")
	}

	period := "from " + h.Since.Local().Format(dayAndTime) + " to " + h.Until.Local().Format(dayAndTime)
	if len(h.Gaps) > 0 {
		return a.streams.Paragraph("", "no incidents "+period+" in the logs that could be read; some are missing:")
	}
	return "no incidents " + period + "\n"
}

// eventLines returns a line for each event. The events of one log line, such as several nodes that left, get one.
func (a *app) eventLines(events []cluster.Event) string {
	width := 0
	for _, e := range events {
		width = max(width, len(e.Node))
	}
	var b strings.Builder
	for i, e := range events {
		if i > 0 && e.Time.Equal(events[i-1].Time) && e.Node == events[i-1].Node && e.Message == events[i-1].Message {
			continue
		}
		head := fmt.Sprintf("%s  %-*s  ", e.Time.Format(dayAndTime+".000"), width, e.Node)
		b.WriteString(a.streams.Paragraph(cli.Clean(head), e.Message))
	}
	return b.String()
}

func (a *app) incidentText(i cluster.Incident) string {
	style := cli.Warn
	if i.QuorumLost || i.Ongoing {
		style = cli.Bad
	}
	head := i.Start.Format(dayAndTime) + "  " + a.streams.Style(style, string(i.Cause))
	var details []string
	if len(i.Nodes) > 0 {
		details = append(details, problem.NamesOrCount(i.Nodes))
	}
	switch length := i.End.Sub(i.Start).Round(time.Second); {
	case i.Ongoing:
		details = append(details, "(not over)")
	case len(i.Times) > 1:
		details = append(details, "(until "+i.End.Format(dayAndTime)+")")
	case length > 0:
		details = append(details, "(for "+length.String()+")")
	}
	if len(details) > 0 {
		head += "  "
	}
	text := a.streams.Paragraph(head, strings.Join(details, "  ")) + a.streams.Paragraph(eventIndent, i.Message)
	for _, line := range i.Evidence {
		text += a.streams.Paragraph(eventIndent+"| ", line)
	}
	return text + a.streams.Remedy(eventIndent, i.Remedy)
}

// gapsText names what could not be read. Nodes with the same gap share a line.
func (a *app) gapsText(gaps []cluster.Gap) string {
	text := ""
	for gaps = slices.Clone(gaps); len(gaps) > 0; {
		g := gaps[0]
		var nodes []string
		gaps = slices.DeleteFunc(gaps, func(o cluster.Gap) bool {
			isSame := o.Reason == g.Reason && o.Remedy == g.Remedy && o.From.Equal(g.From) && o.To.Sub(g.To).Abs() < 5*time.Second
			if isSame {
				nodes = append(nodes, o.Node)
			}
			return isSame
		})
		text += a.streams.Paragraph(a.streams.Style(cli.Warn, "gap")+" ", fmt.Sprintf("%s, %s to %s: %s",
			problem.AndList(nodes), g.From.Local().Format(dayAndTime), g.To.Local().Format(dayAndTime), g.Reason))
		text += a.streams.Remedy(eventIndent, g.Remedy)
	}
	return text
}

func (a *app) assumptionsText(assumptions []string) string {
	text := ""
	for _, sentence := range assumptions {
		text += a.streams.Paragraph("note: ", sentence)
	}
	return text
}

// printRecurring prints the incidents that doctor mentions.
func (a *app) printRecurring(incidents []cluster.Incident) {
	if len(incidents) == 0 {
		return
	}
	isOngoing := func(i cluster.Incident) bool { return i.Ongoing }
	a.printLastIncidents("Still going on, as the logs show:", lists.Filter(incidents, isOngoing))
	a.printLastIncidents("Over now, but it can come back:", lists.Filter(incidents, isOver))
	fmt.Fprintf(a.env.Out, "  For the evidence and what to do: %s\n", cli.Clean(a.withFlags(proposal("events"))))
}

func isOver(i cluster.Incident) bool { return !i.Ongoing }

func (a *app) printLastIncidents(title string, incidents []cluster.Incident) {
	const most = 5
	if len(incidents) == 0 {
		return
	}
	fmt.Fprintln(a.env.Out, "\n"+title)
	earlier := max(len(incidents)-most, 0)
	for _, i := range incidents[earlier:] {
		fmt.Fprint(a.env.Out, a.streams.Paragraph("  "+i.Start.Format(dayAndTime)+"  ", i.Message))
	}
	if earlier > 0 {
		fmt.Fprintf(a.env.Out, "  and %s\n", problem.CountOf(earlier, "earlier incident"))
	}
}
