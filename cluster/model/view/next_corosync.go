package view

import (
	"strings"

	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// RefusedByNextCorosync returns the settings of conf with which corosync does not start after 3.1, or "". Its
// default build has no udp and udpu, and enforces encryption (corosync pull request 821). A
// file that names no cipher and hash then means aes256 and sha256, so an updated node would not
// understand the others. A cluster on corosync 2 has to move to 3 first.
func (v *View) RefusedByNextCorosync(conf corosyncconf.Config) (settings string, remedy howto.Remedy) {
	totem := conf.Totem
	if v.Release() == corosyncconf.V24 || len(conf.Nodes) < 2 {
		return "", howto.None
	}
	var features []string
	if reached := v.ReachedFacts(); len(reached) > 0 {
		features = reached[0].Features
	}
	var refused []string
	command := []string{"conf", "set"}
	if totem.Transport != "knet" {
		refused, command = append(refused, "transport "+totem.Transport), append(command, "totem.transport", "knet")
	}
	if cipher, hash := totem.CryptoWith(features); cipher == "none" || hash == "none" {
		refused = append(refused, "unencrypted traffic")
		command = append(command, "totem.crypto_cipher", "aes256", "totem.crypto_hash", "sha256")
	}
	if len(refused) == 0 {
		return "", howto.None
	}
	sentence := "Change these settings before you update corosync"
	if totem.Transport != "knet" || v.Release() < corosyncconf.V31 {
		sentence = "Change these settings before you update corosync (this restarts the whole cluster)"
		command = append(command, "--restart")
	}
	return strings.Join(refused, " and "), howto.Step(sentence, howto.Tool(command...))
}
