package events

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/logfile"
)

// readLines reads lines of the host a, one second apart.
func readLines(t *testing.T, lines string) *History {
	text := ""
	for i, line := range strings.Split(lines, "\n") {
		text += "Mar  2 09:00:0" + string(rune('0'+i)) + " a " + strings.TrimSpace(line) + "\n"
	}
	return readText(t, text)
}

// The lines are written after the format strings in the programs' sources.
func TestLinesThatConvict(t *testing.T) {
	const pmtud = "corosync[1]: [KNET  ] pmtud: Aborting PMTUD process: Too many attempts. MTU might have changed during discovery."
	for _, row := range []struct{ lines, want, says string }{
		{pmtud + "\n" + pmtud, "network []", "could not determine the MTU"},
		{"corosync[1]: [TOTEM ] The network interface is down.", "network [a]", "lost its address"},
		{"corosync[1]: [KNET  ] nsscrypto: Digest does not match. Check crypto key and configuration.", "config []", "authkey"},
		{"corosync[1]: [TOTEM ] Unsupported incoming packet (probably sent by Corosync 3+). Rejecting", "config []", "encryption"},
		{"corosync[1]: [TOTEM ] Message received from 10.0.0.9 has unsupported version 2... Ignoring", "config []", "10.0.0.9"},
		{"corosync[1]: [CFG   ] Configuration is not valid: The token timeout parameter (1 ms) may not be less than (30 ms).",
			"config [a]", "refused to reload"},
		{"corosync[1]: [MAIN  ] Corosync Cluster Engine exiting with status 7 at main.c:1.", "config [a] ongoing", ""},
		{"corosync[1]: [MAIN  ] Another Corosync instance is already running.", "crashed [a] ongoing", "lock file"},
		{`corosync[1]: [MAIN  ] Couldn't store new ring id 1a to stable storage: No space left on device (28)
			corosync[1]: [MAIN  ] Corosync Cluster Engine exiting with status 21 at main.c:1.`, "crashed [a] ongoing", "No space left"},
		{"systemd-coredump[7]: Process 5 (corosync) of user 0 dumped core.", "crashed [a] ongoing", ""},
		{"kernel: traps: corosync[5] general protection fault ip:1", "crashed [a] ongoing", "SEGV"},
		{"systemd[1]: corosync.service: Failed with result 'core-dump'.", "crashed [a] ongoing", ""},
		{"systemd[1]: Stopping Corosync Cluster Engine...", "stopped [a] ongoing", ""},
		{"kernel: Kernel panic - not syncing: sysrq triggered crash", "power-or-reset [a] ongoing", "had a kernel panic"},
		{"pacemakerd[1]: error: pacemaker-based[7] terminated with signal 11 (Segmentation fault)",
			"crashed [a]", "A Pacemaker daemon crashed"},
		{"/usr/sbin/pacemakerd[1]: error: The cib process (7) terminated with signal 6 (core=0)",
			"crashed [a]", "A Pacemaker daemon crashed"},
		{`crmd[1]: notice: do_shutdown of peer b is complete
			crmd[1]: notice: Node b state is now lost`, "stopped [b] ongoing", ""},
		{"stonith-ng[1]: error: Operation reboot of b by <no-one> for crmd.7@a.1f: No such device", "unknown [b]", "to fence b failed"},
		{"pacemaker-controld[1]: warning: Too many failures (10) to fence b, giving up", "unknown [b]", "to fence b failed"},
		{"stonith-ng[1]: notice: Client stonith_admin.7 wants to fence (reboot) 'b' with device '(any)'", "unknown [b]",
			"the logs do not show why"},
		{"pve-ha-lrm[1]: got shutdown request with shutdown policy 'freeze'", "reboot [a] ongoing", ""},
		{"pve-ha-lrm[1]: reboot LRM, stop and freeze all services", "reboot [a] ongoing", ""},
		{"sbd[1]: warning: Latency: No liveness for 4s exceeds watchdog warning timeout of 3s (healthy servants: 0)", "watchdog [a]", "not fed"},
		{"sbd[1]: /dev/sdb: error: servant_md: mbox read failed in servant.", "unknown [a]", "could not read a disk"},
		{`sbd[1]: /dev/sdb: error: servant_md: mbox read failed in servant.
			sbd[1]: warning: Majority of devices lost - surviving on pacemaker`, "watchdog [a]", "the majority of its disks"},
		{"watchdog-mux[1]: client (PID 7) watchdog is about to expire", "watchdog [a]", "not fed"},
		{`watchdog-mux[1]: client (PID 7) watchdog expired - disable watchdog updates
			watchdog-mux[1]: exit watchdog-mux with active connections
			pve-ha-lrm[1]: status change active => lost_agent_lock`, "watchdog [a] ongoing", "was reset"},
		{"pacemaker-schedulerd[1]: notice: Actions: * Fence (reboot) b 'db failed there'", "fenced [b]", "db failed there"},
		{"pengine[1]: notice:  * Fence (reboot) b 'peer is no longer part of the cluster'", "unknown [b]",
			"after dropping out of the cluster"},
		{`crmd[1]: error: Operation db_stop_0: Timed Out (node=b, call=5, timeout=20000ms)
			crmd[1]: notice: Peer b was terminated (reboot) by a for a: OK`, "fenced [b]", "db had failed to stop"},
		{"systemd[1]: Failed to start Corosync Qdevice Network daemon.", "arbiter [a]", "corosync-qnetd failed to start"},
		{"corosync-qdevice[1]: Can't start TLS (-8172): Peer's certificate issuer has been marked as not trusted", "arbiter [a]", ""},
	} {
		t.Run(row.lines, func(t *testing.T) { expect(t, readLines(t, row.lines), row.want, row.says) })
	}
}

func TestLinesThatMeanTroubleButShowNoCause(t *testing.T) {
	local := []string{
		"corosync[1]: [KNET  ] udp: Unable to bind listener socket: Cannot assign requested address",
		"corosync[1]: [TOTEM ] knet_handle_new failed: File name too long (36)",
		"corosync[1]: error   [CMAP  ] A message that a later version adds",
		"corosync[1]: [KNET  ] nsscrypto: NSS DB initialization failed (err -8023)",
		"corosync-qdevice[1]: Can't dispatch votequorum messages",
		"pacemakerd[1]: error: Connection to the CPG API failed: Library error (2)",
		"pacemaker-controld[1]: crit: Lost fencer connection (will attempt to reconnect)",
		"IPaddr2(vip)[7]: ERROR: Unable to find nic or netmask.",
		"sbd[1]: error: Cannot open watchdog device '/dev/watchdog'",
		"pmxcfs[1]: [dcdb] crit: serious internal error - stop cluster connection",
		"systemd[1]: corosync.service: start operation timed out. Terminating.",
		"systemd[1]: corosync.service: control process exited, code=exited status=1",
		"corosync[1]: Starting Corosync Cluster Engine (corosync): [FAILED]",
	}
	witnessed := []string{
		"corosync[1]: [KNET  ] pmtud: Aborting PMTUD process: Too many attempts. MTU might have changed during discovery.",
		"corosync[1]: [TOTEM ] Received mcast message is too short...  ignoring.",
		"corosync[1]: [TOTEM ] A processor failed, forming new configuration.",
		"corosync[1]: [VOTEQ ] Waiting for all cluster members. Current votes: 1 expected_votes: 2",
		"pacemaker-controld[1]: notice: Result of monitor operation for db on a: not running",
		"pacemaker-execd[1]: warning: db_monitor_10000[7] timed out after 20000ms",
		"pengine[1]: error: Resource db is active on 2 nodes (attempting recovery)",
		"pengine[1]: warning: Node b is unclean",
		"pengine[1]: warning: Scheduling Node b for STONITH",
		"crmd[1]: warning: Quorum lost",
		"sbd[1]: warning: pcmk health check: UNHEALTHY",
		"pengine[1]: warning: Forcing db away from a after 3 failures (max=3)",
		"pve-ha-lrm[1]: unable to start service vm:100",
		"pve-ha-crm[1]: status change slave => wait_for_quorum",
		"crmd[1]: notice: Executing reboot fencing operation (5) on b (timeout=60000)",
		"stonith-ng[1]: notice: Initiating remote operation reboot for b: 1f (0)",
	}
	for want, lines := range map[string][]string{"unknown [a]": local, "unknown []": witnessed} {
		for _, line := range lines {
			t.Run(line, func(t *testing.T) {
				_, message, _ := strings.Cut(line, ": ")
				expect(t, readLines(t, line), want, logfile.MessageOf(message))
			})
		}
	}
}

func TestAHealthyStartIsNoIncident(t *testing.T) {
	expect(t, readLines(t, `pmxcfs[1]: [quorum] crit: quorum_initialize failed: 2
		corosync[1]: [TOTEM ] Initializing transport (Kronosnet).
		corosync[1]: [KNET  ] host: host: 2 has no active links
		corosync[1]: [VOTEQ ] Waiting for all cluster members. Current votes: 1 expected_votes: 2
		corosync[1]: [QUORUM] Members[2]: 1 2
		pacemaker-controld[1]: notice: Result of probe operation for db on a: not running
		sshd[1]: error: failed to parse the key
		something without a name has failed with an error: 1`), "", "")
}

func TestAnErrorIsAnIncidentUnlessAnotherIsNear(t *testing.T) {
	const pause = "Mar  2 09:00:00 a corosync[1]: [MAIN  ] Corosync main process was not scheduled for 2000.0 ms\n"
	const failure = ":00 a crmd[1]: error: Could not recover from internal error\n"
	expect(t, readText(t, pause+"Mar  2 09:01"+failure), "frozen [a]", "")
	expect(t, readText(t, pause+"Mar  2 15:00"+failure), "frozen [a], unknown [a]", "internal error")
}

func TestAFloodOfWarningsHidesNoOtherLine(t *testing.T) {
	expect(t, readLines(t, `pengine[1]: warning: Blind faith: not fencing unseen nodes
		pengine[1]: warning: Cluster node b will be fenced: db failed there`), "fenced [b]", "db failed there")
}

func TestAHarmlessLineDoesNotStandForAFailure(t *testing.T) {
	expect(t, readLines(t, `pacemaker-controld[1]: notice: Result of monitor operation for ip on a: ok
		pacemaker-controld[1]: notice: Result of monitor operation for db on a: not running`), "unknown []", "db on a")
	expect(t, readLines(t, `systemd[1]: Starting corosync.service - Corosync Cluster Engine...
		systemd[1]: corosync.service: Start request repeated too quickly.`), "unknown [a]", "too quickly")
}

func TestALogThatEndsWithTheLastLinkShowsNoLinkFailure(t *testing.T) {
	const down = "corosync[1]: [KNET  ] link: host: 2 link: 0 is down\ncorosync[1]: [KNET  ] host: host: 2 has no active links"
	expect(t, readLines(t, down), "unknown [node 2] ongoing", "a power failure")
	expect(t, readLines(t, down+"\ncorosync[1]: [KNET  ] rx: host: 2 link: 0 is up"), "link-down [a node 2]", "")
}

func TestAWatchdogThatWasNearlyMissedOnANode(t *testing.T) {
	expect(t, newStory("100 n2 watchdog-mux: client (PID 7) watchdog is about to expire"+storyEnd).tell(Spec{}), "watchdog [n2]", "not fed")
}

func TestTroubleOfOneNodeIsNoPartOfAnothersIncident(t *testing.T) {
	const reboot = "Mar  2 09:00:00 b systemd-logind[1]: System is rebooting.\nMar  2 09:00:00 b corosync[1]: [QUORUM] Members[2]: 1 2\n"
	for line, want := range map[string]string{
		"pacemakerd[1]: error: pacemaker-based[7] terminated with signal 11": "crashed [a]",
		"watchdog-mux[1]: client (PID 7) watchdog is about to expire":        "watchdog [a]",
		"corosync[1]: [TOTEM ] The network interface is down.":               "network [a]",
	} {
		expect(t, readText(t, reboot+"Mar  2 09:30:00 a "+line), "reboot [b] ongoing, "+want, "")
	}
}

func TestADaemonThatHasJustDiedIsNotStillDying(t *testing.T) {
	expect(t, newStory("100 n2 pacemakerd: error: pacemaker-based[7] terminated with signal 11").tell(Spec{}), "crashed [n2]", "")
}

func TestAFailedMTUSearchIsPartOfPacketLoss(t *testing.T) {
	const pmtud = "corosync[1]: [KNET  ] pmtud: Aborting PMTUD process: Too many attempts.\n"
	const retransmits = "corosync[1]: [TOTEM ] Retransmit List: 1\ncorosync[1]: [TOTEM ] Retransmit List: 2\n"
	expect(t, readLines(t, pmtud+retransmits+retransmits+pmtud), "network []", "Aborting PMTUD")
}

func TestTheLastLinesOfANodeThatVanished(t *testing.T) {
	const lost = "Mar  2 09:00:30 a crmd[1]: notice: Node b state is now lost\nMar  2 09:00:00 b corosync[1]: [QUORUM] Members[2]: 1 2\n"
	for _, row := range []struct{ line, want string }{
		{"00:34 b sbd[1]: warning: Latency: No liveness for 4 s exceeds threshold of 3 s", "watchdog [b] ongoing"},
		{"00:45 b kernel: watchdog: BUG: soft lockup - CPU#1 stuck for 23s! [kworker:12]", "frozen [b] ongoing"},
		{"09:00 b kernel: watchdog: BUG: soft lockup - CPU#1 stuck for 23s! [kworker:12]", "unknown [b] ongoing"},
		{"00:31 b kernel: INFO: task tar:12 blocked for more than 120 seconds.", "unknown [b] ongoing"},
	} {
		t.Run(row.line, func(t *testing.T) { expect(t, readText(t, lost+"Mar  2 09:"+row.line), row.want, "") })
	}
}

func TestAnExcerptDoesNotProveThatNoNodeLeft(t *testing.T) {
	expect(t, readLines(t, `corosync[1]: [TOTEM ] A processor failed, forming new configuration.
		corosync[1]: [QUORUM] Members[1]: 1`), "unknown []", "the logs do not show any node leaving")
}

func TestALogThatLacksTheEndOfCorosyncProvesNoPowerFailure(t *testing.T) {
	expect(t, readText(t, `Mar  2 09:00:00 a pmxcfs[1]: [dcdb] crit: cpg_dispatch failed: 2
-- Boot 0123 --
Mar  2 09:02:00 a pmxcfs[2]: [quorum] crit: quorum_initialize failed: 2`), "unknown [a] ongoing", "Log entries may be missing")
}

func TestALineIsCitedOnce(t *testing.T) {
	h := readLines(t, "corosync[1]: [TOTEM ] Failed to receive the leave message. failed: 2")
	if len(h.Incidents) != 1 || len(h.Incidents[0].Evidence) != 1 {
		t.Errorf("got %v", h.Incidents)
	}
}

func TestTheLastResortsComeLast(t *testing.T) {
	first := slices.IndexFunc(patterns, func(p pattern) bool { return p.isLastResort() })
	for _, p := range patterns[first:] {
		if !p.isLastResort() {
			t.Errorf("%q would never be tried on a line that another pattern has matched", p.text)
		}
	}
}

func TestEvidenceSaysNodeOnlyOnce(t *testing.T) {
	h := readLines(t, `corosync[1]: [KNET  ] link: host: 7 link: 0 is down
		corosync[1]: [CFG   ] Config reload requested by node 7`)
	var evidence []string
	for _, incident := range h.Incidents {
		evidence = append(evidence, incident.Evidence...)
	}

	if want := "09:00:01 a: [CFG] Config reload requested by node 7"; !slices.Contains(evidence, want) {
		t.Errorf("got %q, want %q among them", evidence, want)
	}
}
