//go:build unix

package ssh_test

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

func TestAHostKeyIsKnownAtTheNewAddress(t *testing.T) {
	key, other := authorized(sshtest.NewKey(t).PublicKey()), authorized(sshtest.NewKey(t).PublicKey())
	for name, c := range map[string]struct {
		host, known  string
		port         int
		added, alias string
	}{
		"an old address is no alias":   {"10.0.0.1", "10.0.0.1 " + key + "10.0.0.2 " + other, 22, "10.1.0.1 " + key, ""},
		"a name stays the alias":       {"n1", "n1,10.0.0.1 " + key, 22, "10.1.0.1 " + key, "n1"},
		"another port":                 {"10.0.0.1", "[10.0.0.1]:2222 " + key, 2222, "[10.1.0.1]:2222 " + key, ""},
		"an authority is not copied":   {"10.0.0.1", "@cert-authority 10.0.0.* " + key, 22, "", "10.0.0.1"},
		"a revoked key is not trusted": {"10.0.0.1", "@revoked 10.0.0.1 " + key, 22, "", "10.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "known_hosts")
			if err := os.WriteFile(file, []byte(c.known), 0o600); err != nil {
				t.Fatal(err)
			}
			d := newDialer(t, ssh.Options{KnownHosts: []string{file}})
			e := ssh.Endpoint{HostName: c.host, Port: c.port, UserKnownHostsFiles: []string{file}}
			for range 2 {
				moved, err := d.RememberMove(e, netip.MustParseAddr("10.1.0.1"))
				if err != nil || moved.HostName != "10.1.0.1" || moved.HostKeyAlias != c.alias {
					t.Errorf("got %+v, %v", moved, err)
				}
			}
			if got, _ := os.ReadFile(file); string(got) != c.known+c.added {
				t.Errorf("known_hosts has:\n%s", got)
			}
		})
	}
}
