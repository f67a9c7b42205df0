package corosyncconf

import (
	"fmt"
	"slices"
	"strings"
)

// A proposal is an edit that a remedy asks for. An edit can bring a second fault to light: a key that is spelled correctly
// at last may have an invalid value. So each proposal is tried on a copy of the file, and the remedy names what would go wrong.
type proposal struct {
	action string // such as "Renaming it"
	apply  func(copied *File)

	handled Code // a finding after the edit that the remedy deals with already
}

// proposes records the edits among which the finding's remedy lets the admin choose. The finding is nil if it was not kept.
func (f *Finding) proposes(choices ...proposal) {
	if f != nil {
		f.proposals = &choices
	}
}

func replacing(action string, l *line, part span, text string) proposal {
	return proposal{action: action, apply: func(f *File) { f.lines[l.num-1].raw = l.raw[:part.from] + text + l.raw[part.to:] }}
}

// renaming gives a key or a section another name.
func renaming(l *line, name string) proposal { return replacing("Renaming it", l, l.key, name) }

func changingValue(l *line, value string) proposal {
	return replacing("This change", l, l.value, value)
}

func removingLine(l *line) proposal {
	return proposal{action: "Removing the line", apply: func(f *File) {
		if l != nil {
			f.lines[l.num-1].raw = "" // the other lines keep their numbers
		}
	}}
}

// removingKeys removes keys from all sections with the path.
func removingKeys(path string, keys ...string) proposal {
	return proposal{action: "Removing " + strings.Join(keys, " and "), apply: func(f *File) {
		for _, s := range f.sectionsAt(path) {
			for _, key := range keys {
				s.Unset(key)
			}
		}
	}}
}

// moving moves a line to the last section with the path.
func moving(l *line, path string) proposal {
	return proposal{action: "Moving it", apply: func(f *File) {
		f.removeLines(l.num-1, l.num)
		f.putLine(path, l.keyText()+": "+l.valueText())
	}}
}

// adding puts lines of the form "key: value" into the last section with the path.
func adding(path string, lines ...string) proposal {
	return proposal{action: "This change", apply: func(f *File) {
		for _, text := range lines {
			f.putLine(path, text)
		}
	}}
}

// putLine is like Section.Set, but accepts any value, as an editor does. It adds the sections that are missing.
func (f *File) putLine(path, text string) {
	s := f.root
	for name := range strings.SplitSeq(path, ".") {
		if last := s.lastSection(name); last != nil {
			s = last
		} else if s = s.AddSection(name); s == nil {
			return
		}
	}

	added := &line{eol: s.open.eol}
	if added.scan(text) == nil {
		s.Unset(added.keyText())
		f.insertLines(s.open.num, added)
	}
}

// mostTriedLines limits the work of trying proposals, because each of them takes a check of the whole file.
const mostTriedLines = 20000

// tryProposals completes the remedies of findings. all are the findings of the whole file.
func (f *File) tryProposals(t Target, findings, all []Finding) []Finding {
	before := worstOf(all).harm()
	trialsLeft := mostTriedLines / max(len(f.lines), 1)
	for i := range findings {
		x := &findings[i]
		choices := x.proposals
		x.proposals = nil // callers compare findings
		if choices == nil || before == fatal {
			continue
		}
		if trialsLeft -= len(*choices); trialsLeft < 0 {
			x.Remedy += " Check the file again before you use it."
			continue
		}
		for _, p := range *choices {
			after := f.worstAfter(p, t)
			if after.harm() <= before {
				continue
			}
			if x.Line > 0 && mayHaveSecret(f.lines[x.Line-1].raw) { // under its new name, the line may not look like one
				after.Message = hideInMessage(after.Message, f.lines[x.Line-1].raw)
			}
			x.Remedy += fmt.Sprintf(" %s would cause an error unless you also fix this: %s.", p.action, after.Message)
		}
	}
	return findings
}

func (f *File) worstAfter(p proposal, t Target) Finding {
	copied := f.Clone()
	p.apply(copied)
	edited, _ := parse(f.name, copied.Bytes())
	findings := edited.runChecks(t, mostFindings).findings
	return worstOf(slices.DeleteFunc(findings, func(x Finding) bool { return x.Code == p.handled }))
}

// harm orders findings by their consequences.
type harm int

const (
	harmless harm = iota
	faulty        // corosync starts, but the cluster will fail
	fatal         // corosync does not start
)

func (f Finding) harm() harm {
	switch {
	case f.RefusedBy != Accepted:
		return fatal
	case f.Severity == Bad:
		return faulty
	}
	return harmless
}

// worstOf returns the first of the most harmful findings, or a harmless one if there are none.
func worstOf(findings []Finding) Finding {
	if len(findings) == 0 {
		return Finding{}
	}
	return slices.MaxFunc(findings, func(a, b Finding) int { return int(a.harm() - b.harm()) })
}
