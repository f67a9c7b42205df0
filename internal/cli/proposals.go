package cli

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/olekukonko/tablewriter/pkg/twwidth"
)

// commandEnd matches the text after a whole command. More flags, or an operator of the shell, would continue it.
var commandEnd = regexp.MustCompile(`^(?:[,;:.]?$|[,;:.] | [\pL(])`)

// NoteCommand notes a command that a message proposes. If a line of Paragraph, Wrapping or Progress has several of
// them, each is printed on a line of its own. Only noted commands count, so text from a node never becomes one.
func (s *Streams) NoteCommand(command string) { s.commands.Store(command, nil) }

// commandAt returns the longest noted command with which text begins, or "".
func (s *Streams) commandAt(text string) (longest string) {
	for key := range s.commands.Range {
		command, _ := key.(string)
		if rest, ok := strings.CutPrefix(text, command); ok && len(command) > len(longest) && commandEnd.MatchString(rest) {
			longest = command
		}
	}
	return longest
}

// splitAtCommands returns the noted commands in text, and the prose before, between and after them.
func (s *Streams) splitAtCommands(text string) (commands, prose []string) {
	from := 0
	for at := range len(text) {
		beginsWord := at == 0 || text[at-1] == ' '
		if at < from || !beginsWord || strings.HasSuffix(text[:at], "&& ") {
			continue
		}
		if command := s.commandAt(text[at:]); command != "" {
			commands, prose = append(commands, command), append(prose, text[from:at])
			from = at + len(command)
		}
	}
	return commands, append(prose, text[from:])
}

// layOut is breakLine, but gives each of several commands a line of its own.
func (s *Streams) layOut(head, text string, width int) string {
	commands, prose := s.splitAtCommands(text)
	if len(commands) < 2 {
		return s.breakLine(head, text, width)
	}
	indent := strings.Repeat(" ", max(twwidth.Width(head), len(shortIndent)))
	lines := []string{s.breakLine(head, cmp.Or(strings.TrimSpace(prose[0]), "run:"), width)}
	for i, command := range commands {
		lines = append(lines, breakCommand(indent+shortIndent, command, width))
		if after := strings.TrimSpace(strings.TrimLeft(prose[i+1], ",;:.")); after != "" {
			lines = append(lines, s.breakLine(indent, after, width))
		}
	}
	return strings.Join(lines, "\n")
}

// breakCommand is breakLine for a text that is one command.
func breakCommand(indent, command string, width int) string {
	if width == 0 {
		return indent + command
	}
	var words []string
	for command != "" {
		word := shellWord.FindString(command)
		words, command = append(words, word), strings.TrimLeft(command[len(word):], " ")
	}
	f := filler{width: width, line: indent, indent: indent + shortIndent}
	f.addCommand(words)
	return f.done + f.line
}
