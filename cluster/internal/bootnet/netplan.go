package bootnet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// netplan is the merged configuration that `netplan get` prints: see netplan(5).
type netplan struct {
	renderer    string
	definitions []definition
}

// definition is the settings of one device.
type definition struct {
	kind, id string // such as ethernets and eno1

	Match              *struct{ Name, MACAddress string }
	SetName            string `yaml:"set-name"`
	ActivationMode     string `yaml:"activation-mode"`
	Renderer           string
	DHCP4              bool
	Gateway4, Gateway6 string
	Addresses          []any // each is ADDRESS/LENGTH, or a map from that to options
	Routes             []map[string]any
}

var errNetplan = errors.New("netplan get: its output is not understood") // the parser's error might quote a secret

func parseNetplan(text string) (*netplan, error) {
	var file struct{ Network map[string]yaml.Node }
	if strings.TrimSpace(text) != "" && yaml.Unmarshal([]byte(text), &file) != nil {
		return &netplan{}, errNetplan
	}
	m := &netplan{renderer: file.Network["renderer"].Value}
	for _, kind := range strings.Fields("ethernets bonds bridges vlans tunnels vrfs wifis dummy-devices virtual-ethernets") {
		for pair := range slices.Chunk(file.Network[kind].Content, 2) {
			def := definition{kind: kind, id: pair[0].Value}
			if def.id == "renderer" {
				continue
			}
			if len(pair) < 2 || pair[1].Decode(&def) != nil {
				return m, errNetplan
			}
			m.definitions = append(m.definitions, def)
		}
	}
	return m, nil
}

// matches takes a match by driver for granted.
func (def definition) matches(d device) bool {
	hasName := func(pattern string) bool {
		return slices.ContainsFunc(append([]string{d.Name}, d.AltNames...), func(name string) bool {
			isMatch, _ := path.Match(strings.ReplaceAll(pattern, "[!", "[^"), name)
			return isMatch
		})
	}
	if def.Match == nil {
		return hasName(def.id)
	}
	isHardware := d.isNIC() || d.LinkType == "infiniband"
	hasMAC := def.Match.MACAddress == "" || strings.EqualFold(def.Match.MACAddress, cmp.Or(d.PermAddr, d.MAC))
	return isHardware && hasMAC && (def.Match.Name == "" || hasName(def.Match.Name) || def.SetName == d.Name)
}

// definitionOf returns the definition of a device, or an empty one for a NIC. Of several that match, it prefers the one
// whose addresses are in use.
func (m *netplan) definitionOf(d device) (found definition, isFound bool) {
	found = definition{kind: "ethernets", id: d.Name}
	isInUse := func(entry any) bool {
		return slices.ContainsFunc(d.Addresses, func(a address) bool { return a.Local == addressOfEntry(entry) })
	}
	for _, def := range m.definitions {
		if def.matches(d) && (!isFound || slices.ContainsFunc(def.Addresses, isInUse)) {
			found, isFound = def, true
		}
	}
	return found, isFound
}

func addressOfEntry(entry any) netip.Addr {
	withOptions, _ := entry.(map[string]any)
	for prefix := range withOptions {
		entry = prefix
	}
	return addressOf(fmt.Sprint(entry))
}

func (m *netplan) setupOf(d device) (setup, bool) {
	def, isKnown := m.definitionOf(d)
	s := setup{source: "netplan's settings for " + d.Name, leases4: def.DHCP4, leases6: true}
	for _, entry := range def.Addresses {
		s.addresses = append(s.addresses, addressOfEntry(entry))
	}
	if def.ActivationMode != "" {
		s.obstacle = "netplan's activation-mode leaves " + d.Name + " down"
	}
	return s, isKnown
}

// set returns the command that adds to a list, or removes a setting if value is nil.
func (def definition) set(key string, value any) string {
	return "netplan set " + quote(def.kind+"."+strings.ReplaceAll(def.id, ".", `\.`)+"."+key+"="+flowYAML(value))
}

// replace needs two commands: netplan appends to a list, and version 0.106 crashes on a second gateway.
func (def definition) replace(key string, value any) []string {
	return []string{def.set(key, nil), def.set(key, value)}
}

func (m *netplan) save(d device, changes []Change) (commands []string) {
	def, isKnown := m.definitionOf(d)
	isTaken := !isKnown && slices.ContainsFunc(m.definitions, func(other definition) bool { return other.id == def.id })
	isShared := def.Match != nil && def.Match.MACAddress == "" && def.SetName == "" && def.Match.Name != d.Name
	if isTaken || isShared { // the address would go to other NICs
		return nil
	}
	if def.ActivationMode != "" {
		commands = append(commands, def.set("activation-mode", nil))
	}
	var added []any
	kept := slices.Clone(def.Addresses)
	for _, c := range changes {
		if c.Add.IsValid() {
			added = append(added, c.Add.String())
		}
		kept = slices.DeleteFunc(kept, func(entry any) bool { return addressOfEntry(entry) == c.Remove.Addr() })
		if c.Gateway.IsValid() {
			commands = append(commands, def.replaceGateway(c.Gateway)...)
		}
	}
	if len(kept) < len(def.Addresses) || len(added) == 0 {
		return append(commands, def.replace("addresses", append(kept, added...))...)
	}
	return append(commands, def.set("addresses", added))
}

func (def definition) replaceGateway(gateway netip.Addr) []string {
	if gateway.Is4() && def.Gateway4 != "" || gateway.Is6() && def.Gateway6 != "" {
		return def.replace("gateway"+familyOf(gateway), gateway.String())
	}
	var routes []any
	isReplaced := false
	for _, route := range def.Routes {
		to := fmt.Sprint(route["to"])
		isDefault := (to == "default" || strings.HasSuffix(to, "/0")) && route["table"] == nil
		if isDefault && !isReplaced && addressOfEntry(route["via"]).BitLen() == gateway.BitLen() {
			route, isReplaced = maps.Clone(route), true
			route["via"] = gateway.String()
		}
		routes = append(routes, route)
	}
	if !isReplaced {
		routes = append(routes, map[string]any{"to": "default", "via": gateway.String()})
	}
	return def.replace("routes", routes)
}

// activate avoids netplan apply where it can, because that also restarts services and renames devices.
func (m *netplan) activate(d device) (string, bool) {
	if def, _ := m.definitionOf(d); cmp.Or(def.Renderer, m.renderer) == "NetworkManager" {
		return "netplan apply", true
	}
	return "netplan generate && networkctl reload", true
}

var plainScalar = regexp.MustCompile(`^[\w./]+$`)

// flowYAML writes a value on one line.
func flowYAML(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
		return "null"
	case []any:
		for _, item := range value {
			parts = append(parts, flowYAML(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			parts = append(parts, flowYAML(key)+": "+flowYAML(value[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	text := fmt.Sprint(value)
	if plainScalar.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}
