package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// An effect is something that must be true of a machine when a command reports success. It follows from what the admin has
// asked for, never from the plan, so that a wrong plan is noticed too.
type effect struct {
	nodes   []string // nil: all members
	missing string   // what to say of a machine on which it is not true
	holds   func(m *Machine, before history) bool
}

// history counts what has happened to a machine.
type history struct{ boots, starts, updates, shutdowns int }

func (m *Machine) history() history { return history{m.boots, m.starts, m.updates, m.shutdowns} }

// request is a command that an admin has typed.
type request struct {
	effects []effect
	before  map[*Machine]history
	plan    *node.Plan // nil until it is approved
	isDone  bool       // clusterctl has reported its success
}

type requestKey struct{}

// expecting makes a command tell the schedule that runs it which effects it must have.
func expecting(command Command, effects ...effect) Command {
	return func(ctx context.Context, c *cluster.Client) error {
		if r, ok := ctx.Value(requestKey{}).(*request); ok {
			r.effects = append(r.effects, effects...)
		}

		return command(ctx, c)
	}
}

// beginRequest notes that an admin types a command. The command must get the context that it returns.
func (p *player) beginRequest(ctx context.Context, a *Admin) context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()

	r := &request{before: map[*Machine]history{}}
	for _, m := range p.all {
		r.before[m] = m.history()
	}
	p.requests[a.name] = r

	return context.WithValue(ctx, requestKey{}, r)
}

// judgeSuccess checks the effects of planner's request, whose success has just been reported to a.
func (p *player) judgeSuccess(a *Admin, planner string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	r := p.requests[planner]
	r.isDone = true

	for _, e := range r.effects {
		for _, m := range p.all {
			if p.isMeant(e, m) && !p.wasOutOfReach(a, r, m) && !e.holds(m, r.before[m]) {
				p.Trouble(fmt.Sprintf("it reports success, but on %s %s", m.name, e.missing))
			}
		}
	}
}

func (p *player) isMeant(e effect, m *Machine) bool {
	if len(e.nodes) > 0 {
		return slices.Contains(e.nodes, m.name)
	}

	_, isListed := p.parseConfig(m.File(node.ConfPath)).nodeNamed(m.name)
	return isListed
}

// wasOutOfReach reports whether a command had to do without a machine, or has said that it leaves a failed one stopped.
func (p *player) wasOutOfReach(a *Admin, r *request, m *Machine) bool {
	_, tookPart := a.saw[m.name]
	if r.plan != nil {
		isSkipped := func(note problem.Problem) bool {
			return note.Node == m.name && note.Code == problem.CodeNoRunning && strings.HasPrefix(note.Message, "skipping")
		}
		tookPart = slices.Contains(r.plan.NodeNames(), m.name) && !slices.ContainsFunc(r.plan.Notes, isSkipped)
	}

	hasReason := m.buried || slices.Contains(p.sc.Deaf, m.name) || p.hasHadFault(nil)
	return !tookPart && hasReason
}

// judgeSuccessIsFinal checks that no node has begun to roll back an operation whose success was reported.
func (p *player) judgeSuccessIsFinal(planner, id string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	isRolledBack := func(e *entry) bool { return e.id == id && slices.ContainsFunc(e.readNotes(), node.Note.IsUndoing) }
	if r := p.requests[planner]; r != nil && r.isDone && p.hasJournalEntry(isRolledBack) {
		p.Trouble("it has reported success, but is rolled back")
	}
}

// judgeStillInEffect checks in the end that the cluster has not returned to the corosync.conf from before a successful command.
func (p *player) judgeStillInEffect() {
	p.mu.Lock()
	defer p.mu.Unlock()

	before := withoutVersion(p.before)
	for _, name := range sortedKeys(p.requests) {
		r := p.requests[name]
		if !r.isDone || r.plan == nil {
			continue
		}

		planned := string(finalConf(r.plan))
		if planned == "" || withoutVersion(planned) == before {
			continue
		}

		for _, n := range p.parseConfig(planned).Nodes {
			if slices.Contains(r.plan.NodeNames(), n.Name) && withoutVersion(p.Machine(n.Name).File(node.ConfPath)) == before {
				p.Trouble("it has reported success, but " + n.Name + " has the corosync.conf from before")
			}
		}
	}
}

// configured is true of a machine whose corosync.conf passes a test, both on disk and in a corosync that runs.
func configured(what string, test func(*config) bool) effect {
	return effect{missing: "corosync.conf does not have " + what, holds: func(m *Machine, _ history) bool {
		return test(m.w.parseConfig(m.File(node.ConfPath))) && (m.corosync == nil || test(m.corosync.conf))
	}}
}

// hasSetting is for a key such as totem.token. Corosync reads some keys only when it starts.
func hasSetting(key, value string) effect {
	isSet := func(c *config) bool { return c.cmap[key].Text == value }
	needsRestart := key == "totem.link_mode" || key == "totem.netmtu"
	inFile := configured(key, isSet)

	return effect{missing: key + " is not " + value, holds: func(m *Machine, before history) bool {
		return inFile.holds(m, before) && (!needsRestart || m.corosync == nil || isSet(m.corosync.firstConf))
	}}
}

// hasLink is for a link in the network whose addresses begin with prefix. "" means that there is no such link.
func hasLink(number int, prefix string) effect {
	return configured(fmt.Sprintf("the requested link %d", number), func(c *config) bool {
		for _, n := range c.Nodes {
			if address := n.Addrs[number]; !strings.HasPrefix(address, prefix) || prefix == "" && address != "" {
				return false
			}
		}

		return true
	})
}

func hasDevice(wanted bool) effect {
	return configured("the requested quorum device", func(c *config) bool { return (c.Quorum.Device != nil) == wanted })
}

func areListed(wanted bool, names []string) effect {
	return configured("the requested nodelist", func(c *config) bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			_, isListed := c.nodeNamed(name)
			return isListed != wanted
		})
	})
}

func hasNewKey() effect {
	return effect{missing: "the key is not the new one", holds: func(m *Machine, _ history) bool {
		return m.File(node.KeyPath) == string(newKey) && (m.corosync == nil || m.corosync.key == string(newKey))
	}}
}

func haveLeft(names []string) effect {
	return effect{nodes: names, missing: "the cluster's configuration is still there", holds: func(m *Machine, _ history) bool {
		return m.corosync == nil && m.File(node.ConfPath) == ""
	}}
}

// areInSync is true of a machine that has the corosync.conf of another one.
func areInSync(with string) effect {
	return effect{missing: "corosync.conf is not that of " + with, holds: func(m *Machine, _ history) bool {
		return m.File(node.ConfPath) == m.w.Machine(with).File(node.ConfPath)
	}}
}

// areRunning accepts a machine that has failed, or was fenced or reset, since it was started.
func areRunning(names []string) effect {
	return effect{nodes: names, missing: "the cluster's services do not run", holds: func(m *Machine, _ history) bool {
		runs := m.corosync != nil && (m.w.pacemaker == nil || m.Active(pacemakerUnit))
		return runs || m.hasFailedSinceStart
	}}
}

// areStopped accepts a machine that has booted, because a stop leaves the units enabled.
func areStopped(names []string) effect {
	return effect{nodes: names, missing: "the cluster's services still run", holds: func(m *Machine, before history) bool {
		return m.corosync == nil && !m.Active(pacemakerUnit) || m.boots > before.boots
	}}
}

func wereRestarted(names []string) effect {
	return effect{nodes: names, missing: "corosync was not restarted", holds: func(m *Machine, before history) bool {
		return m.starts > before.starts
	}}
}

func wereRebooted(names []string) effect {
	return effect{nodes: names, missing: "there was no reboot", holds: func(m *Machine, before history) bool {
		return m.boots > before.boots
	}}
}

func wereUpdated(names []string) effect {
	return effect{nodes: names, missing: "no update was installed", holds: func(m *Machine, before history) bool {
		return m.updates > before.updates
	}}
}

// areGoingDown is true as soon as the power-off is scheduled, because that waits until clusterctl has disconnected.
func areGoingDown(names []string) effect {
	return effect{nodes: names, missing: "no power-off is under way", holds: func(m *Machine, before history) bool {
		return m.shutdowns > before.shutdowns
	}}
}

func areDrained(names []string) effect {
	return effect{nodes: names, missing: "the drain is not in effect", holds: func(m *Machine, _ history) bool {
		h := m.w.ha
		hasGuests := slices.ContainsFunc(h.guests, func(g *haGuest) bool { return g.runsOn == m }) ||
			slices.ContainsFunc(h.plainGuestsOn(m), func(g *plainGuest) bool { return g.isRunning })

		return h.nodes[m].inMaintenance && m.File(byHandPath) != "" && !hasGuests
	}}
}

func areParked(names []string) effect {
	return effect{nodes: names, missing: "corosync runs, or could start", holds: func(m *Machine, _ history) bool {
		return m.corosync == nil && m.isHeld("corosync")
	}}
}

func isNamed(machine, name string) effect {
	return effect{nodes: []string{machine}, missing: "the name is not " + name, holds: func(m *Machine, _ history) bool {
		return m.nameIn(m.File(node.ConfPath)) == name && m.uname() == name && m.resolves(name)
	}}
}
