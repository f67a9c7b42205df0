package node

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// parseAutoUpdater reads the sections of script/auto_updates.sh. It returns the program that
// would update corosync unattended, or "".
func parseAutoUpdater(r *Reader) string {
	if r.Has("updates:apt") && isAptUpdatingCorosync(r.Text("updates:apt", "apt-config"), r.Text("updates:held", "apt-mark")) {
		return "unattended-upgrades"
	}
	if r.Has("updates:dnf") && isDnfUpdatingCorosync(r.Text("updates:dnf", "dnf.conf"), r.Has("updates:dnf-installs")) {
		return "dnf-automatic"
	}
	if r.Has("updates:zypper") && !hasCorosyncPattern(r.Text("updates:zypper", "zypper's locks")) {
		return "os-update"
	}
	return ""
}

// isAptUpdatingCorosync reads the output of apt-config dump and of apt-mark showhold. The
// blacklist has regular expressions that match the start of a name.
func isAptUpdatingCorosync(config, held string) bool {
	isOn := false
	for line := range strings.Lines(config) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		value = strings.Trim(value, `";`)
		switch strings.ToLower(key) {
		case "apt::periodic::enable":
			if value == "0" {
				return false
			}
		case "apt::periodic::unattended-upgrade":
			isOn = value != "0" && value != ""
		case "unattended-upgrade::package-blacklist::":
			if matches, _ := regexp.MatchString("^(?:"+value+")", "corosync"); matches {
				return false
			}
		}
	}
	return isOn && !slices.Contains(strings.Fields(held), "corosync")
}

// isDnfUpdatingCorosync reads lines of dnf.conf and automatic.conf.
func isDnfUpdatingCorosync(settings string, installs bool) bool {
	for line := range strings.Lines(settings) {
		key, value, _ := strings.Cut(line, "=")
		if strings.TrimSpace(key) == "apply_updates" {
			installs = installs || slices.Contains([]string{"yes", "true", "on", "1"}, strings.ToLower(strings.TrimSpace(value)))
		} else if hasCorosyncPattern(value) {
			return false
		}
	}
	return installs
}

// hasCorosyncPattern reports whether a word of the text is a glob that matches corosync.
func hasCorosyncPattern(text string) bool {
	return slices.ContainsFunc(strings.Fields(strings.ReplaceAll(text, ",", " ")), func(glob string) bool {
		matches, _ := path.Match(glob, "corosync")
		return matches
	})
}
