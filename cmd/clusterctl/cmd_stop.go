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
		Short: "Stop corosync on cluster nodes",
		Long: `Stop corosync, and Pacemaker if it is running, on the given nodes. The command
refuses to run if the remaining nodes would lose quorum. If neither NODE nor
--all is given, it applies to this machine.

corosync starts again at the next boot if it is enabled, and always does on
Proxmox VE. To keep a node out of the cluster across reboots, use park.

Fencing (STONITH, sbd) stays enabled. Pacemaker is stopped first and moves its
resources to other nodes. If a resource fails to stop, Pacemaker fences the
node. The planned moves are shown beforehand, and you can preview them with
--dry-run. Resources that cannot run on any other node are listed with the
reason; use --no-outage to refuse the stop in that case.

--all stops the whole cluster: first Pacemaker on all nodes, then corosync. It
asks for confirmation. Use --yes in scripts.

--all --poweroff is intended for UPS shutdown scripts. Every reachable node is
powered off by the --within deadline, forcibly if necessary, regardless of any
other activity in the cluster. Once confirmed, this cannot be canceled with
Ctrl-C, unless --within is 0.

` + forceSuccessorHelp + `

Without --poweroff, --force also skips waiting for running Proxmox VE tasks,
which can leave a migrating VM paused.`,
		Example: `  # stop one node for maintenance
  clusterctl stop n3
  # stop the whole cluster
  clusterctl stop --all
  # drain a node and power it off; start takes it out of standby again
  clusterctl stop n3 --poweroff
  # in a UPS script, power off all nodes within three minutes
  clusterctl stop --all --poweroff --yes --within 3m`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			if !powerOff || !s.All {
				if c.Flags().Changed("within") {
					return usage(c, errors.New("--within requires --all and --poweroff"))
				}
				s.Within = 0
			}
			if s.Migrate && !powerOff {
				return usageText("--migrate requires --poweroff; guests keep running when only corosync is stopped")
			}
			for _, name := range []string{"guest-timeout", "to", "shutdown"} {
				if c.Flags().Changed(name) && (!powerOff || s.All) {
					return usageText("--%s requires --poweroff and cannot be used with --all", name)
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
	c.Flags().BoolVar(&powerOff, "poweroff", false, "move resources and HA guests away, then power off the nodes (asks for confirmation)")
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; without --poweroff, " + forceSkipsTasks
	addMigrateFlags(c, &s.Migrate, &s.WithLocalDisks)
	addParallelFlag(c, &s.Parallel)
	a.addGuestFlags(c, &s.GuestOptions)
	c.Flags().DurationVar(&s.Within, "within", 5*time.Minute,
		"with --all --poweroff, power off all nodes within this `DURATION`; 0 means no limit")
	c.Flags().BoolVar(&s.All, "all", false, "stop all nodes in the cluster")
	return c
}
