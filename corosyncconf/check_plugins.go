package corosyncconf

import (
	"fmt"
	"slices"
)

// checkPlugins reports models that libknet was built with, but whose plugins are not installed.
func (c *checker) checkPlugins() {
	here := c.target.Here
	if here.LacksPlugin == nil || c.transport != "knet" {
		return
	}
	const remedy = "Install the package that provides the plugin, or choose another model."

	if l := c.effectiveLine("totem", "knet_compression_model"); l != nil {
		file := "compress_" + l.valueText() + ".so"
		if slices.Contains(here.Compression, l.valueText()) && here.LacksPlugin(file) {
			c.report(CodeBadValue, Accepted, l,
				fmt.Sprintf("the knet plugin %s is not installed, so compressed packets will be dropped", file), remedy)
		}
	}

	if cipher, hash := c.conf.Totem.CryptoWith(here.Features); cipher == "none" && hash == "none" {
		return
	}
	model := "nss"
	l := c.effectiveLine("totem", "crypto_model")
	if l != nil {
		model = l.valueText()
	}
	if file := "crypto_" + model + ".so"; slices.Contains(here.Crypto, model) && here.LacksPlugin(file) {
		c.report(CodeBadValue, ByStart, l, fmt.Sprintf("the knet plugin %s is not installed", file), remedy)
	}
}
