package howto

import "strings"

// Parse returns the steps of a remedy of which an old journal has only the text. Each line is a sentence or, if it is
// indented, a command. The text does not say where a command runs, so no script may run it.
func Parse(remedy string) Remedy {
	var items []Item
	for line := range strings.Lines(remedy) {
		line = strings.TrimSuffix(line, "\n")
		if command, isCommand := strings.CutPrefix(line, indent); isCommand && len(items) > 0 {
			last := &items[len(items)-1]
			last.commands = listOf(append(last.Commands(), Manual(command)))
		} else {
			items = append(items, Item{Sentence: line})
		}
	}
	return Of(items...)
}
