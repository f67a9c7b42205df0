package corosyncconf

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Codes of settings that Proxmox VE's tools read differently from corosync.
const (
	CodePVESpacing   Code = "pve-spacing"
	CodePVEWords     Code = "pve-words"
	CodePVEEmpty     Code = "pve-empty-value"
	CodePVEHash      Code = "pve-hash"
	CodePVESection   Code = "pve-section-twice"
	CodePVEKey       Code = "pve-key-twice"
	CodePVENode      Code = "pve-node-lost"
	CodePVEInterface Code = "pve-interface-lost"
	CodePVEVersion   Code = "pve-version"
	CodePVEName      Code = "pve-node-name"
	CodePVEComment   Code = "pve-comment"
	CodePVELinks     Code = "pve-interface-missing"
)

var pveCodes = []CodeInfo{
	{CodePVESpacing, Warning, "Proxmox VE cannot parse the file because a line lacks required spaces"},
	{CodePVEWords, Warning, "Proxmox VE cannot parse the file because a value contains spaces"},
	{CodePVEEmpty, Bad, "a value is empty, so Proxmox VE reads the next word in the file as the value"},
	{CodePVEHash, Bad, "a value contains a #, so Proxmox VE discards the rest of the line"},
	{CodePVESection, Warning, "Proxmox VE cannot parse the file because a section appears twice"},
	{CodePVEKey, Bad, "a key is set twice, and Proxmox VE and corosync disagree on which value applies"},
	{CodePVENode, Bad, "several nodes have the same name, and Proxmox VE keeps only the last one"},
	{CodePVEInterface, Bad, "several interface sections have the same link number, and Proxmox VE keeps only the last one"},
	{CodePVEVersion, Bad, "config_version is missing or pmxcfs reads it from the wrong line, so Proxmox VE does not distribute the file"},
	{CodePVEName, Warning, "a node has no name, so Proxmox VE identifies it by its address"},
	{CodePVEComment, Warning, "the file has comments, which Proxmox VE discards when it rewrites the file"},
	{CodePVELinks, Warning, "the interface sections do not match the links, so pvecm on Proxmox VE refuses to add nodes"},
}

// PVE tells whether the code is about a fault that only affects Proxmox VE's tools.
func (c Code) PVE() bool { return strings.HasPrefix(string(c), "pve-") }

// checkPVE reports lines that pvecm and similar tools refuse, or lose when they write the
// file (pve-cluster 9.1, PVE/Corosync.pm, parse_conf and write_conf).
//
// These tools remove everything from a # to the end of its line, and split the rest at
// white space. A "{" after a word opens a section, and a "}" closes it. Every other word
// must end with a colon, and the next word is its value. So they read a file as corosync
// does if its lines are "NAME {", "}" or "KEY: VALUE" with single words, and if nothing is
// repeated.
func (c *checker) checkPVE() {
	if !c.target.PVE || c.file.hasUnclosedSection() {
		return
	}
	var comments []*line
	for _, l := range c.file.lines {
		if l.kind == comment || (l.kind == opening || l.kind == closing) && strings.Contains(l.raw, "#") {
			comments = append(comments, l)
		}
		c.checkPVELine(l)
	}
	if len(comments) > 0 {
		c.reportKey(CodePVEComment, comments[0],
			fmt.Sprintf("Proxmox VE discards comments when it rewrites the file, such as when a node is added (lines affected: %d)",
				len(comments)),
			"Keep a copy of any important comments elsewhere.")
	}
	for _, s := range c.file.readableSections() {
		c.checkPVESection(s)
	}
	c.checkPVELostSections(CodePVENode, "nodelist", "node", "name", "ring0_addr", "Give each node a unique name.")
	c.checkPVELostSections(CodePVEInterface, "totem", "interface", "linknumber", "ringnumber",
		"Give each interface section a unique link number, or remove the duplicates.")
	for _, s := range c.file.sectionsAt("nodelist.node") {
		if addr, ok := s.Get("ring0_addr"); ok && s.effectiveLine("name") == nil {
			c.reportKey(CodePVEName, s.open, fmt.Sprintf("the node has no name, so Proxmox VE will refer to it as %s", addr),
				"Set name to the node's host name, as shown by uname -n.")
		}
	}
	c.checkPVEInterfaces()
	c.checkPVEVersion()
}

// mayBePVE reports whether the file is that of Proxmox VE, or looks like a copy of one. Its tools sort the sections by
// name, and write a config_version, and a name and votes for each node. If the machine is known, there is no guessing.
func (c *checker) mayBePVE() bool {
	if c.target.PVE || c.target.Here != nil {
		return c.target.PVE
	}
	last := 0
	for _, name := range []string{"logging", "nodelist", "quorum", "totem"} {
		sections := c.file.sectionsAt(name)
		if len(sections) != 1 || sections[0].Line() < last {
			return false
		}
		last = sections[0].Line()
	}
	for _, s := range c.file.sectionsAt("nodelist.node") {
		if s.effectiveLine("name") == nil || s.effectiveLine("quorum_votes") == nil {
			return false
		}
	}
	return c.effectiveLine("totem", "config_version") != nil
}

// pveWords splits a line as Proxmox VE's tools do.
func pveWords(l *line) []string {
	text, _, _ := strings.Cut(l.raw, "#")
	return strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r >= '\t' && r <= '\r' })
}

// checkPVELine reports a line that Proxmox VE's tools refuse or read differently.
func (c *checker) checkPVELine(l *line) {
	words := pveWords(l)
	switch l.kind {
	case opening:
		if len(words) != 2 || words[0] != l.keyText() || words[1] != "{" {
			c.reportKey(CodePVESpacing, l, "Proxmox VE cannot parse the file because of the spacing on this line",
				fmt.Sprintf(`Change the line to "%s {".`, hideSecret(l.keyText())))
		}
	case closing:
		if len(words) != 1 {
			c.reportKey(CodePVESpacing, l, "Proxmox VE cannot parse the file because of the spacing on this line",
				"Put the closing brace on a line by itself.")
		}
	case option:
		key, value := l.keyText(), l.valueText()
		switch {
		case strings.Contains(l.raw, "#"):
			c.report(CodePVEHash, Accepted, l, "Proxmox VE treats # as the start of a comment and discards the rest of the line",
				"Remove the # character, and move any comment to its own line.")
		case value == "":
			c.reportKey(CodePVEEmpty, l,
				fmt.Sprintf("%s has no value, so Proxmox VE will read the next word in the file as its value", key),
				"Add a value, or remove the line.")
		case words[0] != key+":" || strings.Contains(key, ":"):
			c.reportKey(CodePVESpacing, l, "Proxmox VE cannot parse the file because of the spacing on this line",
				fmt.Sprintf(`Change the line to "%s".`, hideSecret(key+": "+value)))
		case len(words) != 2:
			c.report(CodePVEWords, Accepted, l, "Proxmox VE cannot parse the file because this value contains spaces",
				"Use a value without spaces.")
		}
	}
}

// checkPVESection reports keys and sections that are repeated in a section. The tools
// accept that only for nodes and interfaces.
func (c *checker) checkPVESection(s *Section) {
	keys, sections := map[string]*line{}, map[string]*line{}
	for l := range s.directLines() {
		switch l.kind {
		case opening:
			name := l.keyText()
			if first := sections[name]; first != nil && name != "node" && name != "interface" {
				c.reportKey(CodePVESection, l,
					fmt.Sprintf("Proxmox VE cannot parse the file because section %s is already defined on line %d", name, first.num),
					"Merge the sections if possible.")
			} else {
				sections[name] = l
			}
		case option:
			other := s.isFirstEffective(l.keyText()) || s.rulesPath == "uidgid" || s.path == "totem.interface.member" // these are lists
			if first := keys[l.keyText()]; first != nil && other {
				c.reportKey(CodePVEKey, first,
					fmt.Sprintf("Proxmox VE will discard this line because line %d also sets %s", l.num, l.keyText()),
					"Set the key only once per section.")
			}
			keys[l.keyText()] = l
		}
	}
	for name, l := range sections {
		if keys[name] != nil {
			c.reportKey(CodePVESection, l,
				fmt.Sprintf("a section and a key are both named %s, so Proxmox VE will reject the file or discard this section", name),
				"Remove the key.")
		}
	}
}

// checkPVELostSections reports sections that Proxmox VE's tools lose. They identify a
// section by key, or by other if key is not set. Of several with the same value, they
// keep only the last.
func (c *checker) checkPVELostSections(code Code, parent, name, key, other, remedy string) {
	last := map[string]*Section{}
	for _, s := range c.file.sectionsAt(parent + "." + name) {
		label, named := s.Get(key)
		if !named {
			label, _ = s.Get(other)
		}
		if before := last[label]; before != nil {
			c.reportKey(code, before.open,
				fmt.Sprintf("Proxmox VE will discard this %s section because the section on line %d has the same identifier (%s)",
					name, s.Line(), strconv.Quote(label)), remedy)
		}
		last[label] = s
	}
}

// checkPVEInterfaces reports that only some links have an interface section, which
// verify_conf refuses. Versions 4 and 5 had no such rule.
func (c *checker) checkPVEInterfaces() {
	sections, links := c.file.sectionsAt("totem.interface"), c.conf.Links()
	if len(sections) == 0 || len(c.conf.Nodes) == 0 || c.target.Release == V24 {
		return
	}
	of := map[string]*Section{}
	for _, s := range sections {
		of[s.pveLinkLabel()] = s
	}
	for _, link := range links {
		if of[strconv.Itoa(link)] == nil {
			c.report(CodePVELinks, Accepted, sections[0].open,
				fmt.Sprintf("pvecm will refuse to add nodes because the file has interface sections, but none for link %d", link),
				fmt.Sprintf(`Add an interface section with "linknumber: %d" to the totem section, or remove all interface sections.`, link))
		}
		delete(of, strconv.Itoa(link))
	}
	for _, s := range sections {
		if label := s.pveLinkLabel(); label != "" && of[label] == s {
			c.report(CodePVELinks, Accepted, s.open,
				fmt.Sprintf("pvecm will refuse to add nodes because link %s has an interface section but no addresses", label),
				"Remove the section.")
		}
	}
}

// pveLinkLabel is the link number that Proxmox VE's tools take an interface section
// for; "" if it has none.
func (s *Section) pveLinkLabel() string {
	label, ok := s.Get("linknumber")
	if !ok {
		label, _ = s.Get("ringnumber")
	}
	return label
}

// EvenInterfaces makes sure that every link has an interface section with its number, if
// the file has any interface section. Proxmox VE's tools require sections for all links or
// for none (PVE/Corosync.pm, verify_conf).
func (f *File) EvenInterfaces() error {
	sections := f.sectionsAt("totem.interface")
	if len(sections) == 0 {
		return nil
	}
	of := map[string]*Section{}
	for _, s := range sections {
		of[s.pveLinkLabel()] = s
	}
	for _, link := range f.Config().Links() {
		label := strconv.Itoa(link)
		s := of[label]
		switch {
		case s != nil:
			continue
		case link == 0 && of[""] != nil: // a section without a number is about link 0
			s = of[""]
		default:
			s = sections[len(sections)-1].parent.AddSection("interface")
		}
		if err := s.Set("linknumber", label); err != nil {
			return err
		}
	}
	return nil
}

// versionInText matches the text that pmxcfs uses as the version: the first match anywhere
// in the file (cfs-utils.c, corosync_conf_version).
var versionInText = regexp.MustCompile(`config_version\s*:\s*(\d+)`)

func (c *checker) checkPVEVersion() {
	is := c.conf.Totem.ConfigVersion
	for _, l := range c.file.lines {
		m := versionInText.FindStringSubmatch(l.raw)
		if m == nil {
			continue
		}
		if taken, err := strconv.ParseUint(m[1], 10, 64); err != nil || taken != is {
			c.reportKey(CodePVEVersion, l,
				fmt.Sprintf("pmxcfs will read config_version from this line instead of using the actual value (%d)", is),
				"Remove the line.")
		}
		break
	}
	if is == 0 {
		c.report(CodePVEVersion, Accepted, c.nearestLine("totem", "config_version"),
			"config_version is not set, so pmxcfs will not distribute the file and pvecm will not modify it",
			`Add "config_version: 1" to the totem section.`)
	}
}
