package main

import (
	"cmp"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster/change/upgrade"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
	"clusterctl/ssh"
)

// invocation is how clusterctl was called. Messages use it to name the program, and to correct what was typed.
type invocation struct {
	installedAs string // see Env.Name
	typed       []string
	args        []string // typed as it is parsed: see normalizePvecmArgs
}

// productName is the usual name of the program. Kubernetes Cluster API has a program of the same
// name, so this one may be installed under another. Files, variables and journals keep this name.
const productName = "clusterctl"

// plainName matches a name that needs no quotes in a shell or in a completion script.
var plainName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// programName returns the name of the program that was started as path.
func programName(path string) string {
	if name := strings.TrimSuffix(filepath.Base(path), ".exe"); plainName.MatchString(name) {
		return name
	}
	return productName
}

// name returns the name by which the admin calls this program.
func (inv *invocation) name() string { return cmp.Or(inv.installedAs, productName) }

// productWord matches productName as a word of its own, but not as a part of a path or of another name.
// It may follow a backtick.
var productWord = regexp.MustCompile(`(^|[\s(\x60])` + productName + `($|[^\w-])`)

// withName returns text with the program's present name in place of productName.
func (inv *invocation) withName(text string) string {
	if inv.name() == productName || !strings.Contains(text, productName) {
		return text
	}
	return productWord.ReplaceAllString(text, "${1}"+inv.name()+"${2}")
}

// putNameInHelp puts the program's present name into the help of c and of all commands below it.
func (inv *invocation) putNameInHelp(c *cobra.Command) {
	if inv.name() == productName {
		return
	}
	c.Short, c.Long, c.Example = inv.withName(c.Short), inv.withName(c.Long), inv.withName(c.Example)
	c.NonInheritedFlags().VisitAll(func(f *pflag.Flag) { f.Usage = inv.withName(f.Usage) })
	for _, sub := range c.Commands() {
		inv.putNameInHelp(sub)
	}
}

// commandLine returns what was typed, without keys and passwords: it goes into plans, journals and logs. Of a hook
// or a heuristics command it has only the program.
func (inv *invocation) commandLine() string {
	return "clusterctl " + ssh.Quote(withoutSecrets(inv.typed)...)
}

func withoutSecrets(typed []string) []string {
	args := slices.Clone(typed)
	previous, setsCommand := "", false // flags may stand between a key and its value
	for i, arg := range typed {
		if arg == "--" {
			continue
		}
		flag, value := "", arg
		if name, rest, hasValue := strings.Cut(arg, "="); hasValue && strings.HasPrefix(name, "--") && !strings.Contains(name, " ") {
			flag, value = name+"=", rest // no flag of clusterctl is a password, not even --token
		}
		isHook := isHookFlag(previous) || isHookFlag(strings.TrimSuffix(flag, "="))
		switch hidden, hasSecret := hideInCommand(value); {
		case previous == "totem.key":
			args[i] = corosyncconf.Hidden
		case isHook || setsCommand && strings.ContainsFunc(value, unicode.IsSpace):
			args[i] = flag + secret.Program(value)
		case hasSecret && arg != "--token-coefficient": // it looks like --token with a value
			args[i] = flag + hidden
		}
		previous, setsCommand = arg, setsCommand || secret.IsCommandKey(arg)
	}
	return args
}

func isHookFlag(arg string) bool {
	return arg == "--"+upgrade.BeforeEach || arg == "--"+upgrade.AfterEach
}

// hideInCommand returns a command on one line and without its passwords, and whether it had any.
func hideInCommand(command string) (hidden string, hasSecret bool) {
	oneLine := strings.ReplaceAll(command, "\n", " ") // a program and its password may be on different lines
	hidden = corosyncconf.HideSecrets(oneLine)
	return hidden, hidden != oneLine
}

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
func (inv *invocation) commandText(args []string) howto.Command {
	return howto.Typed(inv.name(), withoutSecrets(args)...)
}
