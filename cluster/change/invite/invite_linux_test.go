package invite_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// sshd -T prints its keywords in lower case up to OpenSSH 10.3, and in mixed case since.
func TestInviteReadsTheSettingsOfEverySshd(t *testing.T) {
	for _, tt := range []struct{ name, settings, function, want string }{
		{"10.3", "port 2222\nhostkeyagent none\nhostkey DIR/Key", "login", "2222\nssh-ed25519 AAAA\n"},
		{"10.5", "Port 2222\nHostKeyAgent none\nHostKey DIR/Key", "login", "2222\nssh-ed25519 AAAA\n"},
		{"no root", "Port 22\nPermitRootLogin no", "login", "does not allow root to log in"},
		{"a path keeps its case", "AuthorizedKeysFile /Keys/%u .ssh/other", "keys_file", "/Keys/root\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			sshd := "#!/bin/sh\ncat <<END\n" + strings.ReplaceAll(tt.settings, "DIR", dir) + "\nEND\n"
			for name, text := range map[string]string{"sshd": sshd, "Key.pub": "ssh-ed25519 AAAA\n"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.Command("bash", "-c", script.Named("invite.sh"), "bash", tt.function)
			cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
			if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), tt.want) {
				t.Errorf("got %q, want %q", out, tt.want)
			}
		})
	}
}

// The pasted line tries the host's addresses in turn, gives the host a bash, and leaves no key behind.
func TestTheGuestScriptWorksAsOneLine(t *testing.T) {
	code := invite.OneLine(script.Named("guest.sh"))
	if strings.ContainsAny(code, "\n'") {
		t.Fatalf("it does not fit between single quotes in one line: %s", code)
	}
	code = strings.Replace(code, `"$UID"`, "0", 1)
	const fakeSSH = `[[ $* == *"-p 2222 "*root@up ]] || exit 255
printf '%s\n' 'a greeting' the-id 'grep -h -e SECRET -e member key known | xargs'
read -r reply
echo "$reply" >>"$ASKED"
exit 3`
	for addresses, want := range map[string]string{
		"down up": "status 3\nSECRET member ssh-ed25519 AAAA\n",
		"down":    "cannot log in to any cluster member: the invitation may have expired or already been used\nstatus 4\n",
	} {
		tmp := t.TempDir()
		line := "echo SECRET | " + ssh.Quote("bash", "-c", code, "join", "the-id", "2222", "ssh-ed25519 AAAA") + " " + addresses
		run := `export TMPDIR=$1; : >"$ASKED"; ` + line + ` 2>&1; echo "status $?"; cat "$ASKED"; ls -A "$1"`
		if got := nodetest.RunScript(t, run, map[string]string{"ssh": fakeSSH}, tmp); string(got) != want {
			t.Errorf("%s: got %q, want %q", addresses, got, want)
		}
	}
}
