package desired

import (
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// Drift returns what keeps a cluster from being as its file says, although no step can change it:
// an operation that is open, a node whose corosync.conf means something else than the cluster's, and
// settings of the file that corosync has not loaded. Each problem has its remedy.
func (f *File) Drift(v *view.View) problem.Problems {
	var ps problem.Problems
	for _, facts := range v.ReachedFacts() {
		advice.CheckIdle(&ps, facts, facts.Node)
	}
	if len(ps) > 0 { // the operation may be between two files
		return ps
	}
	files := advice.NewFileChecker(v)
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		hasOtherComments := files.Verdict(n.Facts) == view.FileDiffers &&
			len(corosyncconf.Compare(v.Conf, n.Facts.Conf.File, corosyncconf.V31)) == 0
		if !hasOtherComments {
			files.CheckLoaded(&ps, &n)
		}
	}
	isListed := func(c corosyncconf.Change) bool {
		return slices.ContainsFunc(f.Conf, func(s Setting) bool { return s.Path.String() == c.Path && !s.differsFrom(v.Conf) })
	}
	for _, u := range view.FindUnloaded(v, view.SyncedMembers(v), v.Conf) {
		if slices.ContainsFunc(u.Changes, isListed) {
			ps = append(ps, advice.AsProblem(u, v, ""))
		}
	}
	return ps
}

// AsDifferences returns the problems of Drift as differences.
func AsDifferences(drift problem.Problems) []Difference {
	var all []Difference
	for _, p := range drift {
		d := Difference{Path: "conf", Words: p.Message}
		if p.Node != "" {
			d = Difference{Path: "nodes." + p.Node, Words: p.Node + ": " + p.Message}
		}
		all = append(all, d)
	}
	return all
}

// Uncertainties warns of the nodes that may not run what the cluster's corosync.conf says.
func Uncertainties(v *view.View) problem.Problems {
	var ps problem.Problems
	var stopped []string
	files := advice.NewFileChecker(v)
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil:
		case n.Facts == nil:
			ps = append(ps, problem.OfNode(n.Name, n.Err))
		case v.IsNewMachine(n):
			ps = append(ps, v.NewMachine(n))
		default:
			files.CheckLoaded(&ps, n)
			if !view.IsActive(n) {
				stopped = append(stopped, n.Name)
			}
		}
	}
	if len(stopped) > 0 {
		ps.Add(problem.CodeInactive, "", howto.Step("Start corosync", howto.Tool(append([]string{"start"}, stopped...)...)),
			"corosync is not running on %s", strings.Join(stopped, ", "))
	}
	var unloaded problem.Findings
	advice.DiagnoseUnloaded(&unloaded, v)
	ps = append(ps, unloaded.Problems...)
	for _, facts := range v.ReachedFacts() {
		advice.CheckIdle(&ps, facts, facts.Node)
	}
	for i := range ps {
		ps[i] = ps[i].AsNote(problem.Harmless("the command has found the cluster in this state, and changes nothing"))
	}
	return ps
}
