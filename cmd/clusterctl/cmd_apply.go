package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

type applyOptions struct {
	inv    *invocation
	ui     *console
	prompt *prompter
	target *clusterTarget
	conns  *connections
	runner *taskRunner
	spec   cluster.ApplySpec
	restartFlags
}

func applyCmd(sh *shared) *cobra.Command {
	o := &applyOptions{inv: sh.inv, ui: sh.ui, prompt: sh.prompt, target: sh.target, conns: sh.conns, runner: sh.runner}
	c := &cobra.Command{
		Use:   "apply FILE",
		Short: "Create or update a cluster from a YAML or JSON file",
		Long: `Create the cluster that FILE describes, or update an existing cluster to match
it. FILE is in YAML or JSON format; use - to read standard input. Settings that
the file omits are left unchanged. To generate such a file from a running
cluster, use clusterctl export.

  cluster: prod
  nodes:
    n1: {ssh: root@192.0.2.1, links: {0: 10.0.0.1}, votes: 1}
    n2:
  links:
    0: {network: 10.0.0.0/24, knet_link_priority: 2}
  conf:
    totem.token: 5000        # null removes a key
  qdevice: {host: q1}        # null means no quorum device

apply makes the same changes as create, add, delnode, link, conf set and
qdevice, in an order that preserves quorum. Each change has its own plan, and
all plans are shown before the first one runs. If a plan fails, only that plan
is rolled back. Run apply again to continue from that point.

Confirmation (--yes in scripts) is required only to stop the whole cluster or to
remove an unreachable node. A script must also name such a node, with
--accept offline:NODE.

Unless you specify --host or --cluster, apply connects to the nodes that are
listed in the file.`,
		Example: `  # preview all plans and the changes to corosync.conf
  clusterctl apply prod.yaml --dry-run
  # apply the file
  clusterctl apply prod.yaml
  # also remove nodes and links that are not in the file
  clusterctl apply prod.yaml --prune
  # detect drift: exit with 3 if the cluster differs from the file
  clusterctl apply prod.yaml --check --prune`,
		ValidArgsFunction: completeFile,
		Args:              args(cobra.ExactArgs(1)),
		RunE:              o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.spec.CheckOnly, "check", false, "compare without making changes; exit with 3 if the cluster differs from the file")
	f.BoolVar(&o.spec.Prune, "prune", false, "remove nodes and links that are not in the file")
	addRestartFlags(c, &o.restartFlags)
	o.runner.addPrepareFlag(f)
	return c
}

func (o *applyOptions) run(c *cobra.Command, list []string) error {
	data, err := readPlainFile(c.Context(), o.ui.In, list[0], "cluster file")
	if err != nil {
		return err
	}
	o.spec.File, err = unlessInterrupted(c.Context(), func() (*desired.File, error) { return desired.Parse(displayName(list[0]), data) })
	if err != nil {
		return err
	}
	o.spec.Restart, o.spec.KeepResources, o.spec.NoOutage = o.restart, o.keepResources, o.noOutage

	ctx, cancel := o.runner.commandContext(c.Context())
	defer cancel()
	conn, seeds, err := o.applySeeds(ctx, o.spec.File)
	if err != nil {
		return err
	}
	return o.applyOver(ctx, conn, seeds)
}

// applySeeds is seeds for a cluster file. Without flags, there are none: the file's nodes are used,
// and reached as this account knows them.
func (o *applyOptions) applySeeds(ctx context.Context, f *desired.File) (*connect.Connector, []node.PlanNode, error) {
	known, _ := o.target.contacts().Clusters() // without the list, the nodes are dialled by their names
	isKnown := slices.Contains(known, f.Cluster)
	if !o.target.isNamed() && len(f.Nodes) == 0 && isKnown {
		o.target.cluster = f.Cluster
	}
	isChosen := o.target.host != "" || o.target.cluster != "" && (isKnown || o.target.cluster != f.Cluster)
	if isChosen || len(f.Nodes) == 0 {
		return o.conns.seeds(ctx)
	}
	var sshConfigs []string
	if isKnown {
		o.target.cluster, sshConfigs = f.Cluster, []string{o.target.contacts().Path(f.Cluster)} // remedies name it with -c
		o.target.useSavedLogin(f.Cluster)
	}
	conn, err := o.conns.connector(ctx, sshConfigs...)
	return conn, nil, err
}

// applyOver shows the plans, asks, carries them out, and prints the result.
func (o *applyOptions) applyOver(ctx context.Context, conn *connect.Connector, seeds []node.PlanNode) error {
	p := o.ui.progress()
	var shown problem.Problems
	warn := func(ps problem.Problems) {
		var unseen problem.Problems
		for _, w := range ps.WithCommands(o.ui.complete) {
			if !slices.ContainsFunc(shown, func(p problem.Problem) bool { return p.Node == w.Node && p.Message == w.Message }) {
				shown, unseen = append(shown, w), append(unseen, w)
			}
		}
		o.ui.printWarnings(p, unseen)
	}
	client := o.runner.client(conn, p, nil)
	client.Reached = func(name, address string) {
		o.target.noteAddress(name, address)
		if !o.target.isNamed() && len(o.spec.File.Nodes) > 0 { // remedies name the first member that answers
			o.target.host = o.target.hostFor(name)
		}
	}
	client.Approve = func(ctx context.Context, t *cluster.Task) (bool, error) {
		t.Plan.Command = o.inv.commandLine()
		warn(o.prompt.notesToShow(t.Plan))
		return true, o.prompt.confirm(ctx, func() error { return nil }, t.Plan) // a harm may have appeared since the review
	}
	o.spec.Review = func(ctx context.Context, all *cluster.Application) (bool, error) {
		if !o.runner.dryRun && !o.ui.quiet && !o.ui.json() {
			o.printApplication(o.ui.Err, all)
		}
		if !o.runner.dryRun {
			warn(o.warningsOf(all))
		}
		return !o.runner.dryRun, o.prompt.confirm(ctx, func() error { return o.askToApply(ctx, conn, all) }, plansOf(all)...)
	}
	result, err := client.Apply(ctx, seeds, o.spec)
	if err == nil && !o.ui.json() {
		warn(o.warningsOf(result))
	}
	p.Close()
	o.rememberApplied(conn, result)
	if err != nil {
		return err
	}
	return o.printApplied(result)
}

// askToApply asks once, if one of the plans would ask.
func (o *applyOptions) askToApply(ctx context.Context, conn *connect.Connector, all *cluster.Application) error {
	var questions, asking []string
	for _, p := range all.Plans {
		switch {
		case p.Kind == desired.Create:
			if err := o.conns.checkNewName(ctx, conn, p.Plan.Cluster, p.Task); err != nil {
				return err
			}
		case p.Delete.Offline:
			questions = append(questions, delnodeQuestion(planner.DeleteSpec{Nodes: p.Delete.Nodes, Offline: true}, p.Task))
			asking = append(asking, "removing "+problem.AndList(p.Delete.Nodes)+" without stopping "+pronounFor(len(p.Delete.Nodes)))
		case p.Plan.StopsAll():
			questions = append(questions,
				fmt.Sprintf("Temporarily stop corosync on all nodes of %s in order to %s?", theCluster(p.Plan.Cluster), p.What))
			asking = append(asking, "stopping the whole cluster to "+p.What)
		}
	}
	if len(questions) == 0 {
		return nil
	}
	if o.prompt.canAsk("apply") != nil { // with -o json or --quiet, nothing else says what --yes would allow
		remedy := howto.Join(howto.Step("Use --yes to confirm"),
			howto.Or("Alternatively, run apply on a terminal, and do not pipe the file to it"))
		return problem.Refusal(problem.CodeNeedsYes, "", remedy,
			"apply requires confirmation before %s, but no terminal is available", problem.AndList(asking))
	}
	return o.prompt.askToContinue(ctx, strings.Join(questions, " "))
}

// rememberApplied writes down how the nodes are reached, if some came or left.
func (o *applyOptions) rememberApplied(conn *connect.Connector, all *cluster.Application) {
	for _, p := range all.Plans {
		switch {
		case !hasChanged(p.Task):
		case p.Kind == desired.Create:
			o.ui.printProblems(o.conns.addressBook(conn).NoteCreated(p.Plan.Cluster, p.Plan.Nodes))
		case p.Kind == desired.AddNodes:
			o.conns.rememberMembers(conn, p.View, p.Plan.Nodes, nil)
		case len(p.Delete.Nodes) > 0:
			o.conns.rememberMembers(conn, p.View, nil, p.Delete.Nodes)
		}
	}
}

func (o *applyOptions) warningsOf(all *cluster.Application) problem.Problems {
	return append(append(problem.Problems{}, all.Warnings...), o.prompt.notesToShow(plansOf(all)...)...)
}

func plansOf(all *cluster.Application) []*node.Plan {
	return lists.Map(all.Plans, func(p *cluster.AppliedPlan) *node.Plan { return p.Plan })
}

// printApplication prints all plans, and one diff.
func (o *applyOptions) printApplication(w io.Writer, all *cluster.Application) {
	for i, p := range all.Plans {
		fmt.Fprintf(o.ui.Wrapping(w), "Plan %d of %d: %s\n", i+1, len(all.Plans), cli.Lines(p.What))
		if o.runner.dryRun {
			o.ui.printPhases(w, p.Plan)
		}
		for _, line := range resourceLines(p.Plan.Resources) {
			fmt.Fprintln(o.ui.Wrapping(w), "  "+line)
		}
		o.ui.printQuorum(w, "  ", p.Plan.Quorum)
		if o.runner.dryRun || i == len(all.Plans)-1 {
			fmt.Fprintln(w)
		}
	}
	fmt.Fprint(w, cli.CleanFile(all.Diff))
}

func (o *applyOptions) printApplied(all *cluster.Application) (err error) {
	name := theCluster(o.spec.File.Cluster)
	switch {
	case o.ui.json():
		err = o.ui.printJSON(o.applyJSON(all))
	case len(all.Differences) == 0:
		err = o.ui.printText("nothing to change: " + name + " already matches the file\n")
	case o.runner.dryRun && !o.spec.CheckOnly:
		o.printApplication(o.ui.Out, all)
	default:
		text := name + " now matches the file; these differences were resolved:\n"
		if o.spec.CheckOnly {
			text = name + " differs from the file:\n"
		}
		for _, d := range all.Differences {
			text += "  " + cli.Lines(d.Words) + "\n"
		}
		_, err = fmt.Fprint(o.ui.messages(), text)
	}
	return badNewsIf(o.spec.CheckOnly && len(all.Differences) > 0, err)
}

// applyDocument is the result of apply, also with --check and --dry-run.
type applyDocument struct {
	Changed     bool                 `json:"changed"`
	Cluster     string               `json:"cluster"`
	Diff        string               `json:"diff"`
	Differences []desired.Difference `json:"differences"`    // before the command
	Plan        *planJSON            `json:"plan,omitempty"` // with --dry-run: all plans as one, as other commands print it
	Plans       []appliedPlanJSON    `json:"plans"`
	Schema      schemaVersion        `json:"schema"`
	Warnings    problem.Problems     `json:"warnings"`
}

type appliedPlanJSON struct {
	What    string `json:"what"`
	Command string `json:"command"`
	Done    bool   `json:"done"`
	planJSON
}

func (o *applyOptions) applyJSON(all *cluster.Application) applyDocument {
	doc := applyDocument{
		Cluster: o.spec.File.Cluster, Diff: all.Diff, Differences: append([]desired.Difference{}, all.Differences...),
		Plans: []appliedPlanJSON{}, Warnings: o.warningsOf(all).WithCommands(o.ui.complete),
	}
	for _, p := range all.Plans {
		doc.Changed = doc.Changed || hasChanged(p.Task)
		doc.Plans = append(doc.Plans, appliedPlanJSON{p.What, string(p.Kind), hasChanged(p.Task), *o.ui.planJSON(p.Plan)})
	}
	if o.runner.dryRun && !o.spec.CheckOnly {
		doc.Plan = o.ui.planJSON(o.joinedPlan(all))
	}
	return doc
}

// joinedPlan returns all plans as one, for printing. The ids of the steps begin with the number of their plan.
func (o *applyOptions) joinedPlan(all *cluster.Application) *node.Plan {
	joined := &node.Plan{Diff: all.Diff, Notes: o.warningsOf(all)}
	for i, p := range all.Plans {
		for _, s := range p.Plan.Steps {
			s.ID = fmt.Sprintf("%d.%s", i+1, s.ID)
			joined.Steps = append(joined.Steps, s)
		}
		q := p.Plan.Quorum
		if i == 0 {
			joined.Quorum = q
		}
		joined.Quorum.Lowest = quorumcheck.Lower(joined.Quorum.Lowest, q.Lowest)
		joined.Quorum.After = q.After
		joined.Changes = append(joined.Changes, p.Plan.Changes...)
	}
	return joined
}

type exportOptions struct {
	ui            *console
	conns         *connections
	runner        *taskRunner
	file, release string
}

func exportCmd(sh *shared) *cobra.Command {
	o := &exportOptions{ui: sh.ui, conns: sh.conns, runner: sh.runner}
	c := &cobra.Command{
		Use:   "export",
		Short: "Export the cluster configuration for use with apply",
		Long: `Print the cluster's nodes, links, settings and quorum device as a YAML file for
clusterctl apply. Applying this file to the same cluster makes no changes.

Default values and secret keys are omitted. A warning is printed for anything
that cannot be exported, and for each heuristics command, because such commands
may contain passwords.

With --file, a local corosync.conf is converted instead, and no cluster is
required. The corosync version is detected in the same way as for conf show.`,
		Example: `  # save the configuration, for example to keep it in git
  clusterctl -H n1 export >prod.yaml
  # convert a local corosync.conf
  clusterctl export --file /etc/corosync/corosync.conf`,
		SuggestFor: []string{"dump"},
		Args:       args(cobra.NoArgs),
		RunE:       o.run,
	}
	fileFlag(c, &o.file)
	releaseFlag(c, &o.release)
	return c
}

func (o *exportOptions) run(c *cobra.Command, _ []string) error {
	if c.Flags().Changed("file") {
		return o.exportConf(c.Context())
	}
	if o.release != "" {
		return usage(c, errors.New("--for requires --file; on a cluster, the corosync version is detected automatically"))
	}

	v, err := o.runner.readCluster(c.Context())
	if err != nil {
		return err
	}
	plain, err := o.conns.connector(c.Context())
	if err != nil {
		return err
	}
	return o.printClusterFile(cluster.Export(v, plain))
}

func (o *exportOptions) exportConf(ctx context.Context) error {
	r, err := parseRelease(o.release)
	if err != nil {
		return err
	}
	conf, err := readConf(ctx, o.ui.In, o.file)
	if err != nil {
		return err
	}
	if len(conf.errs) > 0 || conf.Root().Section("totem") == nil {
		return problem.Refusal(problem.CodeConfErrors, "", howto.Step("To list the errors, run", howto.Tool("conf", "check", "--file", o.file)),
			"cannot export %s: not a valid corosync configuration", conf.displayName())
	}
	if o.release == "" {
		r = conf.GuessRelease()
	}
	warnOfGuess(o.ui, o.release, conf, conf.GuessRelease())
	if r != corosyncconf.V31 && !o.ui.json() {
		fmt.Fprintf(o.ui.Out, "# for corosync %s\n", r)
	}
	return o.printClusterFile(desired.Export(desired.Source{Conf: conf.File, Target: corosyncconf.Target{Release: r}}))
}

func (o *exportOptions) printClusterFile(f *desired.File, warnings problem.Problems) error {
	o.ui.printProblems(warnings)
	if o.ui.json() {
		return o.ui.printJSON(json.RawMessage(f.JSON()))
	}
	text, err := f.YAML()
	if err != nil {
		return err
	}
	return o.ui.printText(string(text))
}
