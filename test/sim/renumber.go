package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/ssh"
)

// In these scenarios admins and link 0 use eno1, which moves from the first network to the third.
const (
	oldNetwork = "10.0.0."
	newNetwork = "10.0.2."
)

func renumberScenarios() []Scenario {
	return []Scenario{
		{Name: "renumber", Machines: 3, Members: 3, OneLink: true, Network: true, renumbers: true, Plan: renumber},
		{Name: "renumber-pve-ha", Machines: 3, Members: 3, PVE: true, HA: true, Network: true, renumbers: true, Plan: renumber},
	}
}

// renumber moves all machines to the new network.
func renumber(ctx context.Context, c *cluster.Client) error {
	answerScripts(c.Connector, answerRenumberScripts)
	_, err := c.Renumber(ctx, nodeTargets("n1"), network.Renumbering{Moves: []string{oldNetwork + "0/24=" + newNetwork + "0/24"}})
	return err
}

// answerRenumberScripts answers the scripts with which a renumbering is planned.
func answerRenumberScripts(ctx context.Context, to *conn, c ssh.Command) ([]byte, error) {
	out, err := to.callMachine(ctx, "read", time.Minute, func(sh *shell) (any, error) {
		if slices.Equal(c.Args, []string{hosts.Path}) {
			return sh.m.File(hosts.Path), nil
		}
		type address struct {
			Local     netip.Addr
			PrefixLen int
		}
		var addresses []address
		for _, p := range sh.m.fileAddresses() {
			addresses = append(addresses, address{p.Addr(), p.Bits()})
		}
		list, err := json.Marshal(addresses)
		var answer strings.Builder
		for _, section := range [][2]string{
			{"version", "ifupdown2:3.0.0"}, {"main", sh.m.File(node.InterfacesPath)},
			{"login", "10.0.0.99 1 " + to.address.String() + " 22"},
			{"kernel", `[{"ifname":"eno1","addr_info":` + string(list) + `}]`}, {"cib", "<configuration/>"},
			{"lines"}, {"monitors"}, {"listeners"}, {"groups"}, {"connections"}, {"mounts"}, {"routes"}, {"cluster.fw"}, {"host.fw"},
			{"storage"}, {"routes6"}, {"end"},
		} {
			fmt.Fprintf(&answer, "%s 0 %d\n%s\n", section[0], len(section[1]), section[1])
		}
		return answer.String(), err
	})
	text, _ := out.(string)
	return []byte(text), err
}

// prepareRenumbering makes the machine have only those addresses in the two networks that its file gives it.
func (m *Machine) prepareRenumbering() {
	m.followsFile, m.parsedAddresses = true, map[string][]netip.Prefix{}
	m.addrs = slices.DeleteFunc(m.addrs, func(p netip.Prefix) bool {
		return strings.HasPrefix(p.String(), oldNetwork) || strings.HasPrefix(p.String(), newNetwork)
	})
	m.SetFile(hosts.Path, m.w.hostsIn(oldNetwork))
	m.pveAddress, m.certifiedAddress = m.addressIn(oldNetwork), m.addressIn(oldNetwork)
}

func (w *World) hostsIn(network string) string {
	var text strings.Builder
	for _, m := range w.all {
		fmt.Fprintf(&text, "%s %s\n", m.addressIn(network), m.name)
	}
	return text.String()
}

func (m *Machine) addressIn(network string) netip.Addr {
	return netip.MustParseAddr(fmt.Sprint(network, m.number))
}

// fileAddresses returns the addresses of eno1, if they follow the file that is in place or on trial.
func (m *Machine) fileAddresses() []netip.Prefix {
	if !m.followsFile {
		return nil
	}
	text := m.File(node.InterfacesPath)
	if m.trial != nil {
		text = m.trial.text
	}
	if _, isParsed := m.parsedAddresses[text]; !isParsed {
		m.parsedAddresses[text] = ifupdown.Parse([]byte(text)).Read(ifupdown.Ifupdown2).Interface("eno1").Addresses
	}
	return m.parsedAddresses[text]
}

// lacksAddress reports whether a is an address of eno1 that the machine does not have now.
func (m *Machine) lacksAddress(a netip.Addr) bool {
	isOfFile := m.followsFile && (a == m.addressIn(oldNetwork) || a == m.addressIn(newNetwork))
	return isOfFile && !slices.ContainsFunc(m.fileAddresses(), func(p netip.Prefix) bool { return p.Addr() == a })
}

// dialledAddress returns the address at which an admin looks for a node. One who has no plan knows both.
func (m *Machine) dialledAddress(n node.PlanNode) netip.Addr {
	switch {
	case !m.followsFile:
		return netip.Addr{}
	case n.IsChanged && n.MovesTo.IsValid():
		return n.MovesTo
	case !n.MovesTo.IsValid() && m.lacksAddress(m.addressIn(oldNetwork)):
		return m.addressIn(newNetwork)
	}
	return m.addressIn(oldNetwork)
}

// judgeAddresses checks that corosync runs with no address that the machine lacks.
func (m *Machine) judgeAddresses() {
	if m.corosync == nil || !m.followsFile {
		return
	}
	own, _ := m.corosync.conf.nodeNamed(m.name)
	for _, ring := range own.Addrs {
		if m.lacksAddress(netip.MustParseAddr(ring)) {
			m.w.Trouble(fmt.Sprintf("corosync on %s uses %s, which the machine does not have", m.name, ring))
		}
	}
}

// returnAddresses is op_return for a trial that has changed only addresses.
func (sh *shell) returnAddresses(o op.Op) (err error) {
	sh.m.trial = nil
	if sh.fileHash(o.Path) == o.Blob {
		if _, missing := sh.readBlob(o.Base); missing == nil {
			err = sh.installFile(o.Base, o.Path, "0644")
		} else {
			err = sh.restoreFile(o.Path)
		}
	}
	sh.m.judgeAddresses()
	sh.w.endUnheard(sh.m)
	return err
}

// resolveOwnName returns the address that /etc/hosts gives the machine.
func (m *Machine) resolveOwnName() netip.Addr {
	for _, e := range hosts.Entries([]byte(m.File(hosts.Path))) {
		if e.HasName(m.name) {
			return e.Address
		}
	}
	return netip.Addr{}
}

func (sh *shell) opSetPVEAddress(o op.Op) error {
	m := sh.m
	if m.pveAddress != op.PVEAddressOf(o) || !m.Active("pve-cluster") {
		if m.Armed() {
			sh.w.Trouble("pmxcfs stops on " + m.name + " while HA holds its watchdog")
		}
		m.units["pve-cluster"].active = "inactive"
		if err := sh.opSwitchPmxcfs(op.SwitchPmxcfs(op.PmxcfsRunning)); err != nil {
			return err
		}
	}
	if err := sh.opAwaitWritable(o); err != nil {
		if m.certifiedAddress == op.PVEAddressOf(o) {
			return nil
		}
		m.isToldToCertify = true
		return fmt.Errorf("cannot add address %s to the node certificate: %w", op.PVEAddressOf(o), err)
	}
	if m.pveAddress != op.PVEAddressOf(o) {
		return fmt.Errorf("pmxcfs is not using address %s", op.PVEAddressOf(o))
	}
	if err := sh.takeStep(time.Second, 3*time.Second); err != nil {
		return err
	}
	m.certifiedAddress, m.isToldToCertify = m.pveAddress, false
	return nil
}

// judgeRenumbering checks that each machine has one address, and that all else on it agrees.
func (p *player) judgeRenumbering() {
	if !p.sc.renumbers {
		return
	}
	network := oldNetwork
	if p.all[0].lacksAddress(p.all[0].addressIn(oldNetwork)) {
		network = newNetwork
	}
	for _, m := range p.all {
		own := m.addressIn(network)
		listed, _ := p.parseConfig(m.File(node.ConfPath)).nodeNamed(m.name)
		m.judgeAddresses()
		switch addresses := m.fileAddresses(); {
		case len(addresses) != 1 || addresses[0].Addr() != own:
			p.Trouble(fmt.Sprintf("%s has the addresses %v, and not only %s", m.name, addresses, own))
		case listed.Addrs[0] != own.String():
			p.Trouble(fmt.Sprintf("%s has the address %s, and %s on link 0", m.name, own, listed.Addrs[0]))
		case m.File(hosts.Path) != p.hostsIn(network):
			p.Trouble(fmt.Sprintf("%s has the address %s, and this in %s: %q", m.name, own, hosts.Path, m.File(hosts.Path)))
		case m.pve != nil && (m.pveAddress != own || m.certifiedAddress != own && !m.isToldToCertify):
			p.Trouble(fmt.Sprintf("%s has the address %s, its pmxcfs %s, and its certificate %s",
				m.name, own, m.pveAddress, m.certifiedAddress))
		}
	}
}
