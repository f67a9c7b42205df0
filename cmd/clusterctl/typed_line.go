package main

import (
	"io"
	"slices"
	"strings"

	"clusterctl/internal/howto"

	"github.com/spf13/pflag"
)

// typedLine is a command line split into words and flags, from which a message can build a corrected one.
// Unlike a proposal, that keeps every flag, including --dry-run.
type typedLine struct {
	words []string // the command and its arguments
	flags []typedFlag
}

type typedFlag struct {
	*pflag.Flag
	value string
}

// splitLine splits args without setting any flag. If two sets have the same flag, the first one counts.
func splitLine(args []string, sets ...*pflag.FlagSet) (typedLine, error) {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.SetOutput(io.Discard)
	all.SetNormalizeFunc(normalizePvecmFlag)
	for _, set := range sets {
		all.AddFlagSet(set)
	}

	var line typedLine
	err := all.ParseAll(withLongFlags(args, all), func(f *pflag.Flag, value string) error {
		line.flags = append(line.flags, typedFlag{f, value})
		return nil
	})
	line.words = all.Args()
	return line, err
}

// with returns the arguments of another command that has the flags of the line, except for the dropped ones.
func (l typedLine) with(words []string, dropped ...string) []string {
	args := slices.Clone(words)
	for _, f := range l.flags {
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand
		}

		switch {
		case slices.Contains(dropped, f.Name):
		case f.NoOptDefVal == "":
			args = append(args, name, f.value)
		case f.NoOptDefVal == f.value:
			args = append(args, name)
		default:
			args = append(args, name+"="+f.value)
		}
	}
	return args
}

// value returns the last value of a flag, or "".
func (l typedLine) value(name string) string {
	for _, f := range slices.Backward(l.flags) {
		if f.Name == name {
			return f.value
		}
	}
	return ""
}

func hasOneDash(arg string) bool { return strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") }

// withLongFlags adds the second dash to the long flags that were typed with one.
func withLongFlags(args []string, flags *pflag.FlagSet) []string {
	out := slices.Clone(args)
	for i := 0; i < len(out) && out[i] != "--"; i++ {
		if name, _, _ := strings.Cut(out[i], "="); hasOneDash(name) && flags.Lookup(name[1:]) != nil {
			out[i] = "-" + out[i]
		}
		if takesNextArg(out[i], flags) {
			i++
		}
	}
	return out
}

// takesNextArg reports whether an argument is a flag whose value follows as the next argument.
func takesNextArg(arg string, flags *pflag.FlagSet) bool {
	var f *pflag.Flag
	if name, isLong := strings.CutPrefix(arg, "--"); isLong {
		f = flags.Lookup(name)
	} else if hasOneDash(arg) && len(arg) == 2 {
		f = flags.ShorthandLookup(arg[1:])
	}
	return f != nil && f.NoOptDefVal == ""
}

// commandText returns a complete command of clusterctl for a remedy, with any secrets in it hidden.
func (a *app) commandText(args []string) howto.Command {
	return howto.Typed(a.name(), withoutSecrets(args)...)
}
