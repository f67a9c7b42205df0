package events

import (
	"strings"
	"testing"

	"clusterctl/internal/lists"
)

// inEachForm checks lines with their whole prefix, with only the program, and without any.
func inEachForm(t *testing.T, lines, want string) {
	t.Run(lines, func(t *testing.T) {
		bare := re(`(?m)^\s*\S+\[1\]: `).ReplaceAllString(lines, "")
		for _, h := range []*History{readLines(t, lines), readText(t, lines), readText(t, bare)} {
			var causes []string
			for _, i := range h.Incidents {
				causes = append(causes, string(i.Cause))
			}
			if got := strings.Join(lists.SortedSet(causes), " "); got != want {
				t.Errorf("got %q, want %q: %v", got, want, h.Incidents)
			}
		}
	})
}

func TestAPastedErrorIsAnIncident(t *testing.T) {
	for _, line := range []string{
		"pacemaker-controld[1]: error: No connection to the scheduler",
		"pacemaker-fenced[1]: notice: Couldn't find anyone to fence (off) b with any device",
		"pacemaker-fenced[1]: notice: Waiting 10s for b to self-fence (reboot) for client c",
		"pmxcfs[1]: [dcdb] crit: received write while not quorate - trigger resync",
		"pvescheduler[1]: cfs-lock 'file-jobs_cfg' error: no quorum!",
		"pve-ha-crm[1]: recover service 'vm:100' from fenced node 'c' to node 'b'",
		"corosync[1]: [QB    ] couldn't create file for mmap",
		"corosync[1]: [TOTEM ] A new membership (1.9) was formed. Members",
		"sbd[1]: warning: Servant for /dev/sdb (pid: 7) has terminated",
		"systemd[1]: pacemaker.service: Main process exited, code=exited, status=69/n/a",
	} {
		inEachForm(t, line, "unknown")
	}
}

func TestAHealthyPasteIsNoIncident(t *testing.T) {
	inEachForm(t, `corosync[1]: [WD    ] Watchdog not enabled by configuration
		corosync[1]: [WD    ] resource load_15min missing a recovery key.
		corosync[1]: [WD    ] no resources configured.
		corosync[1]: [KNET  ] host: host: 2 (passive) best link: 0 (pri: 1)
		corosync[1]: [QUORUM] Members[2]: 1 2
		pacemaker-controld[1]: notice: Fencer successfully connected
		pacemaker-controld[1]: notice: Result of probe operation for db on a: not running
		pacemaker-controld[1]: notice: Transition 1 (Complete=2, Pending=0, Fired=0, Skipped=0, Incomplete=0): Complete
		pacemaker-schedulerd[1]: notice: Watchdog will be used via SBD if fencing is required
		sshd[1]: Connection reset by 10.0.0.9`, "")
}

func TestAPasteConvictsOnlyByWhatItShows(t *testing.T) {
	const (
		knet   = "\ncorosync[1]: [KNET  ] "
		totem  = "\ncorosync[1]: [TOTEM ] "
		down   = knet + "link: host: 2 link: 0 is down"
		other  = knet + "host: host: 2 (passive) best link: 1 (pri: 1)"
		token  = totem + "A processor failed, forming new configuration."
		fenced = "\ncrmd[1]: notice: Peer web was terminated (reboot) by db for db: OK"
		alone  = totem + "A new membership (1.5) was formed. Members left: 2 3\ncorosync[1]: [QUORUM] Members[1]: 1"
		reboot = "\nsbd[1]: emerg: do_exit: Rebooting system: reboot"
	)
	for _, row := range []struct{ lines, want string }{
		{down, "unknown"},
		{down + knet + "link: host: 3 link: 0 is down" + token, "unknown"},
		{down + other, "link-down"},
		{down + other + token, "unknown"},
		{fenced, "fenced"},
		{"\nstonithd[1]: notice: Operation reboot of web by db for crmd.7@db.1f: OK", "fenced"},
		{strings.Replace(fenced, "reboot", "st_notify_fence", 1), "fenced"},
		{token + fenced, "unknown"},
		{alone, "unknown"},
		{token + alone, "network"},
		{reboot, "unknown"},
		{"\nsbd[1]: warning: Servant pcmk is outdated (age: 4)" + reboot, "watchdog"},
		{"\npacemaker-execd[1]: warning: db_monitor_10000[7] terminated with signal 9", "unknown"},
		{"\ncorosync[1]: [CFG   ] Node 2 was shut down by sysadmin", "stopped"},
		{"\ncorosync[1]: [SERV  ] Service engine unloaded: corosync configuration service", "stopped"},
		{"\ncorosync[1]: [CMAP  ] Received config version (4) [...]\ncorosync[1]: [SERV  ] Unloading all Corosync service engines.", "config"},
		{"\ncorosync[1]: [MAIN  ] Corosync main process was not scheduled for XXX ms", "frozen"},
		{knet + "nsscrypto: Incorrect packet size.", "config"},
		{"\nsbd[1]: error: open_any_device: No devices were available at start-up within 120 seconds.", "watchdog"},
		{"\ndocker[1]: [TOTEM ] Process pause detected", "frozen"},
		{"\nwatchdog-mux[1]: client did not stop watchdog - disable watchdog updates", "watchdog"},
		{"\ncorosync-qdevice[1]: Received init reply message with error code 6", "arbiter"},
	} {
		inEachForm(t, row.lines[1:], row.want)
	}
}

func TestAPasteWhoseTellingLineHasNoTime(t *testing.T) {
	expect(t, readText(t, "Mar  2 09:00:00 a corosync[1]: [QUORUM] Members[2]: 1 2\n\n[TOTEM ] Process pause detected for 9400 ms"),
		"frozen [this node]", "9.4 s")
	expect(t, readText(t, "Mar  2 09:00:00 a systemd[1]: Dependency failed for Pacemaker\n\n[MAIN  ] parse error in config: No provider"),
		"config [this node] ongoing", "")
}

func TestAPasteOfSeveralHostsWhoseTimesAreNotUnderstood(t *testing.T) {
	expect(t, readText(t, `09:00:00 a corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members left: 2
		17:30:00 b corosync[1]: [TOTEM ] Process pause detected for 9400 ms`), "frozen [b], unknown [b] ongoing", "")
}

func TestAnotherProgramMakesNoHostANode(t *testing.T) {
	expect(t, readText(t, `Mar  2 09:00:00 a corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members left: 2
Mar  2 09:00:00 a corosync[1]: [QUORUM] Members[1]: 1
Mar  2 09:00:01 monitor nagios[1]: the cluster is down`), "unknown [node 2] ongoing", "")
}
