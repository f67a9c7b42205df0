package planner

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// What a rollout does for a cluster that other tools or people have written. Its first file adds a config_version and the
// node ids, and replaces files that only mean the same. A rollback keeps all that, since it changes nothing for corosync.

// describeAdoption returns what the first file changes apart from the request, to follow the title of its step.
func describeAdoption(v *view.View) string {
	var additions []string
	if v.Conf.ConfigVersion() == 0 {
		additions = append(additions, "adds a config_version")
	}
	if slices.ContainsFunc(fileOnDisk(v).Config().Nodes, func(n corosyncconf.Node) bool { return n.ID == 0 }) {
		additions = append(additions, "records the node ids in use")
	}
	if len(nodesWithOwnFile(v)) > 0 {
		additions = append(additions, "makes the files on all nodes identical")
	}
	if len(additions) == 0 {
		return ""
	}
	return ", which also " + problem.AndList(additions)
}

// fileOnDisk returns the cluster's file. If View.WithNodeIDs has added to that, it returns the file of the first node.
func fileOnDisk(v *view.View) *corosyncconf.File {
	hash, equivalent := node.Hash(v.Conf.Bytes()), v.NodesWithEquivalentFile()
	if len(equivalent) == 0 || slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Conf.Hash == hash }) {
		return v.Conf
	}
	return equivalent[0].Facts.Conf.File
}

// nodesWithOwnFile returns the nodes whose file is only equivalent to that of fileOnDisk.
func nodesWithOwnFile(v *view.View) []*view.Node {
	hash := node.Hash(fileOnDisk(v).Bytes())
	return lists.Filter(v.NodesWithEquivalentFile(), func(n *view.Node) bool { return n.Facts.Conf.Hash != hash })
}

// planDiff shows all that changes in the nodes' files, and tells the check after a rollback which file to expect.
func (r *rollout) planDiff() {
	if r.count == 0 {
		return
	}

	p, common := r.plan, fileOnDisk(r.view).Bytes()
	for _, n := range nodesWithOwnFile(r.view) {
		p.Diff += corosyncconf.UnifiedDiff(n.Name+":"+node.ConfPath, node.ConfPath, n.Facts.Conf.Bytes, common)
	}
	p.Diff += corosyncconf.UnifiedDiff(node.ConfPath, node.ConfPath+".new", common, r.conf.Bytes())
	expectCommonFile(r.view, p)
}

// expectCommonFile lets a rollback end with the cluster's file on the nodes that had an equivalent one.
func expectCommonFile(v *view.View, p *node.Plan) {
	common := &node.Facts{Conf: node.ConfFile{Bytes: v.Conf.Bytes()}}
	for _, n := range v.NodesWithEquivalentFile() {
		if baseline := p.Seen[n.Name].Baseline; baseline != nil {
			baseline.Content = common.Baseline().Content
		}
	}
}
