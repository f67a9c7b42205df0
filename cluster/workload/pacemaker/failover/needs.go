package failover

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
)

// resource is a primitive that runs, or one that Pacemaker has made for a bundle or a guest node.
type resource struct {
	*crm.Primitive
	isImplicit bool
	nodes      []string // where it runs now
	instances  int      // also those that are stopped
}

// need is something that a resource names.
type need struct {
	kind      kind
	name      string
	weight    weight
	parameter string // where it comes from, if that is one. Its value may differ between nodes
	isProgram bool   // the path has to be executable
}

type kind string

// put_things looks for most of them under these names.
const (
	aPath        kind = "path"
	aProgram     kind = "program"
	aUser        kind = "user"
	aGroup       kind = "group"
	aHost        kind = "host"
	aVolumeGroup kind = "volume-group"
	aPodmanImage kind = "podman-image"
	aDockerImage kind = "docker-image"
	aPostgres    kind = "postgres"
	aCondition   kind = "condition"
	anInterface  kind = "interface"
	aUnit        kind = "unit"
	aRunningUnit kind = "running-unit"
)

// weight says what follows if a node lacks something.
type weight int

const (
	guessed   weight = iota // the start may fail, if the present node has it
	named                   // the start fails, if the present node has it
	required                // the start fails
	written                 // the resource writes this path, so only its directory counts
	created                 // the resource creates this path
	forbidden               // the start fails if the path exists
)

// The parameters that name something other than a path. The function value in failover_filter.sh lets them through.
var parameterKinds = []struct {
	pattern *regexp.Regexp
	kind    kind
}{
	{regexp.MustCompile(`^(vgname|volgrpname)$`), aVolumeGroup},
	{regexp.MustCompile(`(user|owner|dba)$`), aUser},
	{regexp.MustCompile(`group$`), aGroup},
	{regexp.MustCompile(`(nic|iface|interface|device)$`), anInterface},
	{regexp.MustCompile(`(host|host_list|server|portal)$`), aHost},
	{regexp.MustCompile(`(binary|binfile)$`), aProgram},
}

// unnamedNeeds has what some agents and units use without naming it.
var unnamedNeeds = map[string][]string{
	"remote":     {"/etc/pacemaker/authkey"},
	"apache":     {"apache2", "httpd"},
	"nfsserver":  {"rpc.nfsd"},
	"nfs-server": {"/etc/exports"},
}

func (r *resource) agentPath() string {
	switch {
	case r.Class == "ocf" && r.Type != "remote": // that one is built into Pacemaker
		return path.Join("/usr/lib/ocf/resource.d", r.Provider, r.Type)
	case r.Class != "lsb" && r.Class != "service":
		return ""
	case path.IsAbs(r.Type):
		return r.Type
	}
	return "/etc/init.d/" + r.Type
}

var unitSuffix = regexp.MustCompile(`\.(service|socket|mount|timer|path|target|automount|swap)$`)

func (r *resource) unitName() string {
	switch {
	case r.Class != "systemd" && r.Class != "service":
		return ""
	case unitSuffix.MatchString(r.Type):
		return r.Type
	case strings.HasSuffix(r.Type, "@"):
		return r.Type + "pacemaker.service"
	}
	return r.Type + ".service"
}

// listNeeds returns what a resource names on a node. It goes by that node's own agent and unit, which may be newer.
func (s *Site) listNeeds(r *resource, m *machine) []need {
	var needs []need
	if file := r.agentPath(); file != "" {
		needs = append(needs, need{kind: aPath, name: file, weight: required, isProgram: true})
		if r.Class == "service" { // either that or a unit
			needs[0].weight = guessed
		}
	}
	if name := r.unitName(); name != "" && (r.Class == "systemd" || !m.files[r.agentPath()].exists()) {
		needs = append(needs, m.unitNeeds(name, map[string]bool{})...)
	}
	a, parameters := m.agents[r.agentPath()], s.layout.Parameters(r.Primitive, m.name)
	add := func(name, value string, w weight) {
		if slices.Contains(a.creates, name) {
			w = created
		}
		needs = append(needs, parameterNeeds(name, value, w)...)
	}
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		add(name, parameters[name], named)
	}
	for _, name := range slices.Sorted(maps.Keys(a.defaults)) {
		if _, isSet := parameters[name]; !isSet {
			add(name, a.defaults[name], guessed)
		}
	}
	for _, name := range slices.Concat(a.programs, unnamedNeeds[r.Type]) {
		needs = append(needs, programOrPath(name, named))
	}
	switch r.Type {
	case "podman", "docker":
		needs = append(needs, s.containerNeeds(r, parameters)...)
	case "pgsqlms":
		needs = append(needs, s.postgresOf(r, m.name))
	}
	return append(needs, usualNeeds(r, needs)...)
}

// containerNeeds returns the image of a container, and the directories that a bundle takes from its node.
// A bundle pulls a missing image and creates a missing directory, and neither need be enough.
func (s *Site) containerNeeds(r *resource, parameters map[string]string) []need {
	var needs []need
	image, directories := s.layout.Bundle(r.Top)
	if image != "" {
		needs = append(needs, need{kind: kind(r.Type + "-image"), name: image})
	} else if parameters["image"] != "" && !crm.IsTrue(parameters["allow_pull"]) {
		needs = append(needs, need{kind: kind(r.Type + "-image"), name: parameters["image"], weight: named})
	}
	for _, name := range directories {
		needs = append(needs, wordNeed(name, guessed))
	}
	return needs
}

// usualNeeds guesses the program and the configuration file of a service from its name.
func usualNeeds(r *resource, known []need) []need {
	var needs []need
	name := strings.TrimSuffix(path.Base(r.Type), ".service")
	if r.Class == "ocf" {
		needs = append(needs, need{kind: aProgram, name: name})
	}
	if !slices.ContainsFunc(known, func(n need) bool { return n.kind == aPath && configSuffix.MatchString(n.name) }) {
		for _, pattern := range []string{"/etc/*.conf", "/etc/*/*.conf", "/etc/*/*.cfg", "/etc/*/conf/*.conf"} {
			needs = append(needs, need{kind: aPath, name: strings.ReplaceAll(pattern, "*", name)})
		}
	}
	return needs
}

func programOrPath(name string, w weight) need {
	if path.IsAbs(name) {
		return need{kind: aPath, name: name, weight: w}
	}
	return need{kind: aProgram, name: name, weight: w}
}

var (
	deviceByName = strings.NewReplacer("UUID=", "/dev/disk/by-uuid/", "-U ", "/dev/disk/by-uuid/",
		"LABEL=", "/dev/disk/by-label/", "-L ", "/dev/disk/by-label/")
	// serverPart matches //HOST/SHARE, HOST:/EXPORT and HOST:PORT.
	serverPart = regexp.MustCompile(`^//([^/]+)/|^([^/:>+]+):(?:/[^/]|/$|\d+$)`)
)

func parameterNeeds(parameter, value string, w weight) []need {
	var needs []need
	for word := range strings.FieldsSeq(deviceByName.Replace(value)) {
		n := wordNeed(word, w)
		if found := serverPart.FindStringSubmatch(word); found != nil && parameter != "image" {
			n.kind, n.name = aHost, found[1]+found[2]
		} else if parameter == "fstype" {
			n.kind, n.name = aProgram, "mount."+word
		}
		for _, p := range parameterKinds {
			if n.kind == "" && p.pattern.MatchString(strings.ToLower(parameter)) {
				n.kind = p.kind
			}
		}
		if n.parameter = parameter; n.kind != "" && !strings.HasPrefix(n.name, "-") {
			needs = append(needs, n)
		}
	}
	return needs
}

// wordNeed reads a word of the function words in failover_filter.sh. Any other word has no kind.
func wordNeed(word string, w weight) need {
	switch {
	case strings.HasPrefix(word, "+/"):
		return need{kind: aPath, name: path.Clean(word[1:]), weight: created}
	case strings.HasPrefix(word, ">/"):
		return need{kind: aPath, name: path.Clean(word[1:]), weight: max(w, written)}
	case strings.HasPrefix(word, "@"):
		return need{kind: anInterface, name: word[1:]}
	case path.IsAbs(word):
		return need{kind: aPath, name: path.Clean(word), weight: w}
	case parseAddress(word).IsValid():
		return need{kind: aHost, name: word, weight: w}
	}
	return need{name: word, weight: w}
}

// unitNeeds returns what a unit needs, and the units that systemd would start for it.
func (m *machine) unitNeeds(name string, seen map[string]bool) []need {
	seen[name] = true
	u := m.units[name]
	needs := slices.Concat([]need{{kind: aUnit, name: name, weight: required}}, u.pathNeeds(), u.accountNeeds(), u.conditionNeeds())
	for _, other := range u.words("Requisite") {
		needs = append(needs, need{kind: aRunningUnit, name: other, weight: required})
	}
	for _, other := range u.words("Requires", "BindsTo") {
		if state := m.units[other].get("ActiveState"); seen[other] || state == "" || state == "active" {
			continue
		}
		for _, n := range m.unitNeeds(other, seen) {
			// A required unit whose condition fails is skipped, and that is no failure.
			if n.kind == aUnit || len(m.units[other]["Condition"]) == 0 {
				needs = append(needs, n)
			}
		}
	}
	return needs
}

func (u unit) pathNeeds() []need {
	var needs []need
	add := func(w weight, prefix string, words ...string) {
		for _, word := range words {
			if n := wordNeed(prefix+word, w); n.kind != "" {
				needs = append(needs, n)
			}
		}
	}
	add(required, "", slices.Concat(u["FragmentPath"], u["RootDirectory"])...)
	for _, line := range u["EnvironmentFiles"] {
		name, isOptional, _ := strings.Cut(line, " (ignore_errors=")
		if isOptional == "no)" && !strings.Contains(name, "*") {
			add(required, "", name)
		} else {
			add(guessed, "", name)
		}
	}
	if u.get("RootDirectory") != "" { // the other paths are inside it
		return needs
	}
	for _, name := range u["Program"] {
		n := programOrPath(name, required)
		n.isProgram = true
		needs = append(needs, n)
	}
	add(required, "", slices.Concat(u["WorkingDirectory"], u.words("ReadWritePaths"))...) // an optional one has a sign before it
	add(created, "/var/lib/", u.words("StateDirectory")...)
	add(created, "/var/log/", u.words("LogsDirectory")...)
	add(created, "/var/cache/", u.words("CacheDirectory")...)
	add(created, "/etc/", u.words("ConfigurationDirectory")...)
	add(created, "/run/", u.words("RuntimeDirectory")...)
	add(created, "/var/run/", u.words("RuntimeDirectory")...)
	add(created, "", u["Where"]...)
	add(created, "", slices.DeleteFunc(u.words("Optional"), func(word string) bool { return word[0] != '+' })...)
	for _, word := range u.words("Arguments") {
		if isConfiguration(word) {
			add(named, "", word)
		} else {
			add(guessed, "", word)
		}
	}
	return needs
}

func (u unit) accountNeeds() []need {
	var needs []need
	add := func(k kind, names []string) {
		for _, name := range names {
			if _, err := strconv.Atoi(name); err != nil && u.get("DynamicUser") != "yes" {
				needs = append(needs, need{kind: k, name: name, weight: required})
			}
		}
	}
	add(aUser, u.words("User"))
	add(aGroup, u.words("Group", "SupplementaryGroups"))
	return needs
}

// conditionNeeds leaves the conditions to systemd-analyze. A path is also listed by itself, since another resource may provide it.
func (u unit) conditionNeeds() []need {
	var needs []need
	_, instance, _ := strings.Cut(unitSuffix.ReplaceAllString(u.get("Id"), ""), "@")
	specifiers := strings.NewReplacer("%i", instance, "%I", strings.ReplaceAll(instance, "-", "/"))
	for _, line := range u["Condition"] {
		line = specifiers.Replace(line)
		switch test, value, _ := strings.Cut(line, "="); {
		case value == "": // it resets the list
			needs = nil
		case strings.ContainsAny(value, "% \t"):
		case value[0] == '|': // one of several is enough
			needs = append(needs, need{kind: aCondition, name: line})
		case strings.HasSuffix(test, "PathExists") && strings.HasPrefix(value, "!/"):
			needs = append(needs, need{kind: aPath, name: value[1:], weight: forbidden})
		case strings.HasSuffix(test, "PathExists"):
			needs = append(needs, wordNeed(value, required))
		default:
			needs = append(needs, need{kind: aCondition, name: line, weight: named})
		}
	}
	return needs
}

// withMentions adds what the files among the needs mention or include on the node.
func (m *machine) withMentions(needs []need) []need {
	seen := map[string]bool{}
	for i := 0; i < len(needs); i++ {
		if n := needs[i]; n.kind == aPath && n.weight <= required && !seen[n.name] {
			seen[n.name] = true
			own, shared := m.files[n.name], m.sharedFiles[n.name]
			for _, word := range slices.Concat(own.mentions, own.includes, shared.mentions, shared.includes) {
				needs = append(needs, wordNeed(word, guessed))
			}
		}
	}
	return needs
}

// floatingAddress returns the address that a resource adds to its node, or "".
func (s *Site) floatingAddress(r *resource, node string) string {
	if !strings.HasPrefix(r.Type, "IPaddr") && r.Type != "IPv6addr" {
		return ""
	}
	parameters := s.layout.Parameters(r.Primitive, node)
	return cmp.Or(parameters["ip"], parameters["ipv6addr"])
}
