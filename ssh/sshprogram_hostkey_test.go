//go:build unix

package ssh_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// ssh ends with the same line for a key that is unknown, changed or revoked.
func TestTheProgramSSHTellsARejectedHostKeyFromAnUnknownOne(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	otherKeys := strings.ReplaceAll(b.other.KnownHosts(), fmt.Sprintf("]:%d ", b.other.Port()), fmt.Sprintf("]:%d ", b.one.Port()))
	revokedKeys := strings.ReplaceAll(b.one.KnownHosts(), "[127.0.0.1]", "@revoked [127.0.0.1]")
	known := filepath.Join(b.dir, "known")

	for _, tt := range []struct {
		name, knownHosts string
		want, not        error
		message, remedy  string
	}{
		{"unknown", "", ssh.ErrUnknownHostKey, ssh.ErrHostKeyChanged, "unknown host key", "Log in manually"},
		{"changed", otherKeys, ssh.ErrHostKeyChanged, ssh.ErrUnknownHostKey, "offending key in " + known + ":", "eavesdropping"},
		{"revoked", revokedKeys, ssh.ErrHostKeyChanged, ssh.ErrUnknownHostKey, "marked as revoked", "Do not connect"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			write(t, known, tt.knownHosts)
			config := b.config(t, "config", "")
			d := newDialer(t, ssh.Options{Program: "ssh -o BatchMode=yes", ConfigFiles: []string{config}, KnownHosts: []string{}})

			_, err := d.Dial(t.Context(), ssh.Target{Name: "n1"})

			failure := dialError(t, err, ssh.StageHostKey)
			if !errors.Is(err, tt.want) || errors.Is(err, tt.not) || !strings.Contains(err.Error(), tt.message) {
				t.Errorf("error %q, want %q with %q", err, tt.want, tt.message)
			}
			if !strings.Contains(failure.HowTo().String(), tt.remedy) {
				t.Errorf("the remedy lacks %q:\n%s", tt.remedy, failure.HowTo().String())
			}
		})
	}
}
