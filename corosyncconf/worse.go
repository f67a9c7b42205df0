package corosyncconf

import "slices"

// Worse returns the findings of Check that an edit adds: those in new that old does not
// have.
//
// Two findings are the same if they are about the same place with the same content, even
// if the line has moved. They are also the same if they have the same message. So an edit
// that fixes only some faults is not blamed for the others, and a new fault is not
// mistaken for an old one of its kind. A timeout that moves further from its limit counts as a new finding.
func Worse(old, new *File, t Target) []Finding {
	had := old.runChecks(t, 0).sortedFindings()
	about, saying := map[subject][]int{}, map[subject][]int{}
	for i, s := range old.subjectsOf(had) {
		about[s] = append(about[s], i)
		saying[had[i].subjectByMessage()] = append(saying[had[i].subjectByMessage()], i)
	}
	again := make([]bool, len(had))
	take := func(of map[subject][]int, s subject) bool { // each old finding accounts for one new finding
		left := of[s]
		for len(left) > 0 && again[left[0]] {
			left = left[1:]
		}
		of[s] = left
		if len(left) == 0 {
			return false
		}
		again[left[0]] = true
		return true
	}
	found := new.runChecks(t, 0).sortedFindings()
	known := make([]bool, len(found))
	for i, s := range new.subjectsOf(found) {
		if slices.Contains(nodelistCodes, s.code) {
			_, known[i] = about[s]
		} else {
			isMilder := func(k int) bool { return had[k].shortfall < found[i].shortfall }
			hasGrown := found[i].shortfall > 0 && slices.ContainsFunc(about[s], isMilder)
			known[i] = !hasGrown && take(about, s)
		}
	}
	var worse []Finding
	for i, f := range found {
		if !known[i] && !take(saying, f.subjectByMessage()) {
			worse = append(worse, f)
		}
	}
	return new.tryProposals(t, worse, found)
}

// subject identifies a finding without its line number.
type subject struct {
	code     Code
	severity Severity
	place    KeyPath // of the key or section; empty for the file as a whole
	text     string  // the value of the key
}

// subjectByMessage returns a subject that identifies a finding by its message.
func (f Finding) subjectByMessage() subject { return subject{f.Code, f.Severity, KeyPath{}, f.Message} }

// nodelistCodes has the codes about a key in all nodes together. The number and the lines
// of such findings depend on the other nodes, so one old finding accounts for all new
// ones.
var nodelistCodes = []Code{CodeUnevenLinks, CodeManyNodes, CodeTooManyNodes}

// subjectsOf returns the subject of each finding in f.
func (f *File) subjectsOf(found []Finding) []subject {
	labels := f.nodeLabels()
	of := map[*Section]sectionID{}
	for _, p := range f.identifySections() {
		of[p.section] = p.sectionID
	}
	in := f.sectionOfEachLine()
	subjects := make([]subject, len(found))
	for i, x := range found {
		s := subject{code: x.Code, severity: x.Severity}
		if x.Line > 0 {
			l := f.lines[x.Line-1]
			key := ""
			switch l.kind {
			case option:
				key, s.text = l.keyText(), l.valueText()
			case junk:
				s.text = l.raw
			}
			s.place = of[in[x.Line-1]].keyPath(labels, key)
		}
		if x.missing != "" {
			s.place.key = x.missing
		}
		if slices.Contains(nodelistCodes, x.Code) {
			s.place.which, s.text = "", ""
		}
		subjects[i] = s
	}
	return subjects
}

// sectionOfEachLine returns, for each line, the section that it is in. The opening and
// closing lines belong to their own section.
func (f *File) sectionOfEachLine() []*Section {
	in := make([]*Section, len(f.lines))
	cur := f.root
	for i, l := range f.lines {
		if l.section != nil {
			cur = l.section
		}
		in[i] = cur
		if cur.close == l {
			cur = cur.parent
		}
	}
	return in
}
