package connect

import (
	"cmp"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// chooseConf returns the configuration that counts for the nodes that were found,
// or nil.
func (r *nodeReader) chooseConf() *corosyncconf.File {
	facts := withoutParkedFiles(r.foundFacts())
	view.MarkEquivalentFiles(facts)
	conf := node.ChooseReference(facts)
	runs := slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.Runtime != nil })
	if r.Examine && (conf == nil || !runs) {
		return chooseConfWhenStopped(facts)
	}
	return conf
}

// chooseConfWhenStopped chooses the configuration that speaks for a cluster in which corosync runs
// nowhere. It considers the cluster to which most nodes belong. There it takes the file
// that corosync would accept, unless a newer one exists that corosync refuses. So a node
// that was off for long does not speak for nodes that only have a mistake in their file.
func chooseConfWhenStopped(facts []*node.Facts) *corosyncconf.File {
	facts = ofOneCluster(facts)
	best, broken := node.ChooseReference(facts), newestRefused(facts)
	switch {
	case broken != nil && (best == nil || broken.ConfigVersion() > best.ConfigVersion()):
		return broken
	case best == nil:
		return newestKept(facts)
	}
	return best
}

// ofOneCluster returns the nodes that have a file of the same cluster, or none. It is the
// cluster to which most nodes belong, or the first one if several have as many.
func ofOneCluster(facts []*node.Facts) []*node.Facts {
	name := func(f *node.Facts) string {
		if f.Conf.File == nil || f.Conf.IsDefault() {
			return ""
		}
		return f.Conf.File.Config().Totem.ClusterName
	}
	nodes, most := map[string]int{}, ""
	for _, f := range facts {
		if n := name(f); n != "" {
			nodes[n]++
		}
	}
	for _, f := range facts {
		if n := name(f); nodes[n] > nodes[most] {
			most = n
		}
	}
	var of []*node.Facts
	for _, f := range facts {
		if n := name(f); n == most || n == "" {
			of = append(of, f)
		}
	}
	return of
}

// newestRefused chooses among the files that list nodes and that the parser refuses. It
// takes the newest one, and of several equally new ones the one that most nodes have.
func newestRefused(facts []*node.Facts) *corosyncconf.File {
	var best *corosyncconf.File
	most := 0
	for _, f := range facts {
		if f.Conf.File == nil || f.Conf.Err == nil || len(f.Conf.File.Config().Nodes) == 0 {
			continue
		}
		same := 0
		for _, o := range facts {
			if o.Conf.Hash == f.Conf.Hash {
				same++
			}
		}
		newer := 1
		if best != nil {
			newer = cmp.Compare(f.Conf.File.ConfigVersion(), best.ConfigVersion())
		}
		if newer > 0 || newer == 0 && same > most {
			best, most = f.Conf.File, same
		}
	}
	return best
}

// newestKept is the newest earlier corosync.conf that a node keeps; nil if no node keeps
// any. A machine that has neither the file nor its key has left the cluster.
func newestKept(facts []*node.Facts) *corosyncconf.File {
	for _, f := range facts {
		if f.Symptoms == nil {
			continue
		}
		for _, text := range f.Symptoms.Kept {
			if c := node.ParseConf(node.Section{Out: text}); c.Err == nil && !c.IsDefault() && !hasLeft(f, c.File) {
				return c.File
			}
		}
	}
	return nil
}

func hasLeft(f *node.Facts, kept *corosyncconf.File) bool {
	alone := view.View{Nodes: []view.Node{{Name: f.Node, Facts: f}}}
	return (!f.Conf.Exists || f.Conf.IsDefault()) && f.Knows(node.PartKey) && !f.Key.Exists && alone.NeedsKeyFile(kept)
}
