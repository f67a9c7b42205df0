package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// hasRenamedPmxcfs reports whether pmxcfs was started under another host name than the node's name in corosync.conf.
// /etc/pve/local is then a directory without the node's guests, keys and certificate.
func hasRenamedPmxcfs(n *view.Node) bool {
	if n.Conf == nil || n.Conf.Name == "" || n.Facts == nil || n.Facts.PVE == nil {
		return false
	}
	name := n.Facts.PVE.Nodename
	return name != "" && !node.SameLabel(name, n.Conf.Name)
}

// findRenamedPmxcfs finds the nodes on which Proxmox VE has lost its guests after a change of the host name.
func (d *diagnosis) findRenamedPmxcfs() {
	if d.hasCode(problem.CodeRunning) || d.hasCode(problem.CodeUnfinished) { // the operation may be a rename
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		if !hasRenamedPmxcfs(n) {
			return
		}

		name := n.Facts.PVE.Nodename
		restore := "the host name " + n.Conf.Name + ", also in /etc/hosts, and restart pve-cluster and the other services of Proxmox VE"
		remedy := howto.Step("Restore " + restore)
		if d.v.HasOwnHostname(n) && node.SameLabel(n.Facts.Hostname, name) {
			remedy = howto.Join(
				howto.Step("Finish renaming the node. Its guests keep running", howto.Tool("rename", n.Name, name)),
				howto.OrIf("To go back instead, restore "+restore))
		}
		d.add(rankHung, problem.CodeHostname, n, remedy,
			"Proxmox VE cannot manage this node's guests, because it was started under the host name %s", name).
			addEvidence("/etc/pve/local points to nodes/" + name)
	})
}
