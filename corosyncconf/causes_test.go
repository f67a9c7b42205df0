package corosyncconf_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestEffectsOfCommentsAndQuotesInValues(t *testing.T) {
	const secauth, syslog, link = "secauth: on", "to_syslog: yes", "linknumber: 1"
	const keyfile, logfile = secauth + "\nkeyfile: ", "to_logfile: yes\nlogfile: "
	sound := strings.Replace(string(caseFile(t, "linknumber-with-comment.conf").Bytes()), "  # storage network", "", 1)
	for _, row := range []struct{ line, edited, want string }{
		{secauth, "secauth: on  # encrypt", "warning trailing-comment, warning unencrypted"},
		{secauth, `secauth: "on"`, "warning quotes, warning unencrypted"},
		{secauth, "secauth: on # x\ncrypto_cipher: aes256\ncrypto_hash: sha256", "warning trailing-comment"},
		{secauth, "crypto_cipher: aes256 # x\ncrypto_hash: sha256", "error trailing-comment"},
		{secauth, keyfile + "/etc/corosync/authkey  # new", "error trailing-comment"},
		{secauth, keyfile + "'/etc/corosync/authkey'", "error quotes"},
		{secauth, keyfile + "/etc/corosync/key#2", ""},
		{secauth, "keyfile: /etc/corosync/authkey # unused", "warning trailing-comment, warning unencrypted"},
		{syslog, logfile + `"/var/log/corosync.log"`, "error quotes"},
		{syslog, logfile + "/var/log/corosync.log # rotated", "warning trailing-comment"},
		{syslog, logfile + "/var/log/corosync.log # was /tmp/log", "error trailing-comment"},
		{"logging {", "system {\nstate_dir: /var/lib/corosync # default\n}\nlogging {", "error trailing-comment"},
		{link, "linknumber: 1  # storage network", "error trailing-comment"},
		{link, `linknumber: "1"`, "error quotes"},
		{link, "linknumber: one", "error bad-value"},
		{link, "linknumber: 0", "warning interface-twice"},
		{secauth, secauth + "\ninterface {\nlinknumber: 2 # first\n}", "error trailing-comment"},
	} {
		f, _ := corosyncconf.Parse("c", []byte(strings.Replace(sound, row.line, row.edited, 1)))
		var found []string
		for _, x := range f.Check(corosyncconf.Target{Release: corosyncconf.V31}) {
			found = append(found, fmt.Sprintf("%s %s", x.Severity, x.Code))
		}
		slices.Sort(found)
		if got := strings.Join(found, ", "); got != row.want {
			t.Errorf("%q: got %q, want %q", row.edited, got, row.want)
		}
	}
}
