//go:build linux && node

package pve

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// firstWayOn returns the commands of the first cause that doctor finds on a node, without the alternatives.
func (s pveSite) firstWayOn(name string) []advice {
	s.T.Helper()
	causes := s.causesOn(name)
	if len(causes) == 0 {
		s.T.Fatalf("doctor on %s finds nothing", name)
	}
	return adviceIn(causes[0].Steps.FirstWay().String(), name, causes[0].Node)
}

func (s pveSite) mustFollow(todo []advice) {
	s.T.Helper()
	for _, a := range todo {
		if refusals := s.runAdvice(a); len(refusals) > 0 {
			s.T.Fatalf("%s: %v", a.line, refusals)
		}
	}
}

// interruptedJoin returns two nodes. pvecm add has given n2 an address that n1 cannot reach, and has waited for quorum in vain.
func interruptedJoin(t *testing.T) pveSite {
	t.Helper()
	s := newPVESite(t, 2)
	s.On("n1", fmt.Sprintf("pvecm create prod --link0 %s", s.Node("n1").Addr(0)))
	s.awaitWritable("n1")
	s.On("n2", "ip link add lost up type veth peer name peer && ip link set peer up && ip addr add 10.99.77.12/24 dev lost")
	s.On("n2", "systemd-run -u join -E HOME=/root pvecm add "+s.letLogIn("n2")+" --use_ssh --link0 10.99.77.12")
	s.Await("pvecm add waits for quorum", func() bool {
		return s.On("n2", "pgrep -x corosync >/dev/null && grep -c nodelist /etc/pve/.members || true") == "1\n"
	})
	s.On("n2", "systemctl stop join")
	return s
}

//suite:pve 70s
func TestNodePVEJoinAtAWrongAddressIsFinished(t *testing.T) {
	s := interruptedJoin(t)
	repair := s.firstWayOn("n1")
	if own := s.firstWayOn("n2"); !slices.Equal(repair, own) {
		t.Fatalf("n1 advises %v, and n2 advises %v", repair, own)
	}
	s.mustFollow(repair)
	s.isPVECluster("n1", "n2")
	s.MustOn("n1", cli.ExitOK, "status")
}

//suite:pve 70s
func TestNodePVEJoinAtAWrongAddressIsNamedAfterARemoval(t *testing.T) {
	s := interruptedJoin(t)
	s.mustFollow([]advice{{"n1", "clusterctl expected 1"}, {"n1", "clusterctl delnode n2 --offline --purge"}})
	causes := s.causesOn("n2")
	if len(causes) == 0 || !hasCause(causes[:1], problem.CodeHalfDone, "n2") {
		t.Fatal("doctor on n2 does not begin with the join")
	}

	s.mustFollow([]advice{{"n2", "clusterctl join " + s.letLogIn("n2") + " --force"}}) // no watchdog is armed
	s.isPVECluster("n1", "n2")
}

// reinstall leaves a node with nothing of its cluster, and with new SSH keys.
const reinstall = `set -e
cp /root/.ssh/authorized_keys /root/keys
systemctl stop corosync pve-cluster
rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pve-cluster/* /var/lib/clusterctl /root/.ssh/* /etc/ssh/ssh_host_*
mv /root/keys /root/.ssh/authorized_keys # in place of the password
ssh-keygen -A
systemctl restart ssh pve-cluster
pvecm updatecerts`

//suite:pve 70s
func TestNodePVEOneOfTwoIsReinstalled(t *testing.T) {
	s := newPVESite(t, 2)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String(), "--two-node", "no")
	s.On("n1", reinstall)

	repair := s.firstWayOn("n2")
	if len(repair) == 0 || !strings.HasSuffix(repair[len(repair)-1].line, " add n1") {
		t.Fatalf("doctor advises %v", repair)
	}
	s.mustFollow(repair)
	s.isPVECluster("n2", "n1")
}

//suite:pve 80s
func TestNodePVEAllNodesHaveANewSubnet(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String())
	s.OnEach(`set -e
systemctl stop corosync pve-cluster
sed -i 's/^10\.99\.10\./10.99.20./' /etc/hosts
ip addr flush dev link0
ip addr flush dev link1
ip addr add "$(hostname -i)/24" dev link0
systemctl start pve-cluster`)

	var move []advice
	for _, c := range s.causesOn("n1") {
		for _, a := range adviceIn(c.Remedy, "n1", c.Node) {
			if strings.Contains(a.line, " link set ") {
				move = []advice{a}
			}
		}
	}
	if move == nil {
		t.Fatal("doctor does not offer to move the link")
	}
	s.mustFollow(move)
	for _, name := range s.Names() {
		s.awaitWritable(name)
	}
	s.MustOn("n2", cli.ExitOK, "status")
}

// bootUnderANewName returns a cluster whose n3 has booted as pve3, and so has not started its onboot VM 100. VM 101 has no onboot.
func bootUnderANewName(t *testing.T) pveSite {
	t.Helper()
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	s.On("n3", `printf 'kvm: 0\nmemory: 48\n' >/etc/pve/local/qemu-server/101.conf`)
	s.startVM("n3", "--onboot 1")
	s.On("n3", "qm stop 100 && sed -i 's/n3/pve3/' /etc/hosts /etc/hostname")
	s.Try(s.Node("n3").Kill(t.Context()))
	s.Try(s.Node("n3").Boot(t.Context()))
	s.awaitWritable("n3")
	return s
}

//suite:pve 100s
func TestNodePVERenameStartsWhatTheBootHasMissed(t *testing.T) {
	s := bootUnderANewName(t)
	s.Shows(cli.ExitOK, "rename", "n3", "pve3", "--yes")
	s.HasOutput("n3", "qm status 100; qm status 101", "status: running status: stopped")
}

// The admin may have restored the guest elsewhere in the meantime.
//
//suite:pve 100s
func TestNodePVEAResumedRenameRespectsOnboot(t *testing.T) {
	s := bootUnderANewName(t)
	s.KillAt("n3", "do certificate", "rename", "n3", "pve3", "--yes")
	s.On("n3", "qm set 100 --onboot 0")

	s.Mentions(s.Shows(cli.ExitOK, "op", "resume", "--yes"), "vm:100") // the plan still names it
	s.HasOutput("n3", "qm status 100", "status: stopped")
}
