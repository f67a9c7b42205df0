package node

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/text"
)

// toolFailure is what run_tool and put_required in script/sections.sh record about a tool that has failed.
type toolFailure struct {
	status  int
	stderr  string
	seconds int // the time limit, if the tool has exceeded it
}

// attachFailure moves a record named error:NAME or limit:NAME into the section NAME, which precedes it.
func attachFailure(sections map[string]Section, record string) {
	// Unchecked: the script writes these records itself.
	kind, name, _ := strings.Cut(record, ":")
	section, exists := sections[name]
	if !exists || kind != "error" && kind != "limit" {
		return
	}

	section.failure = &toolFailure{status: section.status}
	if detail := sections[record].Unchecked(); kind == "limit" {
		section.failure.seconds, _ = strconv.Atoi(detail)
	} else {
		section.failure.stderr = fmt.Sprintf("%.300s", text.PrintableLine(strings.Join(strings.Fields(detail), " ")))
	}
	sections[name] = section
	delete(sections, record)
}

// toolErr returns the recorded failure of the section's tool, or nil. harmless lists exit statuses that are not failures.
func (s Section) toolErr(tool string, harmless ...int) error {
	if s.failure == nil || slices.Contains(harmless, s.status) {
		return nil
	}
	return toolError{tool, *s.failure}
}

// toolError reports that a tool on a node is missing, has failed or has timed out.
type toolError struct {
	tool string
	toolFailure
}

// isMissing looks at the message too, because a missing shared library has the same exit status.
func (e toolError) isMissing() bool { return e.status == statusNoProgram && e.stderr == "" }

func (e toolError) Error() string {
	switch {
	case e.seconds > 0:
		return fmt.Sprintf("%s timed out after %ds", e.tool, e.seconds)
	case e.isMissing():
		return e.tool + " is not installed"
	case e.stderr == "":
		return fmt.Sprintf("%s exited with status %d", e.tool, e.status)
	}
	return e.tool + " failed: " + strings.TrimPrefix(e.stderr, e.tool+": ")
}

func (e toolError) remedy() string {
	switch {
	case e.seconds > 0:
		return longerTimeoutRemedy(e.seconds)
	case e.isMissing():
		return "Install the package that provides " + e.tool + "."
	}
	return "Fix the error on the node, then try again."
}
