package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// usageError is a command line that cannot be understood.
type usageError struct {
	err    error
	remedy string // what to type; empty: the error says it
}

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// usage returns an error in the arguments of c, and refers to the help of c.
func usage(c *cobra.Command, err error) error { return &usageError{err, "see: " + helpLine(c)} }

// usageText returns an error whose text says what to do.
func usageText(format string, args ...any) error {
	return &usageError{err: fmt.Errorf(format, args...)}
}

// helpLine returns the command line that explains c.
func helpLine(c *cobra.Command) string {
	root := c.Root().Name()
	return strings.TrimSpace(root + " help" + strings.TrimPrefix(c.CommandPath(), root))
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
			return unknownCommand(c, list[0])
		case takes == "":
			return noArguments(c, list[0])
		}
		most := min(len(strings.Fields(takes)), len(list)-1)
		return usage(c, fmt.Errorf("%q is too much: %s takes %s", list[most], commandPath(c), takes))
	}
}

// argumentWords describes the arguments that commands take, by how their usage line names them.
var argumentWords = map[string]string{
	"NAME [NODE...]": "the cluster's name and its nodes",
	"NODE...":        "the name of a node",
	"NODE":           "the name of a node",
	"HOST":           "a node of the cluster",
	"VOTES":          "the number of votes that are left",
	"N":              "the number of the link",
	"N [CIDR]":       "the number of the link",
	"VERSION":        "a version that conf history lists",
	"PATH...":        "the key to remove",
	"PATH VALUE":     "a key and its new value",
}

// missingArguments returns the error for c if it takes arguments and was given none.
func missingArguments(c *cobra.Command, takes string) error {
	what := argumentWords[takes]
	if what == "" {
		what = takes
	}
	return &usageError{fmt.Errorf("%s needs %s", commandPath(c), what), "write it as in: " + firstExample(c)}
}

// commandPath returns what is typed after clusterctl to call c.
func commandPath(c *cobra.Command) string {
	return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
}

// noArguments returns the error for c if it takes no arguments and was given one. Such an
// argument mostly names a cluster, a node or a file, so the error says which flag is for it.
func noArguments(c *cobra.Command, arg string) error {
	path := commandPath(c)
	err := fmt.Errorf("%s takes no arguments", path)
	switch {
	case c.Flags().Lookup("file") != nil:
		return usageText("%w: name the file with --file %s", err, arg)
	case slices.Contains(withoutCluster, path):
		return usage(c, err)
	}
	words := func(flag string) []string { return append([]string{flag, arg}, strings.Fields(path)...) }
	return &usageError{
		err, fmt.Sprintf("for the cluster %s: %s; for the cluster of the node %s: %s", arg, proposal(words("-c")...), arg, proposal(words("-H")...)),
	}
}

// unknownCommand returns the error if c has no command of that name.
func unknownCommand(c *cobra.Command, name string) error {
	text := fmt.Sprintf("unknown command %q", name)
	if c.HasParent() {
		text += " for " + c.CommandPath()
	}
	if isTopic(name) && !c.HasParent() {
		return usageText("%s: did you mean help %s?", text, name)
	}
	var names []string
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			names = slices.Concat(names, []string{sub.Name()}, sub.Aliases, sub.SuggestFor)
		}
	}
	meant := similarWords(name, names)
	for i, n := range meant { // SuggestFor has the names of the command in other tools
		for _, sub := range c.Commands() {
			if slices.Contains(sub.SuggestFor, n) {
				meant[i] = sub.Name()
			}
		}
	}
	if len(meant) == 0 {
		return usage(c, errors.New(text))
	}
	slices.Sort(meant)
	return usageText("%s: did you mean %s?", text, strings.Join(slices.Compact(meant), " or "))
}

// similarWords returns those of words for which word may be a typing error.
func similarWords(word string, words []string) []string {
	// cobra compares only names of commands.
	c := &cobra.Command{SuggestionsMinimumDistance: min(2, max(1, len(word)/3))}
	for _, w := range words {
		c.AddCommand(&cobra.Command{Use: w, Run: func(*cobra.Command, []string) {}})
	}
	return c.SuggestionsFor(word)
}

// firstExample returns the first command of clusterctl among the examples of c. It splits the
// example at blanks, so no word of it may be in quotes.
func firstExample(c *cobra.Command) string {
	for line := range strings.Lines(c.Example) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			words := strings.Fields(line)[1:]
			if end := slices.IndexFunc(words, func(w string) bool { return strings.ContainsAny(w, ">&|") }); end >= 0 {
				words = words[:end]
			}
			return proposal(words...)
		}
	}
	return helpLine(c)
}

// wholeNumber matches a number without a sign.
var wholeNumber = regexp.MustCompile(`^\d+$`)

// flagError returns an error of pflag about the flags of c, in words for an admin.
func flagError(c *cobra.Command, err error) error {
	// If a subcommand does not exist, its flags are not known either.
	if c.HasSubCommands() && c.Flags().NArg() > 0 {
		return unknownCommand(c, c.Flags().Arg(0))
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return unknownFlag(c, unknown)
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		given := "--" + missing.GetSpecifiedName()
		if missing.GetSpecifiedShortnames() != "" {
			given = "-" + missing.GetSpecifiedName()
		}
		name, about := pflag.UnquoteUsage(missing.GetFlag())
		return usageText("%s needs a value: %s %s (%s)", given, given, name, about)
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return invalidFlagValue(invalid)
	}
	return usage(c, err)
}

// unknownFlag returns the error for a flag that c does not have.
func unknownFlag(c *cobra.Command, err *pflag.NotExistError) error {
	given, name := "--"+err.GetSpecifiedName(), err.GetSpecifiedName()
	if letters := err.GetSpecifiedShortnames(); letters != "" {
		given = "-" + letters
		name, _, _ = strings.Cut(letters, "=")
	}
	if wholeNumber.MatchString(name) {
		return usageText("%s: use a number from 1 up", given)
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
			return usageText("--%s %s: add a unit, as in %ss or %sm", f.Name, value, value, value)
		}
		return usageText("--%s %s: write a time as in 30s or 5m", f.Name, value)
	case "int":
		if d, wrong := time.ParseDuration(value); wrong == nil && unit == "ms" {
			return usageText("--%s %s: give milliseconds, as in %d", f.Name, value, d.Milliseconds())
		}
		return usageText("--%s %s: use a whole number", f.Name, value)
	case "bool":
		return usageText("--%s=%s: leave out the value, or use true or false", f.Name, value)
	}
	return usageText("--%s %s: %w", f.Name, value, err.Unwrap())
}
