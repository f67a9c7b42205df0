package nodetest

import (
	"os/exec"
	"testing"
)

// LockKey protects a private SSH key with a passphrase. It uses one round of key derivation, since the usual 16 take
// a fifth of a second each time that the key is opened.
func LockKey(t *testing.T, file, passphrase string) {
	t.Helper()
	keygen := exec.CommandContext(t.Context(), "ssh-keygen", "-p", "-a", "1", "-P", "", "-N", passphrase, "-f", file)
	if out, err := keygen.CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v: %s", err, out)
	}
}
