package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/internal/cli"
	"clusterctl/internal/editfile"
)

// reportDocument is the result of report with a file.
type reportDocument struct {
	Anonymized bool          `json:"anonymized"`
	File       string        `json:"file"`
	Schema     schemaVersion `json:"schema"`
}

type reportOptions struct {
	ui           *console
	runner       *taskRunner
	since, until string
	logs         []string
	spec         cluster.ReportSpec
}

func reportCmd(sh *shared) *cobra.Command {
	o := &reportOptions{ui: sh.ui, runner: sh.runner}
	o.spec.Version = version
	c := &cobra.Command{
		Use:   "report FILE",
		Short: "Create an HTML report for troubleshooting or support",
		Long: `Create a self-contained HTML report to share with a colleague or with support.
It includes the cluster status, the findings of doctor and whatif, and a
timeline of incidents with their log lines. It also covers resources, fencing or
HA, links, corosync.conf, software versions and recent operations. The report
contains no secret keys and loads no external content. It can be created even if
nodes are down or corosync is not running anywhere.

FILE is readable only by you. If FILE is -, the report is written to standard
output; add -o json to get the report's data instead of HTML.

--anonymize replaces all names and addresses with pseudonyms. Other words are
replaced too, unless they occur in the standard messages of clusterctl or the
cluster software. Numbers are kept, and comments in corosync.conf are removed.

With --file, the report is built from log files, directories or archives, as
with events --file, and no cluster is contacted. By default, it covers the
entire period in those logs. To avoid overwriting a log by mistake, FILE must
then be a new file or a previous report.

Exits with 0 if the report was written, regardless of its findings, and 4 if no
node is reachable.`,
		Example: `  # report on the last seven days
  clusterctl report prod.html
  # create an anonymized report of the last 24 hours for a public forum
  clusterctl report --since 24h --anonymize cluster.html
  # build a report from logs that someone sent you
  clusterctl report --file crm_report.tar.bz2 incident.html`,
		Args: func(c *cobra.Command, list []string) error {
			if len(list) > 1 {
				isLog := func(arg string) bool { return pathExists(arg) && !strings.HasSuffix(arg, ".html") }
				if err := checkFileArguments(o.logs, list, isLog); err != nil {
					return err
				}
			}
			return args(cobra.ExactArgs(1))(c, list)
		},
		ValidArgsFunction: completeFile,
		RunE:              o.run,
	}
	c.Flags().StringVar(&o.since, "since", "7d", "start `TIME` for the logs, such as 24h, 7d or \"2026-01-02 03:00\"")
	c.Flags().StringVar(&o.until, "until", "", "end `TIME` for the logs, in the same format as --since (default: now)")
	c.Flags().BoolVar(&o.spec.Anonymize, "anonymize", false, "replace names and addresses with pseudonyms")
	logFilesFlag(c, &o.logs)
	return sh.runner.withFenceTestFlag(c)
}

func (o *reportOptions) run(c *cobra.Command, list []string) error {
	if err := checkLogFiles(c, o.logs); err != nil {
		return err
	}
	period, err := eventsPeriod(o.since, o.until, c.Flags().Changed("since"), time.Now())
	if err != nil {
		return err
	}
	o.spec.Since, o.spec.Until = period.Since, period.Until

	file := list[0]
	if file == "" {
		return usageText("report requires a file name, or - for standard output")
	}
	if file != "-" {
		if err := editfile.CheckWritable(file); err != nil { // before the nodes read a week of logs
			return fmt.Errorf("cannot write %s: %w", file, err)
		}
	}
	if file != "-" && len(o.logs) > 0 {
		if err := checkReplaceable(file); err != nil {
			return err
		}
	}
	if o.runner.dryRun {
		return o.ui.printWritePlan("write the report to " + file)
	}
	page, err := o.makeReport(c.Context())
	switch {
	case err != nil:
		return err
	case file == "-" && o.ui.json():
		return o.ui.printJSON(json.RawMessage(page.JSON))
	case file == "-":
		_, err = o.ui.Out.Write(page.HTML)
		return err
	}
	kept, err := writePage(file, page.HTML)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	o.ui.printKept(kept)
	if o.ui.json() {
		return o.ui.printJSON(reportDocument{Anonymized: o.spec.Anonymize, File: file})
	}
	_, err = fmt.Fprintf(o.ui.Out, "wrote the report to %s\n", cli.Clean(file))
	return err
}

func (o *reportOptions) makeReport(ctx context.Context) (*cluster.ReportPage, error) {
	if len(o.logs) > 0 {
		return callOnFiles(ctx, o.runner, o.logs, func(ctx context.Context, c *cluster.Client, files events.Files) (*cluster.ReportPage, error) {
			return c.MakeReportFromFiles(ctx, files, o.spec)
		})
	}
	return callCluster(ctx, o.runner, withRequest((*cluster.Client).MakeReport, o.spec), nil)
}

// reportHead matches the beginning of a report, also that of an older release.
var reportHead = regexp.MustCompile(`^<!DOCTYPE html>\n(?:<.*\n)*<title>(?:Logs of a )?Corosync cluster`)

// checkReplaceable refuses a file that exists and is not a report. It may be a log in a folder that is read, or on stdin.
func checkReplaceable(file string) error {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	if !reportHead.MatchReader(bufio.NewReader(io.LimitReader(f, 4096))) {
		return usageText("%s already exists and is not a report; choose a different file name", file)
	}
	return nil
}

// writePage writes an HTML page. Unless the file was a report, it returns the name of a copy of it.
func writePage(file string, page []byte) (kept string, err error) {
	if checkReplaceable(file) != nil {
		kept, err = editfile.KeepCopy(file)
	}
	if err != nil {
		return "", err
	}
	return kept, editfile.Write(file, page, 0o600)
}
