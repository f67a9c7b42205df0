package cluster_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// sshd -T prints its keywords in lower case up to OpenSSH 10.3, and in mixed case since.
func TestInviteReadsTheSettingsOfEverySshd(t *testing.T) {
	for _, tt := range []struct{ name, settings, function, want string }{
		{"10.3", "port 2222\nhostkeyagent none\nhostkey DIR/Key", "login", "2222\nssh-ed25519 AAAA\n"},
		{"10.5", "Port 2222\nHostKeyAgent none\nHostKey DIR/Key", "login", "2222\nssh-ed25519 AAAA\n"},
		{"no root", "Port 22\nPermitRootLogin no", "login", "does not let root log in"},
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
			cmd := exec.Command("bash", "node/script/invite.sh", tt.function)
			cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
			if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), tt.want) {
				t.Errorf("got %q, want %q", out, tt.want)
			}
		})
	}
}
