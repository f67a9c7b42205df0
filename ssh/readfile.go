package ssh

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// These limits keep a wrong file, such as a disk image, from exhausting the memory.
const (
	maxKeySize     = 1 << 20
	maxConfigSize  = 8 << 20  // of all ssh_config files together
	maxKeyListSize = 64 << 20 // known_hosts and RevokedHostKeys
)

// readLimited reads a file, which may be a pipe or a device. It fails if the file has more than limit bytes.
func readLimited(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var data bytes.Buffer
	size := info.Size()
	if size <= limit {
		data.Grow(int(size) + bytes.MinRead)
		size, err = data.ReadFrom(io.LimitReader(f, limit+1))
	}
	if size > limit {
		return nil, fmt.Errorf("%s is larger than %d MiB; check that the path is correct", name, limit>>20)
	}
	return data.Bytes(), err
}
