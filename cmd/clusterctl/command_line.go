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
		oneLine := strings.ReplaceAll(arg, "\n", " ") // a program and its password may be on different lines
		if previous == "totem.key" {
			args[i] = corosyncconf.Hidden
		} else if hidden := corosyncconf.HideSecrets(oneLine); hidden != oneLine {
			args[i] = hidden
		}
		previous = arg
	}
	return "clusterctl " + ssh.Quote(args...)
}
