package node

import (
	"io/fs"
	"path/filepath"
)

// keySize returns how many bytes corosync could read of a key file. If that is not known,
// it is as much as corosync reads.
func (f *Facts) keySize(path string) (int, error) {
	switch {
	case filepath.Clean(path) != KeyPath:
		return MaxKeySize, nil // the facts are about no other key file
	case !f.Key.Exists:
		return 0, fs.ErrNotExist
	case f.Symptoms != nil && f.Symptoms.KeyMode != "":
		return f.Symptoms.KeySize, nil
	}
	return MaxKeySize, nil
}

// Sizes of an authkey in bytes. corosync 3 accepts MinKeySize to MaxKeySize
// (KNET_MIN_KEY_LEN, KNET_MAX_KEY_LEN). corosync-keygen writes KeySize.
const (
	KeySize    = 256
	MinKeySize = 128
	MaxKeySize = 4096
)
