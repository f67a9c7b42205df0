package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/test/sshtest"
	"clusterctl/test/termtest"
)

// A first login asks what ssh(1) asks, on the terminal, also where input and output are redirected.
func TestAFirstLoginAsksOnTheTerminal(t *testing.T) {
	server := sshtest.New(t, sshtest.Config{Password: "s3cret"})
	var output bytes.Buffer
	cmd := ownProcess(t, "", "status", "-H", "root@"+server.Addr())
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(""), &output, &output
	u := termtest.User{Answers: [][2]string{{"Trust these keys? [y/N] ", "y"}, {"root@127.0.0.1's password: ", "s3cret"}}}
	screen, _ := u.Run(t, cmd) // there is no cluster here
	if len(u.Asked) != 2 || !strings.Contains(u.Asked[0], "SHA256:") {
		t.Errorf("asked %q", u.Asked)
	}
	if server.Sessions() == 0 {
		t.Errorf("it did not log in: %s", &output)
	}
	if strings.Contains(output.String()+screen, "s3cret") {
		t.Errorf("the password was printed: %s%s", screen, &output)
	}
	var home string
	for _, variable := range cmd.Env {
		if value, ok := strings.CutPrefix(variable, "HOME="); ok {
			home = value
		}
	}
	if known, err := os.ReadFile(filepath.Join(home, ".ssh", "known_hosts")); err != nil || len(known) == 0 {
		t.Errorf("the host is not known by now: %v", err)
	}
}

func TestAddAsksWhetherToJoin(t *testing.T) {
	for answer, connects := range map[string]bool{"y": true, "n": false} {
		server := sshtest.New(t, sshtest.Config{Password: "s3cret"})
		cmd := ownProcess(t, "", "add", "root@"+server.Addr(), "--accept-new-host-keys", "--if-missing")
		u := termtest.User{Answers: [][2]string{{"[y/N] ", answer}, {"password: ", "wrong"}}}
		screen, _ := u.Run(t, cmd) // the login fails, so nothing runs
		if !strings.Contains(screen, "Join the cluster") || strings.Contains(screen, "password: ") != connects {
			t.Errorf("answer %s:\n%s", answer, screen)
		}
	}
}

func TestYesDoesNotTurnAddIntoJoin(t *testing.T) {
	server := sshtest.New(t, sshtest.Config{Password: "s3cret"})
	cmd := ownProcess(t, "", "add", "root@"+server.Addr(), "--accept-new-host-keys", "--if-missing", "--yes")
	u := termtest.User{Answers: [][2]string{{"password: ", "wrong"}}}
	screen, _ := u.Run(t, cmd)
	if !strings.Contains(screen, "no cluster specified") || strings.Contains(screen, "password: ") {
		t.Errorf("add --yes tried to join:\n%s", screen)
	}
}
