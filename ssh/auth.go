package ssh

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"clusterctl/internal/howto"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// identity is a key file. Of an encrypted one the public half is enough until a server has said that it takes the key:
// so a passphrase is only asked for when it is needed, and once.
type identity struct {
	file    string
	public  gossh.PublicKey    // nil if the file cannot be used; then why says so
	cert    *gossh.Certificate // from FILE-cert.pub; may be nil
	why     string
	private []byte // encrypted, to be opened with a passphrase

	mu     sync.Mutex
	signer gossh.Signer // the private half; nil if it is not in the file, or not yet decrypted
	failed error        // why it could not be decrypted
}

func loadIdentity(file string) *identity {
	id := &identity{file: file}
	stem := strings.TrimSuffix(file, ".pub") // ssh takes `-i key.pub` for a key whose private half the agent has
	if public, err := readPublicKey(stem + "-cert.pub"); err == nil {
		id.cert, _ = public.(*gossh.Certificate)
	}
	id.public, _ = readPublicKey(stem + ".pub")
	data, err := readLimited(file, maxKeySize)
	if errors.Is(err, fs.ErrNotExist) && id.public != nil {
		return id
	}
	if err != nil {
		id.why = err.Error()
		return id
	}
	signer, err := gossh.ParsePrivateKey(data)
	if missing, ok := errors.AsType[*gossh.PassphraseMissingError](err); ok {
		id.private = data
		if missing.PublicKey != nil {
			id.public = missing.PublicKey
		}
		if id.public == nil {
			id.why = file + ": the key is encrypted and its .pub file is missing"
		}
		if id.isOnSecurityKey() {
			id.private = nil // no passphrase is needed for what cannot be used
		}
		return id
	}
	if err == nil {
		id.signer, id.public = signer, signer.PublicKey()
	} else if file == stem && !id.isOnSecurityKey() {
		id.public, id.why = nil, fmt.Sprintf("%s: %v", file, err)
	}
	return id
}

// onSecurityKey says why a key file does not log in.
const onSecurityKey = "this FIDO security key can only be used through ssh-agent; add it with ssh-add"

// isOnSecurityKey reports whether the file only says how to ask a FIDO device for a signature.
func (id *identity) isOnSecurityKey() bool {
	return id.public != nil && strings.HasPrefix(id.public.Type(), "sk-")
}

func readPublicKey(file string) (gossh.PublicKey, error) {
	data, err := readLimited(file, maxKeySize)
	if err != nil {
		return nil, err
	}
	key, _, _, _, err := gossh.ParseAuthorizedKey(data)
	return key, err
}

// askedSigner signs with an encrypted identity, for which it asks the passphrase at the first signature.
type askedSigner struct {
	*identity
	d *Dialer
	e Endpoint
}

func (s askedSigner) PublicKey() gossh.PublicKey { return s.public }

func (s askedSigner) Sign(rand io.Reader, data []byte) (*gossh.Signature, error) {
	return s.SignWithAlgorithm(rand, data, "")
}

func (s askedSigner) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*gossh.Signature, error) {
	signer, err := s.decryptOnce()
	if err != nil {
		return nil, err
	}
	if algorithm == "" {
		return signer.Sign(rand, data)
	}
	return signer.(gossh.AlgorithmSigner).SignWithAlgorithm(rand, data, algorithm)
}

func (s askedSigner) decryptOnce() (gossh.Signer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.signer == nil && s.failed == nil {
		s.d.asking.Lock()
		defer s.d.asking.Unlock()
		s.d.stopwatch.pauseWhile(func() { s.signer, s.failed = s.askPassphrase() })
	}
	return s.signer, s.failed
}

func (s askedSigner) askPassphrase() (gossh.Signer, error) {
	for range 3 {
		answer, err := s.d.opts.Ask("Enter passphrase for key "+s.file+": ", true)
		if err != nil {
			return nil, fmt.Errorf("key %s: %w", s.file, err)
		}
		if answer == "" { // as with ssh(1), Enter leaves the key out
			return nil, fmt.Errorf("key %s: no passphrase given", s.file)
		}
		passphrase := []byte(answer)
		key, err := gossh.ParseRawPrivateKeyWithPassphrase(s.private, passphrase)
		clear(passphrase)
		if err == nil {
			s.addToAgent(key)
			return gossh.NewSignerFromKey(key)
		}
	}
	return nil, fmt.Errorf("key %s: incorrect passphrase", s.file)
}

// addToAgent gives an opened key to the agent, if ssh_config says so: then the next run does not ask for its passphrase.
func (s askedSigner) addToAgent(key any) {
	added := agent.AddedKey{PrivateKey: key, Comment: s.file}
	setting, lifetime, _ := strings.Cut(s.e.AddKeysToAgent, " ")
	if setting == "confirm" {
		added.ConfirmBeforeUse = true
		setting = cmp.Or(lifetime, "yes")
	}
	if t, isTime := parseTime(setting); isTime {
		added.LifetimeSecs = uint32(t.Seconds())
	} else if !isYes(setting) {
		return // also for "ask": one question is enough
	}
	a, err := s.d.connectAgent(s.e)
	if a == nil && err == nil {
		return
	}
	if err == nil {
		err = a.Add(added)
	}
	if err != nil {
		s.d.log.Warn("failed to add the key to ssh-agent", "key", s.file, "error", err)
	}
}

// offeredKey is a key to offer to a server, and what to call it when none was taken.
type offeredKey struct {
	signer gossh.Signer
	name   string
}

// keyOffers collects the keys to offer to e.
type keyOffers struct {
	d      *Dialer
	e      Endpoint
	agent  []gossh.Signer       // the keys that the agent has
	certs  []*gossh.Certificate // those of e.CertificateFiles
	offers []offeredKey
	notes  []string // which keys are left out, and why
}

// keysToOffer returns the keys to offer to e, in order: the identities asked for, what else the agent has, ssh's default
// files. An identity that the agent has is left to the agent. Unlike ssh, a key that was asked for comes before what
// else the agent has, for a server hears but a few keys (sshd's MaxAuthTries, 6). The second result says which keys
// are left out, and why.
func (d *Dialer) keysToOffer(e Endpoint) (offers []offeredKey, notes []string) {
	o := &keyOffers{d: d, e: e}
	if a, err := d.connectAgent(e); err != nil {
		o.notes = append(o.notes, "cannot use ssh-agent: "+err.Error())
	} else if a != nil {
		if o.agent, err = a.Signers(); err != nil {
			o.notes = append(o.notes, "cannot use ssh-agent: "+err.Error())
		}
	}
	for _, file := range e.CertificateFiles {
		public, err := readPublicKey(file)
		if cert, ok := public.(*gossh.Certificate); ok {
			o.certs = append(o.certs, cert)
		} else {
			o.notes = append(o.notes, fmt.Sprintf("cannot load certificate %s: %v", file, err))
		}
	}
	for _, file := range e.IdentityFiles {
		if id := d.answered.identityFrom(file); id.public != nil {
			o.addIdentity(id)
		} else {
			o.notes = append(o.notes, id.why)
		}
	}
	if !e.IdentitiesOnly {
		for _, signer := range o.agent {
			o.addKey(signer, "agent's "+agentKeyName(signer.PublicKey()))
		}
	}
	if len(e.IdentityFiles) == 0 {
		for _, name := range []string{"id_ed25519", "id_ecdsa", "id_rsa"} {
			if id := d.answered.identityFrom(filepath.Join(d.opts.Home, ".ssh", name)); id.public != nil {
				o.addIdentity(id)
			}
		}
	}
	return o.offers, o.notes
}

// addIdentity offers the key of a file, unless its private half cannot be used.
func (o *keyOffers) addIdentity(id *identity) {
	signer, why := o.signerOf(id)
	if signer == nil {
		o.notes = append(o.notes, id.file+": "+why)
		return
	}
	if id.cert != nil {
		o.addCertificate(id.cert, signer, id.file)
	}
	o.addKey(signer, id.file)
}

// signerOf returns what signs with the private half of an identity, or nil and the reason why nothing does.
func (o *keyOffers) signerOf(id *identity) (signer gossh.Signer, why string) {
	if i := slices.IndexFunc(o.agent, func(s gossh.Signer) bool { return sameKey(s.PublicKey(), id.public) }); i >= 0 {
		return o.agent[i], ""
	}
	canAsk := o.d.opts.Ask != nil && !o.e.BatchMode
	switch {
	case id.private != nil && !canAsk:
		return nil, "the key is encrypted, and clusterctl cannot prompt for the passphrase"
	case id.private != nil:
		return askedSigner{id, o.d, o.e}, ""
	case id.signer != nil:
		return id.signer, ""
	case id.isOnSecurityKey():
		return nil, onSecurityKey
	}
	return nil, "the private key is not loaded in ssh-agent"
}

// addKey offers a key: first with each certificate for it in e.CertificateFiles, then by itself.
func (o *keyOffers) addKey(signer gossh.Signer, name string) {
	for _, cert := range o.certs {
		o.addCertificate(cert, signer, name)
	}
	o.addOnce(signer, name)
}

// addCertificate offers a key with a certificate, if that is for this key.
func (o *keyOffers) addCertificate(cert *gossh.Certificate, signer gossh.Signer, name string) {
	if with, err := gossh.NewCertSigner(cert, signer); err == nil {
		o.addOnce(with, name+" with certificate")
	}
}

func (o *keyOffers) addOnce(signer gossh.Signer, name string) {
	if !slices.ContainsFunc(o.offers, func(k offeredKey) bool { return sameKey(k.signer.PublicKey(), signer.PublicKey()) }) {
		o.offers = append(o.offers, offeredKey{signer, name})
	}
}

func sameKey(a, b gossh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

func agentKeyName(key gossh.PublicKey) string {
	if k, ok := key.(*agent.Key); ok && k.Comment != "" {
		return k.Comment
	}
	return describeKey(key)
}

// connectAgent returns the connection to the agent that e uses, or nil if there is none. One connection serves all dials.
func (d *Dialer) connectAgent(e Endpoint) (agent.ExtendedAgent, error) {
	socket := e.IdentityAgent
	if strings.EqualFold(socket, "none") {
		return nil, nil
	}
	if socket == "" {
		if socket = agentSocket(); socket == "" {
			return nil, nil
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if a, ok := d.agents[socket]; ok {
		return a, nil
	}
	conn, closer, err := dialAgent(socket)
	if err != nil {
		return nil, err
	}
	d.agentConns = append(d.agentConns, closer)
	d.agents[socket] = agent.NewClient(conn)
	return d.agents[socket], nil
}

// authError returns the error for a host that accepted none of the keys. Of the details, it has only those that explain the
// refusal. The log has the keys that were offered.
func (l *login) authError(err error) *remedyError {
	var names []string
	for _, o := range l.offers {
		names = append(names, o.name)
	}
	l.d.log.Debug("authentication failed", "address", l.e.Destination(), "offered", strings.Join(names, ", "), "error", err)

	details := slices.Clone(l.notes)
	if len(l.offers) == 0 {
		details = slices.Insert(details, 0, "no usable SSH key found")
	}
	if !strings.Contains(err.Error(), "unable to authenticate") {
		details = append(details, err.Error())
	}
	denied := ErrAuth
	if len(l.methods) > 0 {
		denied = fmt.Errorf("%w (%s)", ErrAuth, strings.Join(l.methods, ","))
	}
	if len(details) > 0 {
		denied = fmt.Errorf("%w: %s", denied, strings.Join(details, "; "))
	}

	remedy := "Install your public key for user " + l.e.User + " with ssh-copy-id, or specify a different key (-i) or user (-l)."
	if len(l.offers) > 6 {
		remedy = "Specify the correct key with -i, or set IdentitiesOnly in ssh_config: by default, sshd only allows 6 attempts."
	}
	return &remedyError{denied, howto.Say(remedy)}
}
