package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// pvecmOption matches the options that users of pvecm write with one dash.
var pvecmOption = regexp.MustCompile(`^-((ring[0-7]_addr|bindnet[0-7]_addr|link\d+|nodeid|votes)(=.*)?)$`)

// withTwoDashes returns args with two dashes before each option of pvecm.
func withTwoDashes(args []string) []string {
	out := slices.Clone(args)
	for i, arg := range out {
		if arg == "--" {
			break
		}
		if m := pvecmOption.FindStringSubmatch(arg); m != nil {
			out[i] = "--" + m[1]
		}
	}
	return out
}

// pvecmBooleans has the values that pvecm accepts after a boolean option.
var pvecmBooleans = map[string]bool{"1": true, "yes": true, "on": true, "true": true, "0": false, "no": false, "off": false, "false": false}

// normalizePvecmArgs rewrites pvecm's syntax for pflag: options with one dash, and "--force 1". The latter is limited to
// commands in which the value cannot be an argument. In "delnode --force 1", it is a node id.
func normalizePvecmArgs(root *cobra.Command, args []string) []string {
	args = withTwoDashes(args)
	root.InitDefaultHelpCmd()
	c, _, err := root.Find(args)
	switch {
	case err != nil:
		return args
	case commandPath(c) == "add", commandPath(c) == "join":
		return joinBooleans(args, "force", "use_ssh", "use-ssh")
	case commandPath(c) == "help":
		return joinBooleans(args, "verbose")
	}
	return args
}

// joinBooleans rewrites "--name 1" and "--name=yes" as "--name=true", for the named options.
func joinBooleans(args []string, names ...string) []string {
	out := slices.Clone(args)
	for i := 0; i < len(out) && out[i] != "--"; i++ {
		option, text, hasValue := strings.Cut(out[i], "=")
		if !strings.HasPrefix(option, "-") || !slices.Contains(names, strings.TrimLeft(option, "-")) {
			continue
		}

		end := i + 1
		if !hasValue && end < len(out) {
			text = out[end]
			end++
		}
		if value, isBoolean := pvecmBooleans[strings.ToLower(text)]; isBoolean {
			out = slices.Replace(out, i, end, option+"="+strconv.FormatBool(value))
		}
	}
	return out
}

// expandOptions spells out the abbreviations of the named options, as in "-f" or "--node 3", which pvecm accepts. The
// flags of c keep their meaning.
func expandOptions(c *cobra.Command, args []string, names ...string) []string {
	out := slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break
		}

		option, _, _ := strings.Cut(arg, "=")
		prefix := strings.TrimLeft(option, "-")
		if prefix == option || prefix == "" {
			continue
		}

		isShorthand := len(option) == 2 && c.Flags().ShorthandLookup(prefix) != nil
		if name := expandPrefix(prefix, names); name != "" && !isShorthand && c.Flags().Lookup(prefix) == nil {
			out[i] = "--" + name + arg[len(option):]
		}
	}
	return out
}

// abbreviableOptions are the options that a command shares with pvecm, and that have a unique prefix.
var abbreviableOptions = map[string][]string{
	"add":  {"force", "nodeid", "use_ssh", "votes"},
	"join": {"force", "nodeid", "use_ssh", "votes"},
}

// normalizePvecmFlag accepts both a dash and an underscore in the names that pvecm and clusterctl would spell differently.
func normalizePvecmFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "rrp_mode", "token_coefficient":
		name = strings.ReplaceAll(name, "_", "-")
	case "use-ssh":
		name = "use_ssh"
	}
	return pflag.NormalizedName(name)
}

// parsePvecmLink reads the value of --linkN: [address=]ADDR[,priority=P], in any order. It may be empty.
func parsePvecmLink(ps *problem.Problems, link int, value string) (address string, priority *int) {
	const remedy = "Use the format ADDR or ADDR,priority=P."
	for part := range strings.SplitSeq(value, ",") {
		number, isPriority := strings.CutPrefix(part, "priority=")
		p, err := strconv.Atoi(number)
		host := strings.TrimPrefix(part, "address=")
		switch {
		case part == "":
		case isPriority && err == nil && priority == nil:
			priority = &p
		case address == "" && !strings.Contains(host, "="):
			address = host
		default:
			ps.Add(problem.CodeBadLink, "", howto.Say(remedy), "invalid setting %q in --link%d %s", part, link, value)
		}
	}
	return address, priority
}

// pvecmAddress returns the address that the options for a link name, or "". They must agree.
func pvecmAddress(ps *problem.Problems, link int, options ...string) (address string) {
	for _, given := range options {
		if given = strings.TrimPrefix(given, "address="); given == "" {
			continue
		}
		if address != "" && address != given {
			ps.Add(problem.CodeDuplicate, "", howto.Step("Specify only one address per link"),
				"conflicting addresses for link %d: %s and %s", link, address, given)
		}
		address = given
	}
	return address
}

// pvecmNodeOptions are the options of pvecm add that describe the joining machine.
type pvecmNodeOptions struct {
	link, ring    [view.MaxLink + 1]string
	nodeid, votes string
}

// addFlags adds the options of pvecm add, except --force. The help lists only the shown ones.
func (o *pvecmNodeOptions) addFlags(to *pflag.FlagSet, shown ...string) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	for n := range o.link {
		f.StringVar(&o.link[n], fmt.Sprintf("link%d", n), "", fmt.Sprintf("`address` of this machine on link %d", n))
		f.StringVar(&o.ring[n], fmt.Sprintf("ring%d_addr", n), "", "ring address, as in pvecm")
	}
	f.StringVar(&o.nodeid, "nodeid", "", "node `id` of this machine")
	f.StringVar(&o.votes, "votes", "", "`number` of votes for this machine")
	f.Bool("use_ssh", false, "accepted for compatibility with pvecm; SSH is always used")
	f.String("fingerprint", "", "not supported; SSH host keys are verified instead")

	f.VisitAll(func(flag *pflag.Flag) { flag.Hidden = !slices.Contains(shown, flag.Name) })
	to.SetNormalizeFunc(normalizePvecmFlag)
	to.AddFlagSet(f)
}

// pvecmNodeFlags returns the names of the flags that pvecmNodeOptions adds.
func pvecmNodeFlags() []string {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(pvecmNodeOptions).addFlags(f)

	var names []string
	f.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	return names
}

// nodeArgument returns the NODE argument that means the same as the options.
func (o *pvecmNodeOptions) nodeArgument(ps *problem.Problems, name string) string {
	arg := name
	for n := range o.link {
		address, _ := parsePvecmLink(ps, n, o.link[n])
		address = pvecmAddress(ps, n, address, o.ring[n])
		if address != "" {
			arg += fmt.Sprintf(",link%d=%s", n, address)
		} else if o.link[n] != "" {
			ps.Add(problem.CodeBadLink, "", howto.Step("Use the format ADDR or ADDR,priority=P"),
				"missing address in --link%d %s", n, o.link[n])
		}
	}
	if o.nodeid != "" {
		arg += ",id=" + o.nodeid
	}
	if o.votes != "" {
		arg += ",votes=" + o.votes
	}
	return arg
}

// priorityWarnings reports the link priorities, which pvecm add accepts and ignores too.
func (o *pvecmNodeOptions) priorityWarnings() problem.Problems {
	var warnings, reportedElsewhere problem.Problems
	for n := range o.link {
		if _, priority := parsePvecmLink(&reportedElsewhere, n, o.link[n]); priority != nil {
			remedy := howto.Step("To change the priority after joining, run",
				howto.Tool("link", "set", strconv.Itoa(n), "--priority", strconv.Itoa(*priority)))
			warnings.AddNote(problem.Harmless("pvecm ignores it too, and the node uses the priorities of the cluster"),
				problem.CodeBadLink, "", remedy,
				"ignoring the priority of link %d: link priorities are cluster-wide settings", n)
		}
	}
	return warnings
}
