package report_test

import (
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/events"
)

func TestNoPasswordIsInTheReport(t *testing.T) {
	for _, command := range []string{
		"/usr/bin/ipmitool -U a -P s3cret", "/usr/bin/curl -u a:s3cret http://gw/", "/usr/bin/curl https://a:s3cret@gw/",
		"/bin/check --password=s3cret", "/usr/bin/sqlplus -L mon/s3cret@orcl", "/usr/bin/smbclient -L nas -U mon%s3cret",
	} {
		f := findingsOf("\texec_a: "+command+"\n\t# was: "+command+"\n", "alpha")
		hook := "clusterctl upgrade --before-each '" + command + "'"
		addOperation(f, "root", "alpha", hook)
		addOperation(f, "root", "alpha", "clusterctl conf set quorum.device.heuristics.exec_a '"+command+"'")
		addIncident(f, time.Hour, events.Stopped, "alpha", "root ran `"+hook+"`. Quorum was kept.", "GET https://a:s3cret@gw/")
		for _, anonymize := range []bool{false, true} {
			r, page := render(t, f, anonymize)
			wantAbsent(t, page, "s3cret")
			if line := r.Incidents[0].Evidence[0]; !strings.HasSuffix(line, "`. Quorum was kept.") {
				t.Errorf("the sentence has lost its end: %s", line)
			}
		}
	}
}

func TestAReportKeepsOnlyTheProgramOfACommand(t *testing.T) {
	f := findingsOf("\texec_a: /bin/ping -c1 gateway7\n\texec_b: /bin/true\n\ttoken: 4000\n", "alpha")
	addOperation(f, "root", "alpha", "clusterctl conf set quorum.device.heuristics.exec_c '/bin/nc -z filer3 22'")
	addOperation(f, "root", "alpha", "clusterctl reboot --before-each 'false sqlcmd -S db -U sa -P MADEUP4g -i drain.sql'")
	addIncident(f, time.Hour, events.Config, "alpha", "login failed: user=dbadm password=MADEUP5g")
	for _, anonymize := range []bool{false, true} {
		r, page := render(t, f, anonymize)
		wantAbsent(t, page, "gateway7", "filer3", "MADEUP", "drain.sql")
		want := "exec_a: /bin/ping (arguments hidden)\n\texec_b: /bin/true\n\ttoken: 4000\n"
		if !strings.Contains(r.Confs[0].Text, want) {
			t.Errorf("want %q in\n%s", want, r.Confs[0].Text)
		}
	}
}
