package status

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/secret"
)

// ConfValues is what the nodes of a cluster have at one path of corosync.conf.
type ConfValues struct {
	Settings    []corosyncconf.Setting // in the cluster's file
	Nodes       []NodeValues           // in the order of the View
	Differences problem.Problems       // warnings about nodes that have or run another value
}

// NodeValues is what one node has at a path.
type NodeValues struct {
	Conf      NodeConf
	InFile    []corosyncconf.Setting
	Running   []corosyncconf.Setting
	Effective map[string]string // what corosync uses for keys of totem, by path
}

// Values returns what the nodes have at a path. If path is nil, it returns all settings and no differences.
func Values(v *view.View, path *corosyncconf.KeyPath) (*ConfValues, error) {
	settings, err := SettingsAt(v.Conf, path)
	if err != nil {
		return nil, err
	}
	all := &ConfValues{Settings: settings}
	var differences problem.Findings
	for _, c := range Confs(v) {
		n := NodeValues{Conf: c, Effective: map[string]string{}}
		has, runs := settings, settings // what is not known counts as the cluster's
		if c.File != nil {
			n.InFile, _ = SettingsAt(c.File, path) // a node that is not in this file has no settings
			has = n.InFile
		}
		if c.Runs != nil {
			n.Running, _ = SettingsAt(c.Runs, path)
			runs = n.Running
		}
		asked := slices.Clone(n.Running)
		if path != nil && path.Name() != "" {
			asked = append(asked, corosyncconf.Setting{Path: *path})
		}
		for _, s := range asked {
			if value := c.Effective(s.Path); value != "" {
				n.Effective[s.Path.String()] = value
			}
		}
		all.Nodes = append(all.Nodes, n)
		if path == nil {
			continue
		}
		if !slices.Equal(valuesOf(has), valuesOf(settings)) {
			differences.Warn(problem.CodeConfigDrift, c.Node, howto.None, "corosync.conf on this node has %s", valuesText(has))
		}
		if !slices.Equal(valuesOf(runs), valuesOf(has)) && !hasOtherFormAtRuntime(*path) {
			differences.Warn(problem.CodeConfigPending, c.Node, howto.None, "corosync is running with %s", valuesText(runs))
		}
	}
	all.Differences = differences.Problems
	return all, nil
}

// SettingsAt returns what is set at the path. Without a path it returns everything that is set.
func SettingsAt(f *corosyncconf.File, path *corosyncconf.KeyPath) ([]corosyncconf.Setting, error) {
	if path == nil {
		return f.Settings(), nil
	}
	return f.Get(*path)
}

// hasOtherFormAtRuntime reports whether corosync's database has a key in another form than the file.
func hasOtherFormAtRuntime(path corosyncconf.KeyPath) bool {
	top, _, _ := strings.Cut(path.String(), ".")
	return top == "uidgid" || top == "resources" || strings.HasSuffix(path.String(), "bindnetaddr")
}

// valuesOf returns the paths and values of settings, sorted.
func valuesOf(found []corosyncconf.Setting) []string {
	var all []string
	for _, s := range found {
		all = append(all, s.Path.String()+" "+s.Value)
	}
	slices.Sort(all)
	return all
}

// valuesText returns settings as they may be printed.
func valuesText(found []corosyncconf.Setting) string {
	if len(found) == 0 {
		return "no value set"
	}
	printed := slices.Clone(found)
	for i, s := range printed {
		printed[i].Value = corosyncconf.HideSecrets(secret.InValue(s.Path.Name(), s.Value))
		if s.Path.IsSecret() && s.Value != "" {
			printed[i].Value = corosyncconf.Hidden
		}
	}
	return strings.Join(valuesOf(printed), ", ")
}

// ConfDiff says how the nodes' files differ from the cluster's, and how each running corosync
// differs from its file.
type ConfDiff struct {
	Equal   bool         // all nodes have the cluster's file and run it; what is not known counts as different
	Files   []Difference // from the cluster's file to each other file
	Pending []Difference // from a running corosync to its file; without Diff
}

// Difference is one difference between two configurations, with the nodes that have it.
type Difference struct {
	Nodes   []string
	Diff    string // unified
	Changes []corosyncconf.Change
}

// CompareConfs compares the files of the nodes, and each file with the running corosync.
func CompareConfs(v *view.View) *ConfDiff {
	confs := Confs(v)
	reference := node.ConfPath
	if i := slices.IndexFunc(confs, func(c NodeConf) bool { return c.Same }); i >= 0 {
		reference = confs[i].Node + ":" + node.ConfPath
	}
	d := &ConfDiff{Equal: true}
	var hashes []string // of d.Files
	for _, c := range confs {
		d.Equal = d.Equal && c.Same && len(c.Pending) == 0 && c.facts.NoAnswer() == nil
		if c.File != nil && !c.Same {
			i := slices.Index(hashes, c.Hash)
			if i < 0 {
				i, hashes = len(hashes), append(hashes, c.Hash)
				d.Files = append(d.Files, Difference{
					Diff:    corosyncconf.UnifiedDiff(reference, c.Node+":"+node.ConfPath, v.Conf.Bytes(), c.File.Bytes()),
					Changes: corosyncconf.Compare(v.Conf, c.File, v.Release()),
				})
			}
			d.Files[i].Nodes = append(d.Files[i].Nodes, c.Node)
		}
		if len(c.Pending) > 0 {
			i := slices.IndexFunc(d.Pending, func(p Difference) bool { return slices.Equal(p.Changes, c.Pending) })
			if i < 0 {
				i = len(d.Pending)
				d.Pending = append(d.Pending, Difference{Changes: c.Pending})
			}
			d.Pending[i].Nodes = append(d.Pending[i].Nodes, c.Node)
		}
	}
	return d
}

// ConfCheck is what is wrong with the corosync.conf of the nodes.
type ConfCheck struct {
	Findings []NodeFinding
	Checked  int      // the number of nodes that have a file
	Releases []string // of corosync, for which the files were checked
}

// NodeFinding is a finding that some nodes have in the same file.
type NodeFinding struct {
	corosyncconf.Finding
	Nodes []string
	hash  string // of the file
}

// CheckConfs checks the file of every node as corosync there would see it. If release is not nil,
// it replaces the releases of the nodes.
func CheckConfs(v *view.View, release *corosyncconf.Release) *ConfCheck {
	check := &ConfCheck{}
	for _, c := range Confs(v) {
		if c.File == nil {
			continue
		}
		r := c.Release
		if release != nil {
			r = *release
		}
		check.Releases = lists.AppendNew(check.Releases, r.String())
		check.Checked++
		findings := c.Check(r)
		for _, f := range findings {
			i := slices.IndexFunc(check.Findings, func(n NodeFinding) bool { return n.Finding == f && n.hash == c.Hash })
			if i < 0 {
				i = len(check.Findings)
				check.Findings = append(check.Findings, NodeFinding{Finding: f, hash: c.Hash})
			}
			check.Findings[i].Nodes = append(check.Findings[i].Nodes, c.Node)
		}
		if c.Err != nil && len(findings) == 0 { // the part that cannot be read
			f := corosyncconf.Finding{
				Code: corosyncconf.CodeSyntax, Severity: corosyncconf.Bad, Message: c.Err.Error(), RefusedBy: corosyncconf.ByParser,
			}
			check.Findings = append(check.Findings, NodeFinding{Finding: f, Nodes: []string{c.Node}, hash: c.Hash})
		}
	}
	return check
}
