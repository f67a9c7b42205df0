package node

import (
	"slices"
	"strings"
)

// hasSBDDisk reports whether sbd's settings name a shared disk: in SBD_DEVICE, a list with
// semicolons, or as an option in SBD_OPTS.
func hasSBDDisk(text string) bool {
	settings := parseSettings(text)
	if strings.Trim(settings["SBD_DEVICE"], "\"'; \t") != "" {
		return true
	}
	options := strings.Fields(strings.Trim(settings["SBD_OPTS"], `"'`))
	return slices.ContainsFunc(options, func(option string) bool { return strings.HasPrefix(option, "-d") })
}
