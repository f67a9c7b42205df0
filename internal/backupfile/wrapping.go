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
	errDamaged = errors.New("it is damaged or truncated")
	errOfPCS   = errors.New("it is a backup of pcs, not of clusterctl: pcs config restore reads it")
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
		return nil, errors.New("it is empty")
	case strings.HasPrefix(Magic, text) || strings.HasPrefix(armor.Header, text):
		return nil, errDamaged
	case strings.HasPrefix(text, armor.Header):
		return readAtMost(armor.NewReader(strings.NewReader(text)), maxFileSize)
	case strings.HasPrefix(text, firstLine):
		return nil, errors.New("it is damaged: it was copied as text, which has changed its line ends or its encoding")
	}
	switch _, err := Parse(file); {
	case err == nil:
		return nil, errors.New("it is a backup that has been decrypted: encrypt it with age again")
	case errors.Is(err, errOfPCS):
		return nil, err
	}
	return nil, errors.New("it is not a backup of clusterctl: it is not encrypted with age")
}
