package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/node/op"
	"clusterctl/ssh"
)

// What script/rename.sh does. A machine has only one other name: its own with renamedSuffix.

const (
	renamedSuffix = "-new"
	hostnamePath  = "/etc/hostname"
	guestFile     = "/qemu-server/100.conf"
)

// machineName returns the name of the machine that a node's name stands for.
func machineName(name string) string { return strings.TrimSuffix(name, renamedSuffix) }

// renameScenarios rename the last member.
func renameScenarios() []Scenario {
	of := func(name string, members int) Scenario {
		last := fmt.Sprint("n", members)
		return Scenario{Name: name, Machines: members, Members: members, Plan: renameNode(last, last+renamedSuffix), renames: last}
	}
	three, two := of("pacemaker-rename", 3), of("pacemaker-two-rename", 2)
	three.resources, two.resources, two.Quorum = &pacemakerSetup{}, &pacemakerSetup{}, []string{"two_node: 1"}
	idle, guests := of("pve-rename", 3), of("pve-guests-rename", 3)
	idle.PVE, guests.PVE, guests.guests = true, true, &haSetup{guestsOn: "n1 n3"}
	// The node keeps its name, and only gets its line in /etc/hosts.
	same := Scenario{Name: "pve-guests-rename-same", Machines: 3, Members: 3, PVE: true, Plan: renameNode("n3", "n3"), unlisted: "n3"}
	same.guests = guests.guests
	return []Scenario{of("rename", 3), three, two, idle, guests, same}
}

func renameNode(name, to string) Command {
	rename := func(ctx context.Context, c *cluster.Client) error {
		answerScripts(c.Connector, answerRenameScripts)
		_, err := c.Rename(ctx, nodeTargets("n1"), planner.RenameSpec{Node: name, Name: to})
		return err
	}

	return expecting(rename, isNamed(name, to))
}

// answerRenameScripts answers the scripts with which a rename is planned.
func answerRenameScripts(ctx context.Context, to *conn, c ssh.Command) ([]byte, error) {
	out, err := to.callMachine(ctx, "read", time.Minute, func(sh *shell) (any, error) {
		if slices.Equal(c.Args, []string{hosts.Path}) {
			return sh.m.File(hosts.Path), nil
		}
		var answer strings.Builder
		for _, section := range [][2]string{
			{"hostname", sh.m.File(hostnamePath)}, {"cib", "<configuration/>"}, {"unit", "LoadState=loaded"}, {"lines", ""}, {"end", ""},
		} {
			fmt.Fprintf(&answer, "%s 0 %d\n%s\n", section[0], len(section[1]), section[1])
		}
		return answer.String(), nil
	})
	text, _ := out.(string)
	return []byte(text), err
}

// writeNames gives the machines the files that have the name of the one that is renamed.
func (p *player) writeNames() {
	name := p.sc.renames
	if name == "" {
		return
	}
	for _, m := range p.all {
		m.SetFile(hostnamePath, m.name+"\n")
		m.SetFile(hosts.Path, fmt.Sprintf("10.0.0.%d %s\n", p.Machine(name).number, name))
	}
	if p.sc.PVE {
		p.all[0].SetShared("nodes/"+name+guestFile, "memory: 48\n")
		p.all[0].SetShared("nodes/"+name+"/host.fw", "[RULES]\n")
		p.all[0].SetShared("storage.cfg", "dir: fast\n\tnodes "+name+"\n")
	}
}

// uname returns the host name of the running system.
func (m *Machine) uname() string { return cmp.Or(m.hostname, m.name) }

// resolves reports whether the machine's /etc/hosts has a name.
func (m *Machine) resolves(name string) bool {
	return slices.ContainsFunc(hosts.Entries([]byte(m.File(hosts.Path))), func(e hosts.Entry) bool { return e.HasName(name) })
}

// judgeOwnName reports a pmxcfs that would not start, and so would lock root out.
func (m *Machine) judgeOwnName() {
	if own := m.uname(); m.File(hostnamePath) != "" && m.resolves(m.name) != m.resolves(m.name+renamedSuffix) && !m.resolves(own) {
		m.w.reportTrouble("pmxcfs cannot start on %s: %s does not resolve", m.name, own)
	}
}

// nameIn returns the name that a machine has in the text of a corosync.conf.
func (m *Machine) nameIn(conf string) string {
	return m.nameIf(strings.Contains(conf, m.name+renamedSuffix))
}

func (m *Machine) nameIf(isRenamed bool) string {
	if isRenamed {
		return m.name + renamedSuffix
	}
	return cmp.Or(m.otherNames.Node, m.name)
}

// homeIn returns the name of the directory that has the machine's guests, in the /etc/pve of another.
func (m *Machine) homeIn(other *Machine) string {
	return m.nameIf(other.Shared("nodes/"+m.name+renamedSuffix+guestFile) != "")
}

func (sh *shell) opSetHostname(o op.Op) error {
	m := sh.m
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if m.hostname = op.NodeNameOf(o); m.pve == nil || m.Active("pve-cluster") && cmp.Or(m.pve.nodeName, m.name) == op.NodeNameOf(o) {
		return nil
	}
	m.units["pve-cluster"].active = "inactive"
	if err := sh.takeStep(100*time.Millisecond, 800*time.Millisecond); err != nil {
		return err
	}
	m.startPmxcfs()
	return nil
}

func (sh *shell) opCheckHostname(o op.Op) error {
	if sh.m.uname() != op.NodeNameOf(o) {
		return errors.New("the node came back up with the host name " + sh.m.uname())
	}
	return nil
}

func (sh *shell) opEditCIB(o op.Op) error {
	script, err := sh.readBlob(o.Blob)
	if err != nil || op.NodeNameOf(o) == "" {
		return err
	}
	p, subject := sh.w.pacemaker, sh.w.machines[machineName(op.NodeNameOf(o))]
	err = sh.changeCIB(func(config *cibConfig) {
		if config.renamed &^= setOf(subject); strings.Contains(script, `uname="`+subject.name+renamedSuffix) {
			config.renamed |= setOf(subject)
		}
	})
	if err != nil {
		return err
	}
	isActive := func(c *controller) bool {
		return c.m == subject && subject.nameIn(subject.Running()) == op.NodeNameOf(o)
	}
	if c := p.controllers[sh.m]; c != nil && slices.ContainsFunc(p.peersOf(c), isActive) {
		return errors.New("timed out after 30s waiting for Pacemaker to remove the node name " + op.NodeNameOf(o))
	}
	return sh.takeQuickStep()
}

func (sh *shell) opMoveNodeDirectory(o op.Op) error {
	m, h := sh.m, sh.w.ha
	from, to := op.NamesOf(o)
	hasLock := func() bool {
		return m.canWritePVE() && (h == nil || h.master == nil || !h.master.Active(crmUnit) || !h.isOnline(h.master))
	}
	for _, file := range sortedKeys(m.pve.files) {
		rest, isInHome := strings.CutPrefix(file, "nodes/"+from+"/")
		if !isInHome || slices.Contains(op.StayingFilesOf(o), rest) {
			continue
		}
		if err := sh.takeQuickStep(); err != nil {
			return err
		}
		if !sh.waitUntil(130*time.Second, hasLock) {
			return errors.New("cannot write to /etc/pve, or the lock is held by another Proxmox VE task")
		}
		if text := m.Shared(file); text != "" {
			m.SetShared("nodes/"+to+"/"+rest, text)
		}
		if strings.HasPrefix(rest, "qemu-server/") {
			m.SetShared(file, "")
		}
	}
	return nil
}

// opDropOldName removes HA's lock of the old name. A pve-ha-lrm that holds it cannot renew it before the watchdog resets its node.
func (sh *shell) opDropOldName(o op.Op) error {
	from, to := op.NamesOf(o)
	if err := sh.takeQuickStep(); err != nil || from == to && !sh.w.Broken[NoNameCheck] {
		return err
	}
	h, owner := sh.w.ha, sh.w.machines[machineName(from)]
	if h != nil && sh.m.canWritePVE() && h.nodes[owner].hasLock && owner.uname() == from {
		sh.w.reportTrouble("HA's lock of %s is removed while it is in use", from)
	}
	return nil
}

// judgeName reports a resource that starts on a node which the constraints and fence devices know by another name.
func (p *pacemakerCluster) judgeName(r *resource, on *Machine) {
	if name := on.nameIn(on.Running()); name != on.nameIf(p.configs[on].renamed.has(on)) || name != on.uname() {
		p.w.reportTrouble("%s starts on %s, whose rename is half done", r.id, on.name)
	}
}

// judgeNames checks that all places have the name that corosync.conf has.
func (p *player) judgeNames(conf string) {
	subject := p.Machine(p.sc.renames)
	if subject == nil {
		return
	}
	want := subject.nameIn(conf)
	check := func(place, name string) {
		if name != want {
			p.Trouble(fmt.Sprintf("corosync.conf has %s, and %s has %s", want, place, name))
		}
	}
	check("the kernel", subject.uname())
	check(hostnamePath, strings.TrimSpace(subject.File(hostnamePath)))
	for _, m := range p.all {
		other := subject.nameIf(want == subject.name)
		if isFinal := p.done || want == subject.name; !p.missed[m] && (!m.resolves(want) || isFinal && m.resolves(other)) {
			p.Trouble(fmt.Sprintf("corosync.conf has %s, and /etc/hosts of %s is %q", want, m.name, m.File(hosts.Path)))
		}
		if p.pacemaker != nil && p.pacemaker.controllers[m] != nil {
			check("the CIB of "+m.name, subject.nameIf(p.pacemaker.configs[m].renamed.has(subject)))
		}
		if m.pve != nil && m.corosync != nil {
			check("the guest on "+m.name, subject.homeIn(m))
			check("storage.cfg on "+m.name, subject.nameIn(m.Shared("storage.cfg")))
			check("pmxcfs", cmp.Or(subject.pve.nodeName, subject.name))
			if m.Shared("nodes/"+want+guestFile) == "" || m.Shared("nodes/"+want+"/host.fw") == "" {
				p.Trouble("the guest or the firewall rules are lost on " + m.name)
			}
		}
	}
}
