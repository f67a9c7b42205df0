// Package bootnet finds out which addresses NetworkManager and netplan give a node at its next boot, and writes the commands
// with which an admin changes them. clusterctl never runs those.
package bootnet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/internal/remote"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// Config is the network of a node at its next boot. The zero Config is that of a node with neither program.
type Config struct {
	managers []manager // netplan comes first, because it may write NetworkManager's profiles
	devices  []device
	others   []netip.Addr // those that ifupdown, systemd-networkd or a script may configure
	err      error        // why the rest is not known
}

// manager is NetworkManager or netplan.
type manager interface {
	// setupOf returns what a device gets at boot. isKnown is false if the manager has no settings for it.
	setupOf(d device) (s setup, isKnown bool)
	// save returns the commands that store a change; none if there is no simple way.
	save(d device, changes []Change) []string
	// activate returns the command that applies what is stored, and whether it also reconfigures the other devices.
	activate(d device) (command string, affectsAll bool)
}

// setup is what a device gets at boot.
type setup struct {
	source           string // such as "netplan's ethernets.eno1"
	obstacle         string // why the device gets nothing
	addresses        []netip.Addr
	leases4, leases6 bool
}

// device is an interface as `ip -j -d addr` shows it.
type device struct {
	Name     string `json:"ifname"`
	AltNames []string
	MAC      string `json:"address"`
	PermAddr string
	LinkType string `json:"link_type"`
	LinkInfo struct {
		Kind string `json:"info_kind"`
	}
	Addresses []address `json:"addr_info"`
}

type address struct {
	Local     netip.Addr
	PrefixLen int
	Dynamic   bool // it comes from DHCP or a router
}

func (d device) isNIC() bool {
	return d.LinkType == "ether" && (d.LinkInfo.Kind == "" || d.LinkInfo.Kind == "veth")
}

// Read reads those of the named nodes that were reached.
func Read(ctx context.Context, names []string, nodes map[string]node.Node) map[string]Config {
	all := map[string]Config{}
	var mu sync.Mutex
	_ = node.Each(names, func(name string) error { // each Config has its own error
		shell, ok := nodes[name].(remote.Shell)
		if !ok {
			return nil
		}
		out, runErr := shell.RunScript(ctx, ssh.Command{Script: script.Named("boot-network"), Args: []string{"look_at_boot_network"}})
		sec, err := node.ParseSections(out)
		c := Parse(sec)
		c.err = cmp.Or(runErr, err, c.err)
		mu.Lock()
		defer mu.Unlock()
		all[name] = c
		return nil
	})
	return all
}

// Parse reads the sections of script/boot_network.sh.
func Parse(sec map[string]node.Section) Config {
	var c Config
	r := script.NewReader(sec)
	if !r.Has("boot-devices") {
		return c
	}
	plan, err := parseNetplan(r.Optional("netplan", "netplan get"))
	if json.Unmarshal([]byte(r.Text("boot-devices", "ip addr")), &c.devices) != nil {
		err = errors.New("ip addr prints no JSON")
	}
	c.others = addressesIn(r.Text("boot-others", "grep"))
	for _, m := range []manager{plan, parseNetworkManager(r)} {
		if slices.ContainsFunc(c.devices, func(d device) bool { return isInCharge(m, d) }) {
			c.managers = append(c.managers, m)
		}
	}
	if err := cmp.Or(r.Err(), err); err != nil {
		return Config{err: err}
	}
	return c
}

func isInCharge(m manager, d device) bool {
	_, isKnown := m.setupOf(d)
	return isKnown
}

// managerOf returns the manager that has settings for a device. A NIC without any belongs to the node's first manager.
// Other devices, such as a VPN's, are made by programs that also give them their addresses: for those it returns nil.
func (c Config) managerOf(d device) manager {
	for _, m := range c.managers {
		if isInCharge(m, d) {
			return m
		}
	}
	isSetUpByOthers := slices.ContainsFunc(d.Addresses, func(a address) bool {
		return a.Dynamic && a.Local.Is4() || slices.Contains(c.others, a.Local)
	})
	if len(c.managers) > 0 && d.isNIC() && !isSetUpByOthers {
		return c.managers[0]
	}
	return nil
}

// find returns an address as the node has it now, and its device.
func (c Config) find(a netip.Addr) (device, address) {
	for _, d := range c.devices {
		for _, own := range d.Addresses {
			if own.Local == a {
				return d, own
			}
		}
	}
	return device{}, address{}
}

// IsStatic reports whether one of the node's addresses is in the settings of NetworkManager or netplan.
func (c Config) IsStatic(a netip.Addr) bool {
	d, _ := c.find(a)
	m := c.managerOf(d)
	if m == nil {
		return false
	}
	s, _ := m.setupOf(d)
	return slices.Contains(s.addresses, a)
}

// addressesIn returns the addresses in a list, without their prefix lengths.
func addressesIn(list string) (all []netip.Addr) {
	for _, word := range strings.Fields(list) {
		if a := addressOf(word); a.IsValid() {
			all = append(all, a)
		}
	}
	return all
}

func addressOf(prefix string) netip.Addr {
	text, _, _ := strings.Cut(prefix, "/")
	a, _ := netip.ParseAddr(strings.TrimSpace(text))
	return a
}
