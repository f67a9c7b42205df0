package invite

import (
	"strings"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

func TestInvitationsUseKeysThatSshdAccepts(t *testing.T) {
	const ed25519, ecdsa, rsa = "ssh-ed25519", "ecdsa-sha2-nistp256", "ssh-rsa"
	const setup = `cd "$1"; shift
for type in ssh-rsa ecdsa-sha2-nistp256 ssh-ed25519; do
  touch $type
  echo "$type AAAA comment" >$type.pub
  echo "HostKey $type" >>settings
done
`
	code := strings.ReplaceAll(inviteScript, "/proc/sys/crypto/", "")
	for _, tt := range []struct{ name, change, hostKey, userKey string }{
		{"defaults", "", ed25519, ed25519},
		{"the last host key is missing", "echo HostKey mldsa >>settings", ed25519, ed25519},
		{"only the public key is left", "rm ssh-ed25519", ecdsa, ed25519},
		{"no Ed25519 host key", "echo HostKeyAlgorithms ssh-ed25519-cert-v01@openssh.com,rsa-sha2-512 >>settings", rsa, ed25519},
		{"no Ed25519 login", "echo PubkeyAcceptedAlgorithms rsa-sha2-256," + ecdsa + " >>settings", ed25519, ecdsa},
		{"the option's old name", "echo pubkeyacceptedkeytypes rsa-sha2-256 >>settings", ed25519, rsa},
		{"only security keys", "echo PubkeyAcceptedAlgorithms sk-ssh-ed25519@openssh.com >>settings", ed25519, ""},
		{"FIPS mode", "echo 1 >fips_enabled", ecdsa, ecdsa},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tools := map[string]string{"sshd": "echo Port 22; cat settings"}
			answer := string(nodetest.RunScript(t, setup+tt.change+"\n"+code, tools, t.TempDir(), "login"))

			if got := chooseHostKey(answer); got != tt.hostKey+" AAAA" {
				t.Errorf("host key %q, want %s", got, tt.hostKey)
			}
			members := []login{{userKeyTypes: keyTypes}, {userKeyTypes: allowedKeyTypes(answer, "user")}}
			if got := commonKeyType(members); got != tt.userKey {
				t.Errorf("user key %q, want %q", got, tt.userKey)
			}
		})
	}
}

func TestEveryKeyTypeCanBeGenerated(t *testing.T) {
	for _, keyType := range keyTypes {
		key, err := ssh.NewKeyPair(keyType)
		if err != nil || !strings.HasPrefix(key.Public, keyType+" ") {
			t.Errorf("%s: got %q, %v", keyType, key.Public, err)
		}
	}
}
