package corosyncconf

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// checkMachine reports faults that the parser finds only on the machine itself.
func (c *checker) checkMachine() {
	c.checkCipherNames()
	here := c.target.Here
	if here == nil {
		return
	}
	c.checkUserFiles()
	c.checkPlugins()
	for _, s := range c.understood.readableSections() {
		for l := range s.optionLines() {
			c.checkModel(s, l, "crypto_model", here.Crypto)
			c.checkModel(s, l, "knet_compression_model", here.Compression)
			c.checkAccount(s, l, "uid", "user", here.User)
			c.checkAccount(s, l, "gid", "group", here.Group)
		}
	}
}

// checkUserFiles reports the files in uidgid.d that corosync refuses, each with its first
// fault.
func (c *checker) checkUserFiles() {
	files := c.target.Here.UserFiles
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if l, why := c.userFileFault(files[path]); why != "" {
			c.report(CodeUserFile, ByParser, nil, fmt.Sprintf("%s:%d: %s", path, l, why),
				"Fix the file or move it out of the directory; corosync reads every file in uidgid.d, regardless of its name.")
		}
	}
}

// userFileFault returns the first line of a file in uidgid.d that corosync refuses,
// and why.
func (c *checker) userFileFault(data []byte) (line int, why string) {
	f, errs := parse("", data)
	if c.target.Release > V24 && len(errs) > 0 { // 2.4 ignores most of them
		line, why = errs[0].Line, errs[0].Msg
	}
	for _, l := range f.lines {
		if why != "" && l.num >= line {
			break
		}
		if l.section != nil && l.keyText() != "uidgid" {
			return l.num, fmt.Sprintf("section %s is not allowed; this file may contain only uidgid sections", l.keyText())
		}
	}
	in := f.sectionOfEachLine()
	for i, l := range f.lines {
		if why != "" && l.num >= line {
			break
		}
		if l.kind != option {
			continue
		}
		key, value := l.keyText(), l.valueText()
		switch {
		case in[i].path != "uidgid" || key != "uid" && key != "gid":
			return l.num, fmt.Sprintf("%s is not allowed here; this file may contain only uid and gid keys inside a uidgid section", key)
		case key == "uid" && c.isMissing(value, c.target.Here.User):
			return l.num, fmt.Sprintf("user %q does not exist on this machine", value)
		case key == "gid" && c.isMissing(value, c.target.Here.Group):
			return l.num, fmt.Sprintf("group %q does not exist on this machine", value)
		}
	}
	return line, why
}

// checkModel reports a crypto or compression model that exists, but that libknet on the
// machine does not have.
func (c *checker) checkModel(s *Section, l *line, key string, has []string) {
	value := l.valueText()
	r := s.keyRules[key]
	if s.path != "totem" || l.keyText() != key || has == nil || slices.Contains(has, value) || r == nil || !r.ok(value) {
		return
	}
	if _, unchecked := olderRule(joinPath(s.path, key), c.version); unchecked {
		return
	}
	c.report(CodeBadValue, ByParser, c.sourceLine(l),
		fmt.Sprintf("%s is %q, but libknet on this machine supports only %s", joinPath(s.path, key), value, strings.Join(has, ", ")),
		"Choose a model that every node supports, or install the package that provides the plugin.")
}

// isMissing reports whether the machine lacks a user or group. A number need not exist.
// Only the highest number is refused, because corosync reads it as an error.
func (c *checker) isMissing(value string, has func(string) bool) bool {
	n, ok := parseInteger(value)
	number := ok && 0 <= n && n < 1<<32-1
	return has != nil && !number && !has(value)
}

// checkAccount reports a user or group that the machine does not have.
func (c *checker) checkAccount(s *Section, l *line, key, what string, has func(string) bool) {
	value := l.valueText()
	if s.rulesPath != "uidgid" || l.keyText() != key || !c.isMissing(value, has) {
		return
	}
	c.report(CodeBadValue, ByParser, c.sourceLine(l), fmt.Sprintf("%s %q does not exist on this machine", what, value),
		fmt.Sprintf("Create the %s on every node, or remove the line.", what))
}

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
