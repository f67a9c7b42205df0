package events

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestLogsWithoutHostNames(t *testing.T) {
	for _, row := range []struct{ name, log, messages string }{
		{"messages has no cluster line", "report-ID/var/log/cluster/corosync.log", "report-ID/var/log/messages"},
		{"a sosreport without messages", "sosreport-HOST-2026-03-02-abc/var/log/cluster/corosync.log", ""},
		{"the name in the middle", "corosync.HOST.log", ""},
		{"the name first", "HOST-corosync.log", ""},
		{"the name last", "corosync.log.HOST", ""},
		{"a rotated file", "HOST/corosync.log-20260303", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			files := map[string]string{}
			for _, l := range caseLines(t, "one-path-cut") {
				path := strings.NewReplacer("HOST", l.host, "ID", l.host[3:]).Replace
				files[path(row.log)] += l.time.Format(time.StampMilli) + " notice  " + l.message + "\n"
				if row.messages != "" {
					files[path(row.messages)] = "Mar  2 09:14:00 " + l.host + " sshd[1]: hello\n"
				}
			}
			expect(t, readArchive(t, files).History, "network [elm1 elm3]", "elm2 could reach both")
		})
	}
}

func TestALogIsNotNamedAfterTheFolderOfAnotherNode(t *testing.T) {
	const members = " [QUORUM] Members[2]: 1 2\n"
	b := readArchive(t, map[string]string{"all/n1/messages": "Mar  2 09:14:00 n1 corosync[9]:" + members,
		"all/n1/corosync.log": "Mar  2 09:14:00 notice" + members, "all/n2/corosync.log": "Mar  2 09:14:00 notice" + members})
	if !strings.Contains(fmt.Sprint(b.Assumptions), "n2/corosync.log that have no host name are assumed to be from n2.") {
		t.Errorf("got %q", b.Assumptions)
	}
}

func TestHostsThatDifferOnlyInTheirDomain(t *testing.T) {
	text := strings.NewReplacer("elm1", "pve.site-a", "elm2", "pve.site-b", "elm3", "pve.site-c").Replace(caseText(t, "one-path-cut"))
	text += "2026-03-02T09:14:25+00:00 pve.site-b.example corosync[9]: [QUORUM] Members[3]: 1 2 3\n"
	expect(t, readText(t, text), "network [pve.site-a pve.site-c]", "pve.site-b could reach both")
}

func TestAHostWithOnlyKernelLines(t *testing.T) {
	log := caseText(t, "nic-down-kernel-only/pasted")
	h := readText(t, log)
	expect(t, h, "unknown [node 2]", "")
	if !strings.Contains(fmt.Sprint(h.Assumptions), "n2") {
		t.Errorf("no note says that n2 was skipped: %q", h.Assumptions)
	}
	named := log + "Mar 07 16:02:57 n1 crmd[1]: notice: Node n2[2] - state is now member\n"
	expect(t, readText(t, named), "network [n2]", "")
}
