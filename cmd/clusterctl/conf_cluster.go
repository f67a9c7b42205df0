package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster"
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

func newNodeFileJSON(c cluster.NodeConf) nodeFileJSON {
	f := nodeFileJSON{Node: c.Node, Reachable: c.Reached, Same: c.Same, SHA256: c.Hash, Error: whyUnknown(c)}
	if c.File != nil {
		f.Version = c.File.ConfigVersion()
	}
	if c.Runs != nil {
		f.Running = c.Runs.ConfigVersion()
	}
	return f
}

func nodeFilesJSON(confs []cluster.NodeConf) []nodeFileJSON {
	out := make([]nodeFileJSON, 0, len(confs))
	for _, c := range confs {
		out = append(out, newNodeFileJSON(c))
	}
	return out
}

// whyUnknown says what keeps a node's file from being known, or used.
func whyUnknown(c cluster.NodeConf) string {
	switch {
	case !c.Reached:
		return cluster.NodeProblem(c.Node, c.Err).Message
	case c.File == nil:
		return node.ConfPath + " does not exist"
	case c.Err != nil:
		return c.Err.Error()
	}
	return ""
}

// warnOfNodes warns of nodes whose file is not known, and of nodes whose file differs from
// the cluster's.
func (a *app) warnOfNodes(confs []cluster.NodeConf) {
	var ps problem.Problems
	var others []string
	for _, c := range confs {
		switch {
		case !c.Reached:
			p := cluster.NodeProblem(c.Node, c.Err)
			p.Severity = problem.Warning
			ps = append(ps, p)
		case c.File == nil:
			ps = append(ps, problem.Problem{
				Severity: problem.Warning, Code: problem.CodeConfigInvalid, Node: c.Node, Message: whyUnknown(c),
			}.With(howto.Step("Copy the cluster's configuration to the node", proposal("conf", "sync"))))
		case !c.Same:
			others = append(others, c.Node)
		}
	}
	if others != nil {
		ps = append(ps, problem.Problem{Severity: problem.Warning, Code: problem.CodeConfigDrift,
			Message: fmt.Sprintf("corosync.conf on %s differs from the cluster's configuration", strings.Join(others,
				", "))}.With(howto.Step("To see the differences, run", proposal("conf", "diff"))))
	}
	a.printProblems(ps)
}

// confShowCluster shows the cluster's file, and which nodes have another one.
func (a *app) confShowCluster(ctx context.Context, release string) error {
	v, err := a.readCluster(ctx)
	if err != nil {
		return err
	}
	r, err := a.releaseOf(v, release)
	if err != nil {
		return err
	}
	conf, confs := v.Conf.ConfigIn(r), v.Confs()
	if a.json() {
		return cli.JSON(a.env.Out, confShowDocument{newConfJSON(node.ConfPath, conf, r), nodeFilesJSON(confs)})
	}
	if err := a.printConf(conf, r); err != nil {
		return err
	}
	fmt.Fprintln(a.env.Out)
	printHeading(a.env.Out, "Files")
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
	if err := t.RenderFolded(a.streams, cli.Fold{Name: "NODE"}); err != nil {
		return err
	}
	a.warnOfNodes(confs)
	return nil
}

// releaseOf returns the release that --for names. Without --for it is the oldest one that the
// nodes have.
func (a *app) releaseOf(v *cluster.View, text string) (corosyncconf.Release, error) {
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
func (a *app) confGetCluster(ctx context.Context, path *corosyncconf.KeyPath, release string) error {
	v, err := a.readCluster(ctx)
	if err != nil {
		return err
	}
	r, err := a.releaseOf(v, release)
	if err != nil {
		return err
	}
	const name = "the cluster's corosync.conf"
	values, err := v.ConfValues(path)
	if err != nil {
		return confProblem(problem.CodeConfEdit, howto.None, "%s: %v", name, err)
	}
	var confs []cluster.NodeConf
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
	if !a.json() {
		a.warnOfNodes(confs)
		a.printProblems(values.Differences)
	}
	if path != nil && len(values.Settings) == 0 {
		if len(slices.Compact(effective)) == 1 { // all nodes agree
			return confProblem(problem.CodeNotSet, howto.Step(fmt.Sprintf("The value currently in effect is %s", effective[0])),
				"%s is not set in %s", path, name)
		}
		return notSet(name, *path, r)
	}
	if a.json() {
		return cli.JSON(a.env.Out, confGetDocument{Settings: settingsJSON(values.Settings), Files: files})
	}
	return a.printSettings(path, values.Settings)
}

// fileDiffJSON says how one node's file differs from the cluster's, and how the running
// corosync differs from that file.
type fileDiffJSON struct {
	nodeFileJSON
	Changes []changeJSON `json:"changes"` // from the cluster's file to the node's
	Pending []changeJSON `json:"pending"` // from the running corosync to the node's file
}

// confDiffCluster compares the nodes' files, and each file with the running corosync.
func (a *app) confDiffCluster(ctx context.Context) error {
	v, err := a.readCluster(ctx)
	if err != nil {
		return err
	}
	diff := v.CompareConfs()
	if a.json() {
		err = cli.JSON(a.env.Out, newConfDiffDocument(v.Confs(), diff))
	} else {
		err = a.printFileDiffs(v.Confs(), diff)
	}
	if err == nil && !diff.Equal {
		err = badNews{cli.ExitBad}
	}
	return err
}

func newConfDiffDocument(confs []cluster.NodeConf, diff *cluster.ConfDiff) confDiffDocument {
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

func (a *app) printFileDiffs(confs []cluster.NodeConf, diff *cluster.ConfDiff) error {
	for _, c := range confs {
		if why := whyUnknown(c); why != "" && (!c.Reached || c.File == nil) {
			a.printProblems(problem.Problems{{Severity: problem.Warning, Node: c.Node, Message: why}})
		}
	}
	parts := 0
	part := func(format string, args ...any) {
		if parts++; parts > 1 {
			fmt.Fprintln(a.env.Out)
		}
		printHeading(a.env.Out, fmt.Sprintf(format, args...))
	}
	for _, d := range diff.Files {
		part("corosync.conf on %s differs from the cluster's configuration", a.nodeList(d.Nodes, ", "))
		if err := a.printDiff(a.env.Out, d.Diff, d.Changes); err != nil {
			return err
		}
	}
	for _, d := range diff.Pending {
		part("The running configuration on %s differs from corosync.conf", a.nodeList(d.Nodes, ", "))
		if err := a.printChanges(a.env.Out, d.Changes); err != nil {
			return err
		}
	}
	return nil
}

// confCheckCluster checks the file of every node as corosync there would see it.
func (a *app) confCheckCluster(ctx context.Context, release string) error {
	v, err := a.readCluster(ctx)
	if err != nil {
		return err
	}
	var given *corosyncconf.Release
	if release != "" {
		r, err := parseRelease(release)
		if err != nil {
			return err
		}
		given = &r
	}
	check, confs := v.CheckConfs(given), v.Confs()
	found := check.Findings
	findings := make([]corosyncconf.Finding, len(found))
	for i, f := range found {
		findings[i] = f.Finding
	}
	missing := slices.ContainsFunc(confs, func(c cluster.NodeConf) bool { return c.Reached && c.File == nil })
	if a.json() {
		out := findingsJSON(node.ConfPath, findings)
		for i := range out {
			out[i].Nodes = found[i].Nodes
		}
		err = cli.JSON(a.env.Out, confCheckDocument{Findings: out, Files: nodeFilesJSON(confs)})
	} else {
		a.printEachFinding(findings, func(i int) string {
			if f := found[i]; len(f.Nodes) < check.Checked {
				return strings.Join(f.Nodes, ",") + ":" + node.ConfPath
			}
			return node.ConfPath
		})
		a.warnOfNodes(confs)
		err = a.printSummary(fmt.Sprintf("%s on %s (corosync %s)",
			node.ConfPath, problem.CountOf(check.Checked, "node"), strings.Join(check.Releases, ", ")), findings)
	}
	if _, bad := countFindings(findings); err == nil && (bad > 0 || missing) {
		err = badNews{cli.ExitBad}
	}
	return err
}

// errOnlyFile returns the error for a flag that is for plain files only.
func errOnlyFile(flag string) error {
	return fmt.Errorf("%s can only be used together with --file PATH", flag)
}
