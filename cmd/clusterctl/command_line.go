package main

import (
	"slices"
	"strings"
	"unicode"

	"clusterctl/cluster"
	"clusterctl/corosyncconf"
	"clusterctl/internal/secret"
	"clusterctl/ssh"
)

// commandLine returns what was typed, without keys and passwords: it goes into plans, journals and logs. Of a hook
// or a heuristics command it has only the program.
func (a *app) commandLine() string { return "clusterctl " + ssh.Quote(withoutSecrets(a.env.Args)...) }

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
	return arg == "--"+cluster.BeforeEach || arg == "--"+cluster.AfterEach
}

// hideInCommand returns a command on one line and without its passwords, and whether it had any.
func hideInCommand(command string) (hidden string, hasSecret bool) {
	oneLine := strings.ReplaceAll(command, "\n", " ") // a program and its password may be on different lines
	hidden = corosyncconf.HideSecrets(oneLine)
	return hidden, hidden != oneLine
}
