package pacemaker

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// SavedHandover has a Handover for each machine of a restore, by name. Its only member is the machine's predecessor in the backup.
type SavedHandover map[string]Handover

// ReadSavedHandover reads whether machines can use the files that a backup has for them. saved are their predecessors, in order.
func ReadSavedHandover(
	ctx context.Context, a *backupfile.Archive, saved []backupfile.Node, machines []*node.Facts, nodes map[string]node.Node,
) (SavedHandover, error) {
	all := SavedHandover{}
	for i, f := range machines {
		all[f.Node] = Handover{members: []inventory{savedInventory(a, saved[i], f)}, newNodes: map[string]inventory{}}
	}
	found, err := takeInventories(ctx, "look_at_new_node", machines, nodes, func(f *node.Facts) []question {
		return slices.Concat(all[f.Node].questions(), sbdQuestions(f.SBDSettings))
	})
	for i, f := range machines {
		var own inventory
		if at := slices.IndexFunc(found, func(other inventory) bool { return other.facts == f }); at >= 0 {
			own = found[at]
		}
		asListed := *f // sbd needs the name in the nodelist, which may not be the host name
		asListed.Node = saved[i].Name
		own.facts = &asListed
		all[f.Node].newNodes[f.Node] = own
	}
	return all, err
}

// savedInventory returns a node of a backup as a running member. If it did not answer then, the files of another one are used.
// If the new machine names disks for sbd, they replace the old ones.
func savedInventory(a *backupfile.Archive, n backupfile.Node, f *node.Facts) inventory {
	if i := slices.IndexFunc(a.Nodes, func(other backupfile.Node) bool { return other.Hostname != "" }); n.Hostname == "" && i >= 0 {
		n = a.Nodes[i]
	}
	file := func(path string) []byte { return a.Files[n.Dir()+path[1:]] }
	i := inventory{key: file(pacemakerKeyPath), uidgid: a.Below(n.Dir() + uidgidDir[1:] + "/"), sbd: file("/etc/default/sbd")}
	maps.DeleteFunc(i.uidgid, func(name string, _ []byte) bool { return !uidgidName.MatchString(name) })
	if i.sbd == nil {
		i.sbd = file("/etc/sysconfig/sbd")
	}
	if disks := f.SBDSettings.Disks; len(disks) > 0 && !slices.Equal(disks, node.ParseSBDSettings(string(i.sbd)).Disks) {
		i.sbd = []byte(setVariable(string(i.sbd), "SBD_DEVICE", strings.Join(disks, ";")))
	}
	i.facts = &node.Facts{Node: n.Name, Runtime: &node.Runtime{}, SBDSettings: node.ParseSBDSettings(string(i.sbd))}
	if n.UsesSBD {
		i.facts.Units = map[string]node.Unit{"sbd": {Loaded: true, Active: "active"}}
	}
	return i
}

// sbdMagic is how the header of a disk of sbd begins, in base64: "SBD_SB".
const sbdMagic = "U0JEX1NC"

// Decide returns what each machine gets, as Handover.Decide does.
func (all SavedHandover) Decide(ps *problem.Problems, machines []*node.Facts) HandoverFiles {
	files := HandoverFiles{}
	for _, f := range machines {
		h := all[f.Node]
		before := &view.View{Nodes: []view.Node{{Conf: &corosyncconf.Node{}, Facts: h.members[0].facts}}}
		maps.Copy(files, h.Decide(ps, view.NewJoining(before, []*node.Facts{f})))
		for _, disk := range node.ParseSBDSettings(string(files[f.Node].sbd)).Disks {
			if header, exists := h.newNodes[f.Node].found[question{"disk", disk}]; exists && !strings.HasPrefix(header, sbdMagic) {
				ps.Add(problem.CodeFence, f.Node,
					howto.If("If this is the correct disk and it contains no data, initialize it by running this on the node",
						howto.Shell(ssh.Quote("sbd", "-d", disk, "create"))),
					"%s has no sbd header, so corosync would fail to start", disk)
			}
		}
	}
	return files
}

// HasDisklessSBD reports whether any machine gets an sbd without a disk.
func (all SavedHandover) HasDisklessSBD() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(h Handover) bool {
		return h.sbdModel() != nil && len(h.sbdModel().facts.SBDSettings.Disks) == 0
	})
}

// RestoreSteps gives the members of a new cluster the CIB of a backup, and starts Pacemaker.
//
// Maintenance mode keeps the resources stopped. With stop-all-resources, Pacemaker would fence a node on which a probe
// and a stop fail because data is missing. The fence devices may still point to the old machines.
func RestoreSteps(p *node.Plan, a *backupfile.Archive, j *view.Joining, members []node.Member) []node.Step {
	for _, f := range j.Facts {
		if !f.Units[Unit].Loaded {
			p.Notes.Add(problem.CodeNotInstalled, f.Node, howToInstall(f, Unit),
				"Pacemaker is not installed, but the backed-up cluster used it")
		}
	}
	wait := crm.Wait{IgnoresIncidents: true} // probes may fail, because agents and data may be missing
	var leftOut []string
	for _, n := range a.Nodes {
		if slices.ContainsFunc(members, func(m node.Member) bool { return m.ID == n.ID }) {
			wait.Nodes = append(wait.Nodes, n.ID)
		} else {
			leftOut = append(leftOut, strconv.Itoa(int(n.ID)))
		}
	}
	for _, n := range view.ParkedIn(a.Conf) {
		leftOut = append(leftOut, strconv.Itoa(int(n.ID)))
	}
	names := node.MemberNames(members)
	noteAfterRestore(&p.Notes, a, names)
	stop := op.StopUnit(Unit)
	return []node.Step{{
		ID: "load-cib", What: "restore the CIB with maintenance mode turned on", Class: node.ClassSwitch,
		Do:   node.ActOn(names, op.LoadCIB(node.CIBPath, p.AddBlob(a.CIB.InMaintenance(leftOut)))),
		Undo: []node.Act{node.ActOn(names, stop, op.RestoreFile(node.CIBPath))},
	}, {
		ID: "pacemaker", What: "start Pacemaker", Class: node.ClassStart, Phase: "start Pacemaker",
		Do:   node.ActOn(names, j.BootOp(Unit), op.StartUnit(Unit)),
		Undo: []node.Act{node.ActOn(names, stop, op.ResetBoot(Unit))},
	}, {
		ID: "joined", What: "wait until Pacemaker has joined and is idle", Class: node.ClassPrepare, Phase: "start Pacemaker",
		Do: node.ActOn(names, op.AwaitIdle(wait)),
	}}
}

// noteAfterRestore says how to start the resources, and what the admin has to do before.
func noteAfterRestore(ps *problem.Problems, a *backupfile.Archive, names []string) {
	for _, dir := range []string{"/etc/booth/", "/etc/systemd/system/sbd.service.d/", "/var/lib/pacemaker/lrm/secrets/"} {
		if i := slices.IndexFunc(a.Nodes, func(n backupfile.Node) bool { return len(a.Below(n.Dir()+dir[1:])) > 0 }); i >= 0 {
			ps.AddUndone(problem.CodeAfterRestore, "",
				howto.Say("Extract "+a.Nodes[i].Dir()+dir[1:]+" from the backup using age and tar, then copy it to the nodes."),
				"%s is in the backup but is not restored automatically", dir)
		}
	}
	warnOfServiceSettings(ps, a)
	if slices.Contains(a.Packages, "pcs") {
		ps.AddNote(problem.Harmless("neither Pacemaker nor clusterctl needs pcsd"),
			problem.CodeAfterRestore, "",
			howto.Join(
				howto.Step("Set the hacluster password and start pcsd on each node",
					howto.Manual("passwd hacluster && systemctl enable --now pcsd")),
				howto.Step("Then authenticate the nodes by running this on one of them",
					howto.Manual(ssh.Quote(append([]string{"pcs", "host", "auth"}, names...)...)))),
			"pcs is not yet authenticated to the new nodes")
	}
	ps.AddNote(problem.Harmless("nothing ran on these machines before, and restore promises to start no resource"),
		problem.CodeAfterRestore, "",
		howto.Join(howto.Step("Restore the application data, and check that the fence devices point to the new machines"),
			howto.Step("Then, on any node, clear the failures and turn off maintenance mode",
				howto.OnAny("crm_resource --cleanup && crm_attribute --name maintenance-mode --delete"))),
		"resources will remain stopped: in maintenance mode, Pacemaker does not start resources or fence nodes")
}

// variableWithValue matches a line that gives a variable of Pacemaker or corosync a value.
var variableWithValue = regexp.MustCompile(`(?m)^[ \t]*(?:export )?(?:PCMK|COROSYNC)_\w+=["']?[^"'\s]`)

// warnOfServiceSettings names the environment files that a backup has settings in. They may not fit the new machines.
func warnOfServiceSettings(ps *problem.Problems, a *backupfile.Archive) {
	for _, path := range []string{"default/pacemaker", "sysconfig/pacemaker", "default/corosync-qdevice", "sysconfig/corosync-qdevice"} {
		hasSettings := func(n backupfile.Node) bool { return variableWithValue.Match(a.Files[n.Dir()+"etc/"+path]) }
		if i := slices.IndexFunc(a.Nodes, hasSettings); i >= 0 {
			ps.AddUndone(problem.CodeAfterRestore, "",
				howto.Say("Extract "+a.Nodes[i].Dir()+"etc/"+path+" from the backup using age and tar, then copy the settings you need."),
				"/etc/%s is in the backup but is not restored automatically", path)
		}
	}
}
