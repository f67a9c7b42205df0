package main

import (
	"time"

	"github.com/spf13/cobra"

	"clusterctl/internal/downtime"
)

// addNoOutageFlag adds --no-outage and --accept to a command that takes nodes out of service.
func (a *app) addNoOutageFlag(c *cobra.Command, noOutage *bool) {
	c.Flags().BoolVar(noOutage, "no-outage", false, "refuse if a resource or guest would stay down, as ok-to-stop does")
	a.withAcceptFlag(c)
}

// addOutageFlags adds these, and --force.
func (a *app) addOutageFlags(c *cobra.Command, noOutage, force *bool) {
	a.addNoOutageFlag(c, noOutage)
	c.Flags().BoolVar(force, "force", false, "also if a promoted resource has no successor")
}

// addPromoteTimeoutFlag adds --promote-timeout to a command that takes one node down after the other.
func addPromoteTimeoutFlag(c *cobra.Command, timeout *time.Duration) {
	c.Flags().DurationVar(timeout, "promote-timeout", downtime.DefaultPromoteTimeout,
		"how long to wait for a standby to catch up before the next node")
}

func checkPromoteTimeout(timeout time.Duration) error {
	if timeout <= 0 {
		return usageText("--promote-timeout must be longer than 0s")
	}
	return nil
}
