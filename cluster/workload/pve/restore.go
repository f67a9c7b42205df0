package pve

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

var (
	// staleFile matches what belongs to the old machines or to the moment of the backup. Proxmox VE makes it again.
	staleFile = regexp.MustCompile(`^(corosync\.conf|priv/lock/.+|ha/(manager_status|crm_commands)|nodes/[^/]+/(lrm_status|pve-ssl\.pem))$`)
	onBoot    = regexp.MustCompile(`(?m)^onboot:[ \t]*(?i:1|on|yes|true)[ \t]*$`)
	// staleLock matches the lock of a task that ran during the backup. It would keep the guest from starting.
	staleLock = regexp.MustCompile(`(?m)^lock:[ \t]*(backup|migrate)[ \t]*\n`)
)

// CheckRestore refuses machines of another kind than those of the backup, and machines whose guests would be lost.
func CheckRestore(ps *problem.Problems, a *backupfile.Archive, machines []*node.Facts) {
	isPVE := a.IsPVE()
	for _, f := range machines {
		switch {
		case isPVE && f.PVE == nil:
			ps.Add(problem.CodeLayout, f.Node, howto.Step("Install Proxmox VE on the node"),
				"the backup is from a Proxmox VE cluster, but Proxmox VE is not installed on this node")
		case !isPVE && f.PVE != nil:
			ps.Add(problem.CodeLayout, f.Node, howto.Step("Use a machine without Proxmox VE"),
				"Proxmox VE is installed, but the backup is not from a Proxmox VE cluster")
		case isPVE && slices.ContainsFunc(slices.Collect(maps.Keys(f.PVE.Homes)), func(h string) bool { return len(guest.FilesOn(f.PVE, h)) > 0 }):
			ps.Add(problem.CodeGuests, f.Node, howto.Step("Back up the guests with vzdump and remove them, or use another machine"),
				"the configuration of the node's guests would be lost, because the backup replaces /etc/pve")
		}
	}
}

// RestoreStep gives the first machine the /etc/pve of a backup, which JoinPmxcfs then shares with the others.
func RestoreStep(p *node.Plan, a *backupfile.Archive, machines []*node.Facts) node.Step {
	files := a.Below(backupfile.PVEDir)
	maps.DeleteFunc(files, func(name string, _ []byte) bool { return staleFile.MatchString(name) })
	files[node.PVEAuthorizedKeys] = mergeLoginKeys(a, machines)
	if _, hasID := files[pmxcfs.ClusterIDFile]; hasID {
		delete(files, pmxcfs.ClusterIDFile)
		p.Notes.AddNote(problem.Harmless("nothing in the cluster depends on the ID, and its backup jobs are restored disabled"),
			problem.CodeAfterRestore, "", howto.Step("Check the settings of backup software that knows the cluster by that ID"),
			"the cluster will get a new ID, because Proxmox VE does not allow /etc/pve/%s to be written", pmxcfs.ClusterIDFile)
	}
	if _, hasCeph := files["ceph.conf"]; hasCeph {
		p.Notes.AddNote(problem.Harmless("restore brings back no data of any storage, and leaves the disks of the OSDs alone"),
			problem.CodeAfterRestore, "", howto.Step("Recover the monitors and OSDs with Ceph's own tools"),
			"the backup does not include Ceph monitors or OSDs")
	}
	if hasOtherAddresses(a, machines) {
		holdFirewall(&p.Notes, files)
	}
	holdGuests(&p.Notes, files, machines)
	holdHA(&p.Notes, files)
	holdJobs(&p.Notes, files)
	var blob bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(files)) {
		blob.WriteString(name + "\x00" + base64.StdEncoding.EncodeToString(files[name]) + "\x00")
	}
	first := []string{machines[0].Node}
	return node.Step{
		ID: "load-pve", What: "restore /etc/pve on " + first[0], Class: node.ClassSwitch,
		Do:   node.ActOn(first, op.LoadPVE(p.AddBlob(blob.Bytes()))),
		Undo: []node.Act{node.ActOn(first, restorePmxcfsOps()...)},
	}
}

// mergeLoginKeys returns authorized_keys. An old node that returns must not log in, and the admin still must.
func mergeLoginKeys(a *backupfile.Archive, machines []*node.Facts) []byte {
	lines := strings.Split(string(a.Files[backupfile.PVEDir+node.PVEAuthorizedKeys]), "\n")
	for _, n := range a.Nodes {
		own := strings.Fields(string(a.Files[n.Dir()+"root/.ssh/id_rsa.pub"]))
		lines = slices.DeleteFunc(lines, func(line string) bool {
			return strings.HasSuffix(line, " root@"+n.Name) || len(own) > 1 && strings.Contains(line, own[1])
		})
	}
	for _, n := range view.ParkedIn(a.Conf) {
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasSuffix(line, " root@"+n.Label()) })
	}
	for _, f := range machines {
		lines = lists.AppendNew(lines, strings.Split(f.PVE.Files[node.PVEAuthorizedKeys], "\n")...)
	}
	return []byte(strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n") + "\n")
}

const restoreDisksFirst = "First restore the guests' disks."

func startsNothing() problem.Reason {
	return problem.Harmless("restore is meant to start no guest or job, because their data is not back yet")
}

// holdGuests switches onboot off, so that no guest starts at the next reboot. It also removes stale locks.
func holdGuests(ps *problem.Problems, files map[string][]byte, machines []*node.Facts) {
	held := map[string]map[string][]string{} // the ids by node and directory
	for _, name := range slices.Sorted(maps.Keys(files)) {
		match := pveconf.GuestPath.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		home, dir, id := match[1], match[2], match[3]
		if held[home] == nil {
			held[home] = map[string][]string{}
		}
		current, _, _ := bytes.Cut(files[name], []byte("\n[")) // snapshots follow
		edited := onBoot.ReplaceAll(staleLock.ReplaceAll(current, nil), []byte("onboot: 0"))
		files[name] = slices.Concat(edited, files[name][len(current):])
		if onBoot.Match(current) {
			held[home][dir] = append(held[home][dir], id)
		}
	}
	for _, home := range slices.Sorted(maps.Keys(held)) {
		var commands string
		for _, kind := range [][2]string{{"qemu-server", "qm"}, {"lxc", "pct"}} {
			if ids := held[home][kind[0]]; len(ids) > 0 {
				commands += fmt.Sprintf("for id in %s; do %s set $id --onboot 1; done; ", strings.Join(ids, " "), kind[1])
			}
		}
		switch {
		case !slices.ContainsFunc(machines, func(f *node.Facts) bool { return node.IsHostname(f.Hostname, home) }):
			ps.AddNote(startsNothing(), problem.CodeAfterRestore, "",
				howto.Step("To see how to move the guests to another node, run", howto.Tool("doctor")),
				"the guests in /etc/pve/nodes/%s do not belong to any node and will not start at boot", home)
		case commands != "":
			ps.AddNote(startsNothing(), problem.CodeAfterRestore, home,
				howto.Join(
					howto.Say(restoreDisksFirst),
					howto.Step("Then re-enable onboot and start the guests on the node", howto.Shell(commands+"pvenode startall"))),
				"the node's guests will remain stopped, and onboot will be set to 0")
		default:
			ps.AddNote(startsNothing(), problem.CodeAfterRestore, home,
				howto.Step("On the node, restore the guests' disks, then start each guest with qm start or pct start"),
				"the node's guests will remain stopped")
		}
	}
}

// holdHA renames HA's list of guests. Without one, HA stays idle: it starts and moves nothing, and arms no watchdog.
func holdHA(ps *problem.Problems, files map[string][]byte) {
	const held = pveconf.HAResourcesFile + ".restored"
	if len(pveconf.ParseEntries(string(files[pveconf.HAResourcesFile]))) == 0 {
		return
	}
	files[held] = files[pveconf.HAResourcesFile]
	delete(files, pveconf.HAResourcesFile)
	ps.AddNote(startsNothing(), problem.CodeAfterRestore, "",
		howto.Join(
			howto.Say(restoreDisksFirst),
			howto.Step("Then re-enable HA from any cluster node", howto.OnAny("mv /etc/pve/"+held+" /etc/pve/"+pveconf.HAResourcesFile))),
		"HA will not start any guests, because its resource list will be renamed to %s", held)
}
