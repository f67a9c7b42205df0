package upgrade

import (
	"regexp"
	"slices"
	"strings"
)

// Withheld is an update that exists, and that the package manager does not install.
type Withheld struct {
	Name   string `json:"name"`
	From   string `json:"from"`
	To     string `json:"to"`
	Reason string `json:"reason"` // held, phased or kept-back
}

// The values of Withheld.Reason.
const (
	held     = "held"      // by the admin: apt-mark hold, dnf's exclude and versionlock, zypper addlock
	phased   = "phased"    // the distribution gives it to more and more machines
	keptBack = "kept-back" // it needs a removal, another vendor, or a package that cannot be installed
)

func newWithheld(p Package, reason string) Withheld { return Withheld{p.Name, p.From, p.To, reason} }

func hasPackage(packages []Package, name string) bool {
	return slices.ContainsFunc(packages, func(p Package) bool { return p.Name == name })
}

// splitWithheld returns the updates that will be installed, and those that will not. section returns the
// records of look_at_packages in script/upgrade_look.sh.
func splitWithheld(manager string, listed []Package, section func(name string) string) ([]Package, []Withheld) {
	switch manager {
	case "apt-get":
		return listed, aptWithheld(section("updates"), parseApt(section("more-updates")), strings.Fields(section("holds")))
	case "dnf":
		return dnfWithheld(listed, parseDnf(section("more-updates")), section("transaction"), section("installed"))
	}
	return listed, zypperWithheld(listed, section("more-updates"))
}

var (
	// aptLeftOut matches the lists of packages that stay as they are. apt 2.6 has phased updates in the first.
	aptLeftOut = regexp.MustCompile(`(?m)^The following .* (?:kept back|deferred due to phasing):((?:\n .*)*)`)
	aptChange  = regexp.MustCompile(`(\S+) \((\S+) => (\S+)\)`)
)

func aptWithheld(simulation string, withoutPhasing []Package, holds []string) []Withheld {
	var all []Withheld
	for _, list := range aptLeftOut.FindAllStringSubmatch(simulation, -1) {
		for _, m := range aptChange.FindAllStringSubmatch(list[1], -1) {
			w := Withheld{Name: m[1], From: m[2], To: m[3], Reason: keptBack}
			if slices.Contains(holds, w.Name) {
				w.Reason = held
			} else if hasPackage(withoutPhasing, w.Name) {
				w.Reason = phased
			}
			all = append(all, w)
		}
	}
	return all
}

// dnfName matches the first column of the table of a transaction.
var dnfName = regexp.MustCompile(`(?m)^ (\S+)`)

// dnfWithheld also adds the installed versions, which dnf does not list. Its list has the updates that it would skip.
func dnfWithheld(listed, withoutExcludes []Package, transaction, installed string) (updates []Package, withheld []Withheld) {
	versions := map[string]string{}
	for line := range strings.Lines(installed) {
		name, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		versions[name] = version // of several kernels, rpm lists the one last that was installed last
	}
	namesIn := func(table string) map[string]bool {
		names := map[string]bool{}
		for _, m := range dnfName.FindAllStringSubmatch(table, -1) {
			names[m[1]] = true
		}
		return names
	}
	done, skipped, _ := strings.Cut(transaction, "\nSkipping packages with ")
	isDone, isSkipped := namesIn(done), namesIn(skipped)
	for _, p := range listed {
		if p.From = versions[p.Name]; isSkipped[p.Name] && !isDone[p.Name] {
			withheld = append(withheld, newWithheld(p, keptBack))
		} else {
			updates = append(updates, p)
		}
	}
	for _, p := range withoutExcludes {
		if p.From = versions[p.Name]; !hasPackage(listed, p.Name) {
			withheld = append(withheld, newWithheld(p, held))
		}
	}
	return updates, withheld
}

func zypperWithheld(listed []Package, allUpdates string) []Withheld {
	var all []Withheld
	for line := range strings.Lines(allUpdates) {
		switch p, isLocked, isRow := parseZypperRow(line); {
		case !isRow || hasPackage(listed, p.Name):
		case isLocked:
			all = append(all, newWithheld(p, held))
		default:
			all = append(all, newWithheld(p, keptBack))
		}
	}
	return all
}
