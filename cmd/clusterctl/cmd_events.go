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
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

func (a *app) eventsCmd() *cobra.Command {
	var since, until string
	var all, follow bool
	var files []string
	c := &cobra.Command{
		Use:   "events [NODE...]",
		Short: "Show past incidents, such as why a node left or was fenced",
		Long: `Analyze the logs of all nodes and list the incidents found in them. Each
incident is shown with its start time, duration, the node responsible, the
cause, the impact and a suggested fix. If the logs are inconclusive, the cause
is shown as "unknown". If NODE is given, only incidents involving those nodes
are listed. Times are shown in this machine's local time.

events reads the systemd journal, including previous boots, and uses log files
for anything older. It works even if corosync is not running on any node. Nodes
and periods for which logs are missing are reported as gaps.

--since and --until accept an age (90m, 24h, 7d), a time of day (03:00),
"today", "yesterday", a date (2026-01-31), or a date and time ("2026-01-31
03:00" or RFC 3339).

With --follow, the command keeps running until you press Ctrl-C. Each incident
is shown a few seconds after it starts, and again when it ends. With -o json,
each update is printed on a single line.

With --file, logs are read from local files instead of from a cluster. Supported
formats are syslog, journalctl output, corosync.log and pacemaker.log. The files
may be compressed, or inside directories or archives such as those created by
crm report and sosreport. By default, the entire period covered by the files is
analyzed. Any assumptions, such as the year, are noted in the output.

Exits with 0 if the logs of at least one node were read, and 4 if no node is
reachable.`,
		Example: `  # show incidents from the last 24 hours
  clusterctl events
  # find out why n3 was fenced last week
  clusterctl events n3 --since 7d
  # list every event on all nodes during one hour
  clusterctl events --since 03:00 --until 04:00 --all
  # watch for new incidents
  clusterctl events --since now --follow
  # analyze logs collected from another cluster
  clusterctl events --file sosreport-n1.tar.xz --file n2-messages.txt`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, nodes []string) error {
			if follow && until != "" {
				return usageText("--follow and --until cannot be used together")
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
	c.Flags().StringVar(&since, "since", "24h", "start `TIME`, such as 03:00, or an age such as 7d")
	c.Flags().StringVar(&until, "until", "", "end `TIME`, in the same format as --since (default: now)")
	c.Flags().BoolVar(&all, "all", false, "list individual events as well as incidents")
	c.Flags().BoolVar(&follow, "follow", false, "keep running and show new incidents as they occur")
	logFilesFlag(c, &files)
	return c
}

func logFilesFlag(c *cobra.Command, files *[]string) {
	c.Flags().StringArrayVar(files, "file", nil,
		"log `FILE`, directory or archive to read instead of the cluster's logs; - for standard input (can be repeated)")
}

// checkLogFiles refuses what makes no sense with --file.
func checkLogFiles(c *cobra.Command, files []string) error {
	if slices.Contains(files, "") {
		return usageText("--file requires a log file, directory or archive, or - for standard input")
	}
	for _, flag := range []string{"follow", "host", "cluster"} {
		if len(files) > 0 && c.Flags().Changed(flag) {
			return usageText("--file and --%s cannot be used together", flag)
		}
	}
	return nil
}

// callOnFiles is callCluster for log files.
func callOnFiles[R any](
	ctx context.Context, a *app, paths []string, call func(context.Context, *cluster.Client, cluster.LogFiles) (R, error),
) (R, error) {
	ctx, cancel := a.commandContext(ctx)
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
		return s, usageText("--since %s is in the future", since)
	case until != "" && !s.Since.Before(s.Until):
		return s, usageText("--since %s must be earlier than --until %s", since, until)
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
	ctx, cancel := a.commandContext(ctx)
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
		return a.streams.Paragraph("", fmt.Sprintf("the logs end at %s, before the requested period; omit --since to include them",
			h.Logs.End.Local().Format(time.DateTime)))
	}
	if h.Logs != nil && h.Logs.Start.After(h.Until) {
		return a.streams.Paragraph("", fmt.Sprintf("the logs begin at %s, after the requested period; omit --until to include them",
			h.Logs.Start.Local().Format(time.DateTime)))
	}

	since, until := h.Since.Local().Format(dayAndTime), h.Until.Local().Format(dayAndTime)
	if len(h.Gaps) > 0 {
		return a.streams.Paragraph("", fmt.Sprintf("no incidents found from %s to %s, but some logs are missing:", since, until))
	}
	return fmt.Sprintf("no incidents from %s to %s\n", since, until)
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
		details = append(details, "(ongoing)")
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
	return text + a.streams.Remedy(eventIndent, i.Steps)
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
		text += a.streams.Remedy(eventIndent, g.Steps)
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
	a.printLastIncidents("Ongoing incidents found in the logs:", lists.Filter(incidents, isOngoing))
	a.printLastIncidents("Recent incidents that may recur:", lists.Filter(incidents, isOver))
	fmt.Fprint(a.env.Out, a.streams.Remedy("  ", a.withFlags(howto.Step("For details and suggested fixes, run", proposal("events")))))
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
