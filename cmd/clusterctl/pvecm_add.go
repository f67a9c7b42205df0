package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// pvecm's "add HOST" runs on the new machine and names a member. That is join here, while add names the new machine.

// firstPvecmFlag returns one of the given flags that only pvecm's add has, or "".
func firstPvecmFlag(c *cobra.Command) string {
	for _, name := range pvecmNodeFlags() {
		if c.Flags().Changed(name) {
			return "--" + name
		}
	}
	return ""
}

func isSingleHost(args []string) bool { return len(args) == 1 && !strings.Contains(args[0], ",") }

// hasCluster reports whether there is a cluster that add could mean: a named one, a saved one, or that of this machine.
func (a *app) hasCluster() bool {
	fromEnv, _ := a.env.LookupEnv("CLUSTERCTL_HOST")
	if a.host != "" || a.cluster != "" || fromEnv != "" {
		return true
	}
	saved, err := a.contacts().Clusters()
	return err != nil || len(saved) > 0 || a.isNode()
}

// addLikePvecm runs an add that has one of pvecm's options. It joins only if the command can have no other meaning.
func (a *app) addLikePvecm(c *cobra.Command, args []string, flag string, o *addOptions) error {
	if !isSingleHost(args) {
		return &usageError{
			fmt.Errorf("%s is a pvecm add option and can only be used with a single host", flag),
			howto.Step("Specify these options for each node, in the form NAME,link0=ADDR,id=N,votes=N"),
		}
	}

	host := args[0]
	if !a.hasCluster() {
		if !a.quiet && !a.json() && !c.Flags().Changed("fingerprint") {
			fmt.Fprintf(a.streams.Wrapping(a.streams.Err),
				"adding this machine to the cluster that %s belongs to, as pvecm add would\n", cli.Clean(host))
		}
		return a.joinCluster(c, host, o)
	}

	var ps problem.Problems
	arg := o.pvecm.nodeArgument(&ps, host)
	if len(ps) > 0 {
		return ps
	}
	return &usageError{
		fmt.Errorf("option %s belongs to pvecm add, which is called join in clusterctl", flag),
		howto.Join(
			howto.Step(fmt.Sprintf("To add this machine to the cluster that %s belongs to, run", host), a.joinLine(c, host)),
			howto.Step(fmt.Sprintf("To add %s as a new node, run", host), a.retyped(c, []string{"add", arg}, pvecmNodeFlags()...)),
		),
	}
}

// offerJoin handles a plain "add HOST" on a machine that knows no cluster. --yes does not answer its question:
// a script that has lost its -H must not turn the admin's computer into a node.
func (a *app) offerJoin(c *cobra.Command, host string, o *addOptions) error {
	if a.canInteract() && !a.yes {
		question := fmt.Sprintf("This machine is not in a cluster. Join the cluster that %s belongs to, as pvecm add would?",
			cli.Clean(host))
		err := a.askToContinue(c.Context(), question)
		if err == nil {
			return a.joinCluster(c, host, o)
		}
		if !errors.Is(err, errDeclined) {
			return err
		}
	}

	remedy := howto.Join(
		howto.Step(fmt.Sprintf("To add this machine to the cluster that %s belongs to, as pvecm add does, run", host), a.joinLine(c, host)),
		howto.Step(fmt.Sprintf("To add %s to a cluster, specify an existing member with -H", host),
			a.retyped(c, []string{"-H", "MEMBER", "add", host})),
	)
	return problem.Problems{problem.NewWith(problem.Error, problem.CodeNoCluster, "", remedy, noClusterMessage, a.contacts().Dir)}
}

// refuseFingerprint refuses pvecm's --fingerprint. Ignoring it would skip a check that the admin has asked for.
func (a *app) refuseFingerprint(c *cobra.Command, host string) error {
	return &usageError{
		errors.New("--fingerprint is not supported: it pins the certificate of the Proxmox VE API, but join connects over SSH"),
		howto.Join(
			howto.Step("Add the SSH host key to ~/.ssh/known_hosts or to a --known-hosts file, or confirm the key when prompted on a terminal"),
			howto.Step("Then run join without the fingerprint", a.joinLine(c, host, "fingerprint")),
		),
	}
}

// joinLine returns the join command that has the flags of this run.
func (a *app) joinLine(c *cobra.Command, host string, dropped ...string) howto.Command {
	return a.retyped(c, []string{"join", host}, append(dropped, "host", "cluster", "use_ssh")...)
}

// retyped returns another command with the flags that c was given, except for the dropped ones.
func (a *app) retyped(c *cobra.Command, words []string, dropped ...string) howto.Command {
	line, _ := splitLine(a.args, c.Flags()) // cobra has accepted these flags
	return a.commandText(line.with(words, dropped...))
}
