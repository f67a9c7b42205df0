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
