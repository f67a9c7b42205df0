package sim

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
)

// syncLeftOut brings machines up to date that were offline during a command, if start --all
// cannot leave them as they are.
func (p *player) syncLeftOut(ctx context.Context) {
	for i, command := range p.commandsForLeftOut() {
		p.caughtUp = true
		if err := p.Admin(30+i).Run(ctx, command); err != nil {
			p.reportTrouble("for a machine that was offline: %v", err)
		}
	}
}

// commandsForLeftOut stops such machines if they run without quorum, and gives them the cluster's
// file. It returns nothing if the other machines differ, because conf sync would hide that fault.
func (p *player) commandsForLeftOut() []Command {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.all, func(m *Machine) bool { return !p.missed[m] && m.File(node.ConfPath) != "" })
	if i < 0 {
		return nil
	}
	source := p.all[i]
	files := func(m *Machine) string { return m.File(node.ConfPath) + m.File(node.KeyPath) }
	isQuorate := func(m *Machine) bool { return m.corosync != nil && m.corosync.shown }
	var running []string
	isBehind := false
	for _, m := range p.all {
		switch {
		case files(m) == "" || files(m) == files(source) || slices.Contains(p.sc.Dead, m.name):
			continue
		case !p.missed[m] || isQuorate(m):
			return nil
		case m.corosync != nil:
			running = append(running, m.name)
		}
		isBehind = true
	}
	var commands []Command
	if len(running) > 0 {
		commands = append(commands, Stop(running...))
	}
	switch {
	case isBehind && !slices.ContainsFunc(p.all, isQuorate): // then the admin has to say whose file is right
		return append(commands, Sync(source.name))
	case len(running) > 0:
		return append(commands, Sync(""))
	}
	return nil
}
