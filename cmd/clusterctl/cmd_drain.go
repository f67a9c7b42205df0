package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) drainCmd() *cobra.Command {
	var s cluster.ServiceSpec
	c := &cobra.Command{
		Use:   "drain NODE...",
		Short: "Move resources and guests away (standby, maintenance)",
		Long: `Empty nodes for work by hand: Pacemaker's standby, or on Proxmox VE maintenance
mode and the migration of the running guests. The nodes stay members and keep
their votes. They stay drained after a reboot, until undrain.

VMs migrate live, and containers restart. If a resource or guest cannot move and
would stop, it asks for confirmation, and needs --yes in a script.`,
		Example: `  # see what would move where
  clusterctl drain n2 --dry-run
  # empty a node, and copy the local disks of its guests too
  clusterctl drain n2 --with-local-disks`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, names []string) error {
			s.Nodes = names
			return a.changeDrain(c, "drain", s, (*cluster.Client).Drain)
		},
	}
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	addImpliedMigrateFlag(c)
	addLocalDisksFlag(c, &s.WithLocalDisks)
	addParallelFlag(c, &s.Parallel)
	a.addGuestFlags(c, &s.GuestOptions)
	addStoppedFlag(c, &s.GuestOptions)
	return c
}

// changeDrain runs drain or undrain, and prints the nodes.
func (a *app) changeDrain(c *cobra.Command, verb string, s cluster.ServiceSpec, call changeCall[cluster.ServiceSpec]) error {
	if err := checkMigrationFlags(c, true, s.Parallel); err != nil {
		return err
	}
	t, err := callCluster(c.Context(), a, withRequest(call, s), func(ctx context.Context, t *cluster.Task) error {
		hasOutages := t.Plan.Outages != nil && len(t.Plan.Outages.Names) > 0
		if !hasOutages && guestWarning(t.Plan) == "" || a.dryRun {
			return a.askAboutStranded(ctx, t)
		}
		if err := a.canAsk("a drain that stops something"); err != nil {
			return err
		}
		if !hasOutages {
			return a.askToContinue(ctx, guestWarning(t.Plan)+"Drain "+cli.Clean(nodesText(s.Nodes))+"?")
		}
		return a.askToContinue(ctx, "Not everything can move. Drain "+cli.Clean(nodesText(s.Nodes))+" all the same?")
	})
	if err != nil || a.dryRun {
		return err
	}
	changed := t.Plan.ChangedNodes()
	names := slices.DeleteFunc(t.View.Named(s.Nodes), func(name string) bool { return !slices.Contains(changed, name) })
	switch {
	case a.json():
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: names, Changed: t.Done})
	case !t.Done:
		_, err = fmt.Fprintln(a.messages(), "nothing to "+verb)
	case verb == "drain":
		_, err = fmt.Fprintf(a.messages(), "drained: %s\nwhen the work is done: %s\n",
			cli.Clean(strings.Join(names, ", ")), cli.Clean(a.withFlags(proposal(append([]string{"undrain"}, names...)...))))
	default:
		_, err = fmt.Fprintln(a.messages(), "back in service: "+cli.Clean(strings.Join(names, ", ")))
	}
	return err
}
