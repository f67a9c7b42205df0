package events

import (
	"fmt"
	"mime/quotedprintable"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/lists"
)

// inZone makes a zone that of this computer, for one test.
func inZone(t *testing.T, name string) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	before := time.Local
	time.Local = zone
	t.Cleanup(func() { time.Local = before })
}

// nodesOf returns the nodes that the incidents and gaps name.
func nodesOf(h *History) (nodes []string) {
	for _, i := range h.Incidents {
		nodes = append(nodes, i.Nodes...)
	}
	for _, g := range h.Gaps {
		nodes = append(nodes, g.Node)
	}
	return lists.SortedSet(nodes)
}

func TestLogsAsPeopleSendThem(t *testing.T) {
	inZone(t, "UTC")
	for _, row := range []struct{ file, want, nodes, says string }{
		{"orderly-stop-of-peer.log", "stopped [sql-c]", "sql-c", "do_shutdown of peer"},
		{"node-without-a-name.log", "unknown [mq2] ongoing", "mq2 mq3", "mq2 was fenced"},
		{"node-id-changes.log", "stopped [hv3], stopped [hv3] ongoing", "hv3", `gaps \[\]`},
		{"controller-restarts.log", "crashed [nfs-west]", "nfs-west", "A Pacemaker daemon crashed"},
		{"resource-moves-after-failure.log", "unknown []", "", "haproxy failed on lb2. Afterwards, public-ip .* haproxy was started on lb3"},
		{"waits-for-last-node.log", "unknown [node 4] no quorum", "node 2 node 3 node 4", "from 07:48:16 to 10:05:58.* waiting for node 4"},
		{"time-of-a-quoted-line.log", "unknown [rack2-n4] ongoing", "rack2-n4", "23:58:17.*23:58:41 rack2-n1: node 'rack2-n4'"},
		{"year-from-one-file", "frozen [pmx1]", "pmx1", "2023-05-08"},
		{"fenced-by-hand.log", "fenced [san-b]", "san-b", "requested by stonith_admin on san-a.* Reboot san-b before"},
		{"fence-device-fails.log", "unknown [wiki3]", "wiki3",
			"stonith_admin on wiki1.* bmc-wiki3 returned an error: Unable to connect/login.* Check that the fence device"},
		{"quorum-never-returns.log", "fenced [ftp1] no quorum ongoing", "ftp1",
			"from 16:40:07 onward. Afterwards, vsftpd was started on ftp2 without quorum"},
		{"log-of-the-arbiter.log", "arbiter []", "", "node 1 of cluster shop after receiving no response for 12.0 s"},
		{"pacemaker-without-corosync.log", "unknown [ldap2]", "ldap2", `not connect to corosync. \[08:30:02 ldap2: [^:]*info: Could not connect`},
		{"two-pacemakers-without-corosync.log", "unknown [ldap2 ldap3]", "ldap2 ldap3", "on ldap2 and ldap3 could not"},
		{"resource-fails-and-oom-kill.log", "unknown []", "", "haproxy failed on lb2.* an OOM kill"},
		{"waits-while-cut-off.log", "unknown [store1]", "node 3 node 4 store1", "store1 had no quorum from 07:48:16 to 10:05:58"},

		{"times-of-a-collector.log", "crashed [app3]", "app3", "2023-04-09 13:09:09"},
		{"some-hosts-newest-first.log", "crashed [app3]", "app3", "15:14:32.*app1 and app2 kept quorum"},
		{"fenced-and-cut-by-pager.log", "fenced [san-b]", "san-b", "Reboot san-b before.*are truncated, so some causes"},
		{"newest-first.log", "crashed [app3]", "app3", "app1 and app2 kept quorum.*read in reverse"},
		{"cut-by-pager.log", "unknown [kvm-01], unknown [kvm-01]", "kvm-01", "are truncated, so some causes"},
		{"times-of-a-terminal.log", "frozen [gw1]", "gw1", "09-24 03:35:03"},
		{"with-unit.log", "crashed [mail3]", "mail3", "signal ABRT"},
		{"zone-names.log", "crashed [erp3] ongoing", "erp3", "2025-07-16 09:28:30"},
		{"lines-in-html.txt", "unknown [ora2] ongoing", "ora2", "ora2 was fenced"},
		{"marked-lines.log", "frozen [crm1]", "crm1 node 2 node 3", "10-06 11:17:52"},
	} {
		t.Run(row.file, func(t *testing.T) {
			b, err := ReadFiles(t.Context(), Files{Paths: []string{"testdata/cases/" + row.file}}, Spec{})
			if err != nil {
				t.Fatal(err)
			}
			expect(t, b.History, row.want, "")
			told := fmt.Sprint(b.Incidents, " gaps ", b.Gaps, b.Assumptions)
			if nodes := strings.Join(nodesOf(b.History), " "); nodes != row.nodes || !re("(?s)"+row.says).MatchString(told) {
				t.Errorf("got the nodes %q and %s\nwant %q and %q", nodes, told, row.nodes, row.says)
			}
		})
	}
}

func TestOtherDamageToTheSameLog(t *testing.T) {
	inZone(t, "UTC")
	lines := strings.Split(strings.TrimSpace(caseText(t, "newest-first")), "\n")
	slices.Reverse(lines)
	each := func(change func(number int, line string) string) (text string) {
		for i, line := range lines {
			text += change(i+1, line) + "\n"
		}
		return text
	}
	var mail strings.Builder
	encoder := quotedprintable.NewWriter(&mail)
	fmt.Fprint(encoder, strings.Join(lines, "\n"))
	encoder.Close()
	want := readText(t, strings.Join(lines, "\n"))
	for name, text := range map[string]string{
		"line numbers":     each(func(number int, line string) string { return fmt.Sprint(number, "\n", line) }),
		"one line of HTML": strings.Join(lines, "<br>"),
		"Ansible's output": `    "stdout": "` + strings.Join(lines, `\n`) + `",`,
		"quoted-printable": strings.ReplaceAll(mail.String(), "=3D", "="),
		"AM and PM":        re(` 15(:\d\d:\d\d) `).ReplaceAllString(strings.Join(lines, "\n"), " 03$1 PM "),
		"a level":          each(func(_ int, line string) string { return line[:21] + "INFO " + line[21:] }),
		"a facility":       each(func(_ int, line string) string { return line[:21] + "daemon notice " + line[21:] }),
	} {
		got := readText(t, text)
		if fault := compareDamaged(want, got, ""); fault != "" || got.Incidents[0].Message != want.Incidents[0].Message {
			t.Errorf("%s: %s: got %v, want %v", name, fault, got.Incidents, want.Incidents)
		}
	}
}

func TestLinesOfSystemctlStatusAreCut(t *testing.T) {
	h := readLines(t, `corosync[1]: [KNET  ] link: host: 2 link: 0 is down
		corosync[1]: [TOTEM ] Token has not been rece...4237 ms
		corosync[1]: [TOTEM ] A processor failed, for...sensus.
		corosync[1]: [TOTEM ] A new membership (1.5) ...left: 2`)
	if len(h.Incidents) != 1 || h.Incidents[0].Cause != Unknown || !strings.Contains(fmt.Sprint(h.Assumptions), "are truncated") {
		t.Errorf("got %v and %v", h.Incidents, h.Assumptions)
	}
}

func TestOnlyShortStepsBackReverseALog(t *testing.T) {
	const down, up = " a corosync[1]: [KNET  ] link: host: 2 link: 1 is down\n", " a corosync[1]: [KNET  ] rx: host: 2 link: 1 is up\n"
	rotated := ""
	for _, at := range []string{"syslog:Oct 27 03:00:10", "syslog.1:Oct 20 03:00:10", "syslog.2:Oct 13 03:00:10"} {
		rotated += at + down + at + up
	}
	expect(t, readText(t, rotated), "link-down [a node 2]",
		"went down 3 times, about every 7 days. The longest occurrence lasted 0.0 s")
	expect(t, readText(t, "Oct 27 03:00:50"+up+"Oct 27 03:00:10"+down), "link-down [a node 2]", "went down for 40.0 s")
}

func TestADaemonThatIsRespawnedIsNoDeparture(t *testing.T) {
	text := caseText(t, "controller-restarts")
	exited := re(`terminated with signal.*`).ReplaceAllString(text, "exited with status 1 (Error occurred)")
	for _, text := range []string{exited, strings.ReplaceAll(text, "19:26:48 nfs-east", "19:26:52 nfs-east")} {
		expect(t, readText(t, text), "crashed [nfs-west]", "A Pacemaker daemon crashed")
	}
}

func TestTheEndOfSummerTime(t *testing.T) {
	for zone, moved := range map[string]*strings.Replacer{
		"Europe/Berlin":    strings.NewReplacer(),
		"America/New_York": strings.NewReplacer("Oct 25 02", "Nov  1 01"),
	} {
		t.Run(zone, func(t *testing.T) {
			inZone(t, zone)
			b := readArchive(t, map[string]string{"log": moved.Replace(caseText(t, "end-of-summer-time"))})
			expect(t, b.History, "link-down [san-a san-b]", "for 12 minutes")
		})
	}
}

func TestOtherSpellingsOfTheSameTrouble(t *testing.T) {
	for _, row := range []struct{ lines, want, says string }{
		{"crmd[1]: notice: crm_update_peer_state: Node (null)[3] - state is now lost (was member)", "unknown [node 3] ongoing", ""},
		{"crmd[1]: notice: Node <b> state is now lost", "unknown [b] ongoing", ""},
		{"crmd[1]: notice: Node <b>db2</b> state is now lost", "unknown [db2] ongoing", ""},
		{"pacemakerd[1]: crit: Could not connect to Cluster Configuration Database API, error 2", "unknown [a]", "connect to corosync"},
		{"crmd[1]: notice: Transition 3 action 5 (db_start_0 on b): expected 'ok' but got 'error'", "unknown []", "db failed on b."},
		{`crmd[1]: notice: Result of monitor operation for db on remote1: not running
			crmd[1]: notice: Result of start operation for db on remote2: ok`, "unknown []",
			"failed on remote1. Afterwards, db was started on remote2"},
		{`pacemaker-fenced[1]: notice: Client stonith_admin.5 wants to fence (reboot) b using any device
			pacemaker-fenced[1]: notice: Operation 'reboot' targeting b by 10.0.0.1 for stonith_admin.5@10.0.0.1: OK (complete)`,
			"fenced [b]", "requested by stonith_admin on 10.0.0.1"},
		{"corosync-qnetd[1]: Client 192.0.2.1:5 doesn't sent any message during 20000ms.", "arbiter []", "disconnected 192.0.2.1:5"},
		{`stonith-ng[1]: error: Operation 'reboot' [5] (call 2 from crmd.7) for host 'b' with device 'ipmi' returned: -201 (Generic error)
			stonith-ng[1]: error: Operation reboot of b by a for crmd.7@a.1f: Generic error`,
			"unknown [b]", "Check that the fence device ipmi"},
		{`corosync[1]: [TOTEM ] Initializing transport (Kronosnet).
			crmd[1]: crit: We were allegedly just fenced by b for b!`, "fenced [a]", "delay the start of corosync"},
	} {
		t.Run(row.lines, func(t *testing.T) { expect(t, readLines(t, row.lines), row.want, row.says) })
	}
}

func TestAWaitIsTheClustersOnlyIfNoOtherSideCanHaveQuorum(t *testing.T) {
	besideQuorum := strings.Replace(caseText(t, "waits-while-cut-off"), "Current votes: 1", "Current votes: 3", 1)
	half := strings.Replace(caseText(t, "waits-for-last-node"), "Current votes: 3", "Current votes: 2", 1)
	for _, text := range []string{besideQuorum, half} {
		expect(t, readText(t, text), "unknown [store1]", "store1 had no quorum")
	}
}

func TestLinesThatAreCutWithoutAMark(t *testing.T) {
	inZone(t, "UTC")
	for _, name := range []string{"fenced-by-hand", "fence-device-fails", "node-without-a-name", "quorum-never-returns"} {
		text := caseText(t, name)
		sound := readArchive(t, map[string]string{"log": text}).History // its events name all hosts
		sound.Incidents = readText(t, text).Incidents
		for width := 80; width <= 110; width++ {
			cut := re(fmt.Sprintf(`(?m)^(.{%d}).+`, width)).ReplaceAllString(text, "$1")
			if fault := compareDamaged(sound, readText(t, cut), "are truncated"); fault != "" {
				t.Errorf("%s, cut at column %d: %s", name, width, fault)
			}
		}
	}
}

func TestWholeLinesAreNotTakenForCut(t *testing.T) {
	lines := strings.SplitAfter(caseText(t, "resource-moves-after-failure"), "\n")
	if table := readText(t, strings.Join(lines[7:], "")); strings.Contains(fmt.Sprint(table.Assumptions), "are truncated") {
		t.Errorf("the scheduler's table has rows of one width: %v", table.Assumptions)
	}
	for _, lines := range soundLogs(t) {
		for _, excerpt := range append(slices.Collect(slices.Chunk(lines, 12)), lines) {
			text := ""
			for _, l := range excerpt {
				text += l.short()
			}
			b, err := ReadFiles(t.Context(), Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}, Spec{})
			if err == nil && strings.Contains(fmt.Sprint(b.Assumptions), "are truncated") {
				t.Errorf("%v:\n%s", b.Assumptions, text)
			}
		}
	}
}

func TestALoneSurvivorIsNotTakenForThePackagesCorosync(t *testing.T) {
	h := readText(t, `Dec 20 08:00:00 n2 corosync[10]: [QUORUM] Members[2]: 1 2
Dec 20 10:00:00 n1 corosync[10]: [TOTEM ] Initializing transport (Kronosnet).
Dec 20 10:00:00 n1 corosync[10]: [QUORUM] Members[1]: 1
Dec 20 10:00:01 n1 corosync[10]: [QUORUM] This node is within the primary component and will provide service.
Dec 20 12:00:00 n1 systemd[1]: corosync.service: Main process exited, code=killed, status=11/SEGV`)
	expect(t, h, "crashed [n1] ongoing", "signal SEGV")
}
