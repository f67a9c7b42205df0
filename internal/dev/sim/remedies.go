package sim

import (
	"regexp"
	"strings"
)

// proposes reports whether a text has a command, whatever prose is around it.
func proposes(text, command string) bool {
	return regexp.MustCompile(regexp.QuoteMeta(command) + `\b`).MatchString(text)
}

// proposedNodes returns the names of simulated nodes that follow a command in a text.
func proposedNodes(text, command string) []string {
	found := regexp.MustCompile(regexp.QuoteMeta(command) + `((?: n\d[\w-]*)+)`).FindStringSubmatch(text)
	if found == nil {
		return nil
	}
	return strings.Fields(found[1])
}
