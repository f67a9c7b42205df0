package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

func (a *app) applyCmd() *cobra.Command {
	s, prepare := cluster.ApplySpec{}, false
	var o restartOptions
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
remove an unreachable node. On a terminal, you are also asked about other risks,
such as a resource that no other node can run.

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
		RunE: func(c *cobra.Command, list []string) error {
			data, err := a.readPlainFile(c.Context(), list[0], "cluster file")
			if err != nil {
				return err
			}
			s.File, err = unlessInterrupted(c.Context(), func() (*cluster.File, error) { return cluster.ParseFile(displayName(list[0]), data) })
			if err != nil {
				return err
			}
			s.Restart, s.KeepResources, s.NoOutage = o.restart, o.keepResources, o.noOutage
			return a.applyFile(c.Context(), s, prepare)
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&s.CheckOnly, "check", false, "compare without making changes; exit with 3 if the cluster differs from the file")
	f.BoolVar(&s.Prune, "prune", false, "remove nodes and links that are not in the file")
	a.addRestartFlags(c, &o)
	addPrepareFlag(f, &prepare)
	return c
}

// applySeeds is seeds for a cluster file. Without flags, there are none: the file's nodes are used,
// and reached as this account knows them.
func (a *app) applySeeds(ctx context.Context, f *cluster.File) (*cluster.Connector, []node.PlanNode, error) {
	known, _ := a.contacts().Clusters() // without the list, the nodes are dialled by their names
	isKnown := slices.Contains(known, f.Cluster())
	if a.host == "" && a.cluster == "" && !f.HasNodes() && isKnown {
		a.cluster = f.Cluster()
	}
	isChosen := a.host != "" || a.cluster != "" && (isKnown || a.cluster != f.Cluster())
	if isChosen || !f.HasNodes() {
		return a.seeds(ctx)
	}
	var sshConfigs []string
	if isKnown {
		a.cluster, sshConfigs = f.Cluster(), []string{a.contacts().Path(f.Cluster())} // remedies name it with -c
		a.useSavedSudo(f.Cluster())
	}
	conn, err := a.connector(ctx, sshConfigs...)
	return conn, nil, err
}

func (a *app) applyFile(ctx context.Context, s cluster.ApplySpec, prepare bool) error {
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, seeds, err := a.applySeeds(ctx, s.File)
	if err != nil {
		return err
	}
	return a.applyOver(ctx, conn, seeds, s, prepare)
}

// applyOver shows the plans, asks, carries them out, and prints the result.
func (a *app) applyOver(ctx context.Context, conn *cluster.Connector, seeds []node.PlanNode, s cluster.ApplySpec, prepare bool) error {
	p := a.progress()
	var shown problem.Problems
	warn := func(ps problem.Problems) {
		var unseen problem.Problems
		for _, w := range ps.WithCommands(a.complete) {
			if !slices.ContainsFunc(shown, func(s problem.Problem) bool { return s.Node == w.Node && s.Message == w.Message }) {
				shown, unseen = append(shown, w), append(unseen, w)
			}
		}
		for _, w := range a.withoutRepeats(unseen) {
			p.WarnWithRemedy("warning: "+withNode(w.Node, w.Message), w.HowTo())
		}
	}
	client := a.client(conn, p, nil)
	client.PrepareFirst = prepare
	client.Reached = func(name, address string) {
		a.noteAddress(name, address)
		if a.host == "" && a.cluster == "" && s.File.HasNodes() { // remedies name the first member that answers
			a.host = a.hostFor(name)
		}
	}
	client.Approve = func(_ context.Context, t *cluster.Task) (bool, error) {
		t.Plan.Command = a.commandLine()
		warn(t.Plan.Notes)
		return true, nil
	}
	s.Review = func(ctx context.Context, all *cluster.Application) (bool, error) {
		if !a.dryRun && !a.quiet && !a.json() {
			a.printApplication(a.streams.Err, all)
		}
		if !a.dryRun {
			warn(warningsOf(all))
		}
		return !a.dryRun, a.askToApply(ctx, conn, all)
	}
	result, err := client.Apply(ctx, seeds, s)
	if err == nil && !a.json() {
		warn(warningsOf(result))
	}
	p.Close()
	a.rememberApplied(conn, result)
	if err != nil {
		return err
	}
	return a.printApplied(s, result)
}

// askToApply asks once, if one of the plans would ask.
func (a *app) askToApply(ctx context.Context, conn *cluster.Connector, all *cluster.Application) error {
	var questions, asking []string
	for _, p := range all.Plans {
		if q := ownSettingsQuestion(p.Plan); q != "" && a.canAsk("apply") == nil { // scripts are not asked
			questions = append(questions, q)
		}
		switch {
		case p.Command == "create":
			if err := a.checkNewName(ctx, conn, p.Plan.Cluster, p.Task); err != nil {
				return err
			}
		case p.Offline:
			questions = append(questions, delnodeQuestion(cluster.DeleteSpec{Nodes: p.Leaving, Offline: true}, p.Task))
			asking = append(asking, "removing "+problem.AndList(p.Leaving)+" without stopping "+pronounFor(len(p.Leaving)))
		case p.Plan.StopsAll():
			questions = append(questions,
				fmt.Sprintf("Temporarily stop corosync on all nodes of %s in order to %s?", theCluster(p.Plan.Cluster), p.What))
			asking = append(asking, "stopping the whole cluster to "+p.What)
		case strandedQuestion(p.Plan) != "" && a.canAsk("apply") == nil: // scripts are not asked
			questions = append(questions, strandedQuestion(p.Plan))
		}
	}
	if len(questions) == 0 {
		return nil
	}
	if a.canAsk("apply") != nil { // with -o json or --quiet, nothing else says what --yes would allow
		var ps problem.Problems
		remedy := howto.Join(howto.Step("Use --yes to confirm"),
			howto.Or("Alternatively, run apply on a terminal, and do not pipe the file to it"))
		ps.AddWith(problem.CodeNeedsYes, "", remedy,
			"apply requires confirmation before %s, but no terminal is available", problem.AndList(asking))
		return ps
	}
	return a.askToContinue(ctx, strings.Join(questions, " "))
}

// rememberApplied writes down how the nodes are reached, if some came or left.
func (a *app) rememberApplied(conn *cluster.Connector, all *cluster.Application) {
	for _, p := range all.Plans {
		switch {
		case !hasChanged(p.Task):
		case p.Command == "create":
			a.printProblems(a.addressBook(conn).NoteCreated(p.Plan.Cluster, p.Plan.Nodes))
		case p.Command == "add":
			a.rememberMembers(conn, p.View, p.Plan.Nodes, nil)
		case len(p.Leaving) > 0:
			a.rememberMembers(conn, p.View, nil, p.Leaving)
		}
	}
}

func warningsOf(all *cluster.Application) problem.Problems {
	warnings := append(problem.Problems{}, all.Warnings...)
	for _, p := range all.Plans {
		warnings = append(warnings, p.Plan.Notes...)
	}
	return warnings
}

// printApplication prints all plans, and one diff.
func (a *app) printApplication(w io.Writer, all *cluster.Application) {
	for i, p := range all.Plans {
		fmt.Fprintf(a.streams.Wrapping(w), "Plan %d of %d: %s\n", i+1, len(all.Plans), cli.Lines(p.What))
		if a.dryRun {
			a.printPhases(w, p.Plan)
		}
		for _, line := range resourceLines(p.Plan.Resources) {
			fmt.Fprintln(a.streams.Wrapping(w), "  "+line)
		}
		a.printQuorum(w, "  ", p.Plan.Quorum)
		if a.dryRun || i == len(all.Plans)-1 {
			fmt.Fprintln(w)
		}
	}
	fmt.Fprint(w, all.Diff)
}

func (a *app) printApplied(s cluster.ApplySpec, all *cluster.Application) (err error) {
	name := theCluster(s.File.Cluster())
	switch {
	case a.json():
		err = cli.JSON(a.env.Out, a.applyJSON(s, all))
	case len(all.Differences) == 0:
		err = a.printText("nothing to change: " + name + " already matches the file\n")
	case a.dryRun && !s.CheckOnly:
		a.printApplication(a.streams.Out, all)
	default:
		text := name + " now matches the file; these differences were resolved:\n"
		if s.CheckOnly {
			text = name + " differs from the file:\n"
		}
		for _, d := range all.Differences {
			text += "  " + cli.Lines(d.Words) + "\n"
		}
		_, err = fmt.Fprint(a.messages(), text)
	}
	if err == nil && s.CheckOnly && len(all.Differences) > 0 {
		return badNews{cli.ExitBad}
	}
	return err
}

// applyDocument is the result of apply, also with --check and --dry-run.
type applyDocument struct {
	Changed     bool                 `json:"changed"`
	Cluster     string               `json:"cluster"`
	Diff        string               `json:"diff"`
	Differences []cluster.Difference `json:"differences"`    // before the command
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

func (a *app) applyJSON(s cluster.ApplySpec, all *cluster.Application) applyDocument {
	doc := applyDocument{
		Cluster: s.File.Cluster(), Diff: all.Diff, Differences: append([]cluster.Difference{}, all.Differences...),
		Plans: []appliedPlanJSON{}, Warnings: warningsOf(all).WithCommands(a.complete),
	}
	for _, p := range all.Plans {
		doc.Changed = doc.Changed || hasChanged(p.Task)
		doc.Plans = append(doc.Plans, appliedPlanJSON{p.What, p.Command, hasChanged(p.Task), *a.planJSON(p.Plan)})
	}
	if a.dryRun && !s.CheckOnly {
		doc.Plan = a.planJSON(joinedPlan(all))
	}
	return doc
}

// joinedPlan returns all plans as one, for printing. The ids of the steps begin with the number of their plan.
func joinedPlan(all *cluster.Application) *node.Plan {
	joined := &node.Plan{Diff: all.Diff, Notes: warningsOf(all)}
	for i, p := range all.Plans {
		for _, s := range p.Plan.Steps {
			s.ID = fmt.Sprintf("%d.%s", i+1, s.ID)
			joined.Steps = append(joined.Steps, s)
		}
		q, lowest := p.Plan.Quorum, joined.Quorum.Lowest
		if i == 0 {
			joined.Quorum = q
		} else if q.Lowest.Votes-q.Lowest.Quorum < lowest.Votes-lowest.Quorum {
			joined.Quorum.Lowest = q.Lowest
		}
		joined.Quorum.After = q.After
		joined.Changes = append(joined.Changes, p.Plan.Changes...)
	}
	return joined
}
