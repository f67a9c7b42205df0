// Package howto builds remedies: the text that tells an admin what to do about a problem.
//
// A remedy is a list of steps or alternatives. Each is a full sentence on a line of its own, and its commands follow
// on indented lines:
//
//	Bring n3 back online.
//	If n3 has failed permanently, remove it:
//	  clusterctl delnode --offline n3
//
// A remedy of one sentence without a command is an ordinary string.
package howto

import (
	"slices"
	"strings"

	"clusterctl/internal/text"
)

// indent marks a line as a command.
const indent = "  "

// withoutLineBreaks keeps text from a node from adding lines to a remedy.
var withoutLineBreaks = strings.NewReplacer("\n", "?", "\r", "?")

// Step returns a sentence, followed by its commands. Step adds the colon, or a full stop if there is no command.
// Empty commands are omitted.
func Step(sentence string, commands ...string) string {
	sentence = withoutLineBreaks.Replace(sentence)

	var lines []string
	for _, command := range commands {
		if command != "" {
			lines = append(lines, indent+withoutLineBreaks.Replace(command))
		}
	}
	if len(lines) == 0 {
		return sentence + "."
	}
	return sentence + ":\n" + strings.Join(lines, "\n")
}

// Join returns one remedy that consists of the given ones, in order. Empty and repeated ones are omitted.
func Join(remedies ...string) string {
	var unique []string
	for _, remedy := range remedies {
		if remedy != "" && !slices.Contains(unique, remedy) {
			unique = append(unique, remedy)
		}
	}
	return strings.Join(unique, "\n")
}

// Item is one step or alternative of a remedy.
type Item struct {
	Sentence string // with its colon or full stop
	Commands []string
}

// Items splits a remedy into its steps.
func Items(remedy string) []Item {
	var items []Item
	for line := range strings.Lines(remedy) {
		line = strings.TrimSuffix(line, "\n")
		command, isCommand := strings.CutPrefix(line, indent)
		if isCommand && len(items) > 0 {
			last := &items[len(items)-1]
			last.Commands = append(last.Commands, command)
		} else {
			items = append(items, Item{Sentence: line})
		}
	}
	return items
}

// Commands returns the commands of all steps of a remedy.
func Commands(remedy string) []string {
	var commands []string
	for _, item := range Items(remedy) {
		commands = append(commands, item.Commands...)
	}
	return commands
}

// Sentences returns the sentences of a remedy, without their commands.
func Sentences(remedy string) []string {
	var sentences []string
	for _, item := range Items(remedy) {
		sentences = append(sentences, item.Sentence)
	}
	return sentences
}

// Outline returns the sentences of a remedy without the name of the node that it is for. Nodes whose remedies have the same
// outline need the same steps.
func Outline(remedy, node string) string {
	return text.WithoutWord(strings.Join(Sentences(remedy), "\n"), node)
}

// OneLine returns a remedy on one line, for an error string or a log.
func OneLine(remedy string) string {
	var line strings.Builder
	separator := ""
	for _, item := range Items(remedy) {
		line.WriteString(separator + item.Sentence)
		separator = " "
		if len(item.Commands) > 0 {
			line.WriteString(" " + strings.Join(item.Commands, "; "))
			separator = "; "
		}
	}
	return line.String()
}

// Merge combines the remedies of several nodes that have the same problem. If they differ only in their commands, each
// sentence appears once, with the commands of all nodes. Otherwise the remedies follow each other.
func Merge(remedies ...string) string {
	if len(remedies) == 0 {
		return ""
	}
	sentences := Sentences(remedies[0])
	commands := make([][]string, len(sentences)) // for each sentence, a block of lines per remedy
	for _, remedy := range remedies {
		if !slices.Equal(Sentences(remedy), sentences) {
			return Join(remedies...)
		}
		for i, item := range Items(remedy) {
			if len(item.Commands) > 0 {
				commands[i] = append(commands[i], indent+strings.Join(item.Commands, "\n"+indent))
			}
		}
	}

	var lines []string
	for i, sentence := range sentences {
		lines = append(lines, Join(sentence, Join(commands[i]...)))
	}
	return strings.Join(lines, "\n")
}
