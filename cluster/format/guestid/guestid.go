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

// These match the start of a line in a guest's configuration, and leave a group open.
const (
	beforeStorage = `(?m)^((?:(?:ide|sata|scsi|virtio|efidisk|tpmstate|unused|mp)\d+|rootfs|vmstate): *(?:file=|volume=)?`

	// beforeVolume adds what precedes the volume's own name: the storage, and the base image of a linked clone.
	beforeVolume = beforeStorage + `[A-Za-z][\w.-]*:(?:(?:\d+/)?base[^/,\n]+/)?`
)

// InConfig returns a guest's configuration with the names that its volumes have under another id. with_guest_id in
// guest_id.sh does the same on the node.
func InConfig(config, from, to string) string {
	const rest = `([^/,\n]+(?:,|$))`
	directory := regexp.MustCompile(beforeVolume + `)` + from + `/` + rest)
	name := regexp.MustCompile(beforeVolume + `(?:` + to + `/)?(?:vm|base|subvol|basevol)-)` + from + `-` + rest)

	config = directory.ReplaceAllString(config, "${1}"+to+"/${2}")
	return name.ReplaceAllString(config, "${1}"+to+"-${2}")
}

// InClone returns the configuration of a linked clone once its base, a volume of template from, has the id to. On ZFS, a clone's
// volumes are called STORAGE:BASE/VOLUME. with_base_volume in guest_id.sh does the same on the node.
func InClone(config, base, from, to string) string {
	storage, name, _ := strings.Cut(WithoutBase(base), ":")
	kind, rest, _ := strings.Cut(name, "-"+from+"-")
	if kind != "base" && kind != "basevol" {
		return config
	}

	reference := regexp.MustCompile(beforeStorage + regexp.QuoteMeta(storage+":"+kind) + `-)` + from + `(-` + regexp.QuoteMeta(rest) + `/)`)
	return reference.ReplaceAllString(config, "${1}"+to+"${2}")
}

var baseImage = regexp.MustCompile(`^([^:]+:)(?:\d+/)?base[^/]+/`)

// WithoutBase returns the name of a volume without the base image that precedes it in a linked clone.
func WithoutBase(volume string) string { return baseImage.ReplaceAllString(volume, "${1}") }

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
