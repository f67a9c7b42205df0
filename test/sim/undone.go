package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/plantest"
)

// truth lists what holds on a machine, as sentences such as "corosync runs". It is read from the
// simulated world, and not from what clusterctl is told.
type truth struct {
	files   []string // a change that stands may have changed these
	service []string
	peers   map[string][]string // by the name of another member
}

func (m *Machine) readTruth() truth {
	t := truth{peers: map[string][]string{}}
	if !m.up {
		return t
	}
	for _, path := range []string{node.ConfPath, node.KeyPath, node.InterfacesPath} {
		text := withoutEdits(m.File(path))
		if path == node.ConfPath {
			text = withoutVersion(text)
		}
		t.files = append(t.files, path+" is "+m.w.hashOf(text)[:8])
	}
	if text := m.Published(); text != "" && text == m.File(node.ConfPath) && m.corosync != nil {
		t.files = append(t.files, "/etc/pve has its corosync.conf")
	}
	for name, u := range m.units {
		t.files = append(t.files, name+" is enabled: "+strconv.FormatBool(u.enabled))
		if u.active == "active" {
			t.service = append(t.service, name+" runs")
		}
	}
	c := m.corosync
	if c == nil {
		return t
	}
	file, key := m.w.hashOf(withoutVersion(c.conf.text)), m.w.hashOf(c.key)
	t.files = append(t.files, "corosync runs with the file "+file[:8]+" and the key "+key[:8])
	if c.shown && c.quorate {
		t.service = append(t.service, "it has quorum")
	}
	if c.hasDeviceVote {
		t.service = append(t.service, qdevice+" votes")
	}
	for _, o := range c.members {
		t.peers[o.m.name] = []string{"it sees " + o.m.name}
		for _, link := range c.conf.links {
			peer := o.m.corosync
			if peer != nil && peer != c && c.sharesLink(peer, link) && !c.isCutFrom(peer, link, true) && c.isInContact(peer) {
				t.peers[o.m.name] = append(t.peers[o.m.name], "link "+strconv.Itoa(link)+" reaches "+o.m.name)
			}
		}
	}
	return t
}

// sentences returns all that holds. After a commit point, that is only what no commit point changes
// on the nodes that stay.
func (t truth) sentences(hasCommitPoint bool, stays func(name string) bool) []string {
	all := slices.Clone(t.service)
	if hasCommitPoint {
		all = slices.DeleteFunc(all, func(s string) bool { return strings.HasPrefix(s, qdevice) })
	} else {
		all = append(all, t.files...)
	}
	for name, about := range t.peers {
		if stays(name) {
			all = append(all, about...)
		}
	}
	slices.Sort(all)
	return all
}

// notePlanned remembers how the machines of a plan were when the admin made it.
func (p *player) notePlanned(a *Admin, plan *node.Plan) {
	if err := plantest.CheckPhases(plan); err != nil {
		p.reportTrouble("%v", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	was := maps.Clone(a.saw)
	maps.DeleteFunc(was, func(name string, _ truth) bool { return !slices.Contains(plan.NodeNames(), name) })
	p.plannedFrom[a.name] = was
	for _, step := range plan.Steps {
		if step.Do.HasOp(op.KindPowerOff) {
			p.powerOffs[a.name] = step
		}
	}
}

// judgeUndone checks a report that an operation of planner was undone, except for commitPoint. All that
// held before must hold now. A fault may strike after the last look, so it is also enough that it
// held when a read the machine after the last step of the rollback.
func (p *player) judgeUndone(a *Admin, planner, commitPoint string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// A commit point names the nodes that left, except for that of a power-off.
	off := p.powerOffs[planner]
	stays := func(name string) bool {
		return !strings.Contains(commitPoint, name) && (commitPoint != off.CommitPoint || !slices.Contains(off.Do.Nodes, name))
	}

	// a member may have been dead before, and the others had not noticed
	counts := func(name string) bool {
		if p.Machine(name).hasOperationAfter(planner) { // which may have stopped it
			return false
		}
		return stays(name) && (commitPoint == "" || slices.Contains(p.plannedFrom[planner][name].service, "corosync runs"))
	}
	for _, m := range p.all {
		was, tookPart := p.plannedFrom[planner][m.name]
		if !tookPart || !stays(m.name) || m.hasOperationAfter(planner) {
			continue
		}
		holds := slices.Concat(m.readTruth().sentences(false, stays), a.saw[m.name].sentences(false, stays))
		for _, sentence := range was.sentences(commitPoint != "", counts) {
			mayBeOfRival := len(p.after) > 1 && strings.HasPrefix(sentence, node.InterfacesPath) // judgeNetworks checks that file
			if !slices.Contains(holds, sentence) && !mayBeOfRival {
				p.Trouble(fmt.Sprintf("it says undone, but on %s this no longer holds: %s", m.name, sentence))
				break
			}
		}
	}
}

// hasOperationAfter reports whether another admin has begun an operation on the machine since that of planner.
func (m *Machine) hasOperationAfter(planner string) bool {
	var own, latest string
	for id, e := range m.w.entries {
		if e.Host == planner {
			own = id
		}
	}
	for _, i := range m.disk.files {
		if i.entry != nil {
			latest = max(latest, i.entry.id)
		}
	}
	return latest > own
}
