package main

import "testing"

func TestTheRecordedCommandLineHasNoPasswords(t *testing.T) {
	for want, args := range map[string][]string{
		"conf set totem.token 5000":                          {"conf", "set", "totem.token", "5000"},
		"key rotate --accept-new-host-keys":                  {"key", "rotate", "--accept-new-host-keys"},
		"conf set totem.key -- '(secret)'":                   {"conf", "set", "totem.key", "--", "-pw"},
		"conf set exec_x '/bin/x --password=(secret)' --yes": {"conf", "set", "exec_x", "/bin/x --password=pw", "--yes"},
		"upgrade --before-each 'curl -u (secret)'":           {"upgrade", "--before-each", "curl -u a:pw http://lb/"},
		"upgrade '--after-each=ipmitool -P (secret)'":        {"upgrade", "--after-each=ipmitool\n-P pw"},
		"--ssh 'sshpass -p (secret)' start":                  {"--ssh", "sshpass -p pw ssh", "start"},
	} {
		a := &app{env: Env{Args: args}}
		if got := a.commandLine(); got != "clusterctl "+want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
