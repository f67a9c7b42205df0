package op

import (
	"fmt"
	"regexp"
)

// The kinds of Op that give a guest of a standalone machine another id.
const (
	KindChangeGuestID  Kind = "changeguestid"
	KindRestoreGuestID Kind = "restoreguestid"
)

var guestIDKinds = table{
	KindChangeGuestID:  {file: "guest_id.sh", limit: moveLimit, checkName: checkIDChange},
	KindRestoreGuestID: {file: "guest_id.sh", limit: moveLimit, checkName: checkIDChange},
}

// IDChange is a guest that gets another id.
type IDChange struct {
	Type      string // vm or ct
	Old, New  string
	Config    string // the hash of its configuration before
	IsRunning bool   // it may be shut down
}

func (c IDChange) name() string { return c.Type + ":" + c.Old + ":" + c.New }

// ChangeGuestID protects the guest's backups, shuts it down, renames its volumes and files, and starts it again if it ran.
func ChangeGuestID(c IDChange) Op {
	o := Op{Kind: KindChangeGuestID, Name: c.name(), Base: c.Config}
	if c.IsRunning {
		o.N = 1
	}
	return o
}

// RestoreGuestID undoes ChangeGuestID from any point. It includes the volumes that the guest has got since.
func RestoreGuestID(c IDChange) Op { return Op{Kind: KindRestoreGuestID, Name: c.name()} }

var idChangeName = regexp.MustCompile(`^(vm|ct):(\d+):(\d+)$`)

// IDChangeOf returns the argument of ChangeGuestID or RestoreGuestID.
func IDChangeOf(o Op) IDChange {
	match := idChangeName.FindStringSubmatch(o.Name) // Check refuses anything else
	return IDChange{Type: match[1], Old: match[2], New: match[3], Config: o.Base, IsRunning: o.N == 1}
}

func checkIDChange(name string) error {
	if !idChangeName.MatchString(name) {
		return fmt.Errorf("invalid change of a guest ID %q", name)
	}
	return nil
}
