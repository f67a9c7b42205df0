package pve

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// This file disables what would take effect as soon as a backup of /etc/pve is loaded: the firewall and the scheduled jobs.

// hasOtherAddresses reports whether a machine lacks an address that its predecessor had for a link or for its host name.
func hasOtherAddresses(a *backupfile.Archive, machines []*node.Facts) bool {
	for _, old := range a.Nodes {
		i := slices.IndexFunc(machines, func(f *node.Facts) bool { return node.IsHostname(f.Hostname, cmp.Or(old.Hostname, old.Name)) })
		isMissing := func(address netip.Addr) bool { return !address.IsLoopback() && !node.HasAddress(machines[i], address) }
		if i >= 0 && slices.ContainsFunc(savedAddresses(a, old), isMissing) {
			return true
		}
	}
	return false
}

func savedAddresses(a *backupfile.Archive, old backupfile.Node) (addresses []netip.Addr) {
	for _, p := range old.Links {
		addresses = append(addresses, p.Addr())
	}
	isOwnName := func(name string) bool { return node.SameLabel(name, cmp.Or(old.Hostname, old.Name)) }
	for line := range strings.Lines(string(a.Files[old.Dir()+"etc/hosts"])) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 1 && slices.ContainsFunc(words[1:], isOwnName) {
			if address, err := netip.ParseAddr(words[0]); err == nil {
				addresses = append(addresses, address)
			}
		}
	}
	return addresses
}

var firewallSwitch = regexp.MustCompile(`(?mi)^[ \t]*enable:.*$`)

// holdFirewall disables the firewall, whose rules for the old addresses could lock out the admin and the other nodes.
func holdFirewall(ps *problem.Problems, files map[string][]byte) {
	const file = "firewall/cluster.fw"
	if !pveconf.ParseFirewallFile(string(files[file])).IsEnabled() {
		return
	}
	files[file] = firewallSwitch.ReplaceAll(files[file], []byte("enable: 0"))
	ps.AddUndone(problem.CodeAfterRestore, "",
		howto.Join(
			howto.Step("Replace the old addresses in /etc/pve/firewall and /etc/pve/nodes/*/host.fw"),
			howto.Step("Then enable the firewall, before you start any guest", howto.OnAny("pvesh set /cluster/firewall/options --enable 1"))),
		"the Proxmox VE firewall will be restored disabled, because the nodes' addresses have changed")
}

// holdJobs disables the scheduled jobs. They would prune good backups, or replicate empty disks, before the data is back.
func holdJobs(ps *problem.Problems, files map[string][]byte) {
	var enable []howto.Command
	db := pmxcfs.Database{pveconf.JobsFile: string(files[pveconf.JobsFile]), pveconf.ReplicationFile: string(files[pveconf.ReplicationFile])}
	hold := func(file string, job pveconf.Entry, command ...string) {
		db.SetEntry(file, job)
		files[file] = []byte(db[file])
		enable = append(enable, howto.OnAny(ssh.Quote(command...)))
	}

	for _, job := range db.Entries(pveconf.JobsFile) {
		switch disabled := job.WithValue("enabled", "0"); {
		case !pveconf.IsTrue(cmp.Or(job.Text("enabled"), "1")):
		case job.Kind == "vzdump":
			hold(pveconf.JobsFile, disabled, "pvesh", "set", "/cluster/backup/"+job.ID, "--enabled", "1")
		default:
			hold(pveconf.JobsFile, disabled,
				"pvesh", "set", "/cluster/jobs/"+job.Kind+"/"+job.ID, "--enabled", "1", "--schedule", job.Text("schedule"))
		}
	}
	for _, job := range db.Entries(pveconf.ReplicationFile) {
		if !pveconf.IsTrue(job.Text("disable")) {
			hold(pveconf.ReplicationFile, job.WithValue("disable", "1"), "pvesr", "enable", job.ID)
		}
	}
	if len(pmxcfs.CronSettings(string(files[pveconf.CronFile]))) > 0 { // cron runs every line of it, not only backup jobs
		const held = pveconf.CronFile + ".restored"
		files[held] = files[pveconf.CronFile]
		delete(files, pveconf.CronFile)
		enable = append(enable, howto.OnAny("mv /etc/pve/"+held+" /etc/pve/"+pveconf.CronFile))
	}

	if len(enable) > 0 {
		ps.AddNote(startsNothing(), problem.CodeAfterRestore, "",
			howto.Join(howto.Say(restoreDisksFirst), howto.Step("Then enable the jobs from any cluster node", enable...)),
			"the scheduled jobs, such as backups and replication, will be restored disabled")
	}
}
