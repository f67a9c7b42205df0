package events

import "clusterctl/cluster/internal/diagnose/logfile"

// A paste is a short file that the user has named. Somebody has picked its lines because they show trouble, and has often
// cut off their time, host and program. So it is read more loosely than a log.

var (
	// clusterWords are in the name of a program, or in a message. A level at the beginning is how Pacemaker, sbd and pmxcfs write.
	clusterWords = re(logfile.CorosyncTags + `|^ *(?:\[[a-z_]+\] )?(?:emerg|crit|error|warning|ERROR|WARN): |\[(?:dcdb|status|main)\] |^` +
		agents[0] + `|(?i)corosync|pacemaker|pcmk|crm|\bcib|pengine|attrd|lrmd|stonith|fenc|sbd|servant|quor|qdevice|qnetd|cluster|` +
		`totem|knet|pmxcfs|cfs.lock|\bpve|\bdlm|watchdog|\bcpg|\bcmap|\bnode|\bocf|rgmanager`)

	troubleWords = re(`(?i)fail|error|fatal|emerg|crit|warn|unable|cannot|n't\b|\bnot?\b|\blost\b|timed out|timeout \(limit|` +
		`denied|refus|reject|invalid|unhandled|unexpected|unknown|missing|required|\btoo |abort|segfault|killed|retry|trying|` +
		`unclean|\bfenced?\b|\breset\b|is down|outdated|expired|busy|closing connection|disconnect|exiting|shutting down|` +
		`shutdown|terminat|peer loss|offline|\brecover|exit-reason|self-fenc|` +
		`incorrect|wrong|\bbad\b|mismatch|corrupt|illegal|exceed|overflow|drop|discard|stuck|stall|\bhung|\bdied|\bdead|\bfault|` +
		`skipped|\bmust |_ERR\b|unsupported|undefined|ignor|got signal|\bstopp\w+ (?:corosync|pacemaker)`)

	// usualWords are in the lines of a healthy cluster that have troubleWords.
	usualWords = re(`not enabled by configuration|missing a recovery key|no resources configured|probe operation|_monitor_0|` +
		`if fencing is required|(?:is eligible to|can) fence|no.quorum.policy|not compiled|fail-count|last-failure|Skipped=|` +
		`(?:failed|errors?)[=:] ?0\b|failcount|fail_recv|uorum: Ignore|abort_transition|Transition (?:\d+ )?aborted|no action|No change`)
)

// isOdd reports whether a line sounds like trouble in a cluster. In a paste it is a warning, even if no pattern has it.
func isOdd(program, text string) bool {
	return troubleWords.MatchString(text) && clusterWords.MatchString(program+" "+text) && !usualWords.MatchString(text)
}
