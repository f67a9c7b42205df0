package op

// The kinds of Op for Proxmox VE's HA.
const (
	KindStopHAService         Kind = "quiet"
	KindStartHAService        Kind = "rouse"
	KindCheckWatchdogReleased Kind = "disarmed"
	KindAwaitHASettled        Kind = "settle"
	KindBeginHAServiceStop    Kind = "dismiss" // StopHAService waits for the end
	KindCheckNoHAGuests       Kind = "vacant"
	KindStopFrozenGuests      Kind = "stopha"
)

var haKinds = table{
	KindStopHAService:         {file: "ha.sh", limit: haLimit, flags: StopsManager},
	KindStartHAService:        {file: "ha.sh", flags: StartsUnit | OnlyIfItRan},
	KindCheckWatchdogReleased: {file: "ha.sh"},
	KindAwaitHASettled:        {file: "ha.sh", limit: moveLimit, flags: MayBeSkipped},
	KindBeginHAServiceStop:    {file: "ha.sh", isRetired: true, flags: StopsManager},
	KindCheckNoHAGuests:       {file: "ha.sh", limit: moveLimit, flags: NeedsMembership},
	KindStopFrozenGuests:      {file: "ha.sh", limit: moveLimit, isIrreversible: true, flags: StaysOpen, remedy: slowGuestRemedy},
}

// StopHAService stops a service of HA, after it has frozen its guests.
func StopHAService(unit string) Op { return Op{Kind: KindStopHAService, Unit: unit} }

// StartHAService starts a service of HA if it ran when the operation began.
func StartHAService(unit string) Op { return Op{Kind: KindStartHAService, Unit: unit} }

// CheckWatchdogReleased refuses while a service holds the watchdog, which would reset the node.
func CheckWatchdogReleased() Op { return Op{Kind: KindCheckWatchdogReleased} }

// AwaitHASettled waits until HA has no queued command, and moves no guest from or to the node.
func AwaitHASettled() Op { return Op{Kind: KindAwaitHASettled} }

// CheckNoHAGuests refuses if HA has a guest on the node or on its way there, except for these.
func CheckNoHAGuests(except []string) Op { return Op{Kind: KindCheckNoHAGuests, Name: join(except)} }

// StopFrozenGuests shuts down the guests that HA has frozen.
func StopFrozenGuests() Op { return Op{Kind: KindStopFrozenGuests} }
