package sim

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"

	"clusterctl/corosyncconf"
	"clusterctl/test/styles"
)

// In a file that others wrote, a machine may appear under another name, or only by its address, and it may have no id.

// OtherNames is what a machine is called in such a cluster.
type OtherNames struct {
	Node      string                // in Pacemaker
	FQDN      string                // may be empty
	Hosts     map[string]netip.Addr // the names that resolve to its addresses
	Addresses []netip.Prefix        // nil: the usual ones
}

// Call gives the machine more names and addresses. It must come before any corosync.conf is written.
func (m *Machine) Call(names OtherNames) {
	m.otherNames = names
	if names.Addresses != nil {
		m.addrs = append(m.addrs[:1], names.Addresses...)
	}
	maps.Copy(m.w.hosts, names.Hosts)

	m.w.aliases[names.Node] = m
	for name := range names.Hosts {
		m.w.aliases[name] = m
	}
	for _, p := range m.addrs[1:] {
		m.w.aliases[p.Addr().String()] = m
	}
}

// SetHostname changes uname -n, and keeps it across boots.
func (m *Machine) SetHostname(name string) {
	m.hostname = name
	m.SetFile(hostnamePath, name)
}

// allNames returns the words by which a message can mean the machine.
func (m *Machine) allNames() []string {
	names := []string{m.name}
	for name, named := range m.w.aliases {
		if named == m {
			names = append(names, name)
		}
	}
	return names
}

// resolveEntry returns an entry of a nodelist as corosync uses it, and with the machine's own name.
func (w *World) resolveEntry(n corosyncconf.Node, c *config) corosyncconf.Node {
	n.Name = machineName(n.Name)
	m := w.aliases[n.Label()]
	if m == nil {
		return n
	}

	n.Name, n.Addrs = m.name, maps.Clone(n.Addrs)
	for link, ring := range n.Addrs {
		if address, isName := w.hosts[ring]; isName {
			n.Addrs[link] = address.String()
		}
	}
	if address, err := netip.ParseAddr(n.Addrs[0]); err == nil && n.ID == 0 { // generate_nodeid
		n.ID = binary.BigEndian.Uint32(address.AsSlice())
		if c.cmap["totem.clear_node_high_bit"].Text == "yes" {
			n.ID &= math.MaxInt32
		}
	}
	return n
}

// hasSettingsOf reports whether two files differ at most in their comments and bindnetaddr.
func (c *config) hasSettingsOf(other *config) bool {
	own, others := maps.Clone(c.cmap), maps.Clone(other.cmap)
	delete(own, "totem.interface.0.bindnetaddr")
	delete(others, "totem.interface.0.bindnetaddr")
	return maps.Equal(own, others)
}

// FormInStyle makes a running cluster of the first machines, as another tool would have.
func (w *World) FormInStyle(style styles.Style, members int) error {
	var hosts []styles.Host
	for _, m := range w.all {
		h := styles.Host{Number: uint32(m.number), Name: m.name, Address: m.addrs[1].Addr()}
		fqdn := m.name + styles.Domain
		m.Call(OtherNames{Node: style.NodeName(h), FQDN: fqdn, Hosts: map[string]netip.Addr{m.name: h.Address, fqdn: h.Address}})
		hosts = append(hosts, h)
	}

	var key string
	if style.HasKeyFile() {
		key = string(clusterKey)
	}
	for _, h := range hosts[:members] {
		if err := w.Form(style.Conf(h, hosts[:members]), key, h.Name); err != nil {
			return fmt.Errorf("%s: %w", style, err)
		}
	}
	return nil
}

// styleOf returns the style of a walk's cluster. Neighbouring seeds get very different ones.
func styleOf(seed uint64) styles.Style {
	const prime = 389
	return soundStyles[seed*prime%uint64(len(soundStyles))]
}

var soundStyles = styles.Sound()

// inStyle returns a command with the names that the cluster has for the machines in its arguments.
func (w *walker) inStyle(move Move) Move {
	if !w.sc.hasOthersFiles || !move.IsCommand() {
		return move
	}

	style, move := styleOf(w.o.Walk.Seed), slices.Clone(move)
	for i := 3; i < len(move); i++ {
		switch m := w.machines[move[i]]; {
		case m == nil:
		case move[2] == "add":
			if style.Has(styles.Aliases) {
				move[i] += ",name=" + m.otherNames.Node
			}
		case style.Has(styles.NoNames) && !m.up: // nobody may know its name
			move[i] = m.addrs[1].Addr().String()
		default:
			move[i] = m.otherNames.Node
		}
	}
	return move
}

// machineNames returns the machines' own names for what clusterctl calls them.
func (w *World) machineNames(names []string) []string {
	own := slices.Clone(names)
	for i, name := range names {
		if m := w.Machine(name); m != nil {
			own[i] = m.name
		}
	}
	return own
}
