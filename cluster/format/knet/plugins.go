// Package knet knows which plugins of libknet a configuration needs. corosync does not check that: corosync -v lists what
// was compiled, and corosync -t exits before knet starts.
package knet

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/corosyncconf"
)

// Plugin is the file name of a plugin, such as compress_zlib.so.
type Plugin string

// DefaultCrypto is the plugin that every distribution installs with corosync.
const DefaultCrypto Plugin = "crypto_nss.so"

// Compresses reports whether it is a compression plugin. corosync runs without one, but drops compressed packets.
func (p Plugin) Compresses() bool { return strings.HasPrefix(string(p), "compress_") }

// RPM returns the name of the plugin's package in kronosnet.spec.
func (p Plugin) RPM() string {
	return "libknet1-" + strings.NewReplacer("_", "-", "lz4hc", "lz4", ".so", "-plugin").Replace(string(p))
}

// Needed returns the plugins that corosync 3 loads for a file, which may be nil. features are those of corosync -v.
func Needed(conf *corosyncconf.File, features []string) []Plugin {
	if conf == nil {
		return nil
	}
	totem := conf.Config().Totem
	if totem.Transport != "knet" {
		return nil
	}

	var plugins []Plugin
	if cipher, hash := totem.CryptoWith(features); cipher != "none" || hash != "none" {
		model, _ := conf.TotemValue("crypto_model")
		plugins = append(plugins, Plugin("crypto_"+cmp.Or(model, "nss")+".so"))
	}
	if model, _ := conf.TotemValue("knet_compression_model"); model != "" && model != "none" {
		plugins = append(plugins, Plugin("compress_"+model+".so"))
	}
	return plugins
}

// Installed is the listing of script/knet_plugins.sh: one line for each libknet on a machine, with its plugins.
// If there is no line, or the lines disagree, the machine neither Has nor Lacks a plugin.
type Installed string

// Has reports whether a plugin is known to be installed.
func (i Installed) Has(p Plugin) bool {
	with, without := i.count(p)
	return with > 0 && without == 0
}

// Lacks reports whether a plugin is known to be missing.
func (i Installed) Lacks(p Plugin) bool {
	with, without := i.count(p)
	return with == 0 && without > 0
}

func (i Installed) count(p Plugin) (with, without int) {
	for line := range strings.Lines(string(i)) {
		if slices.Contains(strings.Fields(line), string(p)) {
			with++
		} else {
			without++
		}
	}
	return with, without
}
