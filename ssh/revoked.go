package ssh

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"clusterctl/internal/howto"

	gossh "golang.org/x/crypto/ssh"
)

// checkRevoked refuses a host key that the file of RevokedHostKeys has. As with ssh(1), no key is good while that file
// cannot be read.
func (d *Dialer) checkRevoked(e Endpoint, key gossh.PublicKey) error {
	if e.RevokedHostKeys == "" {
		return nil
	}
	isRevoked, err := hasRevoked(e.RevokedHostKeys, key)
	if err != nil {
		return &remedyError{fmt.Errorf("cannot check whether the host key is revoked: %w", err),
			howto.Step("Check RevokedHostKeys in ssh_config")}
	}
	if isRevoked {
		return revokedKeyError(key, e.RevokedHostKeys)
	}
	return nil
}

const revokedKeyRemedy = "Do not connect to this host until its host key has been replaced."

// revokedKeyError returns the error for a host key that is revoked at place, which is a file or a line of one.
func revokedKeyError(key gossh.PublicKey, place string) error {
	return &remedyError{alsoMatching(fmt.Errorf("host key %s is marked as revoked in %s", describeKey(key), place), ErrHostKeyChanged),
		howto.Say(revokedKeyRemedy)}
}

// hasRevoked reports whether file has key, or the authority that signed it. The file is a list of public keys, or a
// revocation list that ssh-keygen has made, which ssh-keygen also reads.
func hasRevoked(file string, key gossh.PublicKey) (bool, error) {
	data, err := readLimited(file, maxKeyListSize)
	if err != nil {
		return false, err
	}
	if bytes.HasPrefix(data, []byte("SSHKRL\n\x00")) {
		return isInRevocationList(file, key)
	}
	for len(data) > 0 {
		revoked, _, _, rest, err := gossh.ParseAuthorizedKey(data)
		if err != nil {
			break // no further key
		}
		if revokes(revoked, key) {
			return true, nil
		}
		data = rest
	}
	return false, nil
}

// revokes reports whether a revoked key is the one that a host has shown, or the authority of its certificate.
func revokes(revoked, shown gossh.PublicKey) bool {
	if cert, ok := shown.(*gossh.Certificate); ok {
		return sameKey(revoked, cert.Key) || sameKey(revoked, cert.SignatureKey)
	}
	return sameKey(revoked, shown)
}

func isInRevocationList(list string, key gossh.PublicKey) (bool, error) {
	f, err := os.CreateTemp("", "clusterctl-hostkey-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.Write(gossh.MarshalAuthorizedKey(key))
	if err = errors.Join(err, f.Close()); err != nil {
		return false, err
	}
	out, err := exec.Command("ssh-keygen", "-Q", "-f", list, f.Name()).CombinedOutput()
	if strings.Contains(string(out), "REVOKED") {
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("ssh-keygen -Q -f %s: %w: %s", list, err, bytes.TrimSpace(out))
	}
	return false, nil
}
