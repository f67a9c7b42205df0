package fencing

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

// route is a member's way to a device. The zero value means that nothing is known.
type route struct {
	destination, source string
	isMissing           bool
	isLocal             bool // the address is the member's own, and no loopback address
}

func (s *Survey) routeTo(d *device, member, target string) route {
	address := d.addressFor(target)
	answer := s.answers[member][ask("route", address)]
	text, err := answer.Text()
	if err != nil { // other agents may go through a proxy, or take a URL or an alias of ssh
		_, parseErr := netip.ParseAddr(address)
		return route{isMissing: exitedWith(answer, 1) && (parseErr == nil || d.tool == ipmitool || d.kind == pdu)}
	}
	return parseRoute(text)
}

var routeLine = regexp.MustCompile(`^(local )?(\S+) .*\bsrc (\S+)`)

// parseRoute reads the output of ip route get.
func parseRoute(text string) route {
	match := routeLine.FindStringSubmatch(text)
	if match == nil {
		return route{}
	}
	address, err := netip.ParseAddr(match[2])
	return route{destination: match[2], source: match[3], isLocal: match[1] != "" && err == nil && !address.IsLoopback()}
}

// hostOf returns the address of a device, resolved if possible.
func (s *Survey) hostOf(d *device, target string) string {
	return cmp.Or(s.routeTo(d, s.cluster.Contact, target).destination, d.addressFor(target))
}

// endpointOf is the same for all devices that talk to one piece of hardware.
func (s *Survey) endpointOf(d *device, target string) [4]string {
	return [4]string{cmp.Or(s.hostOf(d, target), d.ID), d.get("ipport"), d.get("target"), d.get("systems_uri", "systems-uri")}
}

// checkWiring finds a device that would switch another member.
func (t trial) checkWiring(d *device) finding {
	if d.kind != bmc && d.kind != pdu && d.kind != other {
		return finding{}
	}
	remedy := "Correct the address, pcmk_host_list or pcmk_host_map of " + d.ID + "."
	if owner := t.findOwner(d); owner == t.Target {
		return finding{}
	} else if owner != "" {
		return found(misfires, howto.Say(remedy), "%s would fence %s instead", d.ID, owner)
	}
	endpoint, plugs := t.endpointOf(d, t.Target), d.plugsOf(t.Target)
	isOwn := func(plug string) bool { return slices.Contains(plugs, plug) }
	for _, twin := range t.devices {
		for _, member := range twin.targets {
			if member != t.Target && slices.ContainsFunc(twin.plugsOf(member), isOwn) && t.endpointOf(twin, member) == endpoint {
				return found(misfires, howto.Say(remedy),
					"the fencing settings for %s (device %s) and %s (device %s) would power off the same machine",
					t.Target, d.ID, member, twin.ID)
			}
		}
	}
	return finding{}
}

// findOwner returns the member whose BMC has the device's address, or whose name the plug has. It is "" if there is none.
func (t trial) findOwner(d *device) string {
	host := t.hostOf(d, t.Target)
	for _, member := range slices.Concat([]string{t.Target}, t.members) {
		own, err := t.answers[member]["bmc"].Text()
		if d.kind == bmc && err == nil && own != "" && own == host || containsFold(d.plugsOf(t.Target), member) {
			return member
		}
	}
	return ""
}

// checkPowerCords finds a PDU of the node that keeps it running while these devices switch another.
func (t trial) checkPowerCords(ids []string) finding {
	var switched [][4]string
	for _, id := range ids {
		d := t.device(id)
		if d == nil || d.kind != pdu {
			return finding{}
		}
		switched = append(switched, t.endpointOf(d, t.Target))
	}
	for _, d := range t.devices {
		isSecond := d.kind == pdu && d.hostCheck() == staticList && d.isFor(t.Target) && len(d.users) > 0
		if isSecond && !slices.Contains(switched, t.endpointOf(d, t.Target)) {
			return found(mayMisfire, howto.Step("Put all PDUs for "+t.Target+" in the same fencing level"),
				"the node may still get power from %s while its outlet on %s is off", d.ID, ids[0])
		}
	}
	return finding{}
}

// outlet is a line of an agent's list: a plug of a PDU, a virtual machine, or a slot of sbd.
type outlet struct {
	names []string // its id, and perhaps a label
	isOff bool
}

// parseOutlets reads the output of list or list-status. Agents without a real list print a notice.
func parseOutlets(list string) []outlet {
	var all []outlet
	for line := range strings.Lines(list) {
		names := strings.Split(strings.TrimSpace(line), ",")
		if len(names) == 1 { // as fence_xvm and the plugins print it
			names = strings.Fields(line)
		}
		if len(names) > 0 && names[0] != "N/A" && names[0] != "NOTICE:" {
			all = append(all, outlet{names, len(names) > 2 && strings.EqualFold(names[len(names)-1], "off")})
		}
	}
	return all
}

// findOutlet returns the index of the outlet with that id, or else with that label, or -1.
func (d *device) findOutlet(outlets []outlet, plug string) int {
	if i := slices.IndexFunc(outlets, func(o outlet) bool { return o.names[0] == plug }); i >= 0 {
		return i
	}
	ignoresCase := d.kind != other || d.isPlugin() // hypervisors and clouds do not
	return slices.IndexFunc(outlets, func(o outlet) bool {
		return slices.Contains(o.names, plug) || ignoresCase && containsFold(o.names, plug)
	})
}

// takesLabels reports whether the agent finds a plug by its label too.
func (d *device) takesLabels() bool {
	agents := strings.Fields("apc apc_snmp eaton_snmp tripplite_snmp ipdu wti ifmib vbox docker gce xenapi")
	return d.isPlugin() || slices.Contains(agents, strings.TrimPrefix(d.Agent, "fence_"))
}

// unlistedPlug matches what agents accept although their lists have another name for it: a UUID, a path, or SWITCH:PORT.
var unlistedPlug = regexp.MustCompile(`^[[:xdigit:]-]{36}$|[/:]`)

// lacksPlug reports whether a list should have a plug as an id, and does not.
func (d *device) lacksPlug(outlets []outlet, plug string) bool {
	i := d.findOutlet(outlets, plug)
	isListed := i >= 0 && (strings.EqualFold(outlets[i].names[0], plug) || d.takesLabels())
	return !isListed && len(outlets) > 0 && !unlistedPlug.MatchString(plug)
}

// needsPlugCheck reports whether only the action status can tell if the device has a target's plugs. A list may be cut off, as
// those of fence_ibm_vpc and fence_aliyun are, or have other names than the agent takes, as that of fence_cisco_ucs does.
func (d *device) needsPlugCheck(target string) bool {
	l := d.logins[target]
	canAsk := (d.kind == pdu || d.kind == other) && d.can("status") && (d.takes("port") || d.takes("plug"))
	if !canAsk || l == nil || !l.hasList() || !d.isFor(target) {
		return false
	}

	outlets := parseOutlets(l.list)
	return slices.ContainsFunc(d.plugsOf(target), func(plug string) bool { return d.lacksPlug(outlets, plug) })
}

// checkPlugs compares the target's plugs with what the login has shown. The target runs, so they must be on.
func (t trial) checkPlugs(d *device) finding {
	const phrase = "fence device plugs"
	l, check, remedy := d.logins[t.Target], d.plugChecks[t.Target], howToCorrectPlug(d)
	isOff := found(misfires, howto.Say(remedy),
		"%s must be controlling the wrong machine: it reports that %s is powered off, but the node is running", d.ID, t.Target)
	switch {
	case l != nil && l.result == foundOff, check != nil && check.result == foundOff:
		return isOff
	case d.kind == bmc, d.kind == heuristic, d.kind == reservation:
		return finding{}
	case l != nil && l.result == succeeded && l.action == "status":
		t.basis.AddChecked(phrase)
		return finding{}
	case l == nil, !l.hasList():
		t.basis.AddUntested(phrase)
		return finding{}
	case strings.TrimSpace(l.list) == "": // a cloud's agent succeeds in the wrong region, and without rights
		return found(isUnknown, howto.Step("Check the account's permissions and the region or filter configured for "+d.ID),
			"%s does not list any plugs or machines", d.ID)
	}
	outlets := parseOutlets(l.list)
	for _, plug := range d.plugsOf(t.Target) {
		switch i := d.findOutlet(outlets, plug); {
		case d.lacksPlug(outlets, plug) && (check == nil || check.result != succeeded):
			return t.explainUnlistedPlug(d, plug, i >= 0)
		case i < 0 && check == nil:
			t.basis.AddUntested(phrase)
		case i < 0:
			t.basis.AddChecked(phrase)
		case outlets[i].isOff:
			return isOff
		default:
			isLabel := func(member string) bool { return containsFold(outlets[i].names, member) }
			if owner := slices.IndexFunc(t.members, isLabel); owner >= 0 && !isLabel(t.Target) {
				return found(mayMisfire, howto.Join(howto.Say(remedy), howto.If("If the label is wrong, correct it on the device")),
					"plug %s on %s is labeled %s", plug, d.ID, t.members[owner])
			}
			t.basis.AddChecked(phrase)
		}
	}
	return finding{}
}

func howToCorrectPlug(d *device) string {
	return "Correct the address or pcmk_host_map of " + d.ID + "."
}

// explainUnlistedPlug is for a plug that neither the device's list nor its status has confirmed.
func (t trial) explainUnlistedPlug(d *device, plug string, isLabel bool) finding {
	check := d.plugChecks[t.Target]
	switch {
	case check != nil && check.result != wasRefused:
		return found(isUnknown, howto.Step("Try again. If the device is slow, increase --tool-timeout"),
			"%s does not list plug %s and did not report its status", d.ID, plug)
	case !isLabel:
		return found(fails, howto.Say(howToCorrectPlug(d)), "fence device %s has no plug %s", d.ID, plug)
	}

	f := found(fails, howto.Step(fmt.Sprintf("Map %s to its plug id in the pcmk_host_map of %s", t.Target, d.ID)),
		"%s lists %s only as a label, not as a plug id", d.ID, plug)
	if check == nil {
		f.outcome = isUnknown
	}
	return f
}
