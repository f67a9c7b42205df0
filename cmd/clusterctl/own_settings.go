package main

import (
	"context"
	"fmt"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// askAboutOwnSettings asks on a terminal if machines lose settings in /etc/pve. Scripts get only the warning.
func (a *app) askAboutOwnSettings(ctx context.Context, t *cluster.Task) error {
	if q := ownSettingsQuestion(t.Plan); q != "" && a.canAsk("") == nil {
		return a.askToContinue(ctx, q)
	}
	return nil
}

// ownSettingsQuestion returns what is asked if a plan warns of such a loss, or "".
func ownSettingsQuestion(p *node.Plan) string {
	var names []string
	for _, note := range p.Notes {
		if note.Code == problem.CodeOwnSettings {
			names = append(names, note.Node)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("Replace /etc/pve on %s and discard the settings listed above?", cli.Clean(problem.NamesOrCount(names)))
}
