package node

import (
	"fmt"
	"slices"

	"clusterctl/corosyncconf"
)

// checkCipher returns why the node's corosync refuses the cipher in its file, or nil. Parse accepts the ciphers of all
// builds, since it does not know the node.
func (f *Facts) checkCipher() error {
	if f.Conf.File == nil {
		return nil
	}
	cipher := f.Conf.ParsedConfig().Totem.CryptoCipher
	key, _ := corosyncconf.LookupKey("totem", "crypto_cipher")
	if cipher == "" || slices.Contains(key.Values, cipher) || slices.Contains(f.Ciphers, cipher) {
		return nil
	}
	return fmt.Errorf("%s: the installed corosync does not support crypto_cipher %q", ConfPath, cipher)
}
