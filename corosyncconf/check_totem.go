package corosyncconf

import (
	"fmt"
	"path"
	"strings"
)

// Codes of faults in totem and nodelist that corosync -t refuses or warns of.
const (
	CodeVersion         Code = "version"
	CodeTransport       Code = "transport"
	CodeCryptoHash      Code = "crypto-hash"
	CodeCryptoTransport Code = "crypto-transport"
	CodeAuthkey         Code = "authkey"
	CodeLinkMode        Code = "link-mode"
	CodeLinkNumber      Code = "link-number"
	CodeKnetTransport   Code = "knet-transport"
	CodeLinkOption      Code = "link-option"
	CodePort            Code = "port"
	CodeMulticast       Code = "multicast"
	CodeManyLinks       Code = "many-links"
	CodeUnevenLinks     Code = "uneven-links"
	CodeMixedFamilies   Code = "mixed-families"
	CodeNoLinks         Code = "no-links"
	CodeNodeName        Code = "node-name"
	CodeNodeID          Code = "nodeid"
	CodeDuplicateID     Code = "duplicate-nodeid"
	CodeUnresolvable    Code = "unresolvable"
	CodeLocalNode       Code = "local-node"
	CodeTimer           Code = "timer"
	CodeStateDir        Code = "state-dir"
	CodeIgnored         Code = "ignored"
)

var totemCodes = []CodeInfo{
	{CodeVersion, Bad, "totem.version is missing or is not 2"},
	{CodeTransport, Bad, "the transport is not supported"},
	{CodeCryptoHash, Bad, "crypto_cipher is set without crypto_hash"},
	{CodeCryptoTransport, Bad, "encryption is enabled, but the transport does not support it"},
	{CodeAuthkey, Bad, "the authkey is missing, too short or too long"},
	{CodeLinkMode, Bad, "link_mode or rrp_mode is invalid"},
	{CodeLinkNumber, Bad, "a link number is out of range"},
	{CodeKnetTransport, Bad, "knet_transport is invalid"},
	{CodeLinkOption, Bad, "a link option is not supported by the transport"},
	{CodePort, Bad, "a link has no port, or two links use the same port"},
	{CodeMulticast, Bad, "a link's multicast address is missing or invalid"},
	{CodeManyLinks, Bad, "multiple links are configured, but the transport or rrp_mode supports only one"},
	{CodeUnevenLinks, Bad, "not all nodes have the same links"},
	{CodeMixedFamilies, Bad, "a link mixes IPv4 and IPv6 addresses"},
	{CodeNoLinks, Bad, "no usable address is configured"},
	{CodeNodeName, Bad, "a node has no name, which is required with multiple links"},
	{CodeNodeID, Bad, "a node id is missing or out of range"},
	{CodeDuplicateID, Bad, "two nodes have the same node id"},
	{CodeUnresolvable, Bad, "an address is invalid, or a host name cannot be resolved"},
	{CodeLocalNode, Bad, "this machine is not in the nodelist"},
	{CodeTimer, Bad, "a timeout is below its minimum, or too short relative to another timeout"},
	{CodeStateDir, Bad, "the state directory does not exist"},
	{CodeIgnored, Warning, "corosync ignores the key and logs a warning"},
}

// Limits of corosync 3 and 2.4 (totem.h), and of knet (libknet.h).
const (
	maxRings     = 2 // 2.4
	minKey       = 128
	maxKey       = 4096
	key24        = 128
	maxKnetID    = 65535
	minTimeout   = 30
	minHold      = 14
	tick         = 10 // ms, 1000 / HZ
	defaultState = "/var/lib/corosync"
)

// checkTotem checks totem and nodelist as corosync -t does (totemconfig.c,
// totem_config_read and totem_config_validate). corosync stops at the first error.
// checkTotem continues with all checks that do not depend on what is wrong.
func (c *checker) checkTotem() {
	if c.understood.hasUnclosedSection() {
		return
	}
	t := &totemChecker{checker: c, cmap: c.loadCmap(), failed: map[*line]bool{}}
	t.checkStateDir()
	t.checkTransport()
	t.checkCrypto()
	t.checkIgnoredKeys()
	if c.target.Release == V24 {
		t.checkRings()
	} else {
		t.checkLinkMode()
		t.checkLinksAndNodes()
	}
	c.ipVersion = t.ipVersion
	switch v, ok := t.numberAt("totem.version"); {
	case !ok && t.effectiveLine("totem", "version") == nil:
		t.report(CodeVersion, ByTest, t.nearestLine("totem", "version"), "totem.version is missing",
			`Set "version: 2" in the totem section.`)
	case !ok || v.n != 2:
		t.reportRefusal(CodeVersion, v.line, "totem.version must be 2", `Set "version: 2" in the totem section.`)
	}
	t.checkTimers()
	t.checkDuplicateIDs()
}

// totemChecker is the state that totem_config_read makes of the file.
type totemChecker struct {
	*checker
	*cmap
	usedTransport string // the transport
	ipVersion     string
	links         [maxLinks]linkState
	broadcast     bool
	local         localNode
	failed        map[*line]bool // lines whose address was reported already
}

// reportRefusal reports a fault for which corosync -t refuses the file.
func (t *totemChecker) reportRefusal(code Code, l *line, message, remedy string) {
	t.report(code, ByTest, t.sourceLine(l), message, remedy)
}

func (t *totemChecker) reportIgnored(l *line, message, remedy string) *Finding {
	return t.reportKey(CodeIgnored, t.sourceLine(l), message, remedy)
}

// checkStateDir checks the directory that corosync changes to (main.c).
func (t *totemChecker) checkStateDir() {
	s, _ := t.textAt("system.state_dir")
	here := t.target.Here
	if t.target.Release == V24 {
		s = setting{}
	}
	dir := t.stateDirPath()
	err := "the path is empty"
	if dir != "" {
		if here == nil || here.EnterDir == nil {
			if isMisreadPath(dir) {
				t.reportRefusal(CodeStateDir, s.line, "corosync cannot use its state directory: "+whyMisread, "Specify only the path.")
			}
			return
		}
		why := here.EnterDir(absolutePath(dir))
		if why == nil {
			return
		}
		err = why.Error()
	}
	t.reportRefusal(CodeStateDir, s.line, fmt.Sprintf("corosync cannot use %q as its state directory: %s", dir, err),
		"Create the directory on every node.")
}

func (t *totemChecker) stateDirPath() string {
	if s, ok := t.textAt("system.state_dir"); ok && t.target.Release > V24 {
		return s.text
	}
	return defaultState
}

// absolutePath returns the path as corosync sees it. systemd starts corosync in /.
func absolutePath(file string) string {
	if !path.IsAbs(file) {
		return "/" + file
	}
	return file
}

// checkIgnoredKeys reports keys for which corosync -t prints a warning.
func (t *totemChecker) checkIgnoredKeys() {
	_, ring0 := t.textAt("nodelist.node.0.ring0_addr")
	if s, ok := t.numberAt("totem.nodeid"); ok && !t.version.isBefore(version{3, 1, 5}) {
		t.reportIgnored(s.line, "totem.nodeid is ignored; node ids are taken from the nodelist", "Remove the line.")
	}
	if s, ok := t.textAt("totem.interface.0.bindnetaddr"); ok && ring0 {
		t.reportIgnored(s.line, "bindnetaddr is ignored because the file has a nodelist", "Remove the line.").
			proposes(removingLine(t.sourceLine(s.line)))
	}
	for p := range t.keysUnder("totem.interface.") {
		if strings.HasSuffix(p, ".member.0") {
			s, _ := t.textAt(p)
			if ring0 {
				t.reportIgnored(s.line, "member sections are ignored because the file has a nodelist", "Remove the member sections.")
			} else {
				t.reportIgnored(s.line, "member sections are deprecated", "Replace the member sections with a nodelist.")
			}
		}
	}
}
