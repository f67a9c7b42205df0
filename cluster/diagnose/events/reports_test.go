package events

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The layouts are those of Pacemaker's report.collector, which pcs cluster report runs, of crmsh's report, and of sos's plugins.
func TestLayoutsOfReports(t *testing.T) {
	const sos = "sosreport-HOST-2026-03-02-abcdefg/"
	const otherProgram = "2026-03-02 09:10:00,123 - util.py[WARNING]: failed to parse the seed; Connect timeout\n"
	const outOfOrder = "Mar  2 09:14:30 HOST corosync[1]: [QUORUM] Members[3]: 1 2 3\nJan  5 08:00:00 HOST kernel: Linux version 6.1\n"
	for _, row := range []struct {
		name, log string
		others    map[string]string
	}{
		{"crm_report", "report/HOST/corosync.log.extract.txt", map[string]string{
			"report/analysis.txt": "Mar 02 09:14:01 error   [TOTEM ] FAILED TO RECEIVE\n", "report/HOST/events.txt": outOfOrder,
			"report/HOST/corosync-blackbox-live.txt": "notice  Mar 02 09:14:00 memb_state(1):9: A processor failed, forming new configuration\n"}},
		{"crm report", "crm_report-Mon-02-Mar-2026/HOST/corosync.log", map[string]string{
			"crm_report-Mon-02-Mar-2026/description.txt": outOfOrder}},
		{"sos", sos + "var/log/cluster/corosync.log", map[string]string{
			sos + "var/log/cloud-init.log": otherProgram, sos + "sos_commands/systemd/systemctl_status_--all": outOfOrder,
			sos + "etc/dbus-1/system.d/corosync-signals.conf": "<busconfig>\n</busconfig>\n"}},
		{"sos with a large log", sos + "sos_strings/corosync/var.log.cluster.corosync.log.tailed", nil},
		{"sos 3", "sosreport-HOST-20260302091500/var/log/cluster/corosync.log", nil},
	} {
		t.Run(row.name, func(t *testing.T) {
			files := map[string]string{}
			for _, l := range caseLines(t, "one-path-cut") {
				onHost := strings.NewReplacer("HOST", l.host).Replace
				files[onHost(row.log)] += l.time.Format(time.StampMilli) + " notice  " + l.message + "\n"
				for name, text := range row.others {
					files[onHost(name)] = onHost(text)
				}
			}
			b := readArchive(t, files)
			expect(t, b.History, "network [elm1 elm3]", "elm2 could reach both")
			if notes := fmt.Sprint(b.Assumptions); len(b.Gaps) > 0 || containsAny(notes, "Could not read all of", "is not recognized") {
				t.Errorf("gaps %v, notes %s", b.Gaps, notes)
			}
		})
	}
}

func TestTheOnlyLogIsNotNamedAfterItsFile(t *testing.T) {
	const log = "Mar  2 09:00:00 corosync[1]: [QUORUM] Members[1]: 2\nMar  2 09:05:00 kernel: Linux version 6.1\n"
	expect(t, readArchive(t, map[string]string{"Downloads/paste.txt": log}).History, "power-or-reset [this node] ongoing", "")
	expect(t, readArchive(t, map[string]string{"paste.txt": log, "corosync.conf": elmConf}).History, "power-or-reset [elm2] ongoing", "")
}
