package backupfile

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"filippo.io/age/armor"

	"clusterctl/corosyncconf"
	"clusterctl/internal/unpack"
)

var (
	errDamaged = errors.New("the backup is corrupt or truncated")
	errOfPCS   = errors.New("this is a pcs backup, not a clusterctl backup; restore it with `pcs config restore`")
)

// readAtMost reads a decoder to its end.
func readAtMost(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	switch {
	case len(data) > limit:
		return nil, errTooLarge
	case err != nil:
		return nil, errDamaged
	}
	return data, nil
}

// withoutCompression returns data without its compression, if it has any.
func withoutCompression(data []byte, limit int) ([]byte, error) {
	r, err := unpack.Decompress(data, bytes.NewReader(data))
	switch {
	case err != nil:
		return nil, errDamaged
	case r == nil:
		return data, nil
	}
	defer r.Close()
	return readAtMost(r, limit)
}

// binaryAge returns a file of age without compression and ASCII armor. For any other file, the error says what it is.
func binaryAge(file []byte) ([]byte, error) {
	file, err := withoutCompression(file, maxFileSize)
	if err != nil || bytes.HasPrefix(file, []byte(Magic)) {
		return file, err
	}
	decoded, _ := corosyncconf.Decode(file)
	text, firstLine := strings.TrimSpace(string(decoded)), strings.TrimSpace(Magic)
	switch {
	case text == "":
		return nil, errors.New("the file is empty")
	case strings.HasPrefix(Magic, text) || strings.HasPrefix(armor.Header, text):
		return nil, errDamaged
	case strings.HasPrefix(text, armor.Header):
		return readAtMost(armor.NewReader(strings.NewReader(text)), maxFileSize)
	case strings.HasPrefix(text, firstLine):
		return nil, errors.New("the backup is corrupt: it was transferred in text mode, which changed its line endings or encoding")
	}
	switch _, err := Parse(file); {
	case err == nil:
		return nil, errors.New("the backup has already been decrypted; re-encrypt it with age before restoring it")
	case errors.Is(err, errOfPCS):
		return nil, err
	}
	return nil, errors.New("not a clusterctl backup: the file is not encrypted with age")
}
