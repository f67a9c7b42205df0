package main

import (
	"slices"
	"strings"

	"clusterctl/corosyncconf"
	"clusterctl/ssh"
)

// commandLine returns what was typed, without keys and passwords: it goes into plans, journals and logs.
func (a *app) commandLine() string {
	args := slices.Clone(a.env.Args)
	previous := ""
	for i, arg := range a.env.Args {
		if arg == "--" {
			continue
		}
		flag, value := "", arg
		if name, rest, hasValue := strings.Cut(arg, "="); hasValue && strings.HasPrefix(name, "--") && !strings.Contains(name, " ") {
			flag, value = name+"=", rest // no flag of clusterctl is a password, not even --token
		}
		if previous == "totem.key" {
			args[i] = corosyncconf.Hidden
		} else if hidden, hasSecret := hideInCommand(value); hasSecret {
			args[i] = flag + hidden
		}
		previous = arg
	}
	return "clusterctl " + ssh.Quote(args...)
}

// hideInCommand returns a command on one line and without its passwords, and whether it had any.
func hideInCommand(command string) (hidden string, hasSecret bool) {
	oneLine := strings.ReplaceAll(command, "\n", " ") // a program and its password may be on different lines
	hidden = corosyncconf.HideSecrets(oneLine)
	return hidden, hidden != oneLine
}
