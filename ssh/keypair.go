package ssh

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"strings"

	gossh "golang.org/x/crypto/ssh"
)

// KeyPair is a new key without a passphrase.
type KeyPair struct {
	Private string // an OpenSSH private key in PEM
	Public  string // as in authorized_keys, without a comment
}

// NewKeyPair makes a key of type ssh-ed25519, ecdsa-sha2-nistp256, ecdsa-sha2-nistp384, ecdsa-sha2-nistp521 or
// ssh-rsa (3072 bits).
func NewKeyPair(keyType string) (KeyPair, error) {
	private, err := generateKey(keyType)
	if err != nil {
		return KeyPair{}, fmt.Errorf("failed to generate an SSH key: %w", err)
	}
	block, err := gossh.MarshalPrivateKey(private, "")
	if err != nil {
		return KeyPair{}, fmt.Errorf("failed to generate an SSH key: %w", err)
	}
	key, err := gossh.NewPublicKey(private.Public())
	if err != nil {
		return KeyPair{}, fmt.Errorf("failed to generate an SSH key: %w", err)
	}
	return KeyPair{string(pem.EncodeToMemory(block)), strings.TrimSpace(string(gossh.MarshalAuthorizedKey(key)))}, nil
}

func generateKey(keyType string) (crypto.Signer, error) {
	switch keyType {
	case gossh.KeyAlgoED25519:
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, err
	case gossh.KeyAlgoECDSA256:
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case gossh.KeyAlgoECDSA384:
		return ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	case gossh.KeyAlgoECDSA521:
		return ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	case gossh.KeyAlgoRSA:
		return rsa.GenerateKey(rand.Reader, 3072)
	}
	return nil, fmt.Errorf("unsupported key type %q", keyType)
}

// OneLine returns the text between the first and the last line of the private key, on one line. OpenSSH reads it like that,
// too.
func (k KeyPair) OneLine() string {
	block, _ := pem.Decode([]byte(k.Private))
	return base64.StdEncoding.EncodeToString(block.Bytes)
}
