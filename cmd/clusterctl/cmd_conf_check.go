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
	if ui.json() {
		err = ui.printJSON(findingsDocument{Findings: findingsJSON(f.path, findings)})
	} else {
		err = printFindings(ui, f, t, findings)
	}
	_, errors := countFindings(findings)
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

func findingsJSON(file string, findings []corosyncconf.Finding) []findingJSON {
	out := make([]findingJSON, 0, len(findings))
	for _, i := range findings {
		out = append(out, findingJSON{i.Code, i.Severity, file, i.Line, i.Col, i.Message, i.Remedy, howto.Say(i.Remedy), i.RefusedBy, nil})
	}
	return out
}

// maxFindings is how many findings are printed for people.
const maxFindings = 100

// printFindings prints findings, and under them how many there are.
func printFindings(ui *console, f *confFile, t corosyncconf.Target, findings []corosyncconf.Finding) error {
	printEachFinding(ui, findings, func(int) string { return f.displayName() })
	return printSummary(ui, fmt.Sprintf("%s (corosync %s)", f.displayName(), t.Release), findings)
}

// printEachFinding prints the first findings. nameOf returns the name of the file in which each is.
func printEachFinding(ui *console, findings []corosyncconf.Finding, nameOf func(i int) string) {
	printFindingsWith(ui, findings, nameOf, func(i int) howto.Remedy { return howto.Say(findings[i].Remedy) })
}

// printFindingsWith is printEachFinding for findings whose remedies may have commands.
func printFindingsWith(ui *console, findings []corosyncconf.Finding, nameOf func(i int) string, remedyOf func(i int) howto.Remedy) {
	last := howto.None
	for i, f := range findings[:min(len(findings), maxFindings)] {
		printFinding(ui, nameOf(i), f)
		if remedy := remedyOf(i); remedy != last {
			fmt.Fprint(ui.Out, ui.Remedy(findingIndent, remedy))
			last = remedy
		}
	}
}

// printSummary says how many findings there are, of which the first were printed.
func printSummary(ui *console, name string, findings []corosyncconf.Finding) error {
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
func countFindings(findings []corosyncconf.Finding) (warnings, errors int) {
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
