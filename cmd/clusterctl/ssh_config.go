package main

import (
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// warnOfSSHConfig prints the mistakes in the ssh_config files of a new Dialer, unless an earlier one has read the same lines.
func (a *app) warnOfSSHConfig(d *ssh.Dialer) {
	var printed []string
	for _, earlier := range a.dialers {
		printed = append(printed, earlier.ConfigWarnings()...)
	}

	for _, warning := range d.ConfigWarnings() {
		if !slices.Contains(printed, warning) {
			a.printProblems(problem.Problems{{Severity: problem.Warning, Message: warning}})
			printed = append(printed, warning)
		}
	}
}
