package main

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/lists"
)

// addNoOutageFlag adds --no-outage to a command that takes nodes out of service.
func addNoOutageFlag(c *cobra.Command, noOutage *bool) {
	c.Flags().BoolVar(noOutage, "no-outage", false, "refuse to proceed if a resource or guest would stay down (see ok-to-stop)")
}

// addOutageFlags adds these, and --force.
func addOutageFlags(c *cobra.Command, noOutage, force *bool) {
	addNoOutageFlag(c, noOutage)
	c.Flags().BoolVar(force, "force", false, "proceed even if no other node can take over a promoted resource")
}

// forceHelpFor lists the harms that --force accepts in a command that takes nodes out of service for this purpose.
func forceHelpFor(purpose risk.Purpose) string {
	rows := lists.Map(purpose.Overrides(), func(o risk.Override) helpRow { return helpRow{o.Word, o.Case} })
	return "--force accepts only these risks, as --accept does with the same words:\n" + strings.TrimSuffix(helpTable(rows, pageWidth), "\n")
}

// addPromoteTimeoutFlag adds --promote-timeout to a command that takes one node down after the other.
func addPromoteTimeoutFlag(c *cobra.Command, timeout *time.Duration) {
	c.Flags().DurationVar(timeout, "promote-timeout", risk.DefaultPromoteTimeout,
		"maximum `duration` to wait for a standby instance to catch up before moving on to the next node")
}

func checkPromoteTimeout(timeout time.Duration) error {
	if timeout <= 0 {
		return usageText("--promote-timeout must be greater than 0")
	}
	return nil
}

// restartFlags are the flags of a command whose changes may need a restart of corosync.
type restartFlags struct{ restart, keepResources, noOutage bool }

// addRestartFlags adds --restart, --keep-resources and --no-outage.
func addRestartFlags(c *cobra.Command, o *restartFlags) {
	c.Flags().BoolVar(&o.restart, "restart", false, "allow changes that require restarting corosync")
	c.Flags().BoolVar(&o.keepResources, "keep-resources", false, "keep Pacemaker resources running in place (requires --restart)")
	addNoOutageFlag(c, &o.noOutage)
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if o.keepResources && !o.restart {
			return usage(c, errors.New("--keep-resources requires --restart"))
		}
		file, _ := c.Flags().GetString("file") // some commands have none
		for _, name := range []string{"restart", "no-outage"} {
			if f := c.Flag(name); file != "" && f.Value.String() != f.DefValue {
				return usageText("--%s only applies to a cluster and cannot be used with --file", name)
			}
		}
		return nil
	}
}

// confSpec returns a request with these options.
func (o restartFlags) confSpec() planner.ConfSpec {
	return planner.ConfSpec{Restart: o.restart, KeepResources: o.keepResources, NoOutage: o.noOutage}
}

// withFenceTestFlag adds --no-fence-test to a command that forecasts failures.
func (runner *taskRunner) withFenceTestFlag(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&runner.skipsFenceTest, "no-fence-test", false, "skip the login test for fence devices")
	return c
}
