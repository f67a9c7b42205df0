package bootnet

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/internal/script"
)

type networkManager struct {
	isEnabled bool
	loaded    []profile // as the daemon has them now
	saved     []profile // as it reads them at boot
}

// profile is a connection profile: see nm-settings-nmcli(5) and nm-settings-keyfile(5).
type profile struct {
	path      string
	activeOn  string            // a device
	settings  map[string]string // such as ipv4.method
	addresses []netip.Addr
}

func (p profile) uuid() string { return p.settings["connection.uuid"] }
func (p profile) name() string { return p.settings["connection.id"] }

func (p profile) autoconnects() bool {
	return !slices.Contains([]string{"no", "false", "0"}, p.settings["connection.autoconnect"])
}

func (p profile) method(family string) string {
	return cmp.Or(p.settings["ipv"+family+".method"], "auto")
}

func (p profile) priority() int {
	priority, _ := strconv.Atoi(p.settings["connection.autoconnect-priority"])
	return priority
}

func (p profile) isFor(d device) bool {
	return d.Name != "" && cmp.Or(p.settings["connection.interface-name"], p.activeOn) == d.Name
}

// isSaved reports whether a loaded profile outlasts a boot without a keyfile: it comes from an ifcfg file, or from netplan.
func (p profile) isSaved() bool {
	return strings.HasPrefix(p.path, "/etc/sysconfig/network") || strings.Contains(p.path, "/system-connections/netplan-")
}

func parseNetworkManager(r *script.Reader[node.Section]) *networkManager {
	const notEnabled = 1
	state := r.Optional("nm-enabled", "systemctl is-enabled", notEnabled)
	m := &networkManager{
		isEnabled: state != "disabled" && state != "masked",
		loaded:    parseLoadedProfiles(r.Optional("nm-list", "nmcli"), r.Optional("nm-profiles", "nmcli")),
		saved:     parseKeyfiles(r.Optional("nm-files", "grep in NetworkManager's profiles")),
	}
	for _, p := range m.loaded {
		if slices.ContainsFunc(m.saved, func(s profile) bool { return s.path == p.path }) { // other files with its UUID are copies
			m.saved = slices.DeleteFunc(m.saved, func(s profile) bool { return s.uuid() == p.uuid() && s.path != p.path })
		} else if p.isSaved() {
			m.saved = append(m.saved, p)
		}
		for i, s := range m.saved {
			if s.path == p.path || s.uuid() == p.uuid() {
				m.saved[i].activeOn = p.activeOn
			}
		}
	}
	return m
}

// parseLoadedProfiles reads lines of UUID:DEVICE:PATH, and paragraphs of SETTING:VALUE.
func parseLoadedProfiles(list, details string) (all []profile) {
	byUUID := map[string]map[string]string{}
	for paragraph := range strings.SplitSeq(details, "\n\n") {
		settings := map[string]string{}
		for line := range strings.SplitSeq(paragraph, "\n") {
			key, value, _ := strings.Cut(line, ":")
			settings[key] = value
		}
		byUUID[settings["connection.uuid"]] = settings
	}
	for line := range strings.SplitSeq(list, "\n") {
		if fields := strings.SplitN(line, ":", 3); len(fields) == 3 {
			s := byUUID[fields[0]]
			all = append(all, profile{fields[2], fields[1], s, addressesIn(s["ipv4.addresses"] + " " + s["ipv6.addresses"])})
		}
	}
	return all
}

// parseKeyfiles reads files that each follow a line with their path.
func parseKeyfiles(text string) (all []profile) {
	section := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		key, value, _ := strings.Cut(line, "=")
		switch last := len(all) - 1; {
		case strings.HasPrefix(line, "/"):
			all = append(all, profile{path: line, settings: map[string]string{}})
		case strings.HasPrefix(line, "["):
			section = strings.Trim(line, "[]")
		case last < 0:
		case strings.HasPrefix(section, "ipv") && strings.HasPrefix(key, "address"): // a gateway may follow the address
			all[last].addresses = append(all[last].addresses, addressOf(strings.NewReplacer(",", "/", ";", "/").Replace(value)))
		default:
			all[last].settings[section+"."+strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	return all
}

// startsAtBoot reports whether a profile connects automatically, or has a port that does.
func (m *networkManager) startsAtBoot(p profile) bool {
	return p.autoconnects() || slices.ContainsFunc(m.saved, func(port profile) bool {
		controller := cmp.Or(port.settings["connection.controller"], port.settings["connection.master"])
		return port.autoconnects() && controller != "" && (controller == p.uuid() || controller == p.settings["connection.interface-name"])
	})
}

// bootProfile returns the profile that a device gets at boot. Among equal priorities, the one that was used last wins.
func (m *networkManager) bootProfile(d device) (best profile, isFound bool) {
	for _, p := range m.saved {
		isBetter := !isFound || p.priority() > best.priority() || p.priority() == best.priority() && p.activeOn == d.Name
		if p.isFor(d) && isBetter && m.startsAtBoot(p) {
			best, isFound = p, true
		}
	}
	return best, isFound
}

// presentProfile returns the loaded profile that is active on a device, or else one that names it.
func (m *networkManager) presentProfile(d device) (found profile, isFound bool) {
	for _, p := range m.loaded {
		if p.isFor(d) && (!isFound || p.activeOn == d.Name) {
			found, isFound = p, true
		}
	}
	return found, isFound
}

func (m *networkManager) setupOf(d device) (setup, bool) {
	p, starts := m.bootProfile(d)
	if !starts {
		i := slices.IndexFunc(m.saved, func(p profile) bool { return p.isFor(d) })
		if i < 0 {
			// The profile of a device that another program has set up does not connect automatically.
			unsaved, exists := m.presentProfile(d)
			return setup{source: "a saved profile of NetworkManager", leases4: true, leases6: true}, exists && unsaved.autoconnects()
		}
		p = m.saved[i]
	}
	s := setup{
		source: fmt.Sprintf("NetworkManager's saved profile %q", p.name()), addresses: p.addresses,
		leases4: p.method("4") == "auto", leases6: slices.Contains([]string{"auto", "dhcp", "ignore"}, p.method("6")),
	}
	switch {
	case !m.isEnabled:
		s.obstacle = "NetworkManager does not start at boot"
	case !starts:
		s.obstacle = s.source + " does not connect automatically"
	}
	return s, true
}

func (m *networkManager) save(d device, changes []Change) []string {
	p, exists := m.presentProfile(d)
	command := "nmcli connection modify " + m.selector(p)
	if !exists {
		if !d.isNIC() {
			return nil
		}
		command = fmt.Sprintf("nmcli connection add type ethernet con-name %[1]s ifname %[1]s", quote(d.Name))
	}
	if rival, starts := m.bootProfile(d); !starts || rival.activeOn != d.Name {
		command += " connection.autoconnect yes"
		if starts && rival.uuid() != p.uuid() {
			command += fmt.Sprintf(" connection.autoconnect-priority %d", rival.priority()+1)
		}
	}
	for _, c := range changes {
		if c.Add.IsValid() {
			family := familyOf(c.Add.Addr())
			hasLease := slices.ContainsFunc(d.Addresses, func(a address) bool { return a.Dynamic && familyOf(a.Local) == family })
			if method := p.method(family); method != "manual" && (!hasLease || method == "ignore") { // or it would wait for DHCP, and fail
				command += fmt.Sprintf(" ipv%s.method manual", family)
			}
			command += fmt.Sprintf(" +ipv%s.addresses %s", family, c.Add)
		}
		if c.Remove.IsValid() {
			command += fmt.Sprintf(" -ipv%s.addresses %s", familyOf(c.Remove.Addr()), c.Remove)
		}
		if c.Gateway.IsValid() {
			command += fmt.Sprintf(" ipv%s.gateway %s", familyOf(c.Gateway), c.Gateway.WithZone(""))
		}
	}
	if !m.isEnabled {
		return []string{command, "systemctl enable NetworkManager"}
	}
	return []string{command}
}

// selector returns the words by which nmcli finds a profile. Names need not be unique.
func (m *networkManager) selector(p profile) string {
	if slices.ContainsFunc(m.loaded, func(other profile) bool { return other.name() == p.name() && other.uuid() != p.uuid() }) {
		return "uuid " + quote(p.uuid())
	}
	return "id " + quote(p.name())
}

func (m *networkManager) activate(d device) (string, bool) {
	p, exists := m.presentProfile(d)
	isInUse := slices.ContainsFunc(d.Addresses, func(a address) bool { return a.Local.IsGlobalUnicast() })
	switch {
	case !exists:
		return "nmcli connection up id " + quote(d.Name), false
	case p.activeOn == d.Name && (isInUse || !d.isNIC()): // this takes nothing down
		return "nmcli device reapply " + quote(d.Name), false
	}
	return "nmcli connection up " + m.selector(p), false
}
