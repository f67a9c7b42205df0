package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/text"
)

// powerOff is stop --poweroff.
func (a *app) powerOff(ctx context.Context, s cluster.ServiceSpec) error {
	if err := a.canAsk("stop --poweroff"); err != nil {
		return err
	}
	machines := func(t *cluster.Task) []string { return t.Plan.Steps[len(t.Plan.Steps)-1].Do.Nodes }
	call := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		if s.Within > 0 {
			c.Changing = nil // Ctrl-C undoes nothing, so it must not say so
			if a.env.PoweringOff != nil {
				a.env.PoweringOff.Store(true)
			}
		}
		return c.PowerOff(ctx, seeds, s)
	}
	if s.All { // the hook goes on if nobody reads its output any more
		unread := make(chan os.Signal, 1)
		signal.Notify(unread, syscall.SIGPIPE)
		defer signal.Stop(unread)
	}
	t, err := callCluster(ctx, a, call, a.asking(func(t *cluster.Task) string {
		return guestWarning(t.Plan) + fmt.Sprintf("Power off %s in cluster %s?", nodesText(machines(t)), t.Plan.Cluster)
	}))
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: machines(t), Changed: t.Done})
	}
	start := append([]string{"start"}, machines(t)...)
	if s.All {
		start = []string{"start", "--all"}
	}
	fmt.Fprintf(a.messages(), "powering off: %s\n", cli.Clean(strings.Join(machines(t), ", ")))
	howToStart := text.SingularOrPlural(len(machines(t)), "After powering the node back on, run", "After powering the nodes back on, run")
	return a.printNextStep(howToStart, start...)
}
