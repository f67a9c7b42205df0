package ssh_test

import (
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/ssh"
)

// The private key belongs to the public one, also with its text on one line.
func TestNewKeyPair(t *testing.T) {
	key, err := ssh.NewKeyPair(gossh.KeyAlgoED25519)
	if err != nil {
		t.Fatal(err)
	}
	oneLine := "-----BEGIN OPENSSH PRIVATE KEY-----\n" + key.OneLine() + "\n-----END OPENSSH PRIVATE KEY-----\n"
	for _, text := range []string{key.Private, oneLine} {
		signer, err := gossh.ParsePrivateKey([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if public := strings.TrimSpace(string(gossh.MarshalAuthorizedKey(signer.PublicKey()))); public != key.Public {
			t.Errorf("want %s, got %s", key.Public, public)
		}
	}
}
