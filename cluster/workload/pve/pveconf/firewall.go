package pveconf

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Firewall is what cluster.fw and host.fw say about access to a node. The rules are those of pve-firewall's Firewall.pm.
type Firewall struct{ cluster, host firewallFile }

// firewallFile has the words of each line, in lower case, by section: "options", "ipset management".
type firewallFile map[string][][]string

// ParseFirewall reads the two files. A missing one is empty.
func ParseFirewall(cluster, host string) Firewall {
	return Firewall{ParseFirewallFile(cluster), ParseFirewallFile(host)}
}

// ParseFirewallFile reads a file such as cluster.fw, without its comments.
func ParseFirewallFile(text string) firewallFile {
	file, section := firewallFile{}, ""
	for line := range strings.Lines(strings.ToLower(text)) {
		line, _, _ = strings.Cut(line, "#")
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case strings.HasPrefix(words[0], "["):
			section = strings.Trim(strings.Join(words, " "), "[]")
			file[section] = append([][]string{}, file[section]...) // an empty section is not nil
		case section == "options":
			file[section] = append(file[section], strings.Fields(strings.Replace(line, ":", " ", 1)))
		default:
			file[section] = append(file[section], words)
		}
	}
	return file
}

// Value returns the word that follows a name in a section. The last line counts.
func (f firewallFile) Value(section, name string) string {
	for _, words := range slices.Backward(f[section]) {
		if len(words) > 1 && words[0] == name {
			return words[1]
		}
	}
	return ""
}

// IsOn reports whether the firewall guards the node itself.
func (f Firewall) IsOn() bool {
	return f.cluster.IsEnabled() && f.host.Value("options", "enable") != "0"
}

// Connection is a new TCP connection to a management port of a node.
type Connection struct {
	From   netip.Addr
	To     netip.Prefix // the node's management address, whose subnet is local_network unless an alias has that name
	Device string
	Port   int
}

// Allows reports whether a connection is known to pass. A rule with an unknown option allows nothing.
func (f Firewall) Allows(c Connection) bool {
	for _, rule := range slices.Concat(f.host["rules"], f.cluster["rules"]) {
		rules := [][]string{rule}
		if len(rule) > 1 && rule[0] == "group" && f.matches(rule[2:], c) {
			rules = f.cluster["group "+rule[1]]
		}
		for _, words := range rules {
			if len(words) < 2 || words[0] != "in" || !f.matches(words[2:], c) {
				continue
			}
			macro, action, hasMacro := strings.Cut(strings.TrimSuffix(words[1], ")"), "(")
			if !hasMacro || macro == "ssh" && c.Port == 22 {
				return cmp.Or(action, macro) == "accept"
			}
		}
	}
	return f.covers("+management", c.From, c) || f.cluster.Value("options", "policy_in") == "accept"
}

// matches reports whether the options of a rule apply to a connection.
func (f Firewall) matches(options []string, c Connection) bool {
	for pair := range slices.Chunk(options, 2) {
		isMatch, value := false, pair[len(pair)-1]
		switch strings.TrimLeft(pair[0], "-") {
		case "source":
			isMatch = f.covers(value, c.From, c)
		case "dest":
			isMatch = f.covers(value, c.To.Addr(), c)
		case "i", "iface":
			isMatch = strings.EqualFold(value, c.Device)
		case "p", "proto":
			isMatch = value == "tcp" || value == "6"
		case "dport":
			isMatch = hasPort(value, c.Port)
		case "log":
			isMatch = true
		}
		if !isMatch {
			return false
		}
	}
	return true
}

func hasPort(list string, port int) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(word string) bool {
		from, to, _ := strings.Cut(word, ":")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(cmp.Or(to, from))
		return first <= port && port <= last || word == "ssh" && port == 22
	})
}

// covers reports whether an IP set, or a list of what hasAddress takes, has an address.
func (f Firewall) covers(list string, a netip.Addr, c Connection) bool {
	set, isSet := strings.CutPrefix(list, "+")
	if !isSet {
		return slices.ContainsFunc(strings.Split(list, ","), func(word string) bool { return f.hasAddress(word, a, c) })
	}
	set = strings.TrimPrefix(set, "dc/")
	isCovered := set == "management" && f.hasAddress("local_network", a, c)
	for _, words := range f.cluster["ipset "+set] {
		entry, isExcluded := strings.CutPrefix(strings.Join(words, ""), "!")
		if !f.hasAddress(entry, a, c) {
			continue
		}
		if isExcluded {
			return false
		}
		isCovered = true
	}
	return isCovered
}

// hasAddress reports whether an alias, a network, a range or a single address has an address.
func (f Firewall) hasAddress(word string, a netip.Addr, c Connection) bool {
	word = strings.TrimPrefix(word, "dc/")
	word = cmp.Or(f.cluster.Value("aliases", word), word)
	if word == "local_network" {
		return c.To.Contains(a)
	}
	if network, err := netip.ParsePrefix(word); err == nil {
		return network.Contains(a)
	}
	from, to, _ := strings.Cut(word, "-")
	first, err := netip.ParseAddr(from)
	last, _ := netip.ParseAddr(cmp.Or(to, from))
	return err == nil && !a.Less(first) && !last.Less(a)
}

// AllowCommands returns the commands that add networks or addresses to the IP set management.
func (f Firewall) AllowCommands(sources []string) (commands []string) {
	if f.cluster["ipset management"] == nil {
		commands = []string{"pvesh create /cluster/firewall/ipset --name management"}
	}
	for _, source := range sources {
		commands = append(commands, "pvesh create /cluster/firewall/ipset/management --cidr "+source)
	}
	return append(commands, "sleep 10") // the nodes read the rules that often
}

// IsEnabled reports whether the file's options switch the firewall on.
func (f firewallFile) IsEnabled() bool { return cmp.Or(f.Value("options", "enable"), "0") != "0" }

// definition returns the lines of "group NAME", "ipset NAME" or "alias NAME"; nil if the file has no such thing.
func (f firewallFile) definition(name string) [][]string {
	alias, isAlias := strings.CutPrefix(name, "alias ")
	if !isAlias {
		return f[name]
	}
	if address := f.Value("aliases", alias); address != "" {
		return [][]string{{address}}
	}
	return nil
}

func (f firewallFile) defines(name string) bool { return f.definition(name) != nil }

// DefinesLike reports whether other defines a name in the same way.
func (f firewallFile) DefinesLike(other firewallFile, name string) bool {
	return other.defines(name) && slices.EqualFunc(f.definition(name), other.definition(name), slices.Equal)
}

// DefinitionsFor returns the definitions in cluster.fw that a guest's file needs, directly or through others.
func (f firewallFile) DefinitionsFor(guest firewallFile) []string {
	var needed []string
	for _, section := range slices.Sorted(maps.Keys(guest)) {
		for _, name := range guest.namesIn(section) {
			if !guest.defines(name) { // its own definitions come first, unless the name begins with dc/
				needed = f.WithDefinition(needed, name)
			}
		}
	}
	return needed
}

// WithDefinition adds a name to needed if the file defines it, and then all that the definition uses.
func (f firewallFile) WithDefinition(needed []string, name string) []string {
	name = strings.Replace(name, " dc/", " ", 1)
	if !f.defines(name) || slices.Contains(needed, name) {
		return needed
	}
	needed = append(needed, name)
	for _, used := range f.namesIn(name) {
		needed = f.WithDefinition(needed, used)
	}
	return needed
}

// namesIn returns what a section may refer to, such as "group web" or "ipset dc/admins". Disabled rules are left out.
func (f firewallFile) namesIn(section string) []string {
	var names []string
	for _, words := range f[section] {
		switch {
		case strings.HasPrefix(section, "ipset "):
			names = append(names, "alias "+strings.TrimPrefix(words[0], "!"))
		case words[0] == "group" && len(words) > 1:
			names = append(names, "group "+words[1])
		case words[0] == "in" || words[0] == "out":
			names = append(names, namesInRule(words)...)
		}
	}
	return names
}

func namesInRule(words []string) []string {
	var names []string
	for i, word := range words[1:] {
		if flag := strings.TrimLeft(words[i], "-"); flag != "source" && flag != "dest" {
			continue
		}
		if set, isSet := strings.CutPrefix(word, "+"); isSet {
			names = append(names, "ipset "+set)
		} else {
			names = append(names, "alias "+word)
		}
	}
	return names
}
