package upgrade

import (
	"regexp"
	"strings"
)

// hasRefreshedAny reports whether refresh_lists in script/updates.sh has refreshed the list of at least one source.
func hasRefreshedAny(manager, output string, hasFailed bool) bool {
	if manager == "apt-get" { // it also succeeds without any source
		return hasAptRefreshedAny(output)
	}
	return !hasFailed || strings.Contains(output, "Some of the repositories have not been refreshed")
}

var (
	// aptFetch matches "Get:3 URI SUITE/COMPONENT ...", up to the end of the suite.
	aptFetch = regexp.MustCompile(`(?m)^(Hit|Get|Ign|Err):(\d+) (\S+) ([^\s/]*)`)
	// aptRejectedMirror matches the suite in an error about a list that a mirror has sent. It does not say which mirror.
	aptRejectedMirror = regexp.MustCompile(`(?m)^E: (?:Release file for mirror\S*/dists/|(?:The r|R)epository 'mirror\S* )([^\s/]+)`)
	aptError          = regexp.MustCompile(`(?m)^E: .*`)
)

// hasAptRefreshedAny looks for a source that has answered, and that no error names. apt fetches a list that has
// expired, or that has a new codename, and rejects it afterwards.
func hasAptRefreshedAny(output string) bool {
	errorText := strings.Join(aptError.FindAllString(output, -1), "\n")
	isRejected := map[string]bool{} // by suite
	for _, m := range aptRejectedMirror.FindAllStringSubmatch(output, -1) {
		isRejected[m[1]] = true
	}
	fetches := aptFetch.FindAllStringSubmatch(output, -1)
	outcomes := map[string]string{} // by the number of a file. apt 3 prints Err for each compressed form that it tries
	for _, m := range fetches {
		outcomes[m[2]] = m[1]
	}
	hasFailed := map[string]bool{} // by source
	for _, m := range fetches {
		outcome, uri, suite := outcomes[m[2]], m[3], m[4]
		if suite == "Mirrorlist" { // only the addresses of the mirrors, usually from a local file
			continue
		}
		if m[1] == "Ign" || m[1] == "Err" && outcome != "Err" {
			continue
		}
		isNamed := func(format string) bool {
			return strings.Contains(errorText, uri+strings.ReplaceAll(format, "SUITE", suite))
		}
		source := uri + " " + suite
		hasFailed[source] = hasFailed[source] || m[1] == "Err" || isRejected[suite] ||
			isNamed(" SUITE ") || isNamed(" SUITE/") || isNamed("/SUITE/") || isNamed("/dists/SUITE/")
	}
	for _, isBad := range hasFailed {
		if !isBad {
			return true
		}
	}
	return false
}
