package cli

import (
	"strings"

	"clusterctl/internal/howto"
)

const (
	remedyMark   = "-> "
	remedyIndent = "  " // of a remedy below an error or a warning
)

// Remedy lays out a remedy for Out, with an arrow after indent. Sentences wrap at the width of a terminal. Commands
// never do, so that they can be copied. An empty remedy has no lines.
func (s *Streams) Remedy(indent string, remedy howto.Remedy) string {
	return layOutRemedy(indent, remedy, s.Width)
}

// ErrRemedy is Remedy for an error or a warning on Err.
func (s *Streams) ErrRemedy(remedy howto.Remedy) string {
	return layOutRemedy(remedyIndent, remedy, s.widthOf(s.Err))
}

func layOutRemedy(indent string, remedy howto.Remedy, width int) string {
	var out strings.Builder
	head := indent + remedyMark
	margin := strings.Repeat(" ", len(head))
	for _, item := range remedy.Items() {
		out.WriteString(breakLine(head, Clean(item.Sentence), width) + "\n")
		for _, command := range item.Lines() {
			out.WriteString(margin + shortIndent + Clean(command) + "\n")
		}
		head = margin
	}
	return out.String()
}
