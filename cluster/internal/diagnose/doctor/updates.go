package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findUpdateRisks finds what a package update would break.
func (d *diagnosis) findUpdateRisks() {
	d.findRefusedByNextCorosync()
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		if s.AutoUpdater != "" {
			d.add(rankRisk, problem.CodeAutoUpdates, n, exemptCorosync[s.AutoUpdater],
				"%s may restart corosync at any time, on several nodes at once", s.AutoUpdater).asWarning()
		}
	})
}

// exemptCorosync has the remedy for each program that updates packages.
var exemptCorosync = map[string]string{
	"unattended-upgrades": `exempt the cluster's packages on each node: echo 'Unattended-Upgrade::Package-Blacklist ` +
		`{"corosync"; "libknet"; "pacemaker"; "sbd";};' >/etc/apt/apt.conf.d/51cluster`,
	"dnf-automatic": "on each node, add this to the section [base] of /etc/dnf/automatic.conf: exclude=corosync* libknet* pacemaker* sbd",
	"os-update":     "switch it off on each node: systemctl disable --now os-update.timer",
}

func (d *diagnosis) findRefusedByNextCorosync() {
	if refused, remedy := d.v.RefusedByNextCorosync(d.conf); refused != "" {
		d.add(rankRisk, problem.CodeNextCorosync, nil, remedy,
			"corosync after 3.1 refuses %s: an updated node would not join the cluster", refused).asWarning()
	}
}
