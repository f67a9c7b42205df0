package node

import (
	"cmp"
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
)

// SBDSettings is what sbd takes from /etc/default/sbd or /etc/sysconfig/sbd.
type SBDSettings struct {
	Disks    []string // its shared disks; none: it is diskless
	Watchdog string   // the watchdog device

	// WatchdogTimeout counts only without a disk: the header of a disk takes precedence.
	WatchdogTimeout time.Duration
	StartDelay      time.Duration // SBD_DELAY_START; 0 if that is a yes or a no
}

// ParseSBDSettings reads the settings of sbd. The options in SBD_OPTS come before the other
// variables (sbd-inquisitor.c). What is missing or invalid has sbd's default.
func ParseSBDSettings(text string) SBDSettings {
	settings := parseSettings(text)
	value := func(name string) string { return strings.Trim(settings[name], "\"' \t") }
	s := SBDSettings{Watchdog: value("SBD_WATCHDOG_DEV")}
	s.WatchdogTimeout, _ = crm.ParseTime(value("SBD_WATCHDOG_TIMEOUT"))
	if delay := value("SBD_DELAY_START"); delay != "1" { // that means yes
		s.StartDelay, _ = crm.ParseTime(delay)
	}
	for options := strings.Fields(value("SBD_OPTS")); len(options) > 0; options = options[1:] {
		flag, argument := options[0], ""
		if len(flag) > 2 {
			flag, argument = flag[:2], flag[2:]
		} else if len(options) > 1 {
			argument = options[1]
		}
		switch flag {
		case "-d":
			s.Disks = append(s.Disks, argument)
		case "-w":
			s.Watchdog = argument
		case "-1":
			s.WatchdogTimeout, _ = crm.ParseTime(argument)
		}
	}
	if len(s.Disks) == 0 {
		for disk := range strings.SplitSeq(value("SBD_DEVICE"), ";") {
			if disk = strings.TrimSpace(disk); disk != "" {
				s.Disks = append(s.Disks, disk)
			}
		}
	}
	s.Watchdog, s.WatchdogTimeout = cmp.Or(s.Watchdog, "/dev/watchdog"), cmp.Or(s.WatchdogTimeout, 5*time.Second)
	return s
}
