package op

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/format/ifupdown"
)

// The kinds of Op for a node's network.
const (
	KindTryNetwork         Kind = "try"
	KindTryNetworkDetached Kind = "launch"
	KindAwaitNetwork       Kind = "await"
	KindKeepNetwork        Kind = "confirm"
	KindRevertNetwork      Kind = "return"
)

var networkKinds = table{
	KindTryNetwork:         {file: "keeper.sh", limit: networkLimit, checkName: checkTrialWords},
	KindTryNetworkDetached: {file: "keeper.sh", limit: networkLimit, checkName: checkTrialWords},
	KindAwaitNetwork:       {file: "keeper.sh", limit: networkLimit},
	KindKeepNetwork:        {file: "keeper.sh", limit: networkLimit, checkName: checkInterfaceStates},
	KindRevertNetwork:      {file: "keeper.sh", limit: networkLimit, checkName: checkTrialWords},
}

// Trial is a new network that a unit on a node tries. The unit returns to the old one unless Keep comes in time.
type Trial struct {
	Node, Path string
	Old, New   string // the hashes of the file; Old may be Absent
	Timeout    time.Duration
	MovesSSH   bool // the node gets another SSH address, so the trial begins when the executor has disconnected

	Interfaces       []string        // only these are set up; none: all
	RevertInterfaces []string        // the same for Revert
	Changes          []AddressChange // if there are any, no interface is set up
	Conditions       []Condition
}

// Try begins the trial.
func (t Trial) Try() Op {
	if t.MovesSSH {
		return t.switchOp(KindTryNetworkDetached, t.Interfaces)
	}
	return t.switchOp(KindTryNetwork, t.Interfaces)
}

// Keep puts the new file in place, if the trial still runs and the node meets the conditions. The executor reconnects first.
func (t Trial) Keep() Op {
	return Op{Kind: KindKeepNetwork, Node: t.Node, Path: t.Path, Blob: t.New, Base: t.Old, Name: join(t.Conditions)}
}

// Revert returns to the old network, also after Keep.
func (t Trial) Revert() Op { return t.switchOp(KindRevertNetwork, t.RevertInterfaces) }

func (t Trial) switchOp(kind Kind, names []string) Op {
	return Op{
		Kind: kind, Node: t.Node, Path: t.Path, Blob: t.New, Base: t.Old,
		Name: cmp.Or(join(t.Changes), join(names)), N: uint32(t.Timeout / time.Second),
	}
}

// AwaitNetwork waits until the network of Trial.Try is ready to be kept. The executor sends it if it has reconnected meanwhile.
func AwaitNetwork(try Op) Op {
	try.Kind = KindAwaitNetwork
	return try
}

// SetsUpAllInterfaces reports whether Trial.Try or Trial.Revert is limited neither to some interfaces nor to addresses.
func SetsUpAllInterfaces(o Op) bool { return o.Name == "" }

// AddressChange is a word for keeper_addresses.sh.
type AddressChange string

// AddAddress gives a device one more address.
func AddAddress(device string, p netip.Prefix) AddressChange {
	return AddressChange(device + "=" + p.String())
}

// RemoveAddress takes an address from a device.
func RemoveAddress(device string, p netip.Prefix) AddressChange {
	return AddressChange(device + "~" + p.String())
}

// SwitchGateway changes the default route.
func SwitchGateway(from, to netip.Addr) AddressChange {
	return AddressChange("gateway:" + from.String() + "=" + to.String())
}

// ChangesOnlyAddresses reports whether Trial.Try or Trial.Revert is that of a trial with Changes.
func ChangesOnlyAddresses(o Op) bool { return strings.ContainsAny(o.Name, "=~") }

// RemovesAddress reports whether an operation takes an address from a node.
func RemovesAddress(o Op) bool {
	return o.BeginsTrial() && strings.Contains(o.Name, "~") || o.Kind == KindRevertNetwork && strings.Contains(o.Name, "=")
}

// Condition is something that a node must have before its new network is kept, as has_planned in keeper_checks.sh reads it.
// Devices have the names that /sys/class/net knows.
type Condition string

// HasAddress requires an address on a device.
func HasAddress(device string, p netip.Prefix) Condition { return Condition(device + "=" + p.String()) }

// LacksAddress requires that a device no longer has an address.
func LacksAddress(device string, p netip.Prefix) Condition {
	return Condition(device + "~" + p.String())
}

// HasPort requires a port in a bridge or a bond.
func HasPort(device, port string) Condition { return Condition(port + "@" + device) }

// DevicesWithPortsOf returns the devices of HasPort among the conditions of Trial.Keep.
func DevicesWithPortsOf(o Op) (devices []string) {
	for word := range strings.FieldsSeq(o.Name) {
		if _, device, isPort := strings.Cut(word, "@"); isPort {
			devices = append(devices, device)
		}
	}
	return devices
}

// HasMTU requires the MTU of a device.
func HasMTU(device string, mtu int) Condition { return Condition(device + "#" + strconv.Itoa(mtu)) }

// HasMAC requires the MAC address of a device, as Linux prints it.
func HasMAC(device, mac string) Condition { return Condition("mac:" + device + "=" + mac) }

// HasGateway requires a gateway on a device.
func HasGateway(device string, a netip.Addr) Condition {
	return Condition("gateway:" + device + "=" + a.String())
}

// ReachesNeighbour requires that another node answers on a device.
func ReachesNeighbour(device string, a netip.Addr) Condition {
	return Condition(device + ">" + a.String())
}

// VLAN is a VLAN on a node.
type VLAN struct{ Device, ID string }

// UsesVLAN says that the node begins to use a VLAN. The node does not check it. The executor names it if the node is cut off.
func UsesVLAN(v VLAN) Condition { return Condition("vlan:" + v.Device + "=" + v.ID) }

var vlanWord = regexp.MustCompile(`\bvlan:(\S+)=(\d+)`)

// VLANsOf returns the VLANs among the conditions of Trial.Keep.
func VLANsOf(o Op) (vlans []VLAN) {
	for _, match := range vlanWord.FindAllStringSubmatch(o.Name, -1) {
		vlans = append(vlans, VLAN{match[1], match[2]})
	}
	return vlans
}

// addressChanges matches the words of script/keeper_addresses.sh.
var addressChanges = regexp.MustCompile(`^(([A-Za-z][\w.-]*[=~][0-9a-f.:]+/\d+|gateway:[0-9a-f.:]+=[0-9a-f.:]+)( |$))+$`)

// checkTrialWords refuses words that would mean something else to ifup or ip.
func checkTrialWords(names string) error {
	if addressChanges.MatchString(names) {
		return nil
	}
	if slices.ContainsFunc(strings.Fields(names), func(n string) bool { return ifupdown.CheckName(n) != nil }) {
		return fmt.Errorf("invalid list of interfaces %q", names)
	}
	return nil
}

// checkInterfaceStates refuses words that would name other files below /sys.
var checkInterfaceStates = matching(regexp.MustCompile(`^([A-Za-z][0-9A-Za-z._:-]*[=@#>~][0-9A-Za-z.:/_-]+( |$))*$`), "list of interface checks")
