package network

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// editFile adds, changes or removes the interface in the new file.
func (c *nodeChange) editFile(s Change, v *view.View) error {
	before := c.read(c.file)
	err := c.checkNotSourced(s.interfaceNames())
	switch {
	case err != nil:
	case s.Action == RemoveInterface:
		err = c.removeInterface(s)
	default:
		var edits []ifupdown.Edit
		if edits, err = c.edits(s, v); err == nil {
			err = c.applyEdits(s.Name, edits...)
		}
	}
	if err != nil {
		return err
	}
	return c.settleUnused(before)
}

// applyEdits edits the new file. An edit replaces all address lines of a stanza. So it is refused if
// the interface with this name would lose an address or the gateway of the other family that way.
func (c *nodeChange) applyEdits(name string, edits ...ifupdown.Edit) error {
	old := c.read(c.file).Interface(name)
	if err := c.file.Apply(c.programTarget(), edits...); err != nil || old == nil {
		return err
	}
	now := c.read(c.file).Interface(name)
	setsAddress := func(o ifupdown.Option) bool { return o.Name == "address" || o.Name == "gateway" }
	for _, p := range old.Addresses {
		isEdited := slices.ContainsFunc(edits, func(e ifupdown.Edit) bool {
			return e.Name == name && slices.ContainsFunc(e.Set, setsAddress) && (e.Family == "inet6") == p.Addr().Is6()
		})
		if !isEdited && (now == nil || !slices.Contains(now.Addresses, p) || gatewayFor(now, p) != gatewayFor(old, p)) {
			return c.refuseEdit("%s would have IPv4 and IPv6 addresses in the same stanza, and clusterctl cannot edit them separately",
				name)
		}
	}
	return nil
}

// edits returns the edits of a node's file that add or change the interface.
func (c *nodeChange) edits(s Change, v *view.View) ([]ifupdown.Edit, error) {
	file := c.read(c.file)
	main, kind, err := c.beginEdit(s, file.Interface(s.Name))
	if err != nil {
		return nil, err
	}
	address, err := c.pickAddress(s, v, kind)
	if err != nil {
		return nil, err
	}
	if old := file.Interface(s.Name); old != nil && len(ofFamily(old.Addresses, address.Addr())) > 1 {
		return nil, c.refuseEdit("cannot edit %s because it has multiple addresses", s.Name)
	}
	var edits, second []ifupdown.Edit // second is the stanza of the other address family
	if s.Take != "" {
		taken := file.Interface(s.Take)
		if err := c.checkTakeable(s.Take, taken); err != nil {
			return nil, err
		}
		address = taken.Addresses[0]
		c.taken.from, c.taken.to = s.Take, s.Name
		s.takeOver(taken, kind)
		for i, a := range taken.Addresses {
			edits = append(edits, withoutAddress(s.Take, a))
			edit := &main
			if i > 0 {
				second = []ifupdown.Edit{addressEdit(Change{Name: s.Name, Gateway: gatewayFor(taken, a)}, a)}
				edit = &second[0]
			}
			if metric := routeMetrics(file, a.Addr())[s.Take]; metric != "" {
				edit.Set = append(edit.Set, ifupdown.Option{Name: "metric", Value: metric})
			}
		}
	}
	if s.NAT != "" && !address.Addr().Is4() {
		return nil, c.refuse(howto.Step("Specify an IPv4 address, such as 10.10.10.1/24"),
			"NAT through %s requires an IPv4 network for the guests", s.NAT)
	}
	s.Ports = c.portNames(s.Ports)
	ports, err := c.portEdits(s, file)
	if err != nil {
		return nil, err
	}
	edits = append(edits, ports...)
	if address.IsValid() || s.Gateway.IsValid() {
		edits = append(edits, gatewayEdits(s, file)...)
		edit := addressEdit(s, address)
		if s.Action == AddInterface {
			main.Family = edit.Family
		}
		edits = append(edits, edit)
	}
	main.Set, main.Add = append(main.Set, kindOptions(s, kind, file.Interface(s.Name))...), commandOptions(s.Run)
	if mac := c.inheritedMAC(s); mac != "" {
		main.Set = append(main.Set, ifupdown.Option{Name: "hwaddress", Value: mac})
		if kind == ifupdown.Bond {
			main.Add = append(main.Add, ifupdown.Option{Name: "post-up", Value: raiseBondPorts})
		}
	}
	if s.MTU > 0 {
		edits = append(edits, mtuEdits(s, file)...)
		main.Set = append(main.Set, ifupdown.Option{Name: "mtu", Value: strconv.Itoa(s.MTU)})
	}
	hasFirewall := slices.ContainsFunc(c.Devices, func(d Device) bool { return strings.HasPrefix(d.Name, "fwbr") })
	forwarding := forwardingEdits(s, c.nameInFile(file, s.Routed), address, hasFirewall)
	return slices.Concat(edits, []ifupdown.Edit{main}, second, forwarding), nil
}

// raiseBondPorts is for a bond with a hwaddress. At boot, ifupdown2 takes the ports down to set the address, and
// may leave one down because its cache still says that the port is up (process_hwaddress in addons/address.py).
const raiseBondPorts = `for port in $(cat /sys/class/net/$IFACE/bonding/slaves); do ip link set $port up; done`

// inheritedMAC returns the MAC address that a new bridge or bond must have, so that the switch sees
// the same one as before; "" if any will do. Without it, udev or Linux would choose one.
func (c *nodeChange) inheritedMAC(s Change) string {
	replaced := c.FindDevice(cmp.Or(s.Take, s.Under))
	if replaced == nil {
		return ""
	}
	mac := ""
	for _, port := range s.Ports {
		card, _, _ := strings.Cut(port, ".")
		d := c.FindDevice(card)
		switch isBelow := slices.Contains(c.devicesOn(card), replaced); {
		case isBelow && s.Take != "":
			return replaced.MAC
		case isBelow: // the bridge may have its MAC from this port
			return d.MAC
		case d != nil && s.Take != "": // on another cable, where the old MAC would be there twice
			mac = cmp.Or(mac, d.MAC)
		}
	}
	return mac
}

// portEdits returns the edits of the interface's ports, and of the bridge whose port it becomes.
func (c *nodeChange) portEdits(s Change, file *reading) ([]ifupdown.Edit, error) {
	var edits []ifupdown.Edit
	for _, name := range append([]string{s.Name, s.NAT, s.Routed}, s.Ports...) {
		card, _, _ := strings.Cut(name, ".") // a VLAN is made when it is needed
		if card != "" && card != s.Name && c.FindDevice(card) == nil && file.Interface(card) == nil {
			return nil, fmt.Errorf("interface %s does not exist", card)
		}
	}
	for _, port := range s.Ports {
		if known := file.Interface(port); known == nil || known.Kind == ifupdown.NIC { // a bond has to be set up by itself
			edits = append(edits, ifupdown.Edit{Name: port, Auto: ifupdown.NoBoot})
		}
	}
	if s.Under == "" {
		return edits, nil
	}
	bridge := file.Interface(s.Under)
	if bridge == nil || bridge.Kind != ifupdown.Bridge {
		return nil, fmt.Errorf("bridge %s is not defined in %s", s.Under, node.InterfacesPath)
	}
	return append(edits, ifupdown.Edit{
		Name: s.Under, Family: familyOf(bridge), Set: []ifupdown.Option{{Name: "bridge-ports", Value: s.Name}},
	}), nil
}

// setsRoute matches a command that needs the address of its interface.
var setsRoute = regexp.MustCompile(`\b(route|ip (-[46] )?(r|ro)) (a|add|replace)\b`)

// checkTakeable refuses to take over from an interface with more than a fixed address and a gateway
// for each address family.
func (c *nodeChange) checkTakeable(name string, taken *ifupdown.Interface) error {
	switch {
	case taken == nil || len(taken.Addresses) == 0:
		return fmt.Errorf("%s has no static address in %s", name, node.InterfacesPath)
	case len(taken.Addresses) > 2 || len(ofFamily(taken.Addresses, taken.Addresses[0].Addr())) > 1 || len(taken.Methods) != len(taken.Addresses):
		return c.refuseEdit("cannot move the address of %s: the interface has a dynamic address, or multiple addresses of the same family",
			name)
	case hasAlias(c.read(c.file), name):
		return c.refuseEdit("%s has an alias, which would stop working once the interface becomes a port", name)
	case taken.Value("vrf") != "":
		return c.refuseEdit("cannot move the address of %s: the interface belongs to VRF %s", name, taken.Value("vrf"))
	case regexp.MustCompile(`( -[io] |/conf/)` + regexp.QuoteMeta(c.deviceName(name)) + `[\s/]`).Match(c.file.Bytes()):
		return c.refuseEdit("NAT or routing commands refer to %s and would stop working if its address were moved", name)
	case taken.Value("pointopoint") != "" ||
		slices.ContainsFunc(taken.Options, func(o ifupdown.Option) bool { return setsRoute.MatchString(o.Value) }):
		return c.refuseEdit("%s has routes that would stop working if its address were moved", name)
	}
	return nil
}

// ofFamily returns the addresses that are IPv4 or IPv6 like another one.
func ofFamily(addresses []netip.Prefix, like netip.Addr) []netip.Prefix {
	return lists.Filter(addresses, func(p netip.Prefix) bool { return p.Addr().BitLen() == like.BitLen() })
}

// gatewayFor returns the gateway that belongs to an address of an interface, or the zero Addr.
func gatewayFor(i *ifupdown.Interface, address netip.Prefix) netip.Addr {
	for _, g := range i.Gateways {
		if g.Is6() == address.Addr().Is6() {
			return g
		}
	}
	return netip.Addr{}
}

// withoutAddress returns the edit that takes an address and its gateway from an interface.
func withoutAddress(name string, address netip.Prefix) ifupdown.Edit {
	e := addressEdit(Change{Name: name}, address)
	e.Method, e.Set = "manual", []ifupdown.Option{{Name: "address"}, {Name: "gateway"}}
	return e
}

// beginEdit returns the edit of the interface as far as it does not depend on settings, and
// what the interface is. old is the interface as the file has it, or nil.
func (c *nodeChange) beginEdit(s Change, old *ifupdown.Interface) (ifupdown.Edit, ifupdown.Kind, error) {
	if s.Action == AddInterface {
		kind := kindOfName(s.Name)
		return ifupdown.Edit{Name: s.Name, Auto: ifupdown.AutoBoot}, kind, c.checkFree(s.Name, kind, old)
	}
	if old == nil {
		return ifupdown.Edit{}, "", fmt.Errorf("%s is not defined in %s", s.Name, node.InterfacesPath)
	}
	var ps problem.Problems
	s.checkKind(&ps, old.Kind)
	if s.Gateway.IsValid() && len(old.Addresses) == 0 && !s.Network.IsValid() && len(s.Addrs) == 0 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify an address as well"),
			"cannot set a gateway because %s has no address", s.Name)
	}
	return ifupdown.Edit{Name: s.Name, Family: familyOf(old)}, old.Kind, ps.Err()
}

// familyOf returns the address family of the interface's first stanza: inet or inet6.
func familyOf(i *ifupdown.Interface) string {
	family, _, _ := strings.Cut(i.Methods[0], " ")
	return family
}

// takeOver gives the new interface what another one has, besides its address.
func (s *Change) takeOver(taken *ifupdown.Interface, kind ifupdown.Kind) {
	if !s.Gateway.IsValid() {
		s.Gateway = gatewayFor(taken, taken.Addresses[0])
	}
	if s.MTU == 0 {
		s.MTU = taken.MTU()
	}
	if len(s.Ports) == 0 && (kind == ifupdown.Bridge || kind == ifupdown.Bond) {
		s.Ports = []string{taken.Name}
	}
}

// checkFree refuses to add an interface that is there already.
func (c *nodeChange) checkFree(name string, kind ifupdown.Kind, old *ifupdown.Interface) error {
	device := c.FindDevice(name)
	switch {
	case kind != ifupdown.NIC && old != nil, kind != ifupdown.NIC && device != nil && c.Pending == nil:
		return fmt.Errorf("%s already exists", name)
	case kind != ifupdown.NIC:
		return nil
	case device == nil:
		return c.refuse(howto.If("To create an interface, use a name such as vmbr0 for a bridge, bond0 for a bond, or eno1.5 for a VLAN"),
			"NIC %s does not exist", name)
	case len(device.Addresses) > 0 || device.Master != "":
		return fmt.Errorf("%s is already in use", name)
	}
	return nil
}

// addressEdit returns the edit of the stanza that an address and a gateway go into.
func addressEdit(s Change, address netip.Prefix) ifupdown.Edit {
	e := ifupdown.Edit{Name: s.Name, Family: "inet"}
	if address.Addr().Is6() || !address.IsValid() && s.Gateway.Is6() {
		e.Family = "inet6"
	}
	if address.IsValid() {
		e.Method = "static"
		e.Set = append(e.Set, ifupdown.Option{Name: "address", Value: address.String()})
	}
	if s.Gateway.IsValid() {
		e.Set = append(e.Set, ifupdown.Option{Name: "gateway", Value: s.Gateway.String()})
	}
	return e
}

// gatewayEdits takes the default gateway from the interface that has it, since there is one
// for each family. A gateway in another VRF, or with another metric, is no rival and stays.
func gatewayEdits(s Change, file *reading) []ifupdown.Edit {
	var edits []ifupdown.Edit
	name, vrf := cmp.Or(s.Take, s.Name), ""
	if own := file.Interface(name); own != nil {
		vrf = own.Value("vrf")
	}
	metrics, usual := routeMetrics(file, s.Gateway), "0"
	if s.Gateway.Is6() {
		usual = "1024"
	}
	for _, i := range file.Interfaces() {
		if i.Value("vrf") != vrf || cmp.Or(metrics[i.Name], usual) != cmp.Or(metrics[name], usual) {
			continue
		}
		if i.Name != s.Name && i.Name != s.Take &&
			slices.ContainsFunc(i.Gateways, func(g netip.Addr) bool { return g.BitLen() == s.Gateway.BitLen() }) {
			edits = append(edits, ifupdown.Edit{
				Name: i.Name, Family: addressEdit(s, netip.Prefix{}).Family, Set: []ifupdown.Option{{Name: "gateway"}},
			})
		}
	}
	return edits
}

// routeMetrics returns the metrics that interfaces set for the family of an address. A metric counts
// only for its own stanza, which with ifupdown2 may have both families.
func routeMetrics(file *reading, like netip.Addr) map[string]string {
	isOfFamily := func(o ifupdown.Option) bool {
		return (o.Name == "address" || o.Name == "gateway") && strings.Contains(o.Value, ":") == like.Is6()
	}
	metrics := map[string]string{}
	for _, s := range file.Stanzas {
		i := slices.IndexFunc(s.Options, func(o ifupdown.Option) bool { return o.Name == "metric" })
		if i >= 0 && slices.ContainsFunc(s.Options, isOfFamily) {
			metrics[s.Name] = s.Options[i].Value
		}
	}
	return metrics
}

// mtuEdits raises the MTU of what the interface is built on. A bond gives its own to its
// ports.
func mtuEdits(s Change, file *reading) []ifupdown.Edit {
	var edits []ifupdown.Edit
	below := s.Ports
	if old := file.Interface(s.Name); old != nil && len(below) == 0 {
		below = old.Ports
	}
	if parent, _, isVLAN := strings.Cut(s.Name, "."); isVLAN {
		below = []string{parent}
	}
	for _, name := range below {
		if i := file.Interface(name); i == nil || max(i.MTU(), 1500) < s.MTU {
			edits = append(edits, ifupdown.Edit{Name: name, Set: []ifupdown.Option{{Name: "mtu", Value: strconv.Itoa(s.MTU)}}})
			edits = append(edits, mtuEdits(Change{Name: name, MTU: s.MTU}, file)...)
		}
	}
	return edits
}

// kindOptions returns the options that bridges and bonds have. A new interface gets the usual
// ones; old is nil then.
func kindOptions(s Change, kind ifupdown.Kind, old *ifupdown.Interface) []ifupdown.Option {
	var set []ifupdown.Option
	option := func(name, value string) { set = append(set, ifupdown.Option{Name: name, Value: value}) }
	isNew := s.Action == AddInterface
	ports := cmp.Or(strings.Join(s.Ports, " "), "none")
	switch kind {
	case ifupdown.Bridge:
		if isNew || len(s.Ports) > 0 {
			option("bridge-ports", ports)
		}
		if stp := cmp.Or(s.STP, "off"); isNew || s.STP != "" {
			option("bridge-stp", stp)
			option("bridge-fd", map[string]string{"on": "2", "off": "0"}[stp]) // Linux refuses less than 2 s with STP
		}
		if s.VLANs {
			option("bridge-vlan-aware", "yes")
		}
		if s.VLANs && (old == nil || old.Value("bridge-vids") == "") {
			option("bridge-vids", "2-4094")
		}
	case ifupdown.Bond:
		if isNew || len(s.Ports) > 0 {
			option("bond-slaves", ports)
		}
		if isNew {
			option("bond-miimon", "100")
		}
		set = append(set, bondOptions(s)...)
	}
	return set
}

// bondOptions returns the mode of a bond, and what belongs to that.
func bondOptions(s Change) []ifupdown.Option {
	var set []ifupdown.Option
	option := func(name, value string) { set = append(set, ifupdown.Option{Name: name, Value: value}) }
	if s.Mode == "" && s.Action == AddInterface {
		s.Mode = "active-backup" // works with every switch
	}
	if s.Mode != "" {
		option("bond-mode", ifupdown.BondMode(s.Mode))
	}
	if s.Hash != "" {
		option("bond-xmit-hash-policy", s.Hash)
	}
	if s.Mode == "" {
		return set
	}
	lacpRate := ""
	if ifupdown.BondMode(s.Mode) == "802.3ad" {
		lacpRate = "fast" // a silent port is noticed after 3 s, not 90
	}
	option("bond-lacp-rate", lacpRate)
	if ifupdown.BondMode(s.Mode) != "active-backup" {
		option("bond-primary", "")
	}
	return set
}

// commandOptions returns the lines that run commands.
func commandOptions(commands []string) []ifupdown.Option {
	var add []ifupdown.Option
	for _, text := range commands {
		moment, command, _ := strings.Cut(text, " ")
		add = append(add, ifupdown.Option{Name: moment, Value: strings.TrimSpace(command)})
	}
	return add
}

// forwardingEdits returns the edits with which the node forwards packets of its guests. ifupdown2
// runs a post-up again at every reload, so it first checks whether the rule is there. hasFirewall
// says whether guests are behind Proxmox VE's firewall. routed is s.Routed as the file calls it.
func forwardingEdits(s Change, routed string, address netip.Prefix, hasFirewall bool) []ifupdown.Edit {
	forward := ifupdown.Option{Name: "post-up", Value: "echo 1 > /proc/sys/net/ipv4/ip_forward"}
	var edits []ifupdown.Edit
	if s.Routed != "" {
		edits = append(edits, ifupdown.Edit{
			Name: routed, Add: []ifupdown.Option{forward, {Name: "post-up", Value: "echo 1 > /proc/sys/net/ipv4/conf/" + s.Routed + "/proxy_arp"}},
		})
	}
	if s.NAT != "" {
		rule := fmt.Sprintf("POSTROUTING -s %s -o %s -j MASQUERADE", address.Masked(), s.NAT)
		edits = append(edits, ifupdown.Edit{Name: s.Name, Add: []ifupdown.Option{forward,
			{Name: "post-up", Value: "iptables -t nat -C " + rule + " || iptables -t nat -A " + rule},
			{Name: "post-down", Value: "iptables -t nat -D " + rule}}})
	}
	if s.NAT != "" && hasFirewall {
		// Linux skips NAT for a connection that the firewall has seen, unless that was in another
		// zone. This rule serves all bridges, so no post-down removes it.
		const rule = "PREROUTING -i fwbr+ -j CT --zone 1"
		edits = append(edits, ifupdown.Edit{
			Name: s.Name, Add: []ifupdown.Option{{Name: "post-up", Value: "iptables -t raw -C " + rule + " || iptables -t raw -I " + rule}},
		})
	}
	return edits
}

// pickAddress returns the new address of a node; the zero Prefix if it gets none.
func (c *nodeChange) pickAddress(s Change, v *view.View, kind ifupdown.Kind) (netip.Prefix, error) {
	for name, a := range s.Addrs {
		if i := v.FindNode(name); i >= 0 && v.Nodes[i].Name == c.Node {
			return a, nil
		}
	}
	switch {
	case len(s.Addrs) > 0 && s.Action == SetInterface:
		return netip.Prefix{}, nil
	case len(s.Addrs) > 0:
		return netip.Prefix{}, c.refuse(howto.Step("Add --address "+c.Node+"=ADDRESS/LENGTH"), "no address was specified for this node")
	case !s.Network.IsValid():
		return netip.Prefix{}, nil
	case s.Network.Addr() != s.Network.Masked().Addr():
		isInner := kind == ifupdown.Bridge && len(s.Ports) == 0
		if isInner {
			old := c.read(c.file).Interface(s.Name)
			isInner = old == nil || len(old.Ports) == 0
		}
		if !isInner && len(s.Nodes) != 1 {
			return netip.Prefix{}, c.refuse(howto.Step(fmt.Sprintf("Specify a network instead, such as %s", s.Network.Masked())),
				"%s is a host address, so all nodes would get the same address", s.Network)
		}
		return s.Network, nil
	}
	for _, own := range c.outerAddresses() {
		if c.isLinkAddress(0, own.Addr()) {
			return c.hostIn(s.Network, own.Addr().String())
		}
	}
	return c.hostIn(s.Network, c.view.Conf.Addrs[0])
}

// hostIn returns the address in a network that has the host part of another address.
func (c *nodeChange) hostIn(network netip.Prefix, other string) (netip.Prefix, error) {
	const remedy = "Specify the address of each node with --address."
	from, err := netip.ParseAddr(other)
	if err != nil || from.BitLen() != network.Addr().BitLen() {
		return netip.Prefix{}, c.refuse(howto.Say(remedy), "cannot derive an address in %s from the link 0 address %q", network, other)
	}
	bytes, host := network.Addr().AsSlice(), from.AsSlice()
	last := slices.Clone(bytes) // the broadcast address
	for i, mask := range net.CIDRMask(network.Bits(), network.Addr().BitLen()) {
		bytes[i] |= host[i] &^ mask
		last[i] |= ^mask
	}
	a, _ := netip.AddrFromSlice(bytes)
	if a == network.Addr() || slices.Equal(bytes, last) {
		return netip.Prefix{}, c.refuse(howto.Say(remedy), "the host part of the link 0 address does not fit into %s", network)
	}
	return netip.PrefixFrom(a, network.Bits()), nil
}
