package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

type eventsOptions struct {
	ui           *console
	conns        *connections
	runner       *taskRunner
	since, until string
	all, follow  bool
	files        []string
}

func eventsCmd(sh *shared) *cobra.Command {
	o := &eventsOptions{ui: sh.ui, conns: sh.conns, runner: sh.runner}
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
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.run,
	}
	c.Flags().StringVar(&o.since, "since", "24h", "start `TIME`, such as 03:00, or an age such as 7d")
	c.Flags().StringVar(&o.until, "until", "", "end `TIME`, in the same format as --since (default: now)")
	c.Flags().BoolVar(&o.all, "all", false, "list individual events as well as incidents")
	c.Flags().BoolVar(&o.follow, "follow", false, "keep running and show new incidents as they occur")
	logFilesFlag(c, &o.files)
	return c
}

func (o *eventsOptions) run(c *cobra.Command, nodes []string) error {
	if o.follow && o.until != "" {
		return usageText("--follow and --until cannot be used together")
	}
	if err := checkLogFiles(c, o.files); err != nil {
		return err
	}
	if err := checkFileArguments(o.files, nodes, isLogPath); err != nil {
		return err
	}
	s, err := eventsPeriod(o.since, o.until, c.Flags().Changed("since"), time.Now())
	if err != nil {
		return err
	}
	s.Nodes, s.All = nodes, o.all
	if o.follow {
		return o.followEvents(c.Context(), s)
	}

	err = o.showEvents(c.Context(), s)
	if err != nil && problem.ProblemsOf(err).HasCode(problem.CodeNoCluster, "") { // a file was probably meant
		return cmp.Or(checkFileArguments(o.files, nodes, pathExists), err)
	}
	return err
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
	ctx context.Context, runner *taskRunner, paths []string, call func(context.Context, *cluster.Client, events.Files) (R, error),
) (R, error) {
	ctx, cancel := runner.commandContext(ctx)
	defer cancel()
	return unlessInterrupted(ctx, func() (R, error) {
		return call(ctx, &cluster.Client{Complete: runner.ui.complete}, events.Files{Paths: paths, Stdin: runner.env.In})
	})
}

// eventsPeriod reads --since and --until. Without --since, the period is the 24 hours before --until.
func eventsPeriod(since, until string, hasSince bool, now time.Time) (s events.Spec, err error) {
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
	events.History
}

func (o *eventsOptions) readEvents(ctx context.Context, s events.Spec) (*events.History, error) {
	if len(o.files) > 0 {
		return callOnFiles(ctx, o.runner, o.files, func(ctx context.Context, c *cluster.Client, logs events.Files) (*events.History, error) {
			return c.EventsFromFiles(ctx, logs, s)
		})
	}
	return callCluster(ctx, o.runner, withRequest((*cluster.Client).Events, s), nil)
}

func (o *eventsOptions) showEvents(ctx context.Context, s events.Spec) error {
	h, err := o.readEvents(ctx, s)
	if err != nil {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(eventsDocument{History: *h})
	}
	return printEventHistory(o.ui, h, true)
}

func (o *eventsOptions) followEvents(ctx context.Context, s events.Spec) error {
	ctx, cancel := o.runner.commandContext(ctx)
	defer cancel()
	conn, seeds, err := o.conns.seeds(ctx)
	if err != nil {
		return err
	}
	isFirst := true
	err = (&cluster.Client{Connector: conn, Complete: o.ui.complete}).FollowEvents(ctx, seeds, s, func(h *events.History) error {
		defer func() { isFirst = false }()
		switch {
		case !isFirst && len(h.Incidents)+len(h.Events)+len(h.Gaps) == 0:
			return nil
		case o.ui.json():
			return o.ui.printJSONLine(eventsDocument{History: *h})
		}
		return printEventHistory(o.ui, h, isFirst)
	})
	if ctx.Err() != nil {
		return watchEnd(ctx)
	}
	return err
}

const (
	dayAndTime  = "Jan 02 15:04:05"
	eventIndent = "    "
)

// printEventHistory prints a history, or with --follow what is new.
func printEventHistory(ui *console, h *events.History, isWhole bool) error {
	var blocks []string
	if len(h.Events) > 0 {
		blocks = append(blocks, eventLines(ui, h.Events))
	}
	for _, i := range h.Incidents {
		blocks = append(blocks, incidentText(ui, i))
	}
	if isWhole && len(h.Incidents) == 0 {
		blocks = append(blocks, noIncidentsText(ui, h))
	}
	if len(h.Gaps) > 0 {
		blocks = append(blocks, gapsText(ui, h.Gaps))
	}
	if len(h.Assumptions) > 0 {
		blocks = append(blocks, assumptionsText(ui, h.Assumptions))
	}
	text := strings.Join(blocks, "\n")
	if !isWhole && len(h.Events) == 0 {
		text = "\n" + text
	}
	_, err := fmt.Fprint(ui.Out, text)
	return err
}

func noIncidentsText(ui *console, h *events.History) string {
	if h.Logs != nil && h.Logs.End.Before(h.Since) {
		return ui.Paragraph("", fmt.Sprintf("the logs end at %s, before the requested period; omit --since to include them",
			h.Logs.End.Local().Format(time.DateTime)))
	}
	if h.Logs != nil && h.Logs.Start.After(h.Until) {
		return ui.Paragraph("", fmt.Sprintf("the logs begin at %s, after the requested period; omit --until to include them",
			h.Logs.Start.Local().Format(time.DateTime)))
	}

	since, until := h.Since.Local().Format(dayAndTime), h.Until.Local().Format(dayAndTime)
	if len(h.Gaps) > 0 {
		return ui.Paragraph("", fmt.Sprintf("no incidents found from %s to %s, but some logs are missing:", since, until))
	}
	return fmt.Sprintf("no incidents from %s to %s\n", since, until)
}

// eventLines returns a line for each event. The events of one log line, such as several nodes that left, get one.
func eventLines(ui *console, events []events.Event) string {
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
		b.WriteString(ui.Paragraph(cli.Clean(head), e.Message))
	}
	return b.String()
}

func incidentText(ui *console, i events.Incident) string {
	style := cli.Warn
	if i.QuorumLost || i.Ongoing {
		style = cli.Bad
	}
	head := i.Start.Format(dayAndTime) + "  " + ui.Style(style, string(i.Cause))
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
	text := ui.Paragraph(head, strings.Join(details, "  ")) + ui.Paragraph(eventIndent, i.Message)
	for _, line := range i.Evidence {
		text += ui.Paragraph(eventIndent+"| ", line)
	}
	return text + ui.Remedy(eventIndent, i.Steps)
}

// gapsText names what could not be read. Nodes with the same gap share a line.
func gapsText(ui *console, gaps []events.Gap) string {
	text := ""
	for gaps = slices.Clone(gaps); len(gaps) > 0; {
		g := gaps[0]
		var nodes []string
		gaps = slices.DeleteFunc(gaps, func(o events.Gap) bool {
			isSame := o.Reason == g.Reason && o.Remedy == g.Remedy && o.From.Equal(g.From) && o.To.Sub(g.To).Abs() < 5*time.Second
			if isSame {
				nodes = append(nodes, o.Node)
			}
			return isSame
		})
		text += ui.Paragraph(ui.Style(cli.Warn, "gap")+" ", fmt.Sprintf("%s, %s to %s: %s",
			problem.AndList(nodes), g.From.Local().Format(dayAndTime), g.To.Local().Format(dayAndTime), g.Reason))
		text += ui.Remedy(eventIndent, g.Steps)
	}
	return text
}

func assumptionsText(ui *console, assumptions []string) string {
	text := ""
	for _, sentence := range assumptions {
		text += ui.Paragraph("note: ", sentence)
	}
	return text
}

// printRecurring prints the incidents that doctor mentions.
func printRecurring(ui *console, incidents []events.Incident) {
	if len(incidents) == 0 {
		return
	}
	isOngoing := func(i events.Incident) bool { return i.Ongoing }
	printLastIncidents(ui, "Ongoing incidents found in the logs:", lists.Filter(incidents, isOngoing))
	printLastIncidents(ui, "Recent incidents that may recur:", lists.Filter(incidents, isOver))
	fmt.Fprint(ui.Out, ui.Remedy("  ", ui.withFlags(howto.Step("For details and suggested fixes, run", howto.Tool("events")))))
}

func isOver(i events.Incident) bool { return !i.Ongoing }

func printLastIncidents(ui *console, title string, incidents []events.Incident) {
	const most = 5
	if len(incidents) == 0 {
		return
	}
	fmt.Fprintln(ui.Out, "\n"+title)
	earlier := max(len(incidents)-most, 0)
	for _, i := range incidents[earlier:] {
		fmt.Fprint(ui.Out, ui.Paragraph("  "+i.Start.Format(dayAndTime)+"  ", i.Message))
	}
	if earlier > 0 {
		fmt.Fprintf(ui.Out, "  and %s\n", problem.CountOf(earlier, "earlier incident"))
	}
}

// logFileName matches the usual names of logs and their archives.
var logFileName = regexp.MustCompile(`\.(log([.-]\d+)?|txt|json|gz|xz|zst|bz2|tar|tgz|zip)$|^(messages|syslog)\b`)

// isLogPath reports whether an argument is clearly a log and not a node. That a file exists is not enough, since logs
// and their folders are often named after nodes.
func isLogPath(arg string) bool {
	return arg == stdin || strings.ContainsAny(arg, `/\`) || logFileName.MatchString(arg) && pathExists(arg)
}

func pathExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// checkFileArguments refuses the arguments for which isFile is true, as a shell leaves them after --file *.log. The error
// shows the flags for them and for files.
func checkFileArguments(files, arguments []string, isFile func(string) bool) error {
	stray := lists.Filter(arguments, isFile)
	if len(stray) == 0 {
		return nil
	}

	var flags []string
	for _, path := range slices.Concat(files, stray) {
		flags = append(flags, "--file "+ssh.Quote(path))
	}
	return usageText("each log file or directory requires its own --file flag: use %s", strings.Join(flags, " "))
}

// ageInDays matches an age that begins with days or weeks, which time.ParseDuration does not know.
var ageInDays = regexp.MustCompile(`^(\d{1,4})([dw])(.*)$`)

// parseMoment reads the value of a flag that is a time, or an age such as 7d. A time without a zone is in that of now.
// A time of day is the last one that was.
func parseMoment(flag, text string, now time.Time) (time.Time, error) {
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	if t, ok := map[string]time.Time{"now": now, "today": midnight, "yesterday": midnight.AddDate(0, 0, -1)}[text]; ok {
		return t, nil
	}
	if age, ok := parseAgeOfMoment(text); ok {
		return now.Add(-age), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil && t.Year() >= 1970 {
			return t.In(now.Location()), nil
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if clock, err := time.Parse(layout, text); err == nil {
			t := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
	}
	return time.Time{}, usageText(
		`invalid value %q for %s: expected an age such as 90m, 24h or 7d, or a time such as 03:00 or "2026-01-31 03:00"`, text, flag)
}

func parseAgeOfMoment(text string) (time.Duration, bool) {
	var days time.Duration
	if m := ageInDays.FindStringSubmatch(text); m != nil {
		count, _ := strconv.Atoi(m[1])
		if days = time.Duration(count) * 24 * time.Hour; m[2] == "w" {
			days *= 7
		}
		if text = m[3]; text == "" {
			return days, true
		}
	}
	rest, err := time.ParseDuration(text)
	return days + rest, err == nil && rest >= 0 && days+rest >= 0
}
