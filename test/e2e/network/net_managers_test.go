//go:build linux && node

package network

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

//suite:containers 80s
func TestNodeUnderNetworkManager(t *testing.T) {
	t.Parallel()
	followsPrintedCommands(t, (*lab.Node).UseNetworkManager,
		"nmcli connection add type ethernet con-name dhcp ifname link1 ipv6.method ignore && nmcli connection up dhcp")
}

//suite:containers 80s
func TestNodeUnderNetplan(t *testing.T) {
	t.Parallel()
	followsPrintedCommands(t, (*lab.Node).UseNetplan,
		"netplan set --origin-hint 60-dhcp 'ethernets.link1={dhcp4: true, link-local: []}' && netplan generate && networkctl reload")
}

// followsPrintedCommands takes bare machines through a cluster's life. The admin changes their networks only with the
// commands that clusterctl prints. useDHCP makes link1 ask for a lease.
func followsPrintedCommands(t *testing.T, useManager func(*lab.Node, context.Context, netip.Addr) error, useDHCP string) {
	s := site.New(t, lab.Options{Nodes: 3, Links: 2, Bare: true, Packages: lab.ManagerPackages()})
	s.KnowOnlyAddresses()
	s.Each(func(n *lab.Node) error { return useManager(n, t.Context(), netip.MustParseAddr("10.99.10.1")) })
	const n1, n2, n3 = "n1,ssh=10.99.0.11", "n2,ssh=10.99.0.12", "n3,ssh=10.99.0.13"

	warnsOfBoot(s, "", s.Shows(cli.ExitOK, "--yes", "prepare", n1, n2, n3))
	warnsOfBoot(s, "", s.Shows(cli.ExitOK, "create", "prod", n1, n2, "--link", "10.99.10.0/24"))
	warnsOfBoot(s, "", s.Shows(cli.ExitOK, "add", n3))

	// On link1, n1 gets its address from the printed command, n2 has a lease that never expires, and n3 has it from ip.
	runsPrinted(s, 1, s.Shows(cli.ExitFailed, "net", "add", "link1", "10.99.11.0/24", "--node", "n1"))
	s.On("n1", "dnsmasq --port=0 --no-ping --interface=link1 --dhcp-range=10.99.11.12,10.99.11.12,infinite --dhcp-option=3 --leasefile-ro")
	s.On("n2", useDHCP)
	s.Await("the lease", func() bool { return strings.Contains(s.On("n2", "ip address show link1"), "10.99.11.12/") })
	s.On("n3", "ip link set link1 up && ip address add 10.99.11.13/24 dev link1")
	s.AwaitWhole(1)

	// No command may disturb a floating address, or a device that is built on the NIC.
	s.OnEach(`set -e; ip address add 10.99.40.9/32 dev link0; ip address add 10.99.41.9/32 dev mgmt0
ip link add child link link0 type macvlan; ip address add 10.99.42.9/32 dev child; ip link set child up`)
	s.OnEach("systemd-run -q -u changes -p StandardOutput=file:/run/changes ip -o monitor address link")
	watchers := s.Watch(s.Names()...)

	warnsOfBoot(s, "10.99.11.13", s.Shows(cli.ExitOK, "--yes", "link", "add", "1", "10.99.11.0/24", "--accept", "address-at-boot:n3"))
	warnsOfBoot(s, "10.99.11.13", s.Ctl("check", "--quick"))
	warnsOfBoot(s, "10.99.11.13", s.Shows(cli.ExitFailed, "--yes", "reboot", "n3"))
	s.Shows(cli.ExitOK, "reboot", "n3", "--dry-run", "--accept", "address-at-boot:n3")
	r := s.Shows(cli.ExitBad, "doctor")
	warnsOfBoot(s, "10.99.11.13", r)
	runsPrinted(s, 1, r)

	// The ring moves to another network and gateway. The login of n2 moves within its subnet.
	renumber := []string{"--yes", "renumber", "10.99.10.0/24=10.99.20.0/24", "10.99.0.12=10.99.0.22", "--gateway", "10.99.20.1"}
	runsPrinted(s, 3, s.Shows(cli.ExitFailed, renumber...))
	r = s.Shows(cli.ExitBad, renumber...) // the old addresses are left to the admin
	warnsOfBoot(s, "", r)
	runsPrinted(s, 3, r)
	hasOnlyNewAddresses(s)
	s.OnEach(`! grep -sF 10.99.10. /run/systemd/network/*netplan*`) // what systemd-networkd reads when it restarts
	for name, changes := range s.ReadEach("cat /run/changes") {
		if !strings.Contains(changes, "Deleted") {
			t.Errorf("%s: ip monitor has missed the removal of the old address:\n%s", name, changes)
		}
		if lost := disturbance.FindAllString(changes, -1); lost != nil {
			t.Errorf("%s was disturbed: %q", name, lost)
		}
	}
	for _, w := range watchers {
		w.Whole(t, 3)
	}

	warnsOfBoot(s, "", s.Shows(cli.ExitOK, "--yes", "reboot", "n2", "n3", "--healthy-for", "1s"))
	hasOnlyNewAddresses(s)
	s.Healthy()
	for _, c := range s.Causes() {
		if c.Code == problem.CodeAddressAtBoot {
			t.Errorf("doctor: %+v", c)
		}
	}
}

var (
	bootWarning    = regexp.MustCompile(`(\S+) will be lost at the next boot|may be lost at the next boot|will have after a reboot`)
	managerCommand = regexp.MustCompile(`(?m)ssh \S+ '?(nmcli|netplan) .*$`)
	// disturbance matches the lines of ip monitor in which a link goes down, or an address other than the old ones goes.
	disturbance = regexp.MustCompile(`(?m)^.*(Deleted.* 10\.99\.(11|20|4\d)\.|Deleted.* 10\.99\.0\.(11|13|22)/|state DOWN).*$`)
)

// warnsOfBoot checks that a run says of one address that it will be lost, and has no other doubts. "" is no address.
func warnsOfBoot(s *site.Site, address string, r site.Result) {
	s.T.Helper()
	text := strings.Join(strings.Fields(r.Err+" "+r.Out), " ")
	found := bootWarning.FindAllStringSubmatch(text, -1)
	if (address == "") != (found == nil) || slices.ContainsFunc(found, func(m []string) bool { return m[1] != address || address == "" }) {
		s.T.Errorf("want a warning only of %q: %v", address, r)
	}
}

// runsPrinted runs the commands for NetworkManager or netplan that a run has printed, as an admin pastes them.
func runsPrinted(s *site.Site, want int, r site.Result) {
	s.T.Helper()
	commands := slices.Compact(slices.Sorted(slices.Values(managerCommand.FindAllString(r.Err+r.Out, -1))))
	if len(commands) != want {
		s.T.Errorf("want %d commands, got %q", want, commands)
	}
	for _, line := range commands {
		if out, err := s.Command(s.T.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
			s.T.Errorf("%s: %v: %s", line, err, out)
		}
	}
}

func hasOnlyNewAddresses(s *site.Site) {
	s.T.Helper()
	const script = `ip -o -4 address show scope global | awk '$4 !~ /32$/ {print $4}' | sort; ip route show default | cut -d' ' -f3`
	for i, login := range []string{"11", "22", "13"} {
		want := fmt.Sprintf("10.99.0.%s/24 10.99.11.%[2]d/24 10.99.20.%[2]d/24 10.99.20.1", login, 11+i)
		s.HasOutput(s.Names()[i], script, want)
	}
}
