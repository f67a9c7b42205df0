package report_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/diagnose/report"
)

// anonymizedLines returns what becomes of log lines in the report about a cluster.
func anonymizedLines(t *testing.T, f report.Findings, lines ...string) []string {
	t.Helper()
	addIncident(f, time.Hour, events.Unknown, f.View.Nodes[0].Name, lines...)
	r, _ := render(t, f, true)
	return r.Incidents[0].Evidence
}

func TestAnonymizeLeavesNoNameAndNoAddress(t *testing.T) {
	f := findingsOf("\t# ask Meredith\n", "alpha.dc1.acme.com", "beta", "<i>gamma")
	f.View.Nodes[1].Facts.Hostname = "rackbox.acme.lan"
	f.Logins = []string{"oscar@laptop7", "[fd42:7::99]:22"}
	addOperation(f, "wendy", "desk9.office", "clusterctl -J jim@gate1,gate2 -l walter -i /srv/keys/zebra qdevice add judge")
	addIncident(f, time.Hour, events.Fenced, "formerly", "formerly fenced by BETA, told ops@widgets.de", "/home/harriet/x on laptop7")
	f.Causes = []doctor.Cause{{Evidence: []string{
		doctor.CommentEvidence + `"Ansible managed by Meredith"`, "/etc/corosync/corosync.conf:3: token: 1 # Meredith # 2",
	}}}
	_, page := render(t, f, true)
	wantAbsent(t, page, "shop", "alpha", "beta", "gamma", "dc1", "acme", "Meredith", "rackbox", "laptop7", "wendy", "desk9", "office",
		"jim@", "gate1", "gate2", "walter", "zebra", "judge", "formerly", "ops@", "widgets", "harriet", "10.7.3.", "fd42:")
	for _, want := range []string{"name: node-1.domain-1.example", "cluster_name: cluster-1", `"peers":{"node-2":`, "ring0_addr: 240.0.0.2"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestANameDoesNotReplaceTheDistribution(t *testing.T) {
	f := findingsOf("", "debian", "rocky")
	f.View.Nodes[0].Facts.OS, f.View.Nodes[1].Facts.OS = "Debian GNU/Linux 13 (trixie)", "Rocky Linux 9.4 (Acme)"
	_, page := render(t, f, true)
	wantShown(t, page, "Debian GNU/Linux 13 (trixie)", "Rocky Linux 9.4 (name-1)", "name: node-1", "name: node-2")
}

func TestAnonymizeReplacesInsideLogLines(t *testing.T) {
	for line, want := range map[string]string{
		"n1, N2 and fence_n1; not n10 or in1":                 "node-1, node-2 and fence_node-1; not name-1 or name-2",
		"vm-4713_start_0 and mail_monitor_1000":               "resource-1_start_0 and resource-2_monitor_1000",
		"to 10.7.3.2:5405 (ip10.7.3.1).":                      "to 240.0.0.2:5405 (ip240.0.0.1).",
		"10.7.0.0/16 255.255.255.0 127.0.0.1":                 "240.0.0.0/16 255.255.255.0 127.0.0.1",
		"addr:FD42:7:0:0:0:0:0:2: [fd42:7::1]:22":             "addr:3fff::2: [3fff::1]:22",
		"client ::ffff:10.7.3.1:41234":                        "client ::ffff:240.0.0.1:41234",
		"52:54:00:AB:cd:01 enx525400abcd01":                   "02:00:00:00:00:01 enx020000000001",
		"fe80::5054:ff:feab:cd01%eth0":                        "fe80::1%eth0",
		"backup.acme.org failed, the backup waits":            "host-1.domain-1.example failed, the backup waits",
		"A new membership (1.ae) at cafe.de":                  "A new membership (1.ae) at host-1.domain-1.example",
		"power.link.net and first-stop.zone":                  "host-1.domain-1.example and host-2.domain-2.example",
		"Stop of Ledger failed: see ledger, Müller":           "Stop of name-1 failed: see name-1, name-2",
		"ip-10-7-3-1 010.007.003.001 168231681":               "ip-name-1 name-2 100001",
		"5254.0012.3456 12345678-1234-1234-1234-123456789012": "name-1 name-2",
		"vm:4711 moved; VM 4711, ct:100, 100 ms":              "vm:1 moved; vm 1, ct:2, 100 ms",
		"master@backup in /home/power":                        "user-1@host-1 in /home/user-2",

		"ip_10_20_30_42_eth0 ip10_20_30_43 eth0_10_20_30_44": "ip_name-1_eth0 name-2 name-3",
		"vm_4712 vm-4713_disk_0 52:54:00:ab:cd:01_eth0":      "vm_1 vm-2_disk_0 02:00:00:00:00:01_eth0",

		"eve@pc ran `clusterctl -H door restart -i /k/door`. Done": "user-1@host-1 ran `clusterctl -H name-1 restart`. Done",
	} {
		if got := anonymizedLines(t, findingsOf("", "n1", "n2"), line)[0]; got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestAnonymizeKeepsWhatTheClusterSoftwareSays(t *testing.T) {
	lines := []string{
		"[TOTEM] A processor failed, forming new configuration: token timed out (3650ms), waiting 4380ms for consensus.",
		"[TOTEM] Retransmit List: 1c 1d ae 2f3a1", "[KNET] link: host: 3 link: 0 is down", "ring1_addr: eth0 enp3s0f1 vmbr0",
		"[MAIN] Corosync main process was not scheduled for 14709.0000 ms (threshold is 2920.0000 ms). Consider token timeout increase.",
		"e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang", "corosync.service: Main process exited, code=killed, status=9/KILL",
		"operation 20260312T080000-00ff began at 2026-03-12T08:00:00Z",
		"03:12:04.120 corosync.service 3.1.7 PVE::HA quorum.device.net root@localhost x.sh",
	}
	if diff := cmp.Diff(lines, anonymizedLines(t, findingsOf("", "n1"), slices.Clone(lines)...)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestAnonymizeReplacesTheGuestOfAReplicationJob(t *testing.T) {
	if got := anonymizedLines(t, findingsOf("", "n1"), "the replication job 4711-0 fails: pvesr run --id 4711-0")[0]; strings.Contains(got, "4711") {
		t.Error(got)
	}
}

func TestAnonymizeReplacesAGuestIfANodeIsCalledVM(t *testing.T) {
	if got := anonymizedLines(t, findingsOf("", "vm"), "vm:101 runs on vm")[0]; got != "vm:1 runs on node-1" {
		t.Error(got)
	}
}

func TestAnonymizeReplacesANameOfDigits(t *testing.T) {
	f := findingsOf("", "70412", "100001", "3")
	f.Status.Nodes[0].ID = 70412
	if got := anonymizedLines(t, f, "70412 and 100001 have 3 votes")[0]; got != "100002 and 100003 have 3 votes" {
		t.Error(got)
	}
}

func TestAnonymizeDoesNotConfuseNamesWithKeywordsOrPseudonyms(t *testing.T) {
	r, _ := render(t, findingsOf("", "node-2", "connected", "error"), true)
	peer := r.Links[0].Nodes[0].Peers["node-3"]
	if r.Status.Nodes[0].Name != "node-1" || peer.State != "connected" || r.Status.Problems[0].Severity() != "error" {
		t.Errorf("nodes %+v, links %+v, problems %v", r.Status.Nodes, r.Links[0], r.Status.Problems)
	}
}

// FuzzAnonymize shows that two addresses are in one network if and only if their pseudonyms are, whatever is around them.
func FuzzAnonymize(f *testing.F) {
	f.Add([]byte{172, 16, 5, 1}, []byte{172, 16, 7, 200}, "text")
	f.Add([]byte{10, 7, 3, 1}, []byte{192, 168, 3, 1}, "a@b.de ::")
	f.Add(netip.MustParseAddr("2001:db8:1:2::5").AsSlice(), netip.MustParseAddr("2001:db8:1:3:a::5").AsSlice(), "<")
	f.Fuzz(func(t *testing.T, rawA, rawB []byte, other string) {
		a, _ := netip.AddrFromSlice(rawA)
		b, _ := netip.AddrFromSlice(rawB)
		isUsual := func(addr netip.Addr) bool { return addr.IsGlobalUnicast() && !addr.Is4In6() && addr.AsSlice()[0] < 240 }
		if !isUsual(a) || !isUsual(b) || a.BitLen() != b.BitLen() {
			return
		}
		lines := anonymizedLines(t, findingsOf("", "n1"), a.String(), b.String(), other)
		fakeA, fakeB := netip.MustParseAddr(lines[0]), netip.MustParseAddr(lines[1])
		for bits := a.BitLen()/12 + 6; bits <= a.BitLen(); bits++ { // from /8, and from /16
			if netip.PrefixFrom(a, bits).Contains(b) != netip.PrefixFrom(fakeA, bits).Contains(fakeB) {
				t.Fatalf("/%d: %s and %s became %s and %s", bits, a, b, fakeA, fakeB)
			}
		}
	})
}

// FuzzUnknownWordsGo has a word that is on no list between any other text.
func FuzzUnknownWordsGo(f *testing.F) {
	f.Add("ip10.7.3.1", ".acme.org")
	f.Add("vm:100 Retransmit List: 1 ", "@n1")
	f.Add("`clusterctl -i '", "\xff")
	f.Fuzz(func(t *testing.T, before, after string) {
		if got := anonymizedLines(t, findingsOf("", "n1"), before+"stonybank"+after)[0]; strings.Contains(got, "stonybank") {
			t.Error(got)
		}
	})
}
