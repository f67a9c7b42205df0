package main

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) stopCmd() *cobra.Command {
	s, powerOff := cluster.ServiceSpec{}, false
	c := &cobra.Command{
		Use:   "stop [NODE...|--all]",
		Short: "Stop corosync on nodes of the cluster",
		Long: `Stop corosync on nodes, with pacemaker if it runs. It is refused if the
remaining nodes would lose quorum. Without NODE and --all it is this machine.

Fencing (STONITH, sbd) stays enabled: pacemaker stops first and moves its
resources away. Where each one goes is printed before; --dry-run prints only
that plan. If a resource fails to stop, pacemaker fences its node. A resource
that no other node can run is named with the reason; --no-outage refuses then.

--all stops the whole cluster, pacemaker everywhere before corosync. It asks
for confirmation, and needs --yes in a script.

--all --poweroff is for a UPS hook. Every machine that answers is off after
--within, by force if need be, whatever else is going on in the cluster. Once
it is confirmed, Ctrl-C does not cancel it.`,
		Example: `  # stop one node for maintenance
  clusterctl stop n3
  # stop the whole cluster
  clusterctl stop --all
  # drain a node and switch it off; start ends its standby
  clusterctl stop n3 --poweroff
  # in a UPS hook: switch all machines off within three minutes
  clusterctl stop --all --poweroff --yes --within 3m`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			if !powerOff || !s.All {
				if c.Flags().Changed("within") {
					return &usageError{errors.New("--within needs --all and --poweroff"), "see: " + helpLine(c)}
				}
				s.Within = 0
			}
			if s.Migrate && !powerOff {
				return usageText("--migrate needs --poweroff: guests keep running while corosync is stopped")
			}
			for _, name := range []string{"guest-timeout", "to", "shutdown"} {
				if c.Flags().Changed(name) && (!powerOff || s.All) {
					return usageText("--%s needs --poweroff, and is not for --all", name)
				}
			}
			if err := checkMigrationFlags(c, s.Migrate, s.Parallel); err != nil {
				return err
			}
			if powerOff {
				return a.powerOff(c.Context(), s)
			}
			if s.All {
				if err := a.canAsk("stop --all"); err != nil {
					return err
				}
			}
			return a.changeServices(c.Context(), "stop", s, (*cluster.Client).Stop)
		},
	}
	c.Flags().BoolVar(&powerOff, "poweroff", false, "move resources and HA guests away, then switch the machines off; asks first")
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; without --poweroff, " + forceSkipsTasks
	addMigrateFlags(c, &s.Migrate, &s.WithLocalDisks)
	addParallelFlag(c, &s.Parallel)
	a.addGuestFlags(c, &s.GuestOptions)
	c.Flags().DurationVar(&s.Within, "within", 5*time.Minute, "with --all --poweroff: the machines are off after this time; 0: no limit")
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}
