package events

import (
	"regexp"
	"slices"
	"strings"
)

// The kinds of Event. The comments say what Peer is.
const (
	kindStart        Kind = "start"
	kindStop         Kind = "stop"
	kindExit         Kind = "exit"
	kindLeaving      Kind = "leaving" // the node that is being stopped
	kindPause        Kind = "pause"
	kindTokenLate    Kind = "token-late"
	kindTokenLost    Kind = "token-lost"
	kindJoined       Kind = "joined"
	kindLeft         Kind = "left"
	kindLost         Kind = "lost" // the node that left without saying so
	kindMembers      Kind = "members"
	kindQuorumGained Kind = "quorum-gained"
	kindQuorumLost   Kind = "quorum-lost"
	kindLinkDown     Kind = "link-down" // the other end; none with corosync 2
	kindLinkUp       Kind = "link-up"
	kindCarrierDown  Kind = "carrier-down"
	kindCarrierUp    Kind = "carrier-up"
	kindNICHang      Kind = "nic-hang"
	kindReload       Kind = "reload" // the node that asked for it
	kindReloadFailed Kind = "reload-failed"
	kindBadConfig    Kind = "config-error"
	kindOldConfig    Kind = "config-version"
	kindBadKey       Kind = "wrong-key"
	kindArbiterLost  Kind = "arbiter-lost"
	kindFenceRequest Kind = "fence-request" // the target
	kindFenced       Kind = "fenced"        // the target; none if the node itself is
	kindFenceFailed  Kind = "fence-failed"  // the target
	kindSelfFence    Kind = "self-fence"    // the target, for whose watchdog Pacemaker waits
	kindSBDUnhealthy Kind = "sbd-unhealthy"
	kindSBDHealthy   Kind = "sbd-healthy"
	kindWatchdog     Kind = "watchdog"
	kindOutOfMemory  Kind = "out-of-memory"
	kindStall        Kind = "stall"
	kindShutdown     Kind = "shutdown"
	kindLogEnd       Kind = "log-end"
	kindBoot         Kind = "boot"
	kindBooted       Kind = "booted"
	kindOpBegin      Kind = "operation-begin"
	kindOpEnd        Kind = "operation-end"
)

// The programs that log, as SYSLOG_IDENTIFIER. Pacemaker 1.1 has other names than later versions.
var (
	corosync  = []string{"corosync"}
	qdevice   = []string{"corosync-qdevice"}
	pacemaker = []string{"pacemaker-controld", "pacemaker-fenced", "pacemaker-schedulerd", "crmd", "stonith-ng", "pengine"}
	sbd       = []string{"sbd"}
	pveHA     = []string{"pve-ha-crm", "pve-ha-lrm", "watchdog-mux"}
	kernel    = []string{"kernel"}
	systemd   = []string{"systemd"}
	logind    = []string{"systemd-logind"}
	ownLines  = []string{ownProgram}
)

// ownProgram marks the lines that this package writes itself, about boots and operations.
const ownProgram = "clusterctl"

// pattern is a kind of log line.
type pattern struct {
	kind     Kind
	programs []string
	text     string // the line contains it. The nodes filter by it

	// If fields is set, the line must match it too. The names of its groups say what they are: peer is a node id, name
	// a node's name, each a list of ids with one event for each, and ids another list. See entry for the others.
	fields *regexp.Regexp
}

var re = regexp.MustCompile

// patterns has all lines that are read. They are from the source of corosync 2.4 to 3.1, knet 1, corosync-qdevice 3,
// Pacemaker 1.1 to 3.0, sbd 1.5 and pve-ha-manager; and from systemd and Linux.
var patterns = []pattern{
	// `corosync -t` also logs "starting up" and "exiting normally", so these say nothing.
	{kindStart, corosync, "Initializing transport (", nil},
	{kindStop, corosync, "Unloading all Corosync service engines", nil},
	{kindStop, corosync, "Killed by node ", re(`node (?P<peer>\d+)`)},
	{kindLeaving, corosync, " was shut down by sysadmin", re(`Node (?P<peer>\d+)`)},
	{kindPause, corosync, "main process was not scheduled", re(`for (?P<ms>\d{1,10})(?:\.\d+)? ms`)},
	{kindTokenLate, corosync, "Token has not been received in ", nil},
	{kindTokenLost, corosync, "A processor failed, forming new configuration", nil},
	{kindTokenLost, corosync, "FAILED TO RECEIVE", nil},
	{kindLeft, corosync, "was formed. Members ", re(`Members(?: joined:(?P<ids>(?: \d+)+))? left:(?P<each>(?: \d+)+)`)},
	{kindJoined, corosync, "was formed. Members ",
		re(`\((?P<ring>\S+)\) was formed. Members joined:(?P<each>(?: \d+)+)(?: left:(?P<ids>(?: \d+)+))?`)},
	{kindLost, corosync, "Failed to receive the leave message", re(`failed:(?P<each>(?: \d+)+)`)},
	{kindMembers, corosync, "] Members[", re(`\[(?P<count>[1-9]\d{0,4})\]:(?P<ids>(?: \d+)*)`)},
	{kindQuorumGained, corosync, "This node is within the primary component", nil},
	{kindQuorumLost, corosync, "This node is within the non-primary component", nil},
	{kindLinkDown, corosync, "link: host: ", re(`host: (?P<peer>\d+) link: (?P<link>\d) is down`)},
	{kindLinkUp, corosync, " is up", re(`host: (?P<peer>\d+) link: (?P<link>\d) is up`)},
	{kindLinkUp, corosync, textResetMTU, re(`link (?P<link>\d) because host (?P<peer>\d+) joined`)},
	{kindLinkDown, corosync, " FAULTY", re(`ringid (?P<link>\d) interface`)},
	{kindLinkUp, corosync, "Automatically recovered ring ", re(`ring (?P<link>\d)`)},
	{kindCarrierDown, corosync, "The network interface is down", nil},
	{kindReload, corosync, "Config reload requested by node ", re(`node (?P<peer>\d+)`)},
	{kindReloadFailed, corosync, "Unable to reload config file", nil},
	{kindReloadFailed, corosync, "Cannot configure new interface definitions", nil},
	{kindReloadFailed, corosync, "Crypto configuration is not valid", nil},
	{kindOldConfig, corosync, "is different than my config version", nil},
	{kindBadConfig, corosync, "parser error: ", nil},
	{kindBadConfig, corosync, "parse error in config", nil},
	{kindBadConfig, corosync, "Could not open /etc/corosync/", nil},
	{kindBadConfig, corosync, "configuration error: ", nil},
	{kindBadKey, corosync, "Unable to decrypt packet", nil},
	{kindBadKey, corosync, "Digest does not match", nil},
	{kindBadKey, corosync, "has invalid digest", nil},

	{kindArbiterLost, corosync, "lost contact with quorum device", nil},
	{kindArbiterLost, qdevice, "Can't connect to qnetd host", nil},
	{kindArbiterLost, qdevice, "Connect timeout", nil},
	{kindArbiterLost, qdevice, "Server didn't send echo reply message on time", nil},

	{kindFenceRequest, pacemaker, " will be fenced", re(`[Nn]ode (?P<name>\S+) will be fenced(?:(?::| because) (?P<detail>.+))?`)},
	{kindFenceRequest, pacemaker, " wants to fence (", re(`(?P<detail>Client \S+) wants to fence \((?:reboot|off)\) '?(?P<name>[^' ]+)`)},
	{kindFenceRequest, pacemaker, "Requesting fencing (", re(`\((?:reboot|off)\) (?:of|targeting) node (?P<name>\S+)`)},
	{kindFenced, pacemaker, " was terminated (", re(`Peer (?P<name>\S+) was terminated \((?:reboot|off)\)`)},
	{kindFenceFailed, pacemaker, " was not terminated (", re(`Peer (?P<name>\S+) was not`)},
	{kindFenced, pacemaker, "We were allegedly just fenced", nil},
	{kindFenced, sbd, "Received command ", re(`command (?:reset|off|crashdump) from`)},
	{kindWatchdog, sbd, "Rebooting system: ", nil},
	{kindWatchdog, sbd, "Latency: No liveness for ", nil},
	{kindSBDUnhealthy, sbd, " is outdated (age", re(`Servant (?P<detail>pcmk|cluster) is`)},
	{kindSBDHealthy, sbd, " is healthy (age", re(`Servant (?P<detail>pcmk|cluster) is`)},
	{kindSelfFence, pacemaker, " to self-fence", re(`for (?P<name>\S+) to self-fence`)},

	{kindFenced, pveHA, "fencing: acknowledged - got agent lock", re(`for node '(?P<name>[^']+)'`)},
	{kindWatchdog, pveHA, "watchdog expired", nil},
	{kindWatchdog, pveHA, "watchdog is about to expire", nil},
	{kindWatchdog, pveHA, "exit watchdog-mux with active connections", nil},
	{kindWatchdog, pveHA, "=> lost_agent_lock", nil},
	{kindWatchdog, pveHA, "=> lost_manager_lock", nil},

	{kindWatchdog, kernel, "softdog: Initiating", nil},
	{kindCarrierDown, kernel, "Link is Down", nil},
	{kindCarrierDown, kernel, "Link is down", nil},
	{kindCarrierDown, kernel, "link status definitely down", nil},
	{kindCarrierDown, kernel, ": Link down", nil},
	{kindCarrierUp, kernel, "Link is Up", nil},
	{kindCarrierUp, kernel, "Link is up", nil},
	{kindCarrierUp, kernel, "link status definitely up", nil},
	{kindCarrierUp, kernel, ": Link up", nil},
	{kindNICHang, kernel, "Detected Hardware Unit Hang", nil},
	{kindNICHang, kernel, "NETDEV WATCHDOG: ", nil},
	{kindOutOfMemory, kernel, "Killed process ", re(`process \d+ \((?P<detail>[^)]*)\)`)},
	{kindStall, kernel, "soft lockup - CPU", nil},
	{kindStall, kernel, " blocked for more than ", nil},

	{kindExit, systemd, "corosync.service: Main process exited", re(`code=(?P<detail>\w+, status=[1-9]\S*)`)},
	{kindExit, systemd, "corosync.service: main process exited", re(`code=(?P<detail>\w+, status=[1-9]\S*)`)},
	{kindShutdown, logind, "System is ", re(`System is (?:rebooting|powering down|halting|shutting down)`)},
	{kindShutdown, systemd, "Reached target Shutdown", nil},
	{kindShutdown, systemd, "Reached target System Shutdown", nil},
	{kindShutdown, systemd, "Reached target shutdown.target", nil},
	{kindBooted, systemd, "Startup finished in ", nil},

	{kindLogEnd, ownLines, textLogEnd, re(`^` + textLogEnd)},
	{kindBoot, ownLines, textBoot, re(`^` + textBoot)},
	{kindOpBegin, ownLines, " began: ", re(`^operation (?P<op>\S+) began: (?P<detail>.*)`)},
	{kindOpEnd, ownLines, " was ", re(`^operation (?P<op>\S+) was (?P<detail>.*)`)},
}

// textResetMTU is logged for each host that joins, and also for the node itself.
const textResetMTU = "Resetting MTU for link "

const (
	textLogEnd = "the log of this boot ends"
	textBoot   = "the machine boots"
)

// isFlood reports whether such a line is logged again and again while the fault lasts.
func (p *pattern) isFlood() bool { return p.kind == kindBadKey || p.kind == kindNICHang }

// isFrom reports whether the program logs such a line. Lines of corosync's log file have no program, since
// Pacemaker 1.1 writes there too.
func (p *pattern) isFrom(program string) bool {
	return slices.Contains(p.programs, program) || program == "" && p.programs[0] != ownProgram
}

// filter is what a node needs to select the lines of the patterns: see script/events.sh.
type filter struct {
	texts, floods string
	matches       []string // for journalctl
}

func newFilter() filter {
	var texts, floods, matches []string
	for _, p := range patterns {
		if p.isFrom(ownProgram) {
			continue
		}
		texts = append(texts, p.text)
		if p.isFlood() {
			floods = append(floods, p.text)
		}
		for _, program := range p.programs {
			if !slices.Contains(systemd, program) {
				matches = append(matches, "SYSLOG_IDENTIFIER="+program)
			}
		}
	}
	// The systemd of each user has the same name, and reaches its shutdown target at every logout.
	matches = append(sortedSet(matches), "+", "SYSLOG_IDENTIFIER=systemd", "_PID=1")
	return filter{strings.Join(sortedSet(texts), "\n"), strings.Join(floods, "\n"), matches}
}

func sortedSet(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }
