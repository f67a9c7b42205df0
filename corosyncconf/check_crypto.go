package corosyncconf

import (
	"fmt"
	"path"
	"slices"
)

// checkTransport checks the transport, and sets usedTransport.
func (t *totemChecker) checkTransport() {
	t.usedTransport = "knet"
	if t.target.Release == V24 {
		t.usedTransport = "udp"
	}
	s, ok := t.textAt("totem.transport")
	if !ok {
		return
	}
	switch {
	case slices.Contains(t.target.buildFeatures(), withoutUDP) && (s.text == "udp" || s.text == "udpu"):
		t.reportRefusal(CodeTransport, s.line,
			fmt.Sprintf("corosync on this machine was built without the %s transport and supports only knet", s.text),
			"Switch to the knet transport on all nodes at the same time.")
	case s.text == "udpu", s.text == "udp", s.text == "knet" && t.target.Release > V24, s.text == "iba" && t.target.Release == V24:
		t.usedTransport = s.text
	case t.target.Release == V31:
		t.reportRefusal(CodeTransport, s.line, fmt.Sprintf("unknown transport %q; expected knet, udpu or udp", s.text),
			"Use knet unless you have a specific reason not to.")
	case t.target.Release == V24: // totemconfig.c:totem_config_read
		t.report(CodeTransport, Accepted, t.sourceLine(s.line),
			fmt.Sprintf("corosync 2.4 does not support the %q transport and silently falls back to udp (multicast)", s.text),
			"Use the udpu transport, or install corosync 3 on all nodes.")
	}
}

// usedCrypto returns the cipher and the hash that corosync uses (totem_get_crypto). by is
// the line that sets them. If corosync was built to refuse unencrypted traffic,
// isEnforced is true.
func (t *totemChecker) usedCrypto(isEnforced bool) (cipher, hash string, by *line) {
	cipher, hash = "none", "none"
	if t.target.Release == V24 {
		cipher, hash = "aes256", "sha1"
	}
	if isEnforced {
		cipher, hash = "aes256", "sha256"
	}
	if s, ok := t.textAt("totem.secauth"); ok {
		switch {
		case s.text != "on" && isEnforced:
			cipher, hash, by = "none", "none", s.line
		case s.text == "on" && t.target.Release > V24:
			cipher, hash, by = "aes256", "sha256", s.line
		case s.text == "off" && t.target.Release == V24:
			cipher, hash = "none", "none"
		}
	}
	for _, key := range []struct {
		name  string
		value *string
	}{{"crypto_hash", &hash}, {"crypto_cipher", &cipher}} {
		s, ok := t.textAt("totem." + key.name)
		k, _ := LookupKey("totem", key.name)
		if ok && (slices.Contains(k.ValuesIn(t.target.Release), s.text) || t.version.isBefore(version{3, 0, 2}) && s.text == "3des") {
			*key.value = s.text
			if s.text != "none" || by == nil {
				by = s.line
			}
		}
	}
	return cipher, hash, by
}

// checkCrypto checks the encryption, and the key that it needs.
func (t *totemChecker) checkCrypto() {
	isEnforced := slices.Contains(t.target.buildFeatures(), enforcesEncryption)
	cipher, hash, by := t.usedCrypto(isEnforced)
	if isEnforced && (cipher == "none" || hash == "none") {
		t.reportRefusal(CodeUnencrypted, by, "corosync on this machine was built to require encryption",
			`Set "crypto_cipher: aes256" and "crypto_hash: sha256" in the totem section.`)
		return
	}
	if cipher != "none" && hash == "none" {
		t.reportRefusal(CodeCryptoHash, by, fmt.Sprintf("crypto_cipher %s requires a crypto_hash other than none", cipher),
			`Set "crypto_hash: sha256" in the totem section.`)
	}
	if cipher == "none" && hash == "none" {
		return
	}
	t.checkAuthkey(by)
	if t.target.Release > V24 && t.usedTransport != "knet" {
		t.reportRefusal(CodeCryptoTransport, by,
			fmt.Sprintf("the %s transport does not support encryption; only knet does", t.usedTransport),
			`Set "transport: knet", or remove crypto_cipher, crypto_hash and secauth.`)
	}
}

// checkAuthkey checks the key that encryption needs (totem_config_keyread). by is the
// line that turns encryption on.
func (t *totemChecker) checkAuthkey(by *line) {
	shortest, longest := minKey, maxKey
	if t.target.Release == V24 {
		shortest, longest = 0, key24
	}
	const remedy = "Generate a key with corosync-keygen and copy it to every node."
	file, l := "/etc/corosync/authkey", by
	if s, ok := t.textAt("totem.keyfile"); ok {
		file, l = s.text, s.line
	} else if s, ok := t.values["totem.key"]; ok {
		// The NUL byte at its end counts.
		if n := len(s.text) + 1; n < shortest || n > longest {
			t.reportRefusal(CodeAuthkey, s.line,
				fmt.Sprintf("totem.key is %d characters long, but must be between %d and %d characters", n-1, max(shortest-1, 0),
					longest-1), remedy)
		}
		return
	}
	if t.target.Release == V24 {
		shortest = key24
	}
	here := t.target.Here
	if file == "" {
		t.reportRefusal(CodeAuthkey, l, "totem.keyfile is empty",
			"Specify the path to the key file, or remove the line to use /etc/corosync/authkey.")
		return
	}
	if here == nil || here.KeySize == nil {
		if isMisreadPath(file) {
			t.reportRefusal(CodeAuthkey, l, "cannot read the authkey file: "+whyMisread, "Specify only the path.")
		}
		return
	}
	if !path.IsAbs(file) {
		file = path.Join(absolutePath(t.stateDirPath()), file)
	}
	switch size, err := here.KeySize(file); {
	case err != nil:
		t.reportRefusal(CodeAuthkey, l, fmt.Sprintf("cannot read the authkey file: %v", err), remedy)
	case size < shortest:
		t.reportRefusal(CodeAuthkey, l, fmt.Sprintf("the key in %s is too short: %d bytes (the minimum is %d)", file, size, shortest),
			remedy)
	}
}

// classicCiphers is the parser's fixed list up to corosync 3.1.10.
var classicCiphers = oneOf("none", "aes256", "aes192", "aes128")

// knetCiphers are the further names in libknet's crypto.c. After 3.1.10, corosync's parser
// asks libknet for the list.
var knetCiphers = []string{
	"aes-128-cbc", "aes-192-cbc", "aes-256-cbc",
	"aes-128-ctr", "aes-192-ctr", "aes-256-ctr",
	"aes128-ctr", "aes192-ctr", "aes256-ctr",
}

// anyCipher accepts the ciphers of all builds. checkCipherNames narrows them to those of the target.
var anyCipher = rule{
	want: classicCiphers.want,
	ok:   func(name string) bool { return classicCiphers.ok(name) || slices.Contains(knetCiphers, name) },
}

// checkCipherNames reports on ciphers that only a corosync after 3.1.10 accepts.
func (c *checker) checkCipherNames() {
	const path = "totem.crypto_cipher"
	if _, isChecked := olderRule(path, c.version); isChecked {
		return
	}

	for _, s := range c.understood.sectionsAt("totem") {
		for l := range s.optionLines() {
			if l.keyText() != "crypto_cipher" || !slices.Contains(knetCiphers, l.valueText()) {
				continue
			}

			name := l.valueText()
			if c.target.Here == nil || !slices.Contains(c.target.Here.Ciphers, name) {
				c.report(CodeBadValue, ByParser, c.sourceLine(l), classicCiphers.refusalText(path, name),
					"Use aes256 instead. The configured cipher requires a corosync version after 3.1.10, and must be listed by corosync -v.")
				continue
			}
			// As of corosync's commit 65235a81, totem_get_crypto still knows only the classic names.
			c.report(CodeWeakCrypto, Accepted, c.sourceLine(l),
				fmt.Sprintf("corosync accepts the cipher %s, but some builds ignore it and use the default, which may be no encryption",
					name),
				"Use aes256 instead.")
		}
	}
}
