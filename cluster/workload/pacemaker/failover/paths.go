package failover

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

var (
	configSuffix = regexp.MustCompile(`\.(conf|cfg|cnf|ini|env|ya?ml|toml|xml|pem|crt|key|sh|py|pl|rb|js|php|jar|war|qcow2|img|raw|iso)$`)
	outputPath   = regexp.MustCompile(`\.(pid|log|lock|sock|state)$|^/var/log/.`)
	volatilePath = regexp.MustCompile(`^(/var)?/(run|tmp|lock|cache)(/|$)|^/(proc|sys|dev/(shm|std...?|fd|tty))(/|$)`)
	libvirtState = regexp.MustCompile(`^/run/libvirt/(network|storage)/(.*)\.xml$`)
	statePath    = regexp.MustCompile(`^/(var/(lib|spool|log)|root|home)(/|$)`)
)

func isConfiguration(name string) bool {
	return strings.HasPrefix(name, "/etc/") || configSuffix.MatchString(name)
}

func (c *comparison) findMadePaths() {
	c.made = map[string]bool{}
	for _, r := range append([]*resource{c.r}, c.earlier...) {
		for _, n := range c.needs[placed{r.ID, c.there.name}] {
			if n.weight == created || n.weight == written && c.here.files[n.name].kind != "d" {
				c.made[n.name] = true
			}
		}
	}
}

// providersOf returns the resources that mount or link a path on a node.
func (s *Site) providersOf(m *machine, name string) []string {
	return s.providers[cmp.Or(findAbove(s.providers, name), findAbove(s.providers, m.files[name].real))]
}

// isProvided reports whether a path will be there when the resource starts.
func (c *comparison) isProvided(name string) bool {
	point, mounted := c.here.mountOf(name)
	switch made := findAbove(c.made, name); {
	case c.providersOf(c.there, name) != nil || c.there.automountOf(name) != "":
		return true
	case strings.HasPrefix(name, "/dev/") && c.follows(storageAgents):
		return true
	case mounted.kind == "rpc_pipefs" || mounted.kind == "zfs" && c.follows(storageAgents):
		return true
	case made != "":
		return made == name || made == point || volatilePath.MatchString(name) || !isConfiguration(name) && !c.here.files[name].isProgram()
	}
	return c.providersOf(c.here, name) != nil && slices.ContainsFunc(c.earlier, func(r *resource) bool { return r.Type == "drbdlinks" })
}

// isOutput reports whether the resource makes a path when it runs.
func isOutput(n need, here file) bool {
	isInput := here.isProgram() || isConfiguration(n.name)
	isDefault := n.parameter != "" && !strings.Contains(n.parameter, "data")
	switch {
	case n.weight == required || libvirtState.MatchString(n.name):
		return false
	case n.weight == written || here.kind == "s" || here.kind == "p":
		return true
	case volatilePath.MatchString(n.name):
		return !isInput || n.weight == guessed
	case outputPath.MatchString(n.name):
		return here.kind != "d"
	}
	return n.weight == guessed && !isInput && statePath.MatchString(n.name) && strings.HasPrefix(n.name, "/var/") && (here.kind == "f" || isDefault)
}

func (c *comparison) checkPath(n need) {
	ownName := c.counterpart(n).name
	here, there := c.here.files[ownName], c.there.files[n.name]
	switch {
	case c.there.hangsOn(n.name) || c.here.hangsOn(ownName):
		c.add(mayHang, howto.Step("Fix the mount and try again"), "the file server for %s is not responding", n.name)
	case n.weight == created:
	case n.weight == forbidden:
		if there.exists() {
			c.add(failsAtOnce, howto.Step("Remove "+n.name+" on "+c.there.name), "the unit will not start while %s exists", n.name)
		}
	case isOutput(n, here):
		c.checkDirectoryOf(n, here)
	case c.isProvided(n.name):
	case c.here.automountOf(ownName) != "" && (!there.exists() || there.isEmpty):
		c.addMissing(need{}, "automount "+c.here.automountOf(ownName))
	case here.spaced != "" && here.spacedSum != there.spacedSum && ownName == n.name:
		c.add(mayNotStart, howto.Step(fmt.Sprintf("Compare %q on %s and %s", here.spaced, c.here.name, c.there.name)),
			"path %q is missing, or its contents differ between the nodes", here.spaced)
	case !there.exists():
		c.checkMissingPath(n, here)
	case !there.isProgram() && (n.isProgram || here.isProgram() && n.parameter != "" && !isConfiguration(n.name)):
		c.add(c.effectOf(n), howto.Step("Make the file executable", c.command("chmod", "+x", n.name)), "%s is not executable", n.name)
	case c.providersOf(c.here, ownName) != nil:
		c.add(mayFail, howto.Step(fmt.Sprintf("On %s, make %s a link to the shared storage, as it is on %s", c.there.name, n.name, c.here.name)),
			"%s does not point to the shared storage", n.name)
	case here.exists():
		c.checkAccess(n.name, here, there)
		c.checkLabel(n.name, here, there)
		c.checkContent(n, here, there)
	}
}

func (c *comparison) checkMissingPath(n need, here file) {
	if !here.exists() && n.weight != required {
		return
	}
	if n.name == c.r.agentPath() {
		c.addMissing(n, "resource agent "+n.name)
		return
	}
	if found := libvirtState.FindStringSubmatch(n.name); found != nil {
		c.add(mayNotStart, howto.Step(fmt.Sprintf("Start %s on %s and enable autostart for it", found[2], c.there.name)),
			"libvirt %s %s is not active", found[1], found[2])
		return
	}
	// What a unit or a local agent makes cannot be known.
	mayBeMade := slices.ContainsFunc(c.earlier, func(r *resource) bool { return r.Provider != "heartbeat" && r.Provider != "pacemaker" })
	if volatilePath.MatchString(n.name) || mayBeMade && !here.isProgram() && !isConfiguration(n.name) {
		n.weight = guessed
	}
	c.addMissing(n, n.name)
}

// checkDirectoryOf checks the directory in which the resource writes a file.
func (c *comparison) checkDirectoryOf(n need, output file) {
	name := path.Dir(n.name)
	here, there := c.here.files[name], c.there.files[name]
	switch {
	case output.kind != "f" || !here.exists() || volatilePath.MatchString(name) || c.isProvided(name):
	case there.exists():
		c.checkAccess(name, here, there)
	case n.parameter == "" || c.there.agents[c.r.agentPath()].defaults[n.parameter] != ">"+n.name: // an agent makes its own
		c.addMissing(need{}, "directory "+name)
	}
}

// checkAccess finds a file that the user of the resource can use here, and not there.
func (c *comparison) checkAccess(name string, here, there file) {
	users := []string{here.owner}
	for _, n := range c.needs[placed{c.r.ID, c.there.name}] {
		if n.kind == aUser {
			users = append(users, n.name)
		}
	}
	for i, user := range users {
		lost := c.here.access(user, here) &^ c.there.access(user, there)
		if here.kind != "d" && !statePath.MatchString(name) || i == 0 && !strings.HasPrefix(name, "/var/") {
			lost &= 0o4 // it is enough to read it
		}
		if user != "root" && lost != 0 {
			c.add(mayFail, howto.Step(fmt.Sprintf("Change the owner and mode of %s on %s to match %s", name, c.there.name, c.here.name)),
				"user %s is missing permissions for %s", user, name)
		}
	}
}

// access returns the three bits of a file's mode that apply to a user.
func (m *machine) access(user string, f file) uint64 {
	_, groups, _ := strings.Cut(m.identity(user), " ")
	switch {
	case f.owner == user:
		return f.mode >> 6 & 0o7
	case f.group == user || strings.Contains(groups, "("+f.group+")"):
		return f.mode >> 3 & 0o7
	}
	return f.mode & 0o7
}

func (c *comparison) checkContent(n need, here, there file) {
	point, mounted := c.here.mountOf(n.name)
	_, isMountedThere := c.there.mounts[point]
	holdsState := volatilePath.MatchString(n.name) || statePath.MatchString(n.name) && n.parameter == "" && point != n.name
	switch {
	case mounted.server != "" && !isMountedThere:
		c.addMissing(need{}, "mount "+point)
	case there.isEmpty && !here.isEmpty && !holdsState:
		c.add(mayFail, howto.Step(fmt.Sprintf("Copy or mount the contents of %s on %s", n.name, c.there.name)), "%s is empty", n.name)
	case c.counterpart(n) == n:
		c.checkSums(n.name, here.sums, there.sums)
	}
	for _, name := range there.missingLibraries {
		if !slices.Contains(here.missingLibraries, name) {
			c.addMissing(need{name: name}, "library "+name+" (required by "+n.name+")")
		}
	}
	for _, name := range here.includes {
		if len(there.includes) < len(here.includes) && !slices.Contains(there.includes, name) && !c.isProvided(name) {
			c.add(differs, howto.Step("Copy "+name+" to "+c.there.name), "%s is missing (included by %s on %s)", name, n.name, c.here.name)
		}
	}
	for _, word := range here.mentions { // a node does not report a path of which it lacks even the first directory
		mention := wordNeed(word, guessed)
		root, _, _ := strings.Cut(strings.TrimPrefix(mention.name, "/"), "/")
		if mention.kind == aPath && !slices.Contains(c.there.roots, "/"+root) && !c.there.files[mention.name].exists() {
			c.checkPath(mention)
		}
	}
}
