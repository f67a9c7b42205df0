package report

import (
	"regexp"
	"strings"

	"clusterctl/internal/howto"
)

// PlainCommand completes a command for a report. It adds no options: those with which the author has logged in are of no
// use to the reader.
func PlainCommand(c howto.CommandLine) howto.CommandLine { return c }

// shellWord matches a word that ssh.Quote has made.
const shellWord = `(?:[\w@%+=:,./-]|'[^']*'|\\')+`

var (
	// recordedCommand matches a command line from a journal, alone, in a sentence or as a command of a remedy.
	recordedCommand = regexp.MustCompile("(?:^|\n +|`|: )clusterctl(?: " + shellWord + ")+")
	loginOption     = regexp.MustCompile(
		` (?:(?:-[iFJl] ?|--(?:identity|ssh-config|jump|login|known-hosts|ssh)[ =])` + shellWord +
			`|'--(?:identity|ssh-config|known-hosts|ssh)=[^']*'|--sudo\b(?:=\w+)?|--accept-new-host-keys\b(?:=\w+)?)`)
)

// withoutLoginOptions removes the options of SSH from the command lines that a text quotes.
func withoutLoginOptions(text string) string {
	if !strings.Contains(text, "clusterctl ") {
		return text
	}
	return recordedCommand.ReplaceAllStringFunc(text, func(command string) string { return loginOption.ReplaceAllString(command, "") })
}

// remedyLines returns the sentences of a remedy and their commands, each on a line of its own.
func remedyLines(remedy howto.Remedy) (lines markup) {
	for i, item := range remedy.Items() {
		if i > 0 {
			lines += "<br>"
		}
		lines += htmlf(`%s`, item.Sentence)
		for _, command := range item.Lines() {
			lines += htmlf(`<br><kbd>%s</kbd>`, command)
		}
	}
	return lines
}

// quotedCommand matches a command in backticks, as in the message about an operation.
var quotedCommand = regexp.MustCompile("`[^`]+`")

// withCommands returns a message in which quoted commands stand apart.
func withCommands(message string) markup {
	var out markup
	copied := 0
	for _, at := range quotedCommand.FindAllStringIndex(message, -1) {
		out += htmlf(`%s<kbd>%s</kbd>`, message[copied:at[0]], message[at[0]+1:at[1]-1])
		copied = at[1]
	}
	return out + htmlf(`%s`, message[copied:])
}
