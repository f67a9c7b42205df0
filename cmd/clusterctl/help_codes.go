package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/interfaces"
)

// codeAdvice has a section for each problem code, with its causes and remedies. It is Markdown with paragraphs and lists only.
//
//go:embed code_advice.md
var codeAdvice string

// adviceFor returns the section of a problem code, or "" if there is none.
func adviceFor(code string) string {
	_, rest, _ := strings.Cut("\n"+codeAdvice, "\n## "+code+"\n")
	section, _, _ := strings.Cut(rest, "\n## ")
	return strings.TrimSpace(section)
}

// commandParagraph matches a paragraph that consists of one command in backquotes.
var commandParagraph = regexp.MustCompile("^`([^`]+)`$")

// wrapAdvice fits the paragraphs and lists of a section to width. A paragraph that is a command is laid out as in a
// remedy, so that it can be copied: indented below its sentence, on one line and without backquotes.
func wrapAdvice(section string, width int) string {
	var b strings.Builder
	for paragraph := range strings.SplitSeq(section, "\n\n") {
		if command := commandParagraph.FindStringSubmatch(paragraph); command != nil {
			b.WriteString("  " + strings.ReplaceAll(command[1], "\n", " ") + "\n")
			continue
		}

		b.WriteString("\n")
		head := ""
		if list, isList := strings.CutPrefix(paragraph, "- "); isList {
			head, paragraph = "- ", list
		}
		for item := range strings.SplitSeq(paragraph, "\n- ") {
			b.WriteString(wrap(head, strings.Join(strings.Fields(item), " "), width))
		}
	}
	return b.String()
}

// codeGroup is a list of problem codes that are reported in the same way.
type codeGroup struct {
	title string
	next  string // the command that shows more; "" for codes with advice of their own
	codes []helpRow
}

// codeGroups returns all codes of problems and findings. A code can be in several groups.
func codeGroups() []codeGroup {
	ofClass := func(class problem.Class) (rows []helpRow) {
		for _, info := range problem.CodeTable() {
			if info.Class == class {
				rows = append(rows, helpRow{string(info.Code), info.Meaning})
			}
		}
		return rows
	}
	var conf, network []helpRow
	for _, info := range corosyncconf.CodeTable() {
		conf = append(conf, helpRow{string(info.Code), info.Meaning})
	}
	for _, info := range interfaces.CodeTable() {
		network = append(network, helpRow{string(info.Code), info.Meaning})
	}
	return []codeGroup{
		{"Usage errors (exit code 64)", "", ofClass(problem.Usage)},
		{"Unreachable nodes (exit code 4)", "", ofClass(problem.Unreachable)},
		{"Refused or failed operations (exit code 1), and warnings", "", ofClass(problem.Refused)},
		{"Problems reported by status, check or doctor (exit code 3)", "", ofClass(problem.Finding)},
		{"Problems in corosync.conf", "clusterctl conf check", conf},
		{"Problems in the network configuration", "clusterctl net check", network},
	}
}

// codeRows returns all codes with their meanings.
func codeRows() []helpRow {
	var rows []helpRow
	for _, g := range codeGroups() {
		rows = append(rows, g.codes...)
	}
	return rows
}

// codesTopic lists all codes.
func codesTopic(width int) string {
	var b strings.Builder
	b.WriteString("With -o json, each problem is reported with a code. To look up a code, run:\n  clusterctl help CODE\n")
	for _, g := range codeGroups() {
		fmt.Fprintf(&b, "\n%s:\n%s", g.title, helpTable(g.codes, width))
	}
	return b.String()
}

// explainCode explains a problem code or an exit code. It returns "" if there is no such code.
func explainCode(code string, width int) string {
	var parts []string
	for _, g := range codeGroups() {
		for _, row := range g.codes {
			if row.term != code {
				continue
			}
			text := wrap(code+": ", row.text, width)
			if g.next == "" {
				text += wrapAdvice(adviceFor(code), width)
			} else {
				text += "\n" + wrap("", "To see the affected line and how to fix it, run:", width) + "  " + g.next + "\n"
			}
			parts = append(parts, text+"\n"+wrap("Category: ", g.title, width))
		}
	}
	for _, e := range exitCodes {
		if strconv.Itoa(e.code) == code {
			parts = append(parts, wrap("Exit code "+code+": ", e.meaning, width))
		}
	}
	return strings.Join(parts, "\n")
}
