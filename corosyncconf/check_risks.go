package corosyncconf

import (
	"cmp"
	"fmt"
	"slices"
)

// Codes of settings with which corosync starts, but which cause trouble later.
const (
	CodeConfigVersion   Code = "no-config-version"
	CodeClusterName     Code = "no-cluster-name"
	CodeOldTransport    Code = "deprecated-transport"
	CodeUnencrypted     Code = "unencrypted"
	CodeWeakCrypto      Code = "weak-crypto"
	CodeKeyInFile       Code = "key-in-file"
	CodeShortToken      Code = "short-token"
	CodeTimersMismatch  Code = "timers-mismatch"
	CodeInterfaceTwice  Code = "interface-twice"
	CodeInterfaceUnused Code = "interface-unused"
	CodeLinkPriority    Code = "link-priority"
	CodePingTimers      Code = "ping-timers"
	CodeSCTP            Code = "sctp"
	CodeBroadcast       Code = "broadcast"
	CodeLogfile         Code = "logfile"
)

var riskCodes = []CodeInfo{
	{CodeConfigVersion, Warning, "config_version is not set, so a node with an outdated configuration can join the cluster"},
	{CodeClusterName, Warning, "cluster_name is not set"},
	{CodeOldTransport, Warning, "the transport is deprecated"},
	{CodeUnencrypted, Warning, "traffic between the nodes is not encrypted"},
	{CodeWeakCrypto, Warning, "the hash or cipher algorithm is weak"},
	{CodeKeyInFile, Warning, "the cluster key is stored in corosync.conf, which is world-readable"},
	{CodeShortToken, Warning, "the token timeout is too short for the number of nodes"},
	{CodeTimersMismatch, Warning, "the timeouts are inconsistent with each other"},
	{CodeInterfaceTwice, Warning, "two interface sections configure the same link"},
	{CodeInterfaceUnused, Warning, "an interface section configures a link that no node uses"},
	{CodeLinkPriority, Warning, "a link priority does not have the intended effect"},
	{CodePingTimers, Warning, "only one of knet_ping_interval and knet_ping_timeout is set"},
	{CodeSCTP, Warning, "a knet link uses SCTP, which is deprecated"},
	{CodeBroadcast, Warning, "the multicast address is ignored because broadcast is enabled"},
	{CodeLogfile, Warning, "to_logfile is enabled without a logfile, or vice versa"},
}

// checkRisks reports settings with which corosync starts, but which cause trouble later.
func (c *checker) checkRisks() {
	if c.understood.hasUnclosedSection() {
		return
	}
	c.checkQuorum()
	c.checkNodes()
	c.checkClusterIdentity()
	c.checkEncryption()
	c.checkRiskyTimers()
	c.checkInterfaces()
	c.checkLogFileUse()
}

func (c *checker) checkClusterIdentity() {
	totem := c.conf.Totem
	if totem.ConfigVersion == 0 {
		c.report(CodeConfigVersion, Accepted, c.nearestLine("totem", "config_version"),
			"config_version is not set, so a node with an outdated configuration can join the cluster",
			`Add "config_version: 1" to the totem section and increment it with every change.`)
	}
	if totem.ClusterName == "" && !c.hasFinding(CodeDevice) {
		c.report(CodeClusterName, Accepted, c.nearestLine("totem", "cluster_name"), "the cluster has no name",
			"Set cluster_name in the totem section.")
	}
	// corosync.conf(5) since 3.1.9.
	if c.target.Release == V31 && (c.transport == "udp" || c.transport == "udpu") {
		c.report(CodeOldTransport, Accepted, c.effectiveLine("totem", "transport"),
			fmt.Sprintf("the %s transport is deprecated; it supports only one link and no encryption", c.transport),
			"Switch to the knet transport.").proposes(adding("totem", "transport: knet"))
	}
}

// checkEncryption reports missing or weak encryption. In corosync 3, udp and udpu cannot
// encrypt.
func (c *checker) checkEncryption() {
	if l := c.effectiveLine("totem", "key"); l != nil {
		c.report(CodeKeyInFile, Accepted, l, "the cluster key is exposed to anyone who can read this file",
			"Move the key to a file that only root can read, and remove this line.")
	}
	if c.transport != "knet" && c.target.Release != V24 {
		return
	}
	cipher, hash := c.conf.Totem.CryptoWith(c.target.buildFeatures())
	if c.target.Release == V24 && c.conf.Totem.Secauth != "off" { // totemconfig.c:totem_get_crypto of 2.4.6
		cipher, hash = cmp.Or(c.conf.Totem.CryptoCipher, "aes256"), cmp.Or(c.conf.Totem.CryptoHash, "sha1")
	}
	at := c.effectiveLine("totem", "crypto_cipher")
	if at == nil {
		at = c.nearestLine("totem", "secauth")
	}
	const remedy = `Generate a key with corosync-keygen, then set "crypto_cipher: aes256" and "crypto_hash: sha256".`
	encrypting := adding("totem", "crypto_cipher: aes256", "crypto_hash: sha256")
	if c.effectiveLine("totem", "keyfile") == nil && c.effectiveLine("totem", "key") == nil {
		encrypting.handled = CodeAuthkey
	}
	switch {
	case slices.Contains(c.target.buildFeatures(), enforcesEncryption) && (hash == "none" || cipher == "none"): // crypto reports this case
	case hash == "none":
		c.report(CodeUnencrypted, Accepted, at,
			"cluster traffic is not encrypted or authenticated; anyone who can reach the corosync port can read it and join the cluster",
			remedy).proposes(encrypting)
	case cipher == "none":
		c.report(CodeUnencrypted, Accepted, at, "cluster traffic is not encrypted; anyone with access to the network can read it",
			`Set "crypto_cipher: aes256" in the totem section.`)
	case cipher == "3des":
		c.report(CodeWeakCrypto, Accepted, at, "the 3des cipher is weak", `Set "crypto_cipher: aes256" in the totem section.`)
	}
	// sha1 is the default of 2.4, so there it is not reported.
	if hash == "md5" || hash == "sha1" && c.target.Release != V24 {
		c.report(CodeWeakCrypto, Accepted, c.effectiveLine("totem", "crypto_hash"), fmt.Sprintf("the %s hash algorithm is weak", hash),
			`Set "crypto_hash: sha256" in the totem section.`)
	}
}

// The shortest token that is reported as safe: shortToken for two nodes, and
// shortCoefficient for each further node. shortToken was the default before 3.1, and
// proved short under load. shortCoefficient is the smallest token_coefficient that a
// distribution sets (Proxmox VE).
const (
	shortToken       = 1000
	shortCoefficient = 125
)

// checkRiskyTimers reports timeouts with which healthy nodes count as lost.
func (c *checker) checkRiskyTimers() {
	totem := c.file.settingsAt("totem")
	more := -2 // nodes that count in token (totemconfig.c:totem_volatile_config_read)
	for _, n := range c.conf.Nodes {
		if _, ok := n.Addrs[0]; ok {
			more++
		}
	}
	more = max(more, 0)
	token := cmp.Or(totem.numberOr("token", 0), defaultToken(c.target.Release)) + more*totem.numberOr("token_coefficient", 650)
	if least := shortToken + more*shortCoefficient; token < least {
		c.reportShortfall(CodeShortToken, token, least, c.nearestLine("totem", "token"),
			fmt.Sprintf("the token timeout of %d ms is too short for %d nodes; below %d ms, a busy node may be declared dead",
				token, more+2, least),
			"Remove token and token_coefficient to use the defaults.").proposes(removingKeys("totem", "token", "token_coefficient"))
	}
	// corosync.conf(5): with fewer than three nodes, a shorter consensus is enough.
	if consensus := totem.numberOr("consensus", 0); consensus > 0 && more > 0 && consensus*10 < token*12 {
		c.reportShortfall(CodeTimersMismatch, consensus*10, token*12, c.effectiveLine("totem", "consensus"),
			fmt.Sprintf("consensus (%d ms) must be at least 1.2 times the token timeout (%d ms)", consensus, token),
			"Remove consensus; corosync calculates it from the token timeout.")
	}
	if retransmit := totem.numberOr("token_retransmit", 0); retransmit >= token {
		c.reportShortfall(CodeTimersMismatch, token, retransmit, c.effectiveLine("totem", "token_retransmit"),
			fmt.Sprintf("token_retransmit (%d ms) must be less than the token timeout (%d ms), or a lost token is never resent in time",
				retransmit, token),
			"Remove token_retransmit; corosync calculates it from the token timeout.")
	}
}

// checkInterfaces reports on the interface sections.
func (c *checker) checkInterfaces() {
	seen := map[int]*Section{}
	links := c.conf.nodeLinks()
	several := len(links) > 1
	for _, s := range c.file.sectionsAt("totem.interface") {
		link, said := c.linkNumber(s)
		isKnown := link != unknownLink
		if first := seen[link]; isKnown && first != nil && !said {
			c.report(CodeInterfaceTwice, Accepted, s.open,
				fmt.Sprintf("link %d already has an interface section on line %d; for duplicate keys, this section takes precedence",
					link, first.Line()),
				"Merge the two sections, or give each its own linknumber.")
		}
		seen[link] = s
		if isKnown && len(links) > 0 && !links[link] && c.isUselessWithoutLink(s) {
			c.report(CodeInterfaceUnused, Accepted, s.open,
				fmt.Sprintf("this section configures link %d, but no node has an address on that link", link),
				"Remove the section, or give every node an address on the link.")
		}
		if c.transport == "knet" {
			c.checkKnetInterface(s, several)
		}
		c.checkBindAddress(s)
		if broadcast, mcast := s.lastLine("broadcast"), s.lastLine("mcastaddr"); c.transport == "udp" && broadcast != nil && broadcast.valueText() == "yes" && mcast != nil {
			c.report(CodeBroadcast, Accepted, mcast, "mcastaddr is ignored because broadcast is enabled",
				"Remove either mcastaddr or broadcast.")
		}
	}
}

// checkBindAddress reports a bindnetaddr that no other node can reach. With a nodelist,
// corosync uses the addresses of the nodes instead.
func (c *checker) checkBindAddress(s *Section) {
	l := s.lastLine("bindnetaddr")
	if l == nil || len(c.conf.Nodes) > 0 || c.conf.Quorum.ExpectedVotes == 1 {
		return
	}
	if ip, _ := parseAddr(l.valueText()); ip.IsLoopback() || isLoopbackName(l.valueText()) {
		c.report(CodeLoopback, Accepted, l, fmt.Sprintf("%s is a loopback address, so the nodes cannot reach each other", l.valueText()),
			"Set bindnetaddr to the address of the cluster network.")
	}
}

// unknownLink stands for a link number that is invalid.
const unknownLink = -1

// linkNumber returns the number of the section's link. said is true if a fault in that
// number is reported elsewhere.
func (c *checker) linkNumber(s *Section) (link int, said bool) {
	keys := mergeSettings([]*Section{s})
	key := itemKey(c.target.Release)
	if keys.text(key) == "" {
		return 0, keys.text("ringnumber") != ""
	}
	return keys.numberOr(key, unknownLink), false
}

// isUselessWithoutLink reports whether corosync ignores the section if no node has its
// link. It refuses other such sections.
func (c *checker) isUselessWithoutLink(s *Section) bool {
	switch {
	case c.transport == "udp": // in 2.4, a bindnetaddr alone makes a multicast ring (totemconfig.c:totem_config_read)
		return s.lastLine("bindnetaddr") == nil
	case c.target.Release == V24:
		return true
	}
	return !slices.ContainsFunc(s.Options(), func(o Option) bool { return o.Key != "linknumber" && o.Key != "ringnumber" })
}

func (c *checker) checkKnetInterface(s *Section, several bool) {
	if l := s.lastLine("knet_link_priority"); l != nil {
		mode := c.conf.Totem.LinkMode
		switch n, _ := parseInteger(l.valueText()); {
		case several && mode != "passive":
			c.report(CodeLinkPriority, Accepted, l, fmt.Sprintf("knet_link_priority has no effect when link_mode is %s", mode),
				`Remove the line, or set "link_mode: passive" in the totem section.`).proposes(adding("totem", "link_mode: passive"))
		case n == 0 && l.valueText() != "":
			c.report(CodeLinkPriority, Accepted, l, "a knet_link_priority of 0 is treated as 1",
				"Set the priority to 1, or give the other links a higher priority.")
		}
	}
	interval, timeout := s.lastLine("knet_ping_interval"), s.lastLine("knet_ping_timeout")
	if l := cmp.Or(interval, timeout); l != nil && (interval == nil || timeout == nil) {
		c.report(CodePingTimers, Accepted, l,
			fmt.Sprintf("only %s is set; the other ping timer is derived from the token timeout and may not match", l.keyText()),
			"Set both knet_ping_interval and knet_ping_timeout, or neither.")
	}
	if l := s.lastLine("knet_transport"); l != nil && l.valueText() == "sctp" {
		c.report(CodeSCTP, Accepted, l, "SCTP is deprecated and is not supported by knet 2", "Remove the line to use UDP.")
	}
}

// checkLogFileUse reports settings for a log file that have no effect.
func (c *checker) checkLogFileUse() {
	var on *line
	for _, path := range []string{"logging", "logging.logger_subsys"} {
		if l := c.effectiveLine(path, "to_logfile"); l != nil && (l.valueText() == "yes" || l.valueText() == "on") {
			on = cmp.Or(on, l)
		}
	}
	file := c.effectiveLine("logging", "logfile")
	switch named := file != nil && file.valueText() != ""; {
	case on != nil && !named && c.effectiveLine("logging.logger_subsys", "logfile") == nil:
		c.report(CodeLogfile, Accepted, on, "to_logfile is enabled but logfile is not set, so no log file will be written",
			"Set logfile to the path of the log file.")
	case on == nil && named:
		c.report(CodeLogfile, Accepted, file, "logfile has no effect unless to_logfile is enabled",
			`Set "to_logfile: yes", or remove the logfile line.`).proposes(adding("logging", "to_logfile: yes"))
	}
}
