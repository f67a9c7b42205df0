package howto

import (
	"encoding/json"
	"errors"
	"strings"
)

// This file has all the code that reads the text of a remedy. The released API passes remedies as strings, and so do
// the journals of released versions. clusterctl's own remedies never take this way.

// commandMark is before and after each command in such a string. In between is the CommandLine as JSON.
const commandMark = "\x00"

// InText returns the command for use in a remedy that is a string.
func (c CommandLine) InText() string {
	data, _ := json.Marshal(c) // it has nothing that JSON does not have
	return commandMark + string(data) + commandMark
}

// CompleteCommands completes the marked commands in a text and writes them out.
func CompleteCommands(text string, complete func(CommandLine) CommandLine) string {
	parts := strings.Split(text, commandMark)
	for i, part := range parts {
		var c CommandLine
		if strings.HasPrefix(part, "{") && json.Unmarshal([]byte(part), &c) == nil {
			// A line break in a word from a node would begin a new line of the remedy.
			parts[i] = strings.ReplaceAll(complete(c).String(), "\n", "?")
		}
	}
	return strings.Join(parts, "")
}

// PlainText writes out the marked commands in a text as they are.
func PlainText(text string) string {
	return CompleteCommands(text, func(c CommandLine) CommandLine { return c })
}

// Parse returns the steps of a remedy that is a string. Each line is a sentence or, if it is indented, a command.
// Only a marked command is known to be runnable.
func Parse(remedy string) Remedy {
	var items []Item
	for line := range strings.Lines(remedy) {
		line = strings.TrimSuffix(line, "\n")
		if command, isCommand := strings.CutPrefix(line, indent); isCommand && len(items) > 0 {
			last := &items[len(items)-1]
			last.commands = listOf(append(last.Commands(), ParseCommand(command)))
		} else {
			items = append(items, Item{Sentence: line, hasMarks: strings.Contains(line, commandMark)})
		}
	}
	return Of(items...)
}

// ParseCommand is Parse for one command.
func ParseCommand(text string) Command {
	var l CommandLine
	if !strings.HasPrefix(text, commandMark) || json.Unmarshal([]byte(strings.Trim(text, commandMark)), &l) != nil {
		return Manual(PlainText(text))
	}
	if l.Args != nil {
		return Tool(l.Args...).withLine(l)
	}
	if l.Login == "" {
		return shell(Command{place: Workstation}, l.Script).withLine(l)
	}
	return Through(l.Login[strings.LastIndex(l.Login, "@")+1:], l.Login, l.Port, l.Script).withLine(l)
}

func (r Remedy) withMarksCompleted(complete func(CommandLine) CommandLine) Remedy {
	items := r.Items()
	for i, item := range items {
		if item.hasMarks {
			items[i].Sentence, items[i].hasMarks = CompleteCommands(item.Sentence, complete), false
		}
	}
	return Of(items...)
}

// InText is String with the commands marked that can still be completed.
func (r Remedy) InText() string {
	var lines []string
	for _, item := range r.Items() {
		lines = append(lines, item.Sentence)
		for _, line := range item.markedLines() {
			lines = append(lines, indent+line)
		}
	}
	return strings.Join(lines, "\n")
}

// OneLineInText is InText on one line.
func (r Remedy) OneLineInText() string {
	return r.oneLine(func(i Item) string { return i.Sentence }, Item.markedLines)
}

func (i Item) markedLines() []string {
	marked := map[string]string{}
	for _, c := range i.Commands() {
		if !c.isComplete && !c.isBare {
			marked[c.String()] = c.commandLine().InText()
		}
	}
	lines := i.Lines()
	for k, line := range lines {
		if text, ok := marked[line]; ok {
			lines[k] = text
		}
	}
	return lines
}

// OfError returns the remedy of the first error in err's chain that has one.
func OfError(err error) (Remedy, bool) {
	found, ok := errors.AsType[interface {
		error
		Remedy() string
	}](err)
	if !ok {
		return None, false
	}
	if own, isOurs := found.(interface{ HowTo() Remedy }); isOurs {
		return own.HowTo(), true
	}
	return Parse(found.Remedy()), true
}
