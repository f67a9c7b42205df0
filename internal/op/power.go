package op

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
	KindPowerOff:      {file: "power.sh", isIrreversible: true, flags: StaysOpen, effect: EndsCorosync},
	KindStopAllGuests: {file: "power.sh", limit: moveLimit, isIrreversible: true},
}

// Reboot reboots the node once for each operation. The node has so many seconds to come back.
func Reboot(seconds uint32) Op { return Op{Kind: KindReboot, Name: "always", N: seconds} }

// RebootIfNeeded is Reboot, but only if updates require it.
func RebootIfNeeded(seconds uint32) Op { return Op{Kind: KindReboot, Name: "auto", N: seconds} }

// CheckStaysUp fails on a node whose reboot has been requested.
func CheckStaysUp() Op { return Op{Kind: KindCheckStaysUp} }

// PowerOff switches the machine off when clusterctl has disconnected.
func PowerOff() Op { return Op{Kind: KindPowerOff} }

// StopAllGuests shuts down the guests of Proxmox VE that HA does not manage.
func StopAllGuests() Op { return Op{Kind: KindStopAllGuests} }
