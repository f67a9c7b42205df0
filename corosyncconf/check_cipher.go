package corosyncconf

import (
	"fmt"
	"slices"
)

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
		for l := range s.directLines() {
			if l.kind != option || l.keyText() != "crypto_cipher" || !slices.Contains(knetCiphers, l.valueText()) {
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
