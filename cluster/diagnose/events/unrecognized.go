package events

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/internal/lists"
)

// corosync's lines in syslog have no level, so a message that no pattern has may or may not be an error. Such a line is never
// an incident. It is quoted where an incident lacks a cause, and in a note if there is no incident.

// routineMessages are what a healthy corosync 2.4 to 3.1 and knet log without debugging, also in a container.
var routineMessages = []string{
	// The start.
	"Corosync Cluster Engine", "Corosync built-in features", "Service engine loaded", "server name: ", "Using quorum provider",
	"totemknet initialized", "crypto_nss.so has been loaded", "crypto_openssl.so has been loaded", "Initializing transmit/receive",
	"Configuring link ", "Configured link number ", "] is now up", "UDPU member", "kronosnet crypto reconfigured",
	"Could not set SCHED_RR", "Could not set priority", "Could not increase RLIMIT_MEMLOCK", "Could not lock memory",
	"Please migrate config file", "bindnetaddr is used together",

	// The watchdog, which few clusters use.
	"by configuration", "missing a recovery key", "no resources configured", "being tickled by corosync", "magically closing",

	// Changes of the membership and of the links.
	"Sync members[", "Sync joined[", "Completed service synchronization", "downlist left_list", "chosen downlist",
	"Global data MTU changed", "PMTUD link change", "MTU manually set to",

	// The stop.
	"withdrawing server sockets",
}

// isUnrecognized reports whether a line that no pattern has is one of corosync that may be an error.
func isUnrecognized(line string) bool {
	return logfile.CorosyncTag.MatchString(line) && !containsAny(line, routineMessages...) && !hasLowLevel(line)
}

// mostUnrecognized is how many such lines are quoted together.
const mostUnrecognized = 3

// lastUnrecognized returns the last few different messages among lines, oldest first.
func lastUnrecognized(lines found) (last found) {
	for _, e := range slices.Backward(lines) {
		isNew := !slices.ContainsFunc(last, func(o *entry) bool { return o.Message == e.Message })
		if isNew && len(last) < mostUnrecognized {
			last = slices.Insert(last, 0, e)
		}
	}
	return last
}

// noteUnrecognized returns a note that quotes the unrecognized lines that were asked for, or nothing if there are none.
func noteUnrecognized(entries []*entry, s Spec) []string {
	lines := lists.Filter(entries, func(e *entry) bool {
		return e.Kind == kindUnrecognized && Span{s.Since, s.Until}.has(e.Time) && s.isAbout(e.Node)
	})
	var quotes []string
	for _, e := range lastUnrecognized(lines) {
		quotes = append(quotes, fmt.Sprintf(`"%s" on %s`, e.Message, e.Node))
	}
	if len(quotes) == 0 {
		return nil
	}
	return []string{"corosync logged messages that clusterctl does not recognize and that may be errors: " + strings.Join(quotes, "; ") + "."}
}
