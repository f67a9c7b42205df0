package ifupdown

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// Codes of what the programs read, and how.
const (
	CodeEncoding Code = "encoding"
	CodeRefused  Code = "refused"
	CodeDiffers  Code = "read-differently"
	CodeLoose    Code = "loose-line"
	CodeTemplate Code = "template"
	CodeEmpty    Code = "no-interfaces"
	CodeNoStanza Code = "auto-without-iface"

	codeSourceDir Code = "source-is-directory"
)

var readingCodes = []CodeInfo{
	{CodeEncoding, Bad, "the file is not plain UTF-8, or contains an invisible character such as a no-break space"},
	{CodeRefused, Bad, "a network tool rejects a line; when checking a standalone file, this is only a warning if another tool accepts it"},
	{CodeDiffers, Warning,
		"ifupdown, ifupdown2 and Proxmox VE interpret a setting differently; this is an error if the node uses the programs that disagree"},
	{CodeLoose, Warning, "Proxmox VE will move a line out of its stanza when the network is edited in the GUI"},
	{CodeTemplate, Warning, "ifupdown2 treats a line as template code if Mako is installed"},
	{CodeEmpty, Warning, "the file contains no interfaces and no source lines"},
	{CodeNoStanza, Warning, "an auto line names an interface that has no iface stanza"},
	{codeSourceDir, Warning, "a source line appears to name a directory, so none of the files in it are read"},
}

const remedyComment = "Move the comment to a separate line."

// checkRefused reports the lines that a program refuses. They are errors for the program that
// configures the interfaces.
func (c *checker) checkRefused() {
	isError := map[int]bool{}
	for _, fault := range c.refusals {
		isError[fault.Line] = true
	}
	refusedByIfupdown2 := map[int]bool{}
	for _, fault := range c.file.Read(Ifupdown2).Faults {
		refusedByIfupdown2[fault.Line] = true
	}
	found := map[int]int{} // by line: the index of its finding
	for _, s := range c.setups {
		faults := s.refusals
		if s.Program == Ifupdown2 && c.target.isPlainFile() {
			faults = s.Faults // it may have any version
		}
		for _, fault := range faults {
			if _, also := found[fault.Line]; !also {
				found[fault.Line] = len(c.findings)
				isByBoth := refusedByIfupdown2[fault.Line] && c.outline.refusedByIfupdown[fault.Line]
				c.reportRefusal(s.Program, fault, isByBoth).errorIf(isError[fault.Line])
			}
			f := &c.findings[found[fault.Line]]
			f.RefusedBy = append(f.RefusedBy, s.Program)
		}
	}
}

// reportRefusal reports a line that a program refuses. If the other one accepts the line, the
// finding names the program.
func (c *checker) reportRefusal(p Program, fault Fault, isByBoth bool) *Finding {
	text, hasComment := cutComment(strings.TrimLeft(c.file.lines[fault.Line-1].text, blanks))
	words := append(strings.Fields(text), "", "", "")
	message, remedy := fault.Message, "Correct or remove the line."
	change := func(string) string { return "" }
	if words[0] == "iface" { // without the line, its options would belong to another interface
		remedy, change = "Correct the line.", nil
	}
	switch {
	case words[0] == "iface" && words[3] == "" && hasComment:
		message, remedy = "comments are not allowed at the end of an iface line", remedyComment
		change = withoutComment
	case isByBoth:
	case p == Ifupdown:
		message = "ifupdown rejects the file: " + message
	case words[0] == "source-directory":
		message, remedy = "ifupdown2 3.0 does not support source-directory",
			fmt.Sprintf(`Replace the line with "source %s/*".`, shorten(strings.TrimRight(words[1], "/")))
		change = nil
	case newerSyntax.MatchString(text):
		message, remedy = "ifupdown2 3.0 does not support the auto method", `Use "inet6 manual" and let the kernel handle SLAAC.`
	case words[0] == "iface":
		message = "ifupdown2 does not support " + quote(words[2]+" "+words[3])
	default:
		message = fmt.Sprintf("ifupdown2 does not allow %s outside an iface stanza", quote(words[0]))
	}
	if !isByBoth && c.target.isPlainFile() {
		remedy = fmt.Sprintf("%s This is only necessary if the machine uses %s.", remedy, p)
	}
	f := c.report(CodeRefused, fault.Line, remedy, "%s", message).about("", strings.Join(strings.Fields(text), " "))
	if change != nil {
		c.proposeText(fault.Line, change)
	}
	return f
}

// checkLoose reports lines that belong to no interface for Proxmox VE: the first one of each
// interface.
func (c *checker) checkLoose() {
	proxmox := c.setupOf(ProxmoxVE)
	if proxmox == nil {
		return
	}
	seen := map[*entry]bool{nil: true}
	for _, fault := range proxmox.Faults {
		owner := c.owners[fault.Line]
		if seen[owner] {
			continue
		}
		seen[owner] = true
		text, hasComment := cutComment(strings.TrimLeft(c.file.lines[fault.Line-1].text, blanks))
		remedy := c.looseRemedy(fault.Line)
		message := "Proxmox VE does not treat this line as part of %s and will move it when the network is edited in the GUI"
		if word, _ := cutWord(text); word == "iface" && hasComment {
			remedy, message = remedyComment, "Proxmox VE ignores this stanza for %s because the iface line ends with a comment"
		} else if word == "iface" {
			remedy, message = `Use the form "iface NAME inet manual".`,
				"Proxmox VE ignores this stanza for %s because it cannot parse the iface line"
		}
		c.report(CodeLoose, fault.Line, remedy, message, owner.Name).about(owner.Name, "")
	}
}

// looseRemedy says how to remove what ends the stanza for Proxmox VE at or before a line.
func (c *checker) looseRemedy(line int) string {
	for n := line; n >= max(line-1, 1); n-- {
		words := strings.Fields(c.file.lines[n-1].text)
		if len(words) == 1 && !strings.HasPrefix(words[0], "#") && !strings.HasSuffix(words[0], `\`) && !c.continues(n) {
			return fmt.Sprintf("Add a value for %s on line %d, or remove that line.", words[0], n)
		}
	}
	return "Remove the blank line or the backslash above this line."
}

// continues reports whether the line before this one ends with a backslash.
func (c *checker) continues(line int) bool {
	return line > 1 && strings.HasSuffix(strings.TrimSpace(c.file.lines[line-2].text), `\`)
}

// checkDifferences reports settings that two programs read differently. The program that
// configures the interfaces is compared with each other one that accepts the file.
func (c *checker) checkDifferences() {
	type part struct {
		owner   *entry
		setting string
	}
	seen := map[part]bool{}
	for _, other := range c.setups {
		if other == c.setup || len(other.refusals) > 0 {
			continue
		}
		hasLooseLines := map[*entry]bool{}
		for _, fault := range other.Faults {
			hasLooseLines[c.owners[fault.Line]] = true
		}
		for _, e := range c.entries {
			theirs := other.byName[e.Name]
			if theirs == nil || hasLooseLines[e] || e.Kind == Loopback {
				continue
			}
			for _, d := range differences(e, theirs) {
				if !seen[part{e, d.name}] {
					seen[part{e, d.name}] = true
					f := c.report(CodeDiffers, e.lineOf(d.name), d.remedy, "").about(e.Name, d.name)
					f.Message = d.message
					f.errorIf(!c.target.isPlainFile())
					if d.name == "" { // only one program starts it at boot
						c.proposeLine(e.Line, "auto "+e.Name)
					}
				}
			}
		}
	}
}

// checkUnreadPorts reports ports of a bond that ifupdown2 misses, because the file names them as
// only ifupdown reads them. On a node with ifupdown2, no comparison of programs shows that.
func (c *checker) checkUnreadPorts() {
	if c.Program != Ifupdown2 || c.target.has(Ifupdown) || c.target.isPlainFile() && len(c.outline.refusedByIfupdown) == 0 {
		return
	}
	members := c.bondMembers()
	for _, e := range c.entries {
		option, meant := "bond-master", members[e.Name]
		if len(meant) == 0 && e.has("slaves") && c.setupOf(ProxmoxVE) == nil { // Proxmox VE reads slaves
			option, meant = "slaves", strings.Fields(e.Value("slaves"))
		}
		isKnown := map[string]bool{"none": true}
		for _, port := range e.ports {
			isKnown[port] = true
		}
		if slices.ContainsFunc(meant, func(port string) bool { return !isKnown[port] }) {
			c.report(CodeDiffers, e.Line, remedyPorts,
				"%s: ifupdown2 does not support %s, so these ports will not be added to the bond", e.Name, option).
				about(e.Name, "ports").errorIf(!c.target.isPlainFile())
		}
	}
}

// checkTemplates reports what ifupdown2 gives to Mako. It does so if the file has a %.
func (c *checker) checkTemplates() {
	if c.Program != Ifupdown2 || !bytes.ContainsRune(c.file.Bytes(), '%') {
		return
	}
	for k, l := range c.file.lines {
		text := strings.TrimLeft(l.text, blanks)
		isControl := strings.HasPrefix(text, "%") || strings.HasPrefix(text, "##")
		if isControl || strings.Contains(text, "${") {
			c.report(CodeTemplate, k+1, `Rewrite the line so that it does not contain "${" or start with "##" or "%".`,
				"if Mako is installed, ifupdown2 treats this line as template code because the file contains a %% sign").about("", text)
		}
	}
}

// checkEmpty reports a file that configures nothing.
func (c *checker) checkEmpty() {
	hasStanza := slices.ContainsFunc(c.Stanzas, func(s Stanza) bool { return s.Line > 0 })
	if !hasStanza && !c.outline.hasSources && len(c.Faults) == 0 {
		c.report(CodeEmpty, 0, "Restore the file, unless another program manages the network.",
			"the file contains no interfaces and no source lines")
	}
}

// checkSources reports source lines that name a directory, as far as the name shows that.
func (c *checker) checkSources() {
	for _, source := range c.Sources {
		path, _ := cutWord(source.Value)
		isDirectory := strings.HasSuffix(path, "/") || strings.HasSuffix(path, ".d") && !strings.HasSuffix(path, "*.d")
		if source.Name == "source" && isDirectory {
			c.report(codeSourceDir, source.Line, fmt.Sprintf(`Replace the line with "source %s/*".`, shorten(strings.TrimRight(path, "/"))),
				"%s appears to be a directory, and source does not read the files in a directory", quote(path)).about("", path)
		}
	}
}

// checkAutoLines reports names in auto and allow- lines that have no stanza: the first one of
// each line.
func (c *checker) checkAutoLines() {
	if len(c.refusals) > 0 {
		return
	}
	isUnknown := func(name string) bool {
		isPattern := name == "all" || strings.ContainsAny(name, "[/$")
		return c.byName[name] == nil && name != "lo" && !isPattern && !c.outline.hasSources && !c.outline.hasProfiles
	}
	for _, l := range c.outline.bootLines {
		text, hasComment := cutComment(l.Value)
		names := strings.Fields(text)
		if k := slices.IndexFunc(names, isUnknown); k >= 0 {
			c.report(CodeNoStanza, l.Line, "Correct the name on this line or on the iface line.",
				"%s is set to come up at boot, but has no iface stanza", names[k]).
				about(names[k], "")
		} else if hasComment {
			c.report(CodeNoStanza, l.Line, remedyComment,
				"end-of-line comments are not supported, so these words are treated as interface names")
		}
	}
}
