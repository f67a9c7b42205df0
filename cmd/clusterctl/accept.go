package main

import "github.com/spf13/cobra"

// withAcceptFlag adds --accept to a command. Its words become Client.Accept.
func (a *app) withAcceptFlag(c *cobra.Command) *cobra.Command {
	c.Flags().StringArrayVar(&a.accept, "accept", nil,
		"accept a reported `risk`, given as CODE or CODE:SUBJECT (can be repeated; also read from $CLUSTERCTL_ACCEPT)")
	c.PreRun = func(*cobra.Command, []string) {
		words, _ := a.env.LookupEnv("CLUSTERCTL_ACCEPT")
		a.accept = append(a.accept, words)
	}
	return c
}

// withFenceTestFlag adds --no-fence-test to a command that forecasts failures.
func (a *app) withFenceTestFlag(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&a.skipsFenceTest, "no-fence-test", false, "skip the login test for fence devices")
	return c
}
