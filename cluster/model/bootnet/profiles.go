package bootnet

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// profile is the file of a connection profile: see nm-settings-keyfile(5) and nm-settings-ifcfg-rh(5).
type profile struct {
	path, uuid   string
	device       string // its interface-name; "" for an ifcfg file, which counts only once the daemon has loaded it
	autoconnects bool
	priority     int
	isPort       bool
	methods      map[string]string // ipv4.method and ipv6.method, by familyOf
	addresses    []netip.Addr
	gateways     []netip.Addr
}

func (p profile) isIfcfg() bool { return strings.HasPrefix(p.path, "/etc/sysconfig/") }

// parseProfiles reads files that each follow a line with their path.
func parseProfiles(text string) (all []profile) {
	for file := range strings.SplitSeq("\n"+text, "\n/") {
		path, body, _ := strings.Cut(file, "\n")
		p := profile{path: "/" + path}
		switch {
		case path == "":
			continue
		case p.isIfcfg():
			p.readIfcfg(body)
		default:
			p.readKeyfile(body)
		}
		all = append(all, p)
	}
	return all
}

func (p *profile) readKeyfile(text string) {
	section, settings := "", map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch isIP := section == "ipv4" || section == "ipv6"; {
		case strings.HasPrefix(key, "["):
			section = strings.Trim(key, "[]")
		case isIP && strings.HasPrefix(key, "address"): // ADDRESS/LENGTH,GATEWAY, or ADDRESS;LENGTH;GATEWAY
			if found := addressesIn(strings.NewReplacer(",", " ", ";", " ").Replace(value)); len(found) > 0 {
				p.addresses, p.gateways = append(p.addresses, found[0]), append(p.gateways, found[1:]...)
			}
		case isIP && key == "gateway":
			p.gateways = append(p.gateways, addressesIn(value)...)
		default:
			settings[section+"."+key] = value
		}
	}
	p.uuid, p.device = settings["connection.uuid"], settings["connection.interface-name"]
	p.autoconnects = !isNo(settings["connection.autoconnect"])
	p.priority, _ = strconv.Atoi(settings["connection.autoconnect-priority"])
	p.isPort = settings["connection.master"]+settings["connection.controller"] != ""
	p.methods = map[string]string{"4": cmp.Or(settings["ipv4.method"], "auto"), "6": cmp.Or(settings["ipv6.method"], "auto")}
}

func (p *profile) readIfcfg(text string) {
	settings := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		value, _, _ = strings.Cut(value, "#")
		value = strings.Trim(value, "\"' \t")
		settings[key] = value
		if strings.HasPrefix(key, "IPADDR") || strings.HasPrefix(key, "IPV6ADDR") {
			p.addresses = append(p.addresses, addressesIn(value)...)
		}
	}
	p.uuid, p.autoconnects = settings["UUID"], !isNo(settings["ONBOOT"])
	p.priority, _ = strconv.Atoi(settings["AUTOCONNECT_PRIORITY"])
	p.isPort = settings["MASTER"]+settings["BRIDGE"]+settings["TEAM_MASTER"] != ""
	p.gateways = addressesIn(settings["GATEWAY"] + " " + settings["IPV6_DEFAULTGW"])
	p.methods = map[string]string{"4": "disabled", "6": "auto"}
	if slices.Contains([]string{"dhcp", "bootp"}, strings.ToLower(settings["BOOTPROTO"])) {
		p.methods["4"] = "auto"
	} else if slices.ContainsFunc(p.addresses, netip.Addr.Is4) {
		p.methods["4"] = "manual"
	}
	if isNo(settings["IPV6_AUTOCONF"]) && settings["IPV6ADDR"] != "" {
		p.methods["6"] = "manual"
	}
}

func isNo(value string) bool {
	return slices.Contains([]string{"no", "n", "false", "f", "0"}, strings.ToLower(value))
}
