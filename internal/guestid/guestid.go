// Package guestid has the rules by which a guest of Proxmox VE gets another id.
package guestid

import (
	"fmt"
	"regexp"
	"strings"
)

// Auto is the value of --guest-id that lets clusterctl choose the ids.
const Auto = "auto"

// Request is what the values of --guest-id ask for.
type Request struct {
	NewIDs map[string]string // by the old id
	IsAuto bool              // any other guest whose id is taken gets a free one
}

// change matches two ids that Proxmox VE accepts.
var change = regexp.MustCompile(`^([1-9]\d{2,8})=([1-9]\d{2,8})$`)

// Parse reads the values of --guest-id.
func Parse(values []string) (Request, error) {
	r := Request{NewIDs: map[string]string{}}
	isNamed := map[string]bool{}
	for _, value := range values {
		if value == Auto {
			r.IsAuto = true
			continue
		}

		match := change.FindStringSubmatch(value)
		if match == nil {
			return Request{}, fmt.Errorf("invalid --guest-id %q: expected auto, or OLD=NEW with IDs from 100 to 999999999", value)
		}
		for _, id := range match[1:] {
			if isNamed[id] {
				return Request{}, fmt.Errorf("--guest-id names the ID %s more than once", id)
			}
			isNamed[id] = true
		}
		r.NewIDs[match[1]] = match[2]
	}
	return r, nil
}

// beforeVolume matches a line of a guest's configuration up to the volume's own name: the key, the storage, and the base
// image of a linked clone.
const beforeVolume = `(?m)^((?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|unused|mp)\d+|rootfs|vmstate): *` +
	`(?:file=|volume=)?[A-Za-z][\w.-]*:(?:(?:\d+/)?base[^/,\n]+/)?`

// InConfig returns a guest's configuration with the names that its volumes have under another id. with_guest_id in
// guest_id.sh does the same on the node.
func InConfig(config, from, to string) string {
	const rest = `([^/,\n]+(?:,|$))`
	directory := regexp.MustCompile(beforeVolume + `)` + from + `/` + rest)
	name := regexp.MustCompile(beforeVolume + `(?:` + to + `/)?(?:vm|base|subvol|basevol)-)` + from + `-` + rest)

	config = directory.ReplaceAllString(config, "${1}"+to+"/${2}")
	return name.ReplaceAllString(config, "${1}"+to+"-${2}")
}

var (
	ownerOfFile = regexp.MustCompile(`(?:^|/)(\d+)/[^/]+$`)
	ownerOfName = regexp.MustCompile(`^(?:base[^/]+/)?(?:vm|base|subvol|basevol)-(\d+)-[^/]+$`)
)

// Owner returns the id of the guest to which a volume such as local-lvm:vm-100-disk-0 belongs, or "".
func Owner(volume string) string {
	_, name, _ := strings.Cut(volume, ":")
	for _, pattern := range []*regexp.Regexp{ownerOfFile, ownerOfName} {
		if match := pattern.FindStringSubmatch(name); match != nil {
			return match[1]
		}
	}
	return ""
}
