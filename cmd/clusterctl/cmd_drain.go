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

// forceSuccessorHelp explains the --force of the commands that take nodes out of service.
const forceSuccessorHelp = `--force overrides the check that another node is ready to take over each
promoted Pacemaker resource, such as a primary database. Without such a node,
the resource's most recent data may be lost.`

func (a *app) drainCmd() *cobra.Command {
	var s cluster.ServiceSpec
	c := &cobra.Command{
		Use:   "drain NODE...",
		Short: "Move resources and guests off nodes for maintenance",
		Long: `Move all work off the given nodes to prepare them for maintenance. With
Pacemaker, the nodes are put in standby. On Proxmox VE, they are put in
maintenance mode and their running guests are migrated: VMs are live-migrated,
and containers are restarted on the target node.

Drained nodes remain cluster members and keep their votes. They stay drained,
even after a reboot, until you run clusterctl undrain.

If a resource or guest cannot be moved and would be stopped, the command asks
for confirmation. Use --yes in scripts.

` + forceSuccessorHelp,
		Example: `  # preview where resources and guests would move
  clusterctl drain n2 --dry-run
  # drain a node, including guests with local disks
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
		if err := a.canAsk("a drain that stops resources or guests"); err != nil {
			return err
		}
		if !hasOutages {
			return a.askToContinue(ctx, guestWarning(t.Plan)+"Drain "+cli.Clean(nodesText(s.Nodes))+"?")
		}
		return a.askToContinue(ctx, fmt.Sprintf("Some resources or guests cannot be moved. Drain %s anyway?", cli.Clean(nodesText(s.Nodes))))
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
		fmt.Fprintln(a.messages(), "drained: "+cli.Clean(strings.Join(names, ", ")))
		err = a.printNextStep("When the maintenance is complete, run", append([]string{"undrain"}, names...)...)
	default:
		_, err = fmt.Fprintln(a.messages(), "back in service: "+cli.Clean(strings.Join(names, ", ")))
	}
	return err
}
