package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/cli"
	"clusterctl/test/sim"
)

const (
	keysOfMembers = "ssh-rsa AAAAn1 root@n1\nssh-rsa AAAAn2 root@n2\n"
	keyOfAdmin    = "ssh-ed25519 AAAAme me@n3\n"
	keyOfN3       = "ssh-rsa AAAAn3 root@n3\n"
	nfsStorage    = "nfs: vms\n\tserver 10.0.0.99\n\texport /vms\n\tpath /mnt/pve/vms\n\tcontent images,backup\n"
)

func (s *scriptedCluster) addSecrets() *scriptedCluster {
	n1 := s.Machine("n1")
	n1.SetShared(node.PVEAuthorizedKeys, keysOfMembers+keyOfN3+keyOfAdmin)
	n1.SetShared("storage.cfg", nfsStorage)
	n1.SetShared("pve-root-ca.pem", "the cluster's certificate")
	n1.SetShared("priv/pve-root-ca.key", "the cluster's key")
	n1.SetShared("priv/token.cfg", "root@pam!ci secret\n")
	return s
}

func withProxmoxSecrets(t *testing.T) *scriptedCluster {
	return newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize).addSecrets()
}

func (s *scriptedCluster) checkStandalone(name string) {
	s.t.Helper()
	m := s.Machine(name)
	if !m.Facts().PVE.Writable || !strings.Contains(m.Shared("storage.cfg"), "\tdisable") {
		s.t.Errorf("%s has no /etc/pve of its own, or the shared storage is enabled in it", name)
	}
	if m.Shared("priv/pve-root-ca.key")+m.Shared("priv/token.cfg") != "" {
		s.t.Errorf("%s still has the cluster's secrets", name)
	}
}

func (s *scriptedCluster) checkAuthorizedKeys(name, want string) {
	s.t.Helper()
	if got := s.Machine(name).Shared(node.PVEAuthorizedKeys); got != want {
		s.t.Errorf("%s authorizes %q, want %q", name, got, want)
	}
}

// checkNeedsConsent checks that a command changes nothing until it gets the word for --accept that it offers.
func (s *scriptedCluster) checkNeedsConsent(line, word string) (refusal string) {
	s.t.Helper()
	before := s.Machine("n1").File(node.ConfPath)
	refusal = s.expect(cli.ExitFailed, line)
	if !strings.Contains(refusal, "--accept "+word) || s.Machine("n1").File(node.ConfPath) != before {
		s.t.Errorf("%s does not offer %s, or has changed the cluster", line, word)
	}
	s.expect(cli.ExitOK, line+" --accept "+word)
	return refusal
}

func TestARemovedProxmoxNodeLosesItsAccess(t *testing.T) {
	for _, line := range []string{"delnode n3", "delnode n3 --purge", "separate n3 --yes", "delnode --offline n3 --yes"} {
		t.Run(line, func(t *testing.T) {
			s := withProxmoxSecrets(t)
			isDead := strings.Contains(line, "--offline")
			if isDead {
				s.Machine("n3").Bury()
				s.Settle()
			}

			s.expect(cli.ExitOK, line)
			s.checkAuthorizedKeys("n2", keysOfMembers+keyOfAdmin)
			if n2 := s.Machine("n2"); n2.Shared("storage.cfg") != nfsStorage || n2.Shared("priv/token.cfg") == "" {
				t.Error("the cluster has lost its storage or its tokens")
			}
			if !isDead {
				s.checkStandalone("n3")
				s.expect(cli.ExitOK, "add n3")
			}
		})
	}
}

func TestTheNodesOfADestroyedProxmoxClusterLoseTheirAccess(t *testing.T) {
	s := withProxmoxSecrets(t)
	s.expect(cli.ExitOK, "destroy prod --yes")
	for _, name := range []string{"n1", "n2", "n3"} {
		s.checkStandalone(name)
		s.checkAuthorizedKeys(name, "ssh-rsa AAAA"+name+" root@"+name+"\n"+keyOfAdmin)
	}
}

func TestTheOnlyNodeOfADestroyedClusterKeepsItsStorageAndTokens(t *testing.T) {
	s := newScriptedCluster(t, 1, "", (*sim.Machine).Virtualize).addSecrets()
	s.expect(cli.ExitOK, "destroy prod --yes")
	if n1 := s.Machine("n1"); n1.Shared("storage.cfg") != nfsStorage || n1.Shared("priv/token.cfg") == "" {
		t.Error("n1 has lost what it shared with no other node")
	}
}

func TestAPurgeRevokesTheKeyOfANodeThatWasRemovedEarlier(t *testing.T) {
	s := newScriptedCluster(t, 2, "", (*sim.Machine).Virtualize).addSecrets()
	s.Machine("n1").SetShared("nodes/n3/qemu-server/100.conf", "memory: 512\n")
	s.expect(cli.ExitBad, "delnode --purge n3") // the guest keeps the node's directory
	s.checkAuthorizedKeys("n2", keysOfMembers+keyOfAdmin)
}

func TestAnUnknownKeyOfADeadNodeNeedsConsent(t *testing.T) {
	s := withProxmoxSecrets(t)
	s.Machine("n1").SetShared(node.PVEAuthorizedKeys, keysOfMembers+"ssh-rsa AAAAn3 root@pve\n")
	s.Machine("n3").Bury()
	s.Settle()
	s.checkNeedsConsent("delnode --offline n3 --yes", "login:n3")
}

// keyEditor removes the admin's key just before the operation revokes another.
type keyEditor struct {
	node.Node
	member *sim.Machine
}

func (n keyEditor) Do(ctx context.Context, id string, note node.Note, ops []op.Op, timeout time.Duration) error {
	if op.Means(op.RevokesAccess, ops...) {
		n.member.SetShared(node.PVEAuthorizedKeys, strings.Replace(n.member.Shared(node.PVEAuthorizedKeys), keyOfAdmin, "", 1))
	}
	return n.Node.Do(ctx, id, note, ops, timeout)
}

func TestAKeyThatCouldNotBeRevokedLeavesTheJobIncomplete(t *testing.T) {
	s := withProxmoxSecrets(t)
	s.wrap = func(_ string, n node.Node) node.Node { return keyEditor{n, s.Machine("n1")} }
	s.expect(cli.ExitBad, "delnode n3")
	s.checkStandalone("n3")

	s.wrap = nil
	s.expect(cli.ExitOK, "delnode --purge n3")
	s.checkAuthorizedKeys("n2", keysOfMembers)
}

func TestDelnodeDoesNotStrandGuests(t *testing.T) {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize).addSecrets()
	s.Machine("n1").SetShared("nodes/n3/qemu-server/100.conf", "memory: 512\nonboot: 1\n")
	refusal := s.checkNeedsConsent("delnode n3 --yes", "guests:vm:100")
	if !strings.Contains(refusal, "drain n3 --stopped --with-local-disks") || strings.Contains(refusal, "mv /etc/pve") {
		t.Error("the advice does not move a guest with a local disk")
	}
	s.expect(cli.ExitOK, "add n3") // the cluster still has the guest, although the node has another CA
}

func TestAGuestOnSharedStorageNeedsConsent(t *testing.T) {
	for _, line := range []string{"separate n3 --yes", "destroy prod --yes"} {
		t.Run(line, func(t *testing.T) {
			withGuestOnN3(t, "memory: 512", "scsi0: vms:100/vm-100-disk-0.raw").addSecrets().checkNeedsConsent(line, "guests:vm:100")
			withGuestOnN3(t, "memory: 512", "scsi0: local:100/vm-100-disk-0.raw").addSecrets().expect(cli.ExitOK, line)

			unread := withProxmoxSecrets(t)
			unread.Machine("n1").SetShared("nodes/n3/qemu-server/100.conf", "memory: 512\n")
			unread.checkNeedsConsent(line, "guests:vm:100")
		})
	}
}

// The cluster has no guest. n3 got one after its pmxcfs was started in local mode.
func TestALocalGuestThatOnlyTheSeparatedNodeKnowsNeedsNoConsent(t *testing.T) {
	const file = "nodes/n3/qemu-server/100.conf"
	s := withGuestOnN3(t, "memory: 512", "scsi0: local:100/vm-100-disk-0.raw").addSecrets()
	config := s.Machine("n1").Shared(file)
	s.Machine("n1").SetShared(file, "")
	s.Machine("n3").Part()
	s.Machine("n3").SetShared(file, config)

	s.expect(cli.ExitOK, "separate n3 --yes")
	if s.Machine("n3").Shared(file) != config {
		t.Error("n3 has lost its guest")
	}
}

func TestARemovedPacemakerNodeLosesItsSecrets(t *testing.T) {
	const key, tokens = "/etc/pacemaker/authkey", "/var/lib/pcsd/known-hosts"
	for _, line := range []string{"delnode n3", "separate n3 --yes", "destroy prod --yes"} {
		t.Run(line, func(t *testing.T) {
			s := newScriptedCluster(t, 3, "")
			for _, m := range s.Machines() {
				if err := m.Pace(); err != nil {
					t.Fatal(err)
				}
				m.SetFile(key, "secret")
				m.SetFile(tokens, "secret")
			}
			s.expect(cli.ExitOK, line)
			if n3 := s.Machine("n3"); n3.File(key)+n3.File(key+".bak")+n3.File(tokens) != "" {
				t.Error("n3 still has the cluster's secrets")
			}
			if n1 := s.Machine("n1"); strings.Contains(line, "n3") && n1.File(key)+n1.File(tokens) != "secretsecret" {
				t.Error("n1 has lost its secrets")
			}
		})
	}
}
