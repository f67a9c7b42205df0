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

func (a *app) parkCmd() *cobra.Command {
	s := cluster.ParkSpec{}
	c := &cobra.Command{
		Use:   "park NODE...",
		Short: "Take nodes out of service for a long time",
		Long: `Drain nodes, take their votes, stop them, and keep corosync from starting there,
also after a reboot. It asks for confirmation, and needs --yes in a script.
Proxmox VE's guests migrate or shut down as with drain.

The cluster then behaves as if it had only the other nodes. status shows a
parked node and exits with 0, --all skips it, and no command waits for it. If
two voting nodes are left, they get the same settings as after delnode.

start NODE brings a parked node back, even if the cluster has changed. It gets
the current corosync.conf and key, joins, and then gets its vote.`,
		Example: `  # drain a node, and switch it off until it is needed
  clusterctl park n3 --poweroff
  # bring it back when it has booted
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
	c.Flags().BoolVar(&s.PowerOff, "poweroff", false, "also switch the machines off")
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
		return guestWarning(t.Plan) + fmt.Sprintf("%s %s of %s?", verb, nodesText(parked(t)), theCluster(t.Plan.Cluster))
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
	_, err = fmt.Fprintf(a.messages(), "parked: %s\nto bring %s back: %s\n", cli.Clean(strings.Join(parked(t), ", ")),
		pronounFor(len(parked(t))), cli.Clean(a.withFlags(proposal(append([]string{"start"}, parked(t)...)...))))
	return err
}
