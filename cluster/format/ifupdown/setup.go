package ifupdown

import (
	"regexp"
	"slices"
	"strings"
)

// outline is what a file has beside its stanzas. It is the same for all programs.
type outline struct {
	file   *File
	target Target
	// bootLines are the auto and allow- lines.
	bootLines []Option
	// hasSources says that other files may have more stanzas.
	hasSources bool
	// hasProfiles says that stanzas may be alternatives, of which a mapping or wpa_supplicant
	// picks one for a NIC.
	hasProfiles bool
	// isTemplate says that the file has code for Mako, which ifupdown2 runs before it reads it.
	isTemplate bool
	// refusedByIfupdown has all lines that ifupdown refuses. A Reading has only the first.
	refusedByIfupdown map[int]bool
}

func newOutline(f *File, t Target) *outline {
	o := &outline{file: f, target: t, refusedByIfupdown: map[int]bool{}}
	for _, l := range ifupdownLines(f) {
		switch word, rest := cutWord(l.text); {
		case word == "auto" || strings.HasPrefix(word, "allow-"):
			o.bootLines = append(o.bootLines, Option{word, rest, l.num})
			o.hasProfiles = o.hasProfiles || strings.Contains(rest, "=")
		case word == "source" || strings.HasPrefix(word, "source-dir"):
			o.hasSources = true
		case word == "mapping" || word == "wpa-roam":
			o.hasProfiles = true
		case word == "%for" || word == "%if" || word == "%" || strings.HasPrefix(word, "<%"):
			o.isTemplate = true
		}
	}
	for _, fault := range readPastFaults(f).Faults {
		o.refusedByIfupdown[fault.Line] = true
	}
	return o
}

// setup is what one program sets up because of a file, indexed for checks and comparisons. An
// alias such as eth0:1 is an entry of its own for every program.
type setup struct {
	*Reading
	entries []*entry
	byName  map[string]*entry
	owners  map[int]*entry // by the lines of stanzas and options
	// refusals are the faults that count for the target. Faults are those of one version.
	refusals []Fault
}

// entry is an interface with what the checks ask of it again and again.
type entry struct {
	Interface
	device     *entry         // the entry itself, or the one that its alias is on
	firstLines map[string]int // by option
	ports      []string       // NamedPorts, each once
	mtu        int            // 0: not set
	atBoot     bool           // an auto or allow- line starts it
	comesUp    bool           // at boot, by itself or with what is built on it
	isUsed     bool           // something is built on it
	usesDHCP   bool
}

// readSetup reads the file as a program does.
func (o *outline) readSetup(p Program) *setup {
	s := &setup{byName: map[string]*entry{}, owners: map[int]*entry{}}
	if p == Ifupdown2 {
		s.Reading = readIfupdown2(o.file, true)
	} else {
		s.Reading = o.file.Read(p)
	}
	for _, fault := range s.Faults {
		if !fault.Loose && (p != Ifupdown2 || !o.mayAccept(fault.Line)) {
			s.refusals = append(s.refusals, fault)
		}
	}
	for _, i := range s.Interfaces() {
		s.add(i)
	}
	for _, e := range s.entries {
		if device := s.byName[deviceName(e.Name)]; device != nil {
			e.device = device
		}
	}
	o.findStarted(s)
	s.findUsed()
	return s
}

func (s *setup) add(i Interface) {
	e := &entry{Interface: i, firstLines: map[string]int{}, ports: distinct(i.NamedPorts()), mtu: i.MTU(), atBoot: i.Auto}
	e.device = e
	for _, stanza := range i.stanzas {
		s.owners[stanza.Line] = e
		e.usesDHCP = e.usesDHCP || stanza.Method == "dhcp"
	}
	for _, o := range slices.Backward(i.Options) {
		e.firstLines[o.Name] = o.Line
		if s.owners[o.Line] == nil { // else it is inherited
			s.owners[o.Line] = e
		}
	}
	s.entries, s.byName[i.Name] = append(s.entries, e), e
}

// newerSyntax matches the lines that ifupdown2 3.0.0 refuses, and that Proxmox's build accepts.
var newerSyntax = regexp.MustCompile(`^\s*(source-directory\s|iface\s+\S+\s+inet6\s+auto\b)`)

// mayAccept reports whether the target's ifupdown2 may accept a line that version 3.0.0 refuses.
// A plain file may also be a template for Mako.
func (o *outline) mayAccept(line int) bool {
	text := o.file.lines[line-1].text
	if o.target.isPlainFile() {
		return newerSyntax.MatchString(text) || o.isTemplate
	}
	return o.target.has(ProxmoxVE) && newerSyntax.MatchString(text)
}

// findStarted marks the interfaces that an allow- line starts at boot, although ifup -a leaves
// them out: udev or the boot script starts allow-hotplug, and Open vSwitch starts its classes.
func (o *outline) findStarted(s *setup) {
	firstLines := map[string]int{}
	for _, l := range slices.Backward(o.bootLines) {
		if l.Name == "auto" || l.Name == "allow-auto" && !o.target.has(ProxmoxVE) { // ifupdown2 3.0.0 ignores allow-auto
			continue
		}
		for name := range strings.FieldsSeq(l.Value) {
			firstLines[name] = l.Line
		}
	}
	for _, e := range s.entries {
		line := firstLines[e.Name]
		if s.Program == Ifupdown2 { // the line must name the device, above the stanza
			if line = firstLines[deviceName(e.Name)]; line > e.stanzas[len(e.stanzas)-1].Line {
				continue
			}
		}
		e.atBoot = e.atBoot || line > 0
	}
}

// findUsed marks the interfaces that others are built on, and those that come up at boot.
func (s *setup) findUsed() {
	var starting []*entry
	for _, e := range s.entries {
		for _, lower := range s.below(e) {
			lower.isUsed = true
		}
		if e.atBoot {
			starting = append(starting, e)
		}
	}
	for k := 0; k < len(starting); k++ {
		if e := starting[k]; !e.comesUp {
			e.comesUp = true
			starting = append(starting, s.below(e)...)
			if bond := s.byName[e.Value("bond-master")]; bond != nil {
				starting = append(starting, bond)
			}
		}
	}
}

// below returns the interfaces that one is built on, as far as they have stanzas.
func (s *setup) below(e *entry) []*entry {
	var all []*entry
	for _, name := range slices.Concat(e.ports, []string{e.Parent},
		strings.Fields(e.Value("ovs-ports")+" "+e.Value("ovs-bonds"))) {
		if lower := s.byName[name]; lower != nil {
			all = append(all, lower)
		} else if parent, _, _ := strings.Cut(name, "."); s.byName[parent] != nil { // a VLAN needs no stanza
			all = append(all, s.byName[parent])
		}
	}
	return all
}

// has reports whether a line sets the option.
func (e *entry) has(option string) bool { return e.firstLines[option] > 0 }

// lineOf returns the line that sets an option; the first line of the interface if none does.
func (e *entry) lineOf(option string) int {
	if e.has(option) {
		return e.firstLines[option]
	}
	return e.Line
}

// isOVS reports whether Open vSwitch makes the interface. Then the rules for bridges, bonds and
// VLANs of Linux do not apply, whatever its name is.
func (e *entry) isOVS() bool { return e.has("ovs-type") }

// commands returns what the interface runs when it comes up.
func (e *entry) commands() []Option {
	var all []Option
	for _, o := range e.Options {
		if o.Name == "pre-up" || o.Name == "post-up" {
			all = append(all, o)
		}
	}
	return all
}

// runs reports whether one of the commands matches.
func (e *entry) runs(command *regexp.Regexp) bool {
	return slices.ContainsFunc(e.commands(), func(o Option) bool { return command.MatchString(o.Value) })
}
