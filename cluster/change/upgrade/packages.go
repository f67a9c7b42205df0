package upgrade

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Package is what an upgrade does to one package.
type Package struct {
	Name string `json:"name"`
	From string `json:"from"` // "": it is new
	To   string `json:"to"`   // "": it is removed
}

// maxList is the longest list of updates that is read, in bytes. A package takes about 100.
const maxList = 8 << 20

// parseUpdates reads the output of list_updates in script/updates.sh.
func parseUpdates(manager, text string) ([]Package, error) {
	if len(text) > maxList {
		return nil, fmt.Errorf("the output of %s exceeds the limit of %d bytes", manager, maxList)
	}
	switch manager {
	case "apt-get":
		return parseApt(text), nil
	case "dnf":
		return parseDnf(text), nil
	case "zypper":
		return parseZypper(text), nil
	}
	return nil, errors.New("no supported package manager found (apt, dnf or zypper)")
}

// aptAction matches "Inst NAME [OLD] (NEW ORIGIN [ARCH])" and "Remv NAME [OLD]".
var aptAction = regexp.MustCompile(`(?m)^(?:Inst|Remv|Purg) (\S+)(?: \[([^\]\s]+)\])?(?: \((\S+))?`)

// aptUnconfigured matches "Conf NAME (NEW ...)". Without an Inst line, an earlier run has failed on the package.
var aptUnconfigured = regexp.MustCompile(`(?m)^Conf (\S+) \((\S+)`)

func parseApt(text string) []Package {
	var all []Package
	listed := map[string]bool{}
	for _, m := range aptAction.FindAllStringSubmatch(text, -1) {
		all, listed[m[1]] = append(all, Package{Name: m[1], From: m[2], To: m[3]}), true
	}
	for _, m := range aptUnconfigured.FindAllStringSubmatch(text, -1) {
		if !listed[m[1]] {
			all = append(all, Package{Name: m[1], From: m[2], To: m[2]})
		}
	}
	return all
}

// dnfRow matches "NAME.ARCH VERSION REPOSITORY". dnf breaks the line after a long column. The
// packages that another one obsoletes are indented.
var dnfRow = regexp.MustCompile(`(?m)^(\S+)\.\w+\s+(\S*\d\S*-\S+)\s+\S+ *$`)

func parseDnf(text string) []Package {
	var all []Package
	listed := map[string]bool{}
	for _, m := range dnfRow.FindAllStringSubmatch(text, -1) {
		if !listed[m[1]] {
			all, listed[m[1]] = append(all, Package{Name: m[1], To: m[2]}), true
		}
	}
	return all
}

func parseZypper(text string) []Package {
	var all []Package
	for line := range strings.Lines(text) {
		if p, isLocked, isRow := parseZypperRow(line); isRow && !isLocked {
			all = append(all, p)
		}
	}
	return all
}

// parseZypperRow reads "S | Repository | Name | Current Version | Available Version | Arch". The status is v, with
// a second letter for a package that is locked, retracted, or a temporary fix of SUSE's support (PTF).
func parseZypperRow(line string) (p Package, isLocked, isRow bool) {
	cells := strings.Split(line, "|")
	if len(cells) < 6 || !strings.HasPrefix(line, "v") {
		return Package{}, false, false
	}
	fromEnd := func(i int) string { return strings.TrimSpace(cells[len(cells)-i]) } // a repository may have | in its name
	return Package{Name: fromEnd(4), From: fromEnd(3), To: fromEnd(2)}, strings.HasPrefix(line, "vl"), true
}

var leadingNumbers = regexp.MustCompile(`^(?:\d+:)?(\d+)(?:\.(\d+))?`)

// numbersOf returns 3 and 1 for "1:3.1.9-2". A number that is missing is 0.
func numbersOf(version string) (major, minor int) {
	if m := leadingNumbers.FindStringSubmatch(version); m != nil {
		major, _ = strconv.Atoi(m[1]) // one that is too long is the largest int
		minor, _ = strconv.Atoi(m[2])
	}
	return major, minor
}

var kernelPackage = regexp.MustCompile(`^(linux-image-|(proxmox|pve)-kernel-\d|kernel(-core|-default)?$)`)

func hasKernel(packages []Package) bool {
	return slices.ContainsFunc(packages, func(p Package) bool { return p.To != "" && kernelPackage.MatchString(p.Name) })
}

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
