package ifupdown

import "strings"

// Program is one of the programs that read the file.
type Program string

// The programs.
const (
	Ifupdown  Program = "ifupdown"
	Ifupdown2 Program = "ifupdown2"
	ProxmoxVE Program = "Proxmox VE"
)

// Programs returns all programs.
func Programs() []Program { return []Program{Ifupdown, Ifupdown2, ProxmoxVE} }

// Reading is what a program makes of a file.
type Reading struct {
	Program Program
	Stanzas []Stanza
	// Auto are the interfaces that the program brings up when the machine starts.
	Auto []string
	// Faults are the lines that the program refuses, or leaves out. ifupdown refuses the whole
	// file because of one, and then there are no stanzas.
	Faults []Fault
	// Sources are the other files that the program reads.
	Sources []Option
}

// Stanza is one iface stanza.
type Stanza struct {
	Name    string
	Family  string // inet, inet6, or another word; empty if the line has none
	Method  string
	Line    int
	Options []Option
}

// Option is one line of a stanza.
type Option struct {
	Name  string
	Value string
	Line  int
}

// Fault is a line that a program does not accept.
type Fault struct {
	Line    int
	Message string
	Loose   bool // the line is kept, but belongs to no interface
}

// Read returns what a program makes of the file. Files that it names with source are not
// read.
func (f *File) Read(p Program) *Reading {
	switch p {
	case Ifupdown:
		return readIfupdown(f)
	case Ifupdown2:
		return readIfupdown2(f, false)
	}
	return readProxmox(f)
}

// fail adds a fault.
func (r *Reading) fail(line int, message string) {
	r.Faults = append(r.Faults, Fault{Line: line, Message: message})
}

// sourceLine is a line as a program sees it, after lines were joined.
type sourceLine struct {
	text string
	num  int // of the physical line on which it begins
	last int // of the one on which it ends; set for ifupdown only
}

// cutWord returns the first word of a text, and the rest without the blanks before it.
func cutWord(text string) (word, rest string) {
	i := strings.IndexAny(text, blanks)
	if i < 0 {
		return text, ""
	}
	return text[:i], strings.TrimLeft(text[i:], blanks)
}

// cutComment returns a line without what its author meant as a comment at its end. No program
// knows such comments.
func cutComment(text string) (before string, found bool) {
	for k := 1; k < len(text); k++ {
		if text[k] == '#' && strings.IndexByte(blanks, text[k-1]) >= 0 {
			return strings.TrimRight(text[:k], blanks), true
		}
	}
	return text, false
}

// blanks are the characters between words, those of isspace(3).
const blanks = " \t\n\v\f\r"
