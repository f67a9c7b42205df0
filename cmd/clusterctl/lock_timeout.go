package main

import (
	"time"

	"github.com/spf13/cobra"
)

// onboardingLockTimeout is the default of the commands that many scripts run at the same time.
const onboardingLockTimeout = 10 * time.Minute

// chooseLockTimeout sets a.lockTimeout from the flag, or the environment, or the command's default. A dry run never waits.
func (a *app) chooseLockTimeout(c *cobra.Command) (err error) {
	const variable = "CLUSTERCTL_LOCK_TIMEOUT"
	text, _ := a.env.LookupEnv(variable)
	ifMissing, _ := c.Flags().GetBool("if-missing") // false if the command has no such flag
	addsNodes := c.Parent() == c.Root() && (c.Name() == "add" || c.Name() == "join")

	switch {
	case a.lockTimeout < 0:
		return usageText("invalid --lock-timeout %s: must not be negative", a.lockTimeout)
	case c.Flags().Changed("lock-timeout"):
		// The flag has set it.
	case text != "":
		a.lockTimeout, err = time.ParseDuration(text)
		if err != nil || a.lockTimeout < 0 {
			return usageText("invalid value %q for %s: expected 0 or a duration such as 5m", text, variable)
		}
	case addsNodes && ifMissing, c.Name() == "answer":
		a.lockTimeout = onboardingLockTimeout
	}

	if a.dryRun {
		a.lockTimeout = 0
	}
	return nil
}
