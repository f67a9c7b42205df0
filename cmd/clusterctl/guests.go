package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// addMigrateFlags adds --migrate and --with-local-disks.
func addMigrateFlags(c *cobra.Command, migrate, withLocalDisks *bool) {
	c.Flags().BoolVar(migrate, "migrate", true,
		"migrate non-HA Proxmox VE guests to other nodes, and back afterwards; with --migrate=false they are shut down")
	addLocalDisksFlag(c, withLocalDisks)
}

// addImpliedMigrateFlag adds --migrate to a command that always migrates, so that it takes the flags of ok-to-stop.
func addImpliedMigrateFlag(c *cobra.Command) {
	c.Flags().Bool("migrate", false, "migrate Proxmox VE guests (always enabled for this command)")
}

func addLocalDisksFlag(c *cobra.Command, withLocalDisks *bool) {
	c.Flags().BoolVar(withLocalDisks, "with-local-disks", false, "also migrate guests with local disks, which must be copied")
}

func addParallelFlag(c *cobra.Command, parallel *int) {
	c.Flags().IntVar(parallel, "parallel", 0, "`number` of concurrent migrations (default: max_workers in datacenter.cfg, or 1)")
}

// addPlacementFlags adds --to and --shutdown.
func addPlacementFlags(target *clusterTarget, c *cobra.Command, o *risk.GuestOptions) {
	c.Flags().StringArrayVar(&o.To, "to", nil, "migrate non-HA guests only to this `node` (can be repeated)")
	_ = c.RegisterFlagCompletionFunc("to", target.completeNodes(-1))
	c.Flags().StringArrayVar(&o.Shutdown, "shutdown", nil,
		"shut down and later restart this `guest` (an id or tag:NAME) instead of migrating it (can be repeated)")
}

// addGuestMoveFlags adds these, and --guest-timeout.
func addGuestMoveFlags(target *clusterTarget, c *cobra.Command, o *risk.GuestOptions) {
	addPlacementFlags(target, c, o)
	addGuestTimeoutFlag(c, o)
}

func addGuestTimeoutFlag(c *cobra.Command, o *risk.GuestOptions) {
	c.Flags().DurationVar(&o.GuestTimeout, "guest-timeout", risk.DefaultGuestTimeout,
		"pause the operation if a guest has not shut down within this `duration`")
}

func addStoppedFlag(c *cobra.Command, o *risk.GuestOptions) {
	c.Flags().BoolVar(&o.Stopped, "stopped", false, "also move stopped guests and templates")
}

func checkMigrationFlags(c *cobra.Command, migrates bool, parallel int) error {
	if isOn, _ := c.Flags().GetBool("migrate"); migrates && c.Flags().Changed("migrate") && !isOn {
		return usageText("%s always migrates guests; use --shutdown for guests that should not be migrated", c.Name())
	}
	for _, name := range []string{"with-local-disks", "parallel", "to", "shutdown"} {
		if c.Flags().Changed(name) && !migrates {
			return usageText("--%s requires --migrate", name)
		}
	}
	if timeout, err := c.Flags().GetDuration("guest-timeout"); err == nil && timeout <= 0 {
		return usageText("--guest-timeout must be greater than 0")
	}
	if c.Flags().Changed("parallel") && (parallel < 1 || parallel > risk.MaxParallel) {
		return usageText("--parallel must be between 1 and %d", risk.MaxParallel)
	}
	return nil
}

// plannedGuests returns the guests on the nodes that a plan takes out of service.
func plannedGuests(p *node.Plan) []risk.Guest {
	var guests []risk.Guest
	for _, stop := range p.Stops {
		guests = append(guests, noticingGuests(stop)...)
	}
	return guests
}

// noticingGuests leaves out the guests that stay on a machine which keeps running.
func noticingGuests(stop risk.Stop) []risk.Guest {
	return lists.Filter(stop.Guests, func(g risk.Guest) bool {
		return !stop.SparesMachine || g.Effect != risk.ShutDown
	})
}

// guestLines lists what happens to Proxmox VE's guests, under a heading for each node.
func guestLines(p *node.Plan) []string {
	var lines []string
	for _, stop := range p.Stops {
		guests := noticingGuests(stop)
		for i, g := range guests {
			if i == 0 || g.From != guests[i-1].From {
				lines = append(lines, "Guests on "+cli.Clean(g.From)+":")
			}
			lines = append(lines, "  "+cli.Clean(g.Describe(stop.ComesBack())))
		}
	}
	return lines
}

// guestWarning begins a question with the guests that are shut down, if there are any.
func guestWarning(p *node.Plan) string {
	count := 0
	for _, stop := range p.Stops {
		for _, g := range noticingGuests(stop) {
			if g.Effect == risk.ShutDown {
				count++
			}
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("This will shut down %s. ", problem.CountOf(count, "guest"))
}
