package fencing

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

func (d *device) keysQuestion() question {
	return ask(append([]string{"keys", d.toolPath(), cmp.Or(d.get("store_path"), "/var/run/cluster")}, splitList(d.get("devices"))...)...)
}

var reservationHolder = regexp.MustCompile(`(?i)\skey\s*=\s*0x`)

// checkKeys checks that the disks of fence_scsi or fence_mpath are reserved, and have a member's key. The agents' monitors do
// not look at that. Newer versions of fence_scsi register a lost key again when they fence.
func (s *Survey) checkKeys(d *device, member string) finding {
	remedy := howto.Step("To register the SCSI key for "+member+", run this on any node", howto.OnAny("stonith_admin --unfence "+member))
	text, err := s.answers[member][d.keysQuestion()].Text()
	disks := strings.Split(text, "own-key ")[1:]
	if err != nil || len(disks) == 0 {
		return found(isUnknown, howto.Join(howto.Step("Check the shared disks on "+member), remedy),
			"cannot read the SCSI keys for %s on %s", d.ID, member)
	}
	for _, disk := range disks {
		words := append(strings.Fields(disk), "", "")
		isOwn := func(word string) bool { return word == "0x"+strings.TrimLeft(strings.ToLower(words[0]), "0x") }
		if !reservationHolder.MatchString(disk) {
			return found(fails, remedy, "disk %s has no SCSI reservation", words[1])
		}
		if !slices.ContainsFunc(words[2:], isOwn) {
			return found(isUnknown, remedy, "disk %s has no SCSI key registered for %s, so that node cannot write to it", words[1], member)
		}
	}
	return finding{}
}
