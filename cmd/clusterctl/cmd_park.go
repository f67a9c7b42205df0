package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
	"clusterctl/internal/text"
)

func (a *app) parkCmd() *cobra.Command {
	s := cluster.ParkSpec{}
	c := &cobra.Command{
		Use:   "park NODE...",
		Short: "Take nodes out of service for an extended period",
		Long: `Take nodes out of service for an extended period without removing them from the
cluster. The nodes are drained, their votes are removed, and corosync is stopped
and prevented from starting, even after a reboot. Proxmox VE guests are migrated
or shut down in the same way as with clusterctl drain.

The cluster then behaves as if it consisted of only the other nodes. status
lists parked nodes but still exits with 0, --all skips them, and no command
waits for them. If two voting nodes remain, they get the same two-node settings
as after delnode.

To bring a parked node back, run clusterctl start NODE. This works even if the
cluster has changed in the meantime: the node receives the current corosync.conf
and authkey, rejoins, and then gets its vote back.

This command asks for confirmation. Use --yes in scripts.

` + forceSuccessorHelp,
		Example: `  # park a node and power it off until it is needed
  clusterctl park n3 --poweroff
  # bring the node back after it has booted
  clusterctl start n3`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkMigrationFlags(c, true, s.Parallel); err != nil {
				return err
			}
			if err := a.canAsk("park"); err != nil {
				return err
			}
			s.Nodes = args
			return a.park(c.Context(), s)
		},
	}
	c.Flags().BoolVar(&s.PowerOff, "poweroff", false, "power off the nodes after parking them")
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	addImpliedMigrateFlag(c)
	addLocalDisksFlag(c, &s.WithLocalDisks)
	addParallelFlag(c, &s.Parallel)
	a.addGuestFlags(c, &s.GuestOptions)
	addStoppedFlag(c, &s.GuestOptions)
	return c
}

func (a *app) park(ctx context.Context, s cluster.ParkSpec) error {
	parked := func(t *cluster.Task) []string { // without those that were parked before
		names := t.View.Named(s.Nodes)
		return slices.DeleteFunc(t.Plan.NodeNames(), func(name string) bool { return !slices.Contains(names, name) })
	}
	verb := "Park"
	if s.PowerOff {
		verb = "Park and power off"
	}
	t, err := callCluster(ctx, a, withRequest((*cluster.Client).Park, s), a.asking(func(t *cluster.Task) string {
		return guestWarning(t.Plan) + fmt.Sprintf("%s %s in %s?", verb, nodesText(parked(t)), theCluster(t.Plan.Cluster))
	}))
	switch {
	case err != nil || a.dryRun:
		return err
	case a.json():
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: parked(t), Changed: t.Done})
	case !t.Done:
		_, err = fmt.Fprintln(a.messages(), "nothing to park")
		return err
	}
	fmt.Fprintln(a.messages(), "parked: "+cli.Clean(strings.Join(parked(t), ", ")))
	howToReturn := text.SingularOrPlural(len(parked(t)), "To bring the node back, run", "To bring the nodes back, run")
	return a.printNextStep(howToReturn, append([]string{"start"}, parked(t)...)...)
}
