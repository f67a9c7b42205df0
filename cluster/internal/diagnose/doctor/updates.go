package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findUpdateRisks finds what a package update would break.
func (d *diagnosis) findUpdateRisks() {
	d.findRefusedByNextCorosync()
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		if s.AutoUpdater != "" {
			d.add(rankRisk, problem.CodeAutoUpdates, n, exemptCorosync[s.AutoUpdater],
				"%s may restart corosync at any time, possibly on several nodes at once", s.AutoUpdater).asWarning()
		}
	})
}

// exemptCorosync has the remedy for each program that updates packages.
var exemptCorosync = map[string]string{
	"unattended-upgrades": howto.Step("On each node, exclude the cluster packages from automatic updates",
		`echo 'Unattended-Upgrade::Package-Blacklist {"corosync"; "libknet"; "pacemaker"; "sbd";};' >/etc/apt/apt.conf.d/51cluster`),
	"dnf-automatic": howto.Step("On each node, add this line to the [base] section of /etc/dnf/automatic.conf",
		"exclude=corosync* libknet* pacemaker* sbd"),
	"os-update": howto.Step("On each node, disable automatic updates", "systemctl disable --now os-update.timer"),
}

func (d *diagnosis) findRefusedByNextCorosync() {
	if refused, remedy := d.v.RefusedByNextCorosync(d.conf); refused != "" {
		d.add(rankRisk, problem.CodeNextCorosync, nil, remedy,
			"corosync releases after 3.1 do not support %s, so an upgraded node would be unable to join the cluster", refused).asWarning()
	}
}
