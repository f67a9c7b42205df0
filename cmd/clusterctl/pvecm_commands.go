package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// pvecmCommands are the commands of pvecm(1). It accepts any unique prefix of them, as in "pvecm e 1".
var pvecmCommands = []string{
	"add", "addnode", "apiver", "ca", "create", "delnode", "expected", "help", "keygen", "mtunnel", "nodes", "qdevice", "status", "updatecerts",
}

// pvecmSwitches are the boolean options of the pvecm commands that clusterctl does not have.
var pvecmSwitches = []string{"force", "silent", "unmerge-known-hosts", "get_migration_ip", "run-command"}

// pvecmOnly says why some commands have no equivalent.
var pvecmOnly = map[string]string{
	"apiver":      "nodes are joined over SSH, not through the Proxmox VE API",
	"ca":          "Proxmox VE manages its own certificates",
	"updatecerts": "Proxmox VE manages its own certificates",
	"mtunnel":     "Proxmox VE uses it internally for migrations",
}

// withPvecmEquivalent replaces the remedy for an unknown command by the equivalent command line, if pvecm has that command.
// c is the command that cobra has found.
func (inv *invocation) withPvecmEquivalent(c *cobra.Command, err error) error {
	wrong, isUsage := errors.AsType[*usageError](err)
	if !isUsage || c == nil || !c.HasSubCommands() && c.Name() != "help" {
		return err
	}

	var options pvecmNodeOptions
	own := pvecmFlags(&options)
	create, _ := findCommand(c.Root(), []string{"create"})
	args := joinBooleans(expandOptions(c, inv.args, pvecmSwitches...), pvecmSwitches...)
	line, parseErr := splitLine(args, c.Root().PersistentFlags(), own, create.Flags())
	if parseErr != nil || len(line.words) == 0 {
		return err
	}
	for _, f := range line.flags {
		_ = own.Set(f.Name, f.value) // fills in options, and fails for the flags of other sets
	}

	line.words[0] = expandPrefix(line.words[0], pvecmCommands)
	if why, isMissing := pvecmOnly[line.words[0]]; isMissing {
		line.flags = slices.DeleteFunc(line.flags, func(f typedFlag) bool { return own.Lookup(f.Name) == nil })
		return &usageError{
			fmt.Errorf("there is no equivalent of pvecm %s: %s", line.words[0], why),
			howto.Step("Run this command on the node instead", howto.Manual("pvecm "+ssh.Quote(line.with(line.words)...))),
		}
	}

	if remedy := inv.pvecmRemedy(line, &options); remedy != howto.None {
		return &usageError{wrong.err, remedy}
	}
	return err
}

// pvecmFlags returns the options of the pvecm commands that clusterctl does not have.
func pvecmFlags(options *pvecmNodeOptions) *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	options.addFlags(f)
	for _, name := range pvecmSwitches {
		f.Bool(name, false, "")
	}
	for _, name := range []string{"apiversion", "new_node_ip", "network", "migration_network", "extra-args"} {
		f.String(name, "", "")
	}
	return f
}

// expandPrefix returns the only name that begins with word, or word if that is a name, or "".
func expandPrefix(word string, names []string) string {
	found := lists.Filter(names, func(name string) bool { return strings.HasPrefix(name, word) })
	switch {
	case slices.Contains(names, word):
		return word
	case len(found) == 1:
		return found[0]
	}
	return ""
}

// pvecmRemedy returns a remedy with the equivalent of a pvecm command line, or "" if pvecm would not accept the line either.
func (inv *invocation) pvecmRemedy(line typedLine, options *pvecmNodeOptions) howto.Remedy {
	command, args := line.words[0], line.words[1:]
	if command == "qdevice" && len(args) > 0 {
		command += " " + expandPrefix(args[0], []string{"setup", "remove"})
		args = args[1:]
	}
	equivalent := func(words []string, dropped ...string) howto.Remedy {
		return howto.Step(fmt.Sprintf("The equivalent of pvecm %s is", command), inv.commandText(line.with(words, dropped...)))
	}

	switch command + strings.Repeat(" ARG", len(args)) {
	case "status", "nodes", "qdevice remove", "create ARG", "delnode ARG", "expected ARG":
		return equivalent(append(strings.Fields(command), args...))
	case "help":
		if topic := line.value("extra-args"); topic != "" {
			return equivalent([]string{"help", topic}, "extra-args")
		}
	case "keygen ARG":
		return equivalent([]string{"key", "generate", "--file", args[0]})
	case "addnode ARG":
		var ps problem.Problems
		arg := options.nodeArgument(&ps, args[0])
		if address := line.value("new_node_ip"); address != "" {
			arg += ",ssh=" + address
		}
		if len(ps) == 0 {
			return equivalent([]string{"add", arg}, append(pvecmNodeFlags(), "new_node_ip", "apiversion")...)
		}
	case "qdevice setup ARG":
		host := args[0]
		if !strings.Contains(host, "@") && line.value("login") == "" {
			host = "root@" + host
		}
		remedy := equivalent([]string{"qdevice", "add", host}, "network") // pvecm ignores --network
		if line.value("force") == "true" {
			remedy = howto.Join(remedy, howto.OrIf("If the cluster has an odd number of nodes, run this instead",
				inv.commandText(line.with([]string{"qdevice", "add", host, "--algorithm", "lms"}, "network"))))
		}
		return remedy
	}
	return howto.None
}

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

// addLikePvecm runs an add that has one of pvecm's options. It joins only if the command can have no other meaning.
func (o *addOptions) addLikePvecm(c *cobra.Command, args []string, flag string) error {
	if !isSingleHost(args) {
		return &usageError{
			fmt.Errorf("%s is a pvecm add option and can only be used with a single host", flag),
			howto.Step("Specify these options for each node, in the form NAME,link0=ADDR,id=N,votes=N"),
		}
	}

	host := args[0]
	if !o.target.hasCluster() {
		if !o.ui.quiet && !o.ui.json() && !c.Flags().Changed("fingerprint") {
			fmt.Fprintf(o.ui.Wrapping(o.ui.Err),
				"adding this machine to the cluster that %s belongs to, as pvecm add would\n", cli.Clean(host))
		}
		return o.joinCluster(c, host)
	}

	var ps problem.Problems
	arg := o.pvecm.nodeArgument(&ps, host)
	if len(ps) > 0 {
		return ps
	}
	return &usageError{
		fmt.Errorf("option %s belongs to pvecm add, which is called join in clusterctl", flag),
		howto.Join(
			howto.Step(fmt.Sprintf("To add this machine to the cluster that %s belongs to, run", host), o.inv.joinLine(c, host)),
			howto.Step(fmt.Sprintf("To add %s as a new node, run", host), o.inv.retyped(c, []string{"add", arg}, pvecmNodeFlags()...)),
		),
	}
}

// offerJoin handles a plain "add HOST" on a machine that knows no cluster. --yes does not answer its question:
// a script that has lost its -H must not turn the admin's computer into a node.
func (o *addOptions) offerJoin(c *cobra.Command, host string) error {
	if o.prompt.canInteract() && !o.prompt.yes {
		question := fmt.Sprintf("This machine is not in a cluster. Join the cluster that %s belongs to, as pvecm add would?",
			cli.Clean(host))
		err := o.prompt.askToContinue(c.Context(), question)
		if err == nil {
			return o.joinCluster(c, host)
		}
		if !errors.Is(err, errDeclined) {
			return err
		}
	}

	remedy := howto.Join(
		howto.Step(fmt.Sprintf("To add this machine to the cluster that %s belongs to, as pvecm add does, run", host), o.inv.joinLine(c, host)),
		howto.Step(fmt.Sprintf("To add %s to a cluster, specify an existing member with -H", host),
			o.inv.retyped(c, []string{"-H", "MEMBER", "add", host})),
	)
	return problem.Refusal(problem.CodeNoCluster, "", remedy, noClusterMessage, o.target.contacts().Dir)
}

// refuseFingerprint refuses pvecm's --fingerprint. Ignoring it would skip a check that the admin has asked for.
func (inv *invocation) refuseFingerprint(c *cobra.Command, host string) error {
	return &usageError{
		errors.New("--fingerprint is not supported: it pins the certificate of the Proxmox VE API, but join connects over SSH"),
		howto.Join(
			howto.Step("Add the SSH host key to ~/.ssh/known_hosts or to a --known-hosts file, or confirm the key when prompted on a terminal"),
			howto.Step("Then run join without the fingerprint", inv.joinLine(c, host, "fingerprint")),
		),
	}
}

// joinLine returns the join command that has the flags of this run.
func (inv *invocation) joinLine(c *cobra.Command, host string, dropped ...string) howto.Command {
	return inv.retyped(c, []string{"join", host}, append(dropped, "host", "cluster", "use_ssh")...)
}

// retyped returns another command with the flags that c was given, except for the dropped ones.
func (inv *invocation) retyped(c *cobra.Command, words []string, dropped ...string) howto.Command {
	line, _ := splitLine(inv.args, c.Flags()) // cobra has accepted these flags
	return inv.commandText(line.with(words, dropped...))
}
