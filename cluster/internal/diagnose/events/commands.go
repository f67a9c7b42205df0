package events

import (
	"slices"
	"strings"
)

// This file reads the command lines of operations, which are logged as the admin typed them.

// takesInNodes reports whether an operation's command stops a corosync that is not yet part of the cluster.
func takesInNodes(command string) bool {
	_, isFound := argumentsOf(command, "create", "add", "join", "prepare")
	return isFound
}

// removedBy returns the words that may name the nodes that a command removes.
func removedBy(command string) []string {
	arguments, _ := argumentsOf(command, "delnode", "remove", "rm")
	if i := slices.IndexFunc(arguments, func(word string) bool { return word == "-H" || word == "--host" }); i >= 0 {
		return slices.Delete(arguments, i, min(i+2, len(arguments)))
	}
	return arguments
}

// argumentsOf returns the words after the command's verb, if that is one of verbs.
func argumentsOf(command string, verbs ...string) (arguments []string, isFound bool) {
	words := strings.Fields(command)
	for i := 1; i < len(words); i++ {
		switch word := words[i]; {
		case slices.Contains(verbs, word):
			return words[i+1:], true
		case slices.Contains([]string{"link", "net", "qdevice"}, word): // these have an add and a remove of their own
			return nil, false
		case !strings.HasPrefix(word, "-") && !strings.HasPrefix(words[i-1], "-"): // neither a flag nor its value
			return nil, false
		}
	}
	return nil, false
}
