package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// nodeFileJSON is the corosync.conf of one node.
type nodeFileJSON struct {
	Node      string `json:"node"`
	Reachable bool   `json:"reachable"`
	Error     string `json:"error"`                  // why its file is not known or cannot be used
	Same      bool   `json:"same"`                   // the file equals the cluster's, byte for byte
	SHA256    string `json:"sha256"`                 // empty: it is not known
	Version   uint64 `json:"config_version"`         // of the file
	Running   uint64 `json:"config_version_running"` // 0: corosync does not run there, or without one
}

func newNodeFileJSON(c status.NodeConf) nodeFileJSON {
	f := nodeFileJSON{Node: c.Node, Reachable: c.Reached, Same: c.Same, SHA256: c.Hash, Error: whyUnknown(c)}
	if c.File != nil {
		f.Version = c.File.ConfigVersion()
	}
	if c.Runs != nil {
		f.Running = c.Runs.ConfigVersion()
	}
	return f
}

func nodeFilesJSON(confs []status.NodeConf) []nodeFileJSON {
	out := make([]nodeFileJSON, 0, len(confs))
	for _, c := range confs {
		out = append(out, newNodeFileJSON(c))
	}
	return out
}

// whyUnknown says what keeps a node's file from being known, or used.
func whyUnknown(c status.NodeConf) string {
	switch {
	case !c.Reached:
		return problem.OfNode(c.Node, c.Err).Message
	case c.File == nil:
		return node.ConfPath + " does not exist"
	case c.Err != nil:
		return c.Err.Error()
	}
	return ""
}

// warnOfNodes warns of nodes whose file is not known, and of nodes whose file differs from
// the cluster's.
func warnOfNodes(ui *console, confs []status.NodeConf) {
	var ps problem.Findings
	var others []string
	for _, c := range confs {
		switch {
		case !c.Reached:
			ps.Report(problem.Warning, problem.OfNode(c.Node, c.Err))
		case c.File == nil:
			remedy := howto.Step("Copy the cluster's configuration to the node", howto.Tool("conf", "sync"))
			ps.Warn(problem.CodeConfigInvalid, c.Node, remedy, "%s", whyUnknown(c))
		case !c.Same:
			others = append(others, c.Node)
		}
	}
	if others != nil {
		ps.Warn(problem.CodeConfigDrift, "", howto.Step("To see the differences, run", howto.Tool("conf", "diff")),
			"corosync.conf on %s differs from the cluster's configuration", strings.Join(others, ", "))
	}
	ui.printProblems(ps.Problems)
}

// confShowCluster shows the cluster's file, and which nodes have another one.
func (o *confReadOptions) confShowCluster(ctx context.Context) error {
	v, err := o.runner.readCluster(ctx)
	if err != nil {
		return err
	}
	r, err := releaseOf(v, o.release)
	if err != nil {
		return err
	}
	conf, confs := v.Conf.ConfigIn(r), status.Confs(v)
	if o.ui.json() {
		return o.ui.printJSON(confShowDocument{newConfJSON(node.ConfPath, conf, r), nodeFilesJSON(confs)})
	}
	if err := printConf(o.ui, conf, r); err != nil {
		return err
	}
	fmt.Fprintln(o.ui.Out)
	printHeading(o.ui.Out, "Files")
	t := cli.NewTable("NODE", "VERSION", "RUNS", "FILE")
	for _, c := range confs {
		f := newNodeFileJSON(c)
		version := func(n uint64, known bool) cli.Cell {
			if !known {
				return cli.Text("-")
			}
			return cli.Text(strconv.FormatUint(n, 10))
		}
		state := cli.Styled(cli.OK, "the cluster's")
		switch {
		case !c.Reached:
			state = cli.Styled(cli.Dim, "not known")
		case c.File == nil:
			state = cli.Styled(cli.Bad, "missing")
		case !c.Same:
			state = cli.Styled(cli.Bad, "another one")
		}
		t.Row(cli.Text(c.Node), version(f.Version, c.File != nil), version(f.Running, c.Runs != nil), state)
	}
	if err := t.RenderFolded(o.ui.Streams, cli.Fold{Name: "NODE"}); err != nil {
		return err
	}
	warnOfNodes(o.ui, confs)
	return nil
}

// releaseOf returns the release that --for names. Without --for it is the oldest one that the
// nodes have.
func releaseOf(v *view.View, text string) (corosyncconf.Release, error) {
	if text == "" {
		return v.Release(), nil
	}
	return parseRelease(text)
}

// keyOnNode is what conf get prints about one node.
type keyOnNode struct {
	nodeFileJSON
	Settings  []settingJSON     `json:"settings"`  // in the node's file
	Runs      []runningJSON     `json:"runs"`      // in the running corosync
	Effective map[string]string `json:"effective"` // what corosync uses for totem keys, by path
}

type runningJSON struct {
	Path  string `json:"path"`
	Value string `json:"value"`
}

// confGetCluster prints what is set in the cluster's file. It warns of nodes that have another
// value in their file, or run with another one.
func (o *confReadOptions) confGetCluster(ctx context.Context, path *corosyncconf.KeyPath) error {
	v, err := o.runner.readCluster(ctx)
	if err != nil {
		return err
	}
	r, err := releaseOf(v, o.release)
	if err != nil {
		return err
	}
	const name = "the cluster's corosync.conf"
	values, err := status.Values(v, path)
	if err != nil {
		return problem.Refusal(problem.CodeConfEdit, "", howto.None, "%s: %v", name, err)
	}
	var confs []status.NodeConf
	var files []keyOnNode
	var effective []string
	for _, n := range values.Nodes {
		k := keyOnNode{nodeFileJSON: newNodeFileJSON(n.Conf), Settings: settingsJSON(n.InFile), Runs: []runningJSON{}, Effective: n.Effective}
		for _, s := range n.Running {
			k.Runs = append(k.Runs, runningJSON{s.Path.String(), shownValue(s.Path, s.Value)})
		}
		confs, files = append(confs, n.Conf), append(files, k)
		effective = slices.AppendSeq(effective, maps.Values(n.Effective))
	}
	if !o.ui.json() {
		warnOfNodes(o.ui, confs)
		o.ui.printProblems(values.Differences)
	}
	if path != nil && len(values.Settings) == 0 {
		if len(slices.Compact(effective)) == 1 { // all nodes agree
			return problem.Refusal(problem.CodeNotSet, "", howto.Step(fmt.Sprintf("The value currently in effect is %s", effective[0])),
				"%s is not set in %s", path, name)
		}
		return notSet(name, *path, r)
	}
	if o.ui.json() {
		return o.ui.printJSON(confGetDocument{Settings: settingsJSON(values.Settings), Files: files})
	}
	return printSettings(o.ui, path, values.Settings)
}

// fileDiffJSON says how one node's file differs from the cluster's, and how the running
// corosync differs from that file.
type fileDiffJSON struct {
	nodeFileJSON
	Changes []changeJSON `json:"changes"` // from the cluster's file to the node's
	Pending []changeJSON `json:"pending"` // from the running corosync to the node's file
}

// confDiffCluster compares the nodes' files, and each file with the running corosync.
func (o *confReadOptions) confDiffCluster(ctx context.Context) error {
	v, err := o.runner.readCluster(ctx)
	if err != nil {
		return err
	}
	diff := status.CompareConfs(v)
	if o.ui.json() {
		err = o.ui.printJSON(newConfDiffDocument(status.Confs(v), diff))
	} else {
		err = printFileDiffs(o.ui, status.Confs(v), diff)
	}
	return badNewsIf(!diff.Equal, err)
}

func newConfDiffDocument(confs []status.NodeConf, diff *status.ConfDiff) confDiffDocument {
	doc := confDiffDocument{Equal: diff.Equal}
	var all []corosyncconf.Change
	byNode := map[string][]corosyncconf.Change{}
	for _, d := range diff.Files {
		all = append(all, d.Changes...)
		doc.Diff += d.Diff
		for _, name := range d.Nodes {
			byNode[name] = d.Changes
		}
	}
	doc.Changes, doc.Effect = changesJSON(all), corosyncconf.EffectOf(all).String()
	for _, c := range confs {
		doc.Files = append(doc.Files, fileDiffJSON{newNodeFileJSON(c), changesJSON(byNode[c.Node]), changesJSON(c.Pending)})
	}
	return doc
}

func printFileDiffs(ui *console, confs []status.NodeConf, diff *status.ConfDiff) error {
	var unknown problem.Findings
	for _, c := range confs {
		if why := whyUnknown(c); why != "" && (!c.Reached || c.File == nil) {
			unknown.Report(problem.Warning, problem.Problem{Node: c.Node, Message: why})
		}
	}
	ui.printProblems(unknown.Problems)
	parts := 0
	part := func(format string, args ...any) {
		if parts++; parts > 1 {
			fmt.Fprintln(ui.Out)
		}
		printHeading(ui.Out, fmt.Sprintf(format, args...))
	}
	for _, d := range diff.Files {
		part("corosync.conf on %s differs from the cluster's configuration", ui.nodeList(d.Nodes, ", "))
		if err := ui.printDiff(ui.Out, d.Diff, d.Changes); err != nil {
			return err
		}
	}
	for _, d := range diff.Pending {
		part("The running configuration on %s differs from corosync.conf", ui.nodeList(d.Nodes, ", "))
		if err := ui.printChanges(ui.Out, d.Changes); err != nil {
			return err
		}
	}
	return nil
}

// confCheckCluster checks the file of every node as corosync there would see it.
func (o *confCheckOptions) confCheckCluster(ctx context.Context) error {
	v, err := o.runner.readCluster(ctx)
	if err != nil {
		return err
	}
	var given *corosyncconf.Release
	if o.release != "" {
		r, err := parseRelease(o.release)
		if err != nil {
			return err
		}
		given = &r
	}
	check, confs := status.CheckConfs(v, given), status.Confs(v)
	var findings []shownFinding
	for _, f := range check.Findings {
		place := node.ConfPath
		if len(f.Nodes) < check.Checked {
			place = strings.Join(f.Nodes, ",") + ":" + place
		}
		findings = append(findings, shownFinding{f.Finding, place, howto.Say(f.Remedy), f.Nodes})
	}
	missing := slices.ContainsFunc(confs, func(c status.NodeConf) bool { return c.Reached && c.File == nil })
	if o.ui.json() {
		err = o.ui.printJSON(confCheckDocument{Findings: findingsJSON(node.ConfPath, findings), Files: nodeFilesJSON(confs)})
	} else {
		printFindings(o.ui, findings)
		warnOfNodes(o.ui, confs)
		err = printSummary(o.ui, fmt.Sprintf("%s on %s (corosync %s)",
			node.ConfPath, problem.CountOf(check.Checked, "node"), strings.Join(check.Releases, ", ")), findings)
	}
	_, bad := countFindings(findings)
	return badNewsIf(bad > 0 || missing, err)
}

// errOnlyFile returns the error for a flag that is for plain files only.
func errOnlyFile(flag string) error {
	return fmt.Errorf("%s can only be used together with --file PATH", flag)
}

// changeConf carries out a change of corosync.conf on the running cluster.
func (o *confEditOptions) changeConf(ctx context.Context, s planner.ConfSpec) error {
	return o.runner.runConfChange(ctx, withRequest((*cluster.Client).ChangeConf, s), describeNewConf, func(t *cluster.Task) string {
		if t.Plan.StopsAll() {
			return fmt.Sprintf("Stop corosync on all nodes of cluster %s, %s, and then start corosync again?", t.Plan.Cluster, s.What)
		}
		return ""
	})
}

// runConfChange makes a call that changes corosync.conf. If the call changes anything, the last line is its summary.
func (runner *taskRunner) runConfChange(
	ctx context.Context, call clientCall[*cluster.Task], summary func(*node.Plan) string, question func(*cluster.Task) string,
) error {
	t, err := callCluster(ctx, runner, call, runner.prompt.asking(question))
	if hasChanged(t) {
		runner.ui.printProblems(runner.conns.addressBook(nil).NoteNewName(t.Plan))
	}
	if err != nil || runner.dryRun {
		return err
	}
	version := t.View.Conf.ConfigVersion()
	if t.Done {
		version = t.Plan.Version()
	}
	if runner.ui.json() {
		return runner.ui.printJSON(confChangeDocument{Cluster: t.Plan.Cluster, Changed: t.Done, ConfigVersion: version})
	}
	if !t.Done {
		return runner.ui.printf("nothing to change: cluster %s already has this configuration (config_version %d)\n",
			t.Plan.Cluster, version)
	}
	return runner.ui.println(summary(t.Plan))
}

// describeNewConf says what the cluster runs after a plan, which may have renamed it.
func describeNewConf(p *node.Plan) string {
	return fmt.Sprintf("cluster %s is now running config_version %d", cmp.Or(p.NewName(), p.Cluster), p.Version())
}
