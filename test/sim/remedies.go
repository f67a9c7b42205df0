package sim

import (
	"regexp"
	"strings"
)

// proposes reports whether a text has a command, whatever prose is around it.
func proposes(text, command string) bool {
	return regexp.MustCompile(regexp.QuoteMeta(command) + `\b`).MatchString(text)
}

// proposedNodes returns the names of simulated nodes that follow a command in a text.
func proposedNodes(text, command string) []string {
	found := regexp.MustCompile(regexp.QuoteMeta(command) + `((?: n\d[\w-]*)+)`).FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	return strings.Fields(found[1])
}

// startCorosyncByHand follows the remedy of a rollback that cannot continue without a stopped corosync.
func (p *player) startCorosyncByHand() {
	if p.openOperations() == "" {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, said := range p.reported {
		isAdvised := proposes(said.Remedy.String(), "systemctl start corosync") && proposes(said.Remedy.String(), "clusterctl op undo")
		if m := p.Machine(said.Node); isAdvised && m != nil && m.up {
			_ = m.Start("corosync") // the next undo tells
			p.wakeUp()
		}
	}
}
