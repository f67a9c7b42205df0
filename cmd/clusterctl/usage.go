package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// usageError is a command line that cannot be understood.
type usageError struct {
	err    error
	remedy howto.Remedy // what to type; empty: the error says it
}

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// usage returns an error in the arguments of c, and refers to the help of c.
func usage(c *cobra.Command, err error) error {
	return &usageError{err, howto.Step("For usage information, run", helpLine(c))}
}

// usageText returns an error whose text says what to do.
func usageText(format string, args ...any) error {
	return &usageError{err: fmt.Errorf(format, args...)}
}

// helpLine returns the command line that explains c.
func helpLine(c *cobra.Command) howto.Command {
	path := strings.Fields(c.CommandPath())
	return howto.Typed(path[0], append([]string{"help"}, path[1:]...)...)
}

// args returns the check of arguments with errors in words for an admin.
func args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, list []string) error {
		err := check(c, list)
		_, takes, _ := strings.Cut(c.Use, " ")
		switch {
		case err == nil:
			return nil
		case len(list) == 0:
			return missingArguments(c, takes)
		case c.HasSubCommands():
			return unknownCommand(c, list)
		case takes == "":
			return noArguments(c, list[0])
		}
		most := min(len(strings.Fields(takes)), len(list)-1)
		return usage(c, fmt.Errorf("unexpected argument %q: %s only takes %s", list[most], commandPath(c), takes))
	}
}

// argumentWords describes the arguments that commands take, by how their usage line names them. Where
// that says too little, the key is the command.
var argumentWords = map[string]string{
	"NAME [NODE...]": "a cluster name, followed by the nodes",
	"NODE...":        "at least one node name",
	"NODE":           "a node name",
	"HOST":           "the name or address of a cluster node",
	"VOTES":          "the number of remaining votes",
	"N":              "a link number",
	"N [CIDR]":       "a link number",
	"VERSION":        "a version number from conf history",
	"PATH...":        "the key to remove",
	"FILE":           "a file name",
	"NAME [CIDR]":    "an interface name",
	"net remove":     "an interface name",
	"qdevice add":    "the arbiter host, which must be outside the cluster",
	"PATH VALUE":     "a key and its new value",
}

// missingArguments returns the error for c if it takes arguments and was given none.
func missingArguments(c *cobra.Command, takes string) error {
	what := cmp.Or(argumentWords[commandPath(c)], argumentWords[takes], takes)
	return &usageError{fmt.Errorf("%s requires %s", commandPath(c), what), howto.Step("For example", firstExample(c))}
}

// commandPath returns what is typed after clusterctl to call c.
func commandPath(c *cobra.Command) string {
	return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
}

// noArguments returns the error for c if it takes no arguments and was given one. Such an
// argument mostly names a cluster, a node or a file, so the error says which flag is for it.
func noArguments(c *cobra.Command, arg string) error {
	path := commandPath(c)
	err := fmt.Errorf("%s does not take any arguments", path)
	_, notTime := time.ParseDuration(arg)
	isNumber := notTime == nil || wholeNumber.MatchString(arg)
	switch meant := commandForPhrase(path + " " + arg); {
	case meant != "":
		return usageText("%w: did you mean %s?", err, meant)
	case isNumber && c.Flags().Changed("watch"):
		return usageText("unexpected argument %s: --watch does not take an interval", arg)
	case c.Flags().Changed("file"):
		return usageText("unexpected argument %s: %w", arg, secondFileError(c))
	case c.Flags().Lookup("file") != nil:
		return usageText("%w: to specify a file, use --file %s", err, arg)
	case isNumber || slices.Contains(withoutCluster, path):
		return usage(c, err)
	}
	words := func(flag string) []string { return append([]string{flag, arg}, strings.Fields(path)...) }
	return &usageError{err, howto.Join(
		howto.If(fmt.Sprintf("If %s is a cluster name, use -c", arg), howto.Tool(words("-c")...)),
		howto.If(fmt.Sprintf("If %s is a node name, use -H", arg), howto.Tool(words("-H")...)),
	)}
}

// checkNodesOrAll refuses names of nodes beside --all, if c takes either the one or the other.
func checkNodesOrAll(c *cobra.Command, nodes []string) error {
	var ps problem.Problems
	if all, _ := c.Flags().GetBool("all"); all && len(nodes) > 0 && strings.Contains(c.Use, "|--all") {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify either --all or a list of nodes"),
			"--all cannot be combined with node names (%s)", problem.AndList(nodes))
	}
	return ps.Err()
}

// firstExample returns the first example that calls c. If the admin has named a cluster, the
// example names none, and gets that one when it is completed. It splits the example at spaces, so
// no word of it may be in quotes.
func firstExample(c *cobra.Command) howto.Command {
	for line := range strings.Lines(c.Example) {
		_, typed, isCommand := strings.Cut(line, " "+c.Root().Name()+" ")
		if !isCommand || strings.HasPrefix(line, "  #") {
			continue
		}
		words := strings.Fields(typed)
		if end := slices.IndexFunc(words, func(w string) bool { return strings.ContainsAny(w, ">&|") }); end >= 0 {
			words = words[:end]
		}
		if !strings.Contains(" "+strings.Join(words, " ")+" ", " "+commandPath(c)+" ") {
			continue
		}
		isChosen := c.Flags().Changed("host") || c.Flags().Changed("cluster")
		if isChosen && (words[0] == "-H" || words[0] == "-c") {
			words = words[2:]
		}
		return howto.Tool(words...)
	}
	return helpLine(c)
}

// wholeNumber matches a number without a sign.
var wholeNumber = regexp.MustCompile(`^\d+$`)

// flagError returns an error of pflag about the flags of c, in words for an admin.
func (inv *invocation) flagError(c *cobra.Command, err error) error {
	// If a subcommand does not exist, its flags are not known either.
	if c.HasSubCommands() && c.Flags().NArg() > 0 {
		return unknownCommand(c, c.Flags().Args())
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return inv.unknownFlag(c, unknown)
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		given := "--" + missing.GetSpecifiedName()
		if missing.GetSpecifiedShortnames() != "" {
			given = "-" + missing.GetSpecifiedName()
		}
		name, about := flagValueAndUsage(missing.GetFlag())
		return usageText("%s requires a value: %s %s (%s)", given, given, name, about)
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if errors.Is(err, errSecondFile) {
			return usageText("--file %s: %w", invalid.GetValue(), secondFileError(c))
		}
		return invalidFlagValue(invalid)
	}
	return usage(c, err)
}

// checkDashes refuses a long flag that was typed with one dash. It must run before the flags are parsed: pflag would read
// -host as -h and more, and -link as -l ink.
func (inv *invocation) checkDashes(root *cobra.Command) error {
	c, _, err := root.Find(withLongFlags(inv.args, root.PersistentFlags()))
	if err != nil || len(inv.args) == 0 || strings.HasPrefix(inv.args[0], cobra.ShellCompRequestCmd) {
		return nil // cobra reports an unknown command
	}
	c.InitDefaultHelpFlag()
	c.InitDefaultVersionFlag()

	corrected := withLongFlags(inv.args, c.Flags())
	for i, given := range inv.args {
		if corrected[i] != given {
			name, _, _ := strings.Cut(given, "=")
			return &usageError{
				fmt.Errorf("unknown flag %s: did you mean -%[1]s?", name),
				howto.Step("Use two dashes for long flags", inv.commandText(corrected)),
			}
		}
	}
	return nil
}

// unknownFlag returns the error for a flag that c does not have.
func (inv *invocation) unknownFlag(c *cobra.Command, err *pflag.NotExistError) error {
	given, name := "--"+err.GetSpecifiedName(), err.GetSpecifiedName()
	if letters := err.GetSpecifiedShortnames(); letters != "" {
		given = "-" + letters
		// pflag has consumed the leading letters that are flags themselves, such as the v of -vacuum.
		at := slices.IndexFunc(inv.args, func(arg string) bool { return hasOneDash(arg) && strings.HasSuffix(arg, letters) })
		if at >= 0 {
			given = inv.args[at]
		}
		name, _, _ = strings.Cut(given[1:], "=")
	}
	if wholeNumber.MatchString(name) {
		return usageText("invalid argument %s: numbers must be positive", given)
	}
	if meant := meantFlag(c, name); meant != "" {
		return usageText("unknown flag %s: did you mean %s?", given, meant)
	}
	options := abbreviableOptions[commandPath(c)]
	if meant := expandPrefix(name, options); meant != "" {
		corrected := inv.commandText(expandOptions(c, inv.args, options...))
		return &usageError{fmt.Errorf("unknown flag %s: did you mean --%s?", given, meant), howto.Step("Use the full flag name", corrected)}
	}
	if c.Flags().Lookup("no-"+name) != nil {
		return usageText("unknown flag %s: this is already the default, so omit the flag", given)
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if meant := similarWords(name, names); len(name) > 1 && len(meant) > 0 {
		return usageText("unknown flag %s: did you mean --%s?", given, strings.Join(meant, " or --"))
	}
	return usage(c, fmt.Errorf("unknown flag %s", given))
}

// invalidFlagValue returns the error for a value that a flag does not accept.
func invalidFlagValue(err *pflag.InvalidValueError) error {
	f, value := err.GetFlag(), err.GetValue()
	unit, _ := pflag.UnquoteUsage(f)
	switch f.Value.Type() {
	case "duration":
		if wholeNumber.MatchString(value) {
			return usageText("missing unit in --%s %s: use %ss or %sm, for example", f.Name, value, value, value)
		}
		return usageText("invalid value %q for --%s: expected a duration such as 30s or 5m", value, f.Name)
	case "int":
		if d, wrong := time.ParseDuration(value); wrong == nil && strings.EqualFold(unit, "ms") {
			return usageText("invalid value %q for --%s: expected a number of milliseconds, such as %d", value, f.Name, d.Milliseconds())
		}
		return usageText("invalid value %q for --%s: expected an integer", value, f.Name)
	case "bool":
		return usageText("invalid value %q for --%s: use true or false, or omit the value", value, f.Name)
	}
	return usageText("--%s %s: %w", f.Name, value, err.Unwrap())
}
