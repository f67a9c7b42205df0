package ifupdown

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unique"
)

var (
	joinsVRF = regexp.MustCompile(`\bip\s+link\s+set\s.*\s(?:vrf|master)\s+(\S+)`)
	// addsRoute captures the destination.
	addsRoute = regexp.MustCompile(`\b(?:ip\s+(?:-[46]\s+)?r(?:o|oute)?|route(?:\s+-\S+|\s+inet6?)*)\s+(?:a|add|replace)\s+` +
		`(?:(?:-\S+|inet6?|to|unicast)\s+)*(\S+)`)
	hasNextHop   = regexp.MustCompile(`\s(?:via|gw)\s`)
	dropsPackets = regexp.MustCompile(`\s(?:blackhole|unreachable|prohibit|reject)\b`)
	usesPolicy   = regexp.MustCompile(`\bip\s+(?:-[46]\s+)?(?:rule\s|r.*\stable\s)`)
	namesIPv6    = regexp.MustCompile(`\s(?:-6|inet6)\s|:[[:xdigit:]]*:`)
)

// routing is how packets find a device.
type routing struct {
	vrf        unique.Handle[string] // "" is the main table
	ipv4, ipv6 ownRoutes
}

// ownRoutes are the routes of one family that lead to a device, besides those of its networks.
type ownRoutes struct {
	mayBeAnywhere bool         // by routing rules, a peer, or a destination that only the shell knows
	destinations  []netip.Addr // of the routes without a next hop, sorted
}

// family returns the routes of the family that an address has.
func (r *routing) family(a netip.Addr) *ownRoutes {
	if a.Is6() {
		return &r.ipv6
	}
	return &r.ipv4
}

func (r *ownRoutes) hasRoutes() bool { return len(r.destinations) > 0 }

// choosesDeviceIn reports whether the routes choose the device for hosts in a network. Then
// other devices may be in that network too.
func (r *ownRoutes) choosesDeviceIn(network netip.Prefix) bool {
	k, _ := slices.BinarySearchFunc(r.destinations, network.Masked().Addr(), netip.Addr.Compare)
	return r.mayBeAnywhere || k < len(r.destinations) && network.Contains(r.destinations[k])
}

// routings returns the routing of each device.
func (c *checker) routings() map[*entry]*routing {
	all := map[*entry]*routing{}
	for _, e := range c.entries {
		if e.device == e {
			all[e] = e.readRouting()
		}
	}
	return all
}

func (e *entry) readRouting() *routing {
	r, vrf := &routing{}, e.Value("vrf")
	if e.has("vrf-table") {
		vrf = e.Name
	}
	for _, o := range e.Options {
		if o.Name == "pointopoint" {
			peer, _ := netip.ParseAddr(o.Value)
			r.family(peer).mayBeAnywhere = true
		}
	}
	for _, o := range e.commands() {
		if m := joinsVRF.FindStringSubmatch(o.Value); m != nil {
			vrf = m[1]
		}
		for command := range strings.FieldsFuncSeq(o.Value, func(r rune) bool { return strings.ContainsRune(";&|", r) }) {
			r.noteCommand(command)
		}
	}
	r.vrf = unique.Make(vrf)
	slices.SortFunc(r.ipv4.destinations, netip.Addr.Compare)
	slices.SortFunc(r.ipv6.destinations, netip.Addr.Compare)
	return r
}

// noteCommand notes the route or the routing rule that a command adds, if it leads to the device.
func (r *routing) noteCommand(command string) {
	route, isPolicy := addsRoute.FindStringSubmatch(command), usesPolicy.MatchString(command)
	isOnLink := route != nil && !hasNextHop.MatchString(command)
	if !isPolicy && !isOnLink || dropsPackets.MatchString(command) {
		return
	}
	everywhere := netip.IPv4Unspecified()
	if namesIPv6.MatchString(command) {
		everywhere = netip.IPv6Unspecified()
	}
	routes := r.family(everywhere)
	if isPolicy {
		routes.mayBeAnywhere = true
		return
	}
	text, _, _ := strings.Cut(route[1], "/")
	switch destination, err := netip.ParseAddr(text); {
	case err == nil:
		routes.destinations = append(routes.destinations, destination)
	case text == "default":
		routes.destinations = append(routes.destinations, everywhere)
	default: // a variable, which may be of either family
		routes.mayBeAnywhere, r.ipv6.mayBeAnywhere = true, true
	}
}
