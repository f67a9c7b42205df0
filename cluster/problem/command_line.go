package problem

import "clusterctl/internal/howto"

// Command is a command line that a message proposes. If it has Args, it is one of
// clusterctl. Otherwise it is one for the shell of a machine.
type Command = howto.CommandLine

// CompleteCommand adds to a command what it needs where it is shown. For example, it
// needs the -H by which the cluster was found.
type CompleteCommand func(Command) Command

// ToolCommand returns a command of clusterctl, to be used in a remedy that is a string.
func ToolCommand(words ...string) string { return Command{Args: words}.InText() }

// CompleteCommands completes the commands in a remedy that is a string, and writes them out.
func CompleteCommands(text string, complete CompleteCommand) string {
	return howto.CompleteCommands(text, complete)
}

// PlainText writes out the commands in a remedy that is a string, as they are.
func PlainText(text string) string { return howto.PlainText(text) }
