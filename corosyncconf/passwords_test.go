package corosyncconf_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestPasswordsAreHiddenInDiffsAndChanges(t *testing.T) {
	for _, command := range []string{
		"ipmitool -U a -P s3cret", "curl -u a:s3cret http://gw/", "curl https://a:s3cret@gw/", "curl -u a:s3cret --key=x",
		"check --password s3cret", "curl -H 'X-Token: s3cret'", "curl http://gw/?token=s3cret", "mysqladmin -ps3cret ping",
	} {
		conf := func(suffix string) *corosyncconf.File {
			text := "# password: s3cret\nquorum {\ndevice {\nheuristics {\n# " + command +
				"\nexec_a: /bin/" + command + suffix + "\n}\n}\n}\n"
			f, err := corosyncconf.Parse("f", []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		before, after := conf(""), conf("2")
		changes := corosyncconf.Compare(before, after, corosyncconf.V31)
		if len(changes) != 1 {
			t.Fatalf("%s: a change in the hidden part is not seen: %v", command, changes)
		}
		printed := fmt.Sprintln(corosyncconf.UnifiedDiff("a", "b", nil, before.Bytes()),
			changes[0].Old, changes[0].New, changes[0].Words)
		if diff := corosyncconf.UnifiedDiff("a", "b", before.Bytes(), after.Bytes()); !strings.Contains(diff, "+exec_a: /bin/") {
			t.Errorf("the diff lacks the changed line:\n%s", diff)
		}
		if strings.Contains(printed, "s3cret") {
			t.Error(printed)
		}
	}
}

func TestWhatIsNoPasswordIsNotHidden(t *testing.T) {
	for _, line := range []string{
		"\ttoken: 3000", "#token: 3000", "totem.token=5000", "link_mode: passive", "name: db-pass1", "keyfile: /etc/corosync/authkey",
		"exec_a: /bin/nc -z -p 4000 gw 22", "exec_a: /bin/curl http://gw:8080/a@b",
	} {
		if got := corosyncconf.HideSecrets(line); got != line {
			t.Errorf("%s became %s", line, got)
		}
	}
}

func TestDiffsAndChangesHaveOnlyTheProgramOfACommand(t *testing.T) {
	const text = `quorum {
device {
heuristics {
exec_h0: /usr/bin/sqlplus -L mon/MADEUP1g@orcl @/etc/up.sql
exec_h1:/opt/mssql-tools/bin/sqlcmd -S db -U sa -P MADEUP2g -Q "select 1"
# exec_h2: /usr/bin/smbclient -L nas -U mon%MADEUP3g
exec_h3 /usr/bin/check MADEUP4g
}
}
}
`
	f, err := corosyncconf.Parse("f", []byte(text))
	printed := fmt.Sprintln(err, corosyncconf.UnifiedDiff("a", "b", nil, []byte(text)))
	printed += fmt.Sprintln(f.Check(corosyncconf.Target{Release: corosyncconf.V31}))
	for _, c := range corosyncconf.Compare(corosyncconf.New(""), f, corosyncconf.V31) {
		printed += fmt.Sprintln(c.Path, c.New, c.Words)
	}
	if strings.Contains(printed, "MADEUP") || !strings.Contains(printed, "+exec_h0: /usr/bin/sqlplus (arguments hidden)\n") {
		t.Error(printed)
	}
}

func TestAMessageStaysWholeAroundASecret(t *testing.T) {
	for line, want := range map[string]string{
		"keyfile /etc/corosync/authkey":   `KEY: VALUE pair: "keyfile /etc/corosync/authkey"`,
		"link_mode passive":               `KEY: VALUE pair: "link_mode passive"`,
		"key s3cret":                      `KEY: VALUE pair: "key (secret)"`,
		"password = s3cret":               `KEY: VALUE pair: "password = (secret)"`,
		"join: pass=s3cret":               `, not "pass=(secret)"`,
		"cluster_name: pass=s3cret # old": `value of totem.cluster_name as "pass=(secret)"`,
		"transport: pass=s3cret":          "pass=(secret)",
	} {
		f, _ := corosyncconf.Parse("f", []byte("totem {\nversion: 2\n"+line+"\n}\n"))
		printed := fmt.Sprint(f.Check(corosyncconf.Target{Release: corosyncconf.V31}))
		if !strings.Contains(printed, want) || strings.Contains(printed, "s3cret") {
			t.Errorf("%s: %s", line, printed)
		}
	}
}
