package suite

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// This file shortens the output of a failed test. That output ends with the journals of all nodes, so the end of a log
// would not say why the test failed.

const (
	recapMessages = 10 // how many messages of a test are repeated
	recapDetails  = 8  // how many further lines of its last message

	// JournalHeading ends the first line of a message that has a node's journal.
	JournalHeading = "the end of its journal:"
)

var (
	speakerLine = regexp.MustCompile(`^=== (?:RUN|NAME|CONT) +(\S*)`)
	messageLine = regexp.MustCompile(`^    \S+\.go:\d+: `)
	failLine    = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)
)

// A message is what one call of t.Log, t.Error or t.Fatal has printed. The output does not tell which of them it was.
type message struct {
	test  string
	lines []string
}

// summarizeFailures returns the last messages of each failed test that has no failed subtest.
func summarizeFailures(output string) string {
	var failed []string
	for _, match := range failLine.FindAllStringSubmatch(output, -1) {
		failed = append(failed, match[1])
	}
	messages := parseMessages(output)
	if len(failed) == 0 && len(messages) > 0 { // a timeout or a panic has ended the process
		failed = []string{messages[len(messages)-1].test}
	}

	var text strings.Builder
	for _, test := range failed {
		if slices.ContainsFunc(failed, func(other string) bool { return strings.HasPrefix(other, test+"/") }) {
			continue
		}
		own := lists.Filter(messages, func(m message) bool {
			return m.test == test && !strings.HasSuffix(m.lines[0], JournalHeading+"\n")
		})
		own = own[max(0, len(own)-recapMessages):]

		text.WriteString("The last messages of " + test + ":\n")
		for i, m := range own {
			count := 1
			if i == len(own)-1 {
				count = min(len(m.lines), 1+recapDetails)
			}
			text.WriteString(strings.Join(m.lines[:count], ""))
		}
	}
	return text.String()
}

// parseMessages reads the output of go test -v.
func parseMessages(output string) []message {
	var messages []message
	var speaker string
	for line := range strings.Lines(output) {
		switch match := speakerLine.FindStringSubmatch(line); {
		case match != nil:
			speaker = match[1]
		case messageLine.MatchString(line):
			messages = append(messages, message{speaker, []string{line}})
		case strings.HasPrefix(line, "        ") && !strings.HasPrefix(strings.TrimSpace(line), "--- ") && len(messages) > 0:
			last := &messages[len(messages)-1]
			last.lines = append(last.lines, line)
		}
	}
	return messages
}
