package report_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/diagnose/report"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
)

// markedCluster returns findings in which each name is a marker of its own, and these markers.
func markedCluster() (report.Findings, []string) {
	const sections = `	cluster_uuid: 0f3c2a9d5b7e4c618a2d9e0b1c3f5a77
	keyfile: /srv/tamarind/authkey
	# by Meredith
}
uidgid {
	uid: fmason
	gid: stoneops
}
logging {
	logfile: /var/log/juniper.log
	owner_larch: hemlock
}
quorum {
	device {
		net {
			host: judge.sycamore.example
		}
		heuristics {
			exec_walnut: /opt/almond/checkpecan --site hazel
		}
	}
`
	f := findingsOf(sections, "quarry1", "quarry2.basalt.example")
	f.View.Nodes[0].Facts.OS, f.Logins = "Granite Linux 9", []string{"oscar@laptop7"}
	f.Records["quarry1"] = report.Records{Kernel: "6.1.0-3-marble", Packages: []report.Package{{Name: "corosync", Version: "3.1.9-1slate1"}}}
	addOperation(f, "wendy", "desk9", "clusterctl create shop quarry1,link1=quarry1hb.ring.stonebank.priv quarry2,link1=192.0.2.77")
	addOperation(f, "wendy", "desk9", "clusterctl reboot --before-each './drain-pumice (arguments hidden)' --after-each /srv/flint/up")
	f.Status.Pacemaker = &crm.State{
		DC: "quarry1", Nodes: []crm.Node{{Name: "satellite4", ID: "satellite4", Type: "remote"}},
		Resources:   []crm.Resource{{ID: "stonebank_ledger", Parent: "gneiss-clone", Agent: "ocf:schist:shale", Role: "Started"}},
		Failures:    []crm.Failure{{Resource: "obsidian", Action: "start", Node: "satellite5", Reason: "user=dbadm on //filer3/payroll"}},
		FenceEvents: []crm.FenceEvent{{Target: "formerly2", Action: "off", Status: "success"}},
	}
	f.Status.HA = &status.HA{Master: "quarry1", Guests: []ha.Guest{{ID: "vm:424242", Node: "quarry1", State: "started"}}}
	f.Causes = []doctor.Cause{{Message: "dolomite0 has 52:54:00:ab:cd:01", Evidence: []string{"table inet jasper", "/run/424242.pid"}}}
	at := addIncident(f, time.Hour, events.Fenced, "formerly3", "Recover onyx_db (formerly3 -> quarry1)").Start
	f.History.Events = []events.Event{{Time: at, Node: "formerly4", Message: "CT 313131 (topaz) of Jürgen at [2001:db8:77::5], 東京"}}
	f.Missing, f.Notes = []string{"ssh: beryl@gate1: no route"}, []string{"sosreport-garnet-2026.tar.xz has no year"}
	return f, strings.Fields(`0f3c2a9d tamarind Meredith fmason stoneops juniper larch hemlock judge sycamore walnut almond checkpecan
		quarry1 quarry2 basalt shop 10.7.3.1 fd42: granite marble slate1 wendy desk9 quarry1hb stonebank .priv 192.0.2. pumice flint
		satellite4 satellite5 ledger gneiss schist shale obsidian dbadm filer3 payroll formerly2 formerly3 formerly4 424242 313131
		dolomite ab:cd jasper onyx topaz rgen 2001:db8 東京 beryl gate1 garnet`)
}

func TestNoMarkerIsInTheAnonymizedReport(t *testing.T) {
	f, markers := markedCluster()
	_, page := render(t, f, false)
	for _, marker := range markers {
		if !strings.Contains(strings.ToLower(page), strings.ToLower(marker)) {
			t.Errorf("%s is not even in the plain report", marker)
		}
	}
	_, page = render(t, f, true)
	wantAbsent(t, page, append(markers, "hazel", "oscar", "laptop7")...)
	wantShown(t, page, "resource-1 resource-2 ocf:", "vm:1 started node-1", "kernel 6.1.0-3-name-")
}

// In log files, only the lines tell what is a name. Each of these markers would stay as a mere word or number.
func TestNoMarkerIsInTheAnonymizedReportFromFiles(t *testing.T) {
	var log strings.Builder
	for i, line := range []string{
		"schedulerd[9]: warning: Unexpected result (error: no 10_20_30_42_eth0) was recorded for stop of mail:0 on 70413 at Mar 2",
		"schedulerd[9]: warning: Processing failed op stop for power on 70413: unknown error (1)",
		"attrd[9]: notice: Setting fail-count-backup#stop_0[70413]: (unset) -> INFINITY",
		"schedulerd[9]: warning: Cluster node 70413 will be fenced: login failed there",
		"fenced[9]: notice: Operation 'reboot' [7] targeting 70413 using emergency returned 0",
		"controld[9]: notice: Peer 70413 was terminated (reboot) by 70412 on behalf of pacemaker-controld.9: OK",
		"controld[9]: notice: Result of start operation for queue-storage on 70412: ok",
		"controld[9]: notice: Result of start operation for vm_4712 on 70412: ok",
		"execd[9]: warning: reply_monitor_10000[7] timed out after 20000ms",
		"schedulerd[9]: error: ocf resource ticket might be active on 2 nodes (attempting recovery)",
	} {
		fmt.Fprintf(&log, "2026-03-02T09:14:0%d+00:00 70412 pacemaker-%s\n", i, line)
	}
	b, err := events.ReadFiles(t.Context(), events.Files{Paths: []string{"-"}, Stdin: strings.NewReader(log.String())}, events.Spec{All: true})
	if err != nil {
		t.Fatal(err)
	}
	f := report.Findings{At: now, History: b.History, Notes: b.Assumptions}
	_, plain := render(t, f, false)
	_, anonymized := render(t, f, true)
	for marker := range strings.FieldsSeq("70412 70413 20_30 mail power backup login emergency queue storage 4712 reply ticket") {
		if before, after := strings.Count(plain, marker), strings.Count(anonymized, marker); before == 0 || after > 0 {
			t.Errorf("%s is in the plain report %d times, and in the anonymized one %d times", marker, before, after)
		}
	}
}

// fill gives each text in a value a marker of its own, and each list an element. It leaves out clusterctl's own codes.
func fill(v reflect.Value, count *int) {
	switch v.Interface().(type) {
	case problem.Code, problem.Severity, events.Cause:
		return
	}
	switch v.Kind() {
	case reflect.String:
		*count++
		v.SetString(fmt.Sprint("marker", *count))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), count)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), count)
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field, count)
			}
		}
	}
}

// This also covers the fields that the status, causes and incidents get later.
func TestNoFieldLeaksOrHidesAName(t *testing.T) {
	f, count := findingsOf("", "n1"), 0
	for _, part := range []any{&f.Status, &f.Causes, &f.History, &f.Links, &f.Missing, &f.Notes} {
		fill(reflect.ValueOf(part).Elem(), &count)
	}
	r, page := render(t, f, true)
	wantAbsent(t, page, "marker")
	data, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	pseudonym, isShown := regexp.MustCompile(`\b[a-z]+-\d+\b`), map[string]bool{}
	for _, name := range pseudonym.FindAllString(shownText(page), -1) {
		isShown[name] = true
	}
	for _, name := range pseudonym.FindAllString(string(data), -1) {
		if !isShown[name] {
			t.Errorf("only the JSON has %s:\n%s", name, data)
		}
	}
}
