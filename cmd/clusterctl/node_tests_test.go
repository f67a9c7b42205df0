package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/test/suite"
)

// A command counts as changing something unless it is in readOnlyCommands. That a test really runs the commands of its
// line //suite:runs is checked whenever its suite runs.
func TestEveryCommandThatChangesSomethingRunsOnNodesInCI(t *testing.T) {
	// It needs the programs of Proxmox VE, which CI does not have.
	const onlyWithPVE = "pve migration set"

	tests, err := suite.Find(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	var commands []string
	for _, c := range leaves(helpTree()) {
		commands = append(commands, commandPath(c))
	}
	isTested := map[string]bool{}
	for _, test := range tests {
		for _, claim := range test.Commands {
			command, _, _ := strings.Cut(claim, " --")
			if !slices.Contains(commands, command) {
				t.Errorf("%s: there is no command %q", test.Name, command)
			}
			if test.IsInEveryCIRun() || command == onlyWithPVE {
				isTested[command] = true
			}
		}
	}
	for _, command := range commands {
		if !isTested[command] && !slices.Contains(readOnlyCommands, command) {
			t.Errorf("no container test has the line \"//suite:runs %s\"; a command that changes nothing belongs in readOnlyCommands", command)
		}
	}
}
