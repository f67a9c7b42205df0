package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster/access/local"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

type confCheckOptions struct {
	env           *Env
	ui            *console
	target        *clusterTarget
	runner        *taskRunner
	file, release string
	here          bool
}

func confCheckCmd(sh *shared) *cobra.Command {
	o := &confCheckOptions{env: sh.env, ui: sh.ui, target: sh.target, runner: sh.runner}
	c := &cobra.Command{
		Use:   "check",
		Short: "Check corosync.conf for errors",
		Long: `Check corosync.conf for settings that corosync rejects, and for settings that it
accepts but that cause problems later.

By default, the file on every node is checked against that node's corosync
version, addresses and name resolution. On Proxmox VE, the check also reports
settings that the Proxmox VE tools reject, or drop when they rewrite the file.

Use --file to check a local file instead. If the file appears to be written for
corosync 2.4, the output says so. Such a file passes only with --for 2.4.

Use --here to also check that corosync can use the file on this machine: that
host names resolve, that this machine is in the nodelist, and that the key,
users and directories exist. Without --file, --here checks the local
/etc/corosync/corosync.conf.

Exits with 0 if there are no errors (even with warnings), and 3 otherwise.`,
		Example: `  # check the configuration on all nodes
  clusterctl conf check
  # check a local file
  clusterctl conf check --file corosync.conf
  # check standard input for an older corosync version
  clusterctl conf check --for 2.4 --file - <corosync.conf
  # check whether corosync would start on this machine
  clusterctl conf check --here`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	fileFlag(c, &o.file)
	releaseFlag(c, &o.release)
	c.Flag("for").Usage = "corosync `VERSION` to check against: 2.4, 3.0 or 3.1 (default: the version on the nodes, or 3.1 for a file)"
	c.Flags().BoolVar(&o.here, "here", false, "check whether corosync can use the file on this machine")
	return c
}

func (o *confCheckOptions) run(c *cobra.Command, _ []string) error {
	if o.here && o.file == "" && !o.target.isNamed() {
		o.file = o.env.OwnConf
	}
	if o.file == "" {
		if o.here {
			return usage(c, errOnlyFile("--here"))
		}
		return o.confCheckCluster(c.Context())
	}
	r, err := parseRelease(o.release)
	if err != nil {
		return err
	}
	f, err := readConf(c.Context(), o.ui.In, o.file)
	if err != nil {
		return err
	}
	t := corosyncconf.Target{Release: r, PVE: local.InPVE(o.file)}
	if o.here {
		t.Here = local.Here(c.Context(), f.Hosts()...)
		t.PVE = t.PVE || local.IsPVE()
		if !c.Flags().Changed("for") {
			t.Release = releaseHere(o.ui, t.Here)
		}
	}
	return confCheck(c.Context(), o.ui, f, t)
}

// releaseHere is the release of the corosync on this machine.
func releaseHere(ui *console, m *corosyncconf.Machine) corosyncconf.Release {
	r, err := corosyncconf.ParseRelease(fmt.Sprintf("%d.%d", m.Version[0], m.Version[1]))
	if err == nil {
		return r
	}
	text := fmt.Sprintf("corosync is not installed on this machine; checking against corosync %s", corosyncconf.V31)
	if m.Version[0] > 0 {
		text = fmt.Sprintf("the installed corosync version (%d.%d) is not recognized; checking against corosync %s",
			m.Version[0], m.Version[1], corosyncconf.V31)
	}
	ui.warn("", howto.None, "%s", text)
	return corosyncconf.V31
}

func confCheck(ctx context.Context, ui *console, f *confFile, t corosyncconf.Target) error {
	saved, _ := corosyncconf.Parse(f.displayName(), f.data) // the findings include its errors
	findings, err := unlessInterrupted(ctx, func() ([]corosyncconf.Finding, error) { return saved.Check(t), nil })
	if err != nil {
		return err
	}
	var found []shownFinding
	for _, finding := range findings {
		found = append(found, shownFinding{Finding: finding, place: f.displayName(), steps: howto.Say(finding.Remedy)})
	}
	return reportFindings(ui, f.path, fmt.Sprintf("%s (corosync %s)", f.displayName(), t.Release), found)
}

// shownFinding is a finding of conf check or net check.
type shownFinding struct {
	corosyncconf.Finding
	place string // the file or the node, as it is printed before the message
	steps howto.Remedy
	nodes []string // whose file it is, on a cluster
}

// reportFindings prints the findings in the file at path. If one is an error, it returns the error for exit code 3.
func reportFindings(ui *console, path, title string, found []shownFinding) (err error) {
	if ui.json() {
		err = ui.printJSON(findingsDocument{Findings: findingsJSON(path, found)})
	} else {
		printFindings(ui, found)
		err = printSummary(ui, title, found)
	}
	_, errors := countFindings(found)
	return badNewsIf(errors > 0, err)
}

type findingJSON struct {
	Code      corosyncconf.Code     `json:"code"`
	Severity  corosyncconf.Severity `json:"severity"`
	File      string                `json:"file"`
	Line      int                   `json:"line"`
	Column    int                   `json:"column"`
	Message   string                `json:"message"`
	Remedy    string                `json:"remedy"`
	Steps     howto.Remedy          `json:"steps"`
	RefusedBy corosyncconf.Refusal  `json:"refused_by"`
	Nodes     []string              `json:"nodes,omitempty"` // whose file it is, on the cluster
}

func findingsJSON(file string, found []shownFinding) []findingJSON {
	out := make([]findingJSON, 0, len(found))
	for _, f := range found {
		out = append(out, findingJSON{f.Code, f.Severity, file, f.Line, f.Col, f.Message, f.Remedy, f.steps, f.RefusedBy, f.nodes})
	}
	return out
}

// maxFindings is how many findings are printed for people.
const maxFindings = 100

// printFindings prints the first findings. A remedy is not repeated.
func printFindings(ui *console, found []shownFinding) {
	last := howto.None
	for _, f := range found[:min(len(found), maxFindings)] {
		printFinding(ui, f.place, f.Finding)
		if f.steps != last {
			fmt.Fprint(ui.Out, ui.Remedy(findingIndent, f.steps))
			last = f.steps
		}
	}
}

// printSummary says how many findings there are, of which the first were printed.
func printSummary(ui *console, name string, findings []shownFinding) error {
	if more := len(findings) - maxFindings; more > 0 {
		fmt.Fprintf(ui.Out, "and %d more\n", more)
	}
	warnings, errors := countFindings(findings)
	text := fmt.Sprintf("%s, %s", problem.CountOf(errors, "error"), problem.CountOf(warnings, "warning"))
	if warnings+errors == 0 {
		text = "no problems found"
	}
	_, err := fmt.Fprintf(ui.Out, "%s: %s\n", name, text)
	return err
}

// printFinding prints a finding without its remedy.
func printFinding(ui *console, name string, f corosyncconf.Finding) {
	style := cli.Bad
	label := string(f.Severity)
	if f.Severity == corosyncconf.Warning {
		style = cli.Warn
	}
	if f.IsHint() {
		label = "hint"
	}
	at := name
	if f.Line > 0 {
		at = fmt.Sprintf("%s:%d:%d", name, f.Line, f.Col)
	}
	fmt.Fprint(ui.Out, ui.Paragraph(ui.Style(style, fmt.Sprintf("%-7s", label))+"  ", at+": "+f.Message))
}

// countFindings returns how many findings are more than hints.
func countFindings(findings []shownFinding) (warnings, errors int) {
	for _, f := range findings {
		switch {
		case f.IsHint():
		case f.Severity == corosyncconf.Warning:
			warnings++
		default:
			errors++
		}
	}
	return warnings, errors
}
