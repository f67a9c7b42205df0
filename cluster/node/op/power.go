package op

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// The kinds of Op for rebooting and powering off.
const (
	KindReboot        Kind = "reboot"
	KindCheckStaysUp  Kind = "staysup"
	KindPowerOff      Kind = "poweroff"
	KindStopAllGuests Kind = "stopall"
)

var powerKinds = table{
	KindReboot:        {file: "power.sh", flags: Reboots, effect: RestartsCorosync},
	KindCheckStaysUp:  {file: "power.sh"},
	KindPowerOff:      {file: "power.sh", isIrreversible: true, flags: StaysOpen, effect: EndsCorosync, checkName: checkOrder},
	KindStopAllGuests: {file: "all_guests.sh", limit: moveLimit, isIrreversible: true, flags: StaysOpen, remedy: slowGuestRemedy},
}

// Reboot reboots the node once for each operation. The node has so many seconds to come back.
func Reboot(seconds uint32) Op { return Op{Kind: KindReboot, Name: "always", N: seconds} }

// RebootIfNeeded is Reboot, but only if updates require it.
func RebootIfNeeded(seconds uint32) Op { return Op{Kind: KindReboot, Name: "auto", N: seconds} }

// CheckStaysUp fails on a node whose reboot has been requested.
func CheckStaysUp() Op { return Op{Kind: KindCheckStaysUp} }

// PowerOff switches the machine off when clusterctl has disconnected.
func PowerOff() Op { return Op{Kind: KindPowerOff} }

// PowerOffInOrder is PowerOff for the whole cluster. Each machine first waits until those with a lower rank are off.
func PowerOffInOrder(order Order) Op { return Op{Kind: KindPowerOff, Name: join(order.Words())} }

// Rank says when a machine goes down in a power-off of the whole cluster.
type Rank int

// The ranks, in order.
const (
	RankFirst   Rank = iota
	RankMonitor      // it has a monitor of Ceph
	RankLast         // it switches the UPS off

	// RankCaller is a second entry for the machine on which clusterctl runs. It counts as RankLast, unless any of the calls that
	// overlap has named a machine for that rank.
	RankCaller
)

// RankedMachine is a machine in an Order.
type RankedMachine struct {
	Rank      Rank
	Addresses []netip.Addr // at which the others see whether it is on; the first one identifies it
}

// Order is the order in which the machines of a cluster go down.
type Order []RankedMachine

// Words returns the order as script/poweroff_order.sh takes it.
func (o Order) Words() []string {
	var words []string
	for _, m := range o {
		word := strconv.Itoa(int(m.Rank))
		for _, address := range m.Addresses {
			word += "," + address.WithZone("").String()
		}
		words = append(words, word)
	}
	return words
}

// OrderOf returns the order that the constructor of an Op was given.
func OrderOf(o Op) (Order, error) {
	var order Order
	for word := range strings.FieldsSeq(o.Name) {
		fields := strings.Split(word, ",")
		rank, err := strconv.ParseUint(fields[0], 10, 8)
		if err != nil || Rank(rank) > RankCaller || len(fields) < 2 {
			return nil, fmt.Errorf("invalid machine %q in the order of a power-off", word)
		}
		m := RankedMachine{Rank: Rank(rank)}
		for _, field := range fields[1:] {
			address, err := netip.ParseAddr(field)
			if err != nil || address.Zone() != "" {
				return nil, fmt.Errorf("invalid address %q in the order of a power-off", field)
			}
			m.Addresses = append(m.Addresses, address)
		}
		order = append(order, m)
	}
	return order, nil
}

func checkOrder(name string) error {
	_, err := OrderOf(Op{Name: name})
	return err
}

// StopAllGuests shuts down the guests of Proxmox VE that HA does not manage.
func StopAllGuests() Op { return Op{Kind: KindStopAllGuests} }

// WithoutForce makes StopAllGuests or StopFrozenGuests fail for a guest that takes longer than timeout. Otherwise,
// or if timeout is 0, they force such a guest off.
func WithoutForce(stop Op, timeout time.Duration) Op {
	stop.N = uint32((timeout + time.Second - 1) / time.Second)
	return stop
}
