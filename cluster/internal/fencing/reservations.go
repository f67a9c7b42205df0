package fencing

import (
	"slices"
	"strings"
)

// checkKeys checks that the disks of fence_scsi or fence_mpath have a member's key. Without it, the member can neither
// remove another key nor write. The agents' monitors do not look at that.
func (s *Survey) checkKeys(d *device, member string) finding {
	remedy := "register its key: stonith_admin --unfence " + member
	text, err := s.answers[member][ask("keys", d.toolPath())].Text()
	disks := strings.Split(text, "own-key ")[1:]
	if err != nil || len(disks) == 0 {
		return found(isUnknown, "check the disks there, and "+remedy, "the SCSI keys of %s cannot be read on %s", d.ID, member)
	}
	for _, disk := range disks {
		words := append(strings.Fields(disk), "", "")
		isOwn := func(word string) bool { return word == "0x"+strings.TrimLeft(strings.ToLower(words[0]), "0x") }
		if !slices.ContainsFunc(words[2:], isOwn) {
			return found(fails, remedy, "the disk %s lacks the SCSI key of %s", words[1], member)
		}
	}
	return finding{}
}
