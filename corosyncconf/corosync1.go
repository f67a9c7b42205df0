package corosyncconf

import (
	"fmt"
	"slices"
	"strings"
)

// IsForCorosync1 reports whether the file seems to be written for corosync 1, which this
// package does not model.
func (f *File) IsForCorosync1() bool { return len(f.corosync1Lines()) > 0 }

// corosync1Lines returns the lines that mark a file as one for corosync 1. Many files for
// later releases still carry such lines, but they also have a nodelist or votequorum.
func (f *File) corosync1Lines() []*line {
	isNewer := len(f.sectionsAt("nodelist")) > 0 || f.settingsAt("quorum").text("provider") == "corosync_votequorum"
	if isNewer || len(f.sectionsAt("totem")) == 0 {
		return nil
	}

	var lines []*line
	if l := f.root.effectiveLine("compatibility"); l != nil {
		lines = append(lines, l)
	}
	for _, name := range []string{"service", "aisexec", "amf"} {
		for _, s := range f.sectionsAt(name) {
			lines = append(lines, s.open)
		}
	}
	return lines
}

// hintCorosync1 says that the file is for corosync 1. It drops the advice to remove lines
// that corosync 1 needs, such as the section that loads Pacemaker.
func (c *checker) hintCorosync1() {
	lines := c.file.corosync1Lines()
	isNeeded := map[int]bool{}
	for _, l := range lines {
		isNeeded[l.num] = true
	}
	c.findings = slices.DeleteFunc(c.findings, func(f Finding) bool { return f.Severity == Warning && isNeeded[f.Line] })

	c.findings = slices.Insert(c.findings, 0, Finding{
		Code:     CodeOtherRelease,
		Severity: Warning,
		Message: fmt.Sprintf("the file appears to be written for corosync 1, which is not supported (line %d: %s)",
			lines[0].num, quote(strings.TrimSpace(lines[0].raw))),
		Remedy: "Upgrade to corosync 3, which requires nodelist and quorum sections. Do not apply the other suggestions to corosync 1.",
	})
}
