package main

import "github.com/spf13/cobra"

// addNoOutageFlag adds --no-outage to a command that takes nodes out of service.
func addNoOutageFlag(c *cobra.Command, noOutage *bool) {
	c.Flags().BoolVar(noOutage, "no-outage", false, "refuse if a resource or guest would stay down, as ok-to-stop does")
}

// addOutageFlags adds --no-outage and --force.
func addOutageFlags(c *cobra.Command, noOutage, force *bool) {
	addNoOutageFlag(c, noOutage)
	c.Flags().BoolVar(force, "force", false, "also if a promoted resource has no successor")
}
