package ifupdown

import (
	"fmt"
	"slices"
	"strings"
)

// A proposal is an edit that a remedy asks for. An edit can bring a second fault to light: an interface that comes up at last
// may have the address of another. So each proposal is tried on a copy of the file, and the remedy names what would go wrong.
type proposal struct {
	finding int // its index in checker.findings
	apply   func(copied *File)
}

// proposeLine records that the remedy of the last finding adds a line above another.
func (c *checker) proposeLine(above int, text string) {
	c.propose(func(f *File) { f.insertLines(above-1, text) })
}

// proposeText records that the remedy of the last finding changes a line.
func (c *checker) proposeText(line int, change func(string) string) {
	c.propose(func(f *File) { f.lines[line-1].text = change(f.lines[line-1].text) })
}

// proposeWord records that the remedy of the last finding replaces the first word of a line.
func (c *checker) proposeWord(line int, word string) {
	c.proposeText(line, func(text string) string {
		_, rest := cutWord(strings.TrimLeft(text, blanks))
		return word + " " + rest
	})
}

func (c *checker) propose(apply func(*File)) {
	c.proposals = append(c.proposals, proposal{len(c.findings) - 1, apply})
}

func withoutComment(text string) string {
	text, _ = cutComment(text)
	return text
}

// mostTriedLines limits the work of trying proposals, because each of them takes a check of the whole file.
const mostTriedLines = 5000

// tryProposals completes the remedies in a file that works.
func (c *checker) tryProposals() {
	if slices.ContainsFunc(c.findings, isBad) {
		return
	}
	for k, p := range c.proposals {
		remedy := &c.findings[p.finding].Remedy
		if (k+1)*len(c.file.lines) > mostTriedLines {
			*remedy += " Check the file again before you use it."
			continue
		}
		edited := c.file.Clone()
		p.apply(edited)
		after := edited.runChecks(c.target).findings
		if bad := slices.IndexFunc(after, isBad); bad >= 0 {
			*remedy += fmt.Sprintf(" This change would cause an error unless you also fix this: %s.", after[bad].Message)
		}
	}
}

func isBad(f Finding) bool { return f.Severity == Bad }
