package main

import (
	"os"
	"strings"
	"testing"

	"clusterctl/internal/lists"

	"github.com/spf13/cobra"
)

// Each line of the file has a released command and its own flags. The flags of the first line belong to every command.
func TestReleasedCommandsAndFlagsStillExist(t *testing.T) {
	released, err := os.ReadFile("testdata/released-flags.txt")
	if err != nil {
		t.Fatal(err)
	}
	root := helpTree()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()

	var global []string
	for line := range strings.Lines(string(released)) {
		path, own, _ := strings.Cut(line, ":")
		command, rest, err := root.Find(strings.Fields(path)[1:])
		if err != nil || len(lists.Without(rest, command.ValidArgs)) > 0 {
			t.Errorf("%s is gone", path)
			continue
		}
		if global == nil {
			global = strings.Fields(own)
		}
		command.InitDefaultHelpFlag()
		for _, flag := range append(strings.Fields(own), global...) {
			if !hasFlag(command, flag) {
				t.Errorf("%s %s is gone", path, flag)
			}
		}
	}
}

func hasFlag(command *cobra.Command, flag string) bool {
	if name, isLong := strings.CutPrefix(flag, "--"); isLong {
		return command.Flag(name) != nil
	}
	letter := strings.TrimPrefix(flag, "-")
	return command.LocalFlags().ShorthandLookup(letter) != nil || command.InheritedFlags().ShorthandLookup(letter) != nil
}
