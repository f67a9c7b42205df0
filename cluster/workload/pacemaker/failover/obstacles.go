package failover

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// obstacle is a reason why a resource does not start on a node, or may not.
type obstacle struct {
	effect   effect
	reason   string
	remedy   howto.Remedy
	followUp howto.Remedy // the last step, after the remedies of all obstacles on the node
}

// howToRetry is the remedy for a check that could not be made.
const howToRetry = "Fix the error and try again."

type effect int

const (
	unchecked   effect = iota // a tool has failed
	differs                   // the node has another configuration, perhaps on purpose
	mayNotStart               // the node lacks something that the resource may not need, and a start that needs it fails
	mayHang                   // a file server does not answer, so the stop after a failed start may hang too
	mayFail                   // the resource may start, and still fail its clients or use the wrong data
	fails                     // the agent decides what follows: it may stop the resource everywhere, or get the node fenced
	failsAtOnce               // the start fails and the stop works, so Pacemaker can try another node
)

// comparison compares the node on which a resource runs with one that may get it.
type comparison struct {
	*Site
	r           *resource
	here, there *machine
	earlier     []*resource     // those that start before it
	made        map[string]bool // the paths that it or one of those creates
	found       []obstacle
}

// findObstacles returns the most certain ones first.
func (s *Site) findObstacles(r *resource, there *machine) []obstacle {
	c := comparison{Site: s, r: r, here: s.home(r), there: there}
	for _, m := range []*machine{there, c.here} {
		if m.err != nil {
			c.add(unchecked, howto.Say(howToRetry), "%s: %v", m.name, m.err)
			return c.found
		}
	}
	for _, id := range s.layout.Predecessors(r.ID) {
		if other := s.byID[id]; other != nil {
			c.earlier = append(c.earlier, other)
		}
	}
	c.findMadePaths()
	for _, n := range c.allNeeds() {
		c.checkNeed(n)
	}
	c.checkFloatingAddress()
	c.checkPorts()
	c.checkDisks()
	c.checkSELinux()
	c.checkConfig()
	c.checkAgent()
	slices.SortStableFunc(c.found, func(a, b obstacle) int { return cmp.Compare(b.effect, a.effect) })
	return c.found
}

func (c *comparison) add(e effect, remedy howto.Remedy, format string, args ...any) {
	if c.r.isImplicit { // no constraint can name it, so the scheduler cannot say what follows
		e = min(e, mayFail)
	}
	if e == differs && c.on.Facts.Holder != nil { // during a rolling upgrade, the files of packages differ
		return
	}
	reason := fmt.Sprintf(format, args...)
	if i := slices.IndexFunc(c.found, func(o obstacle) bool { return o.reason == reason }); i >= 0 {
		c.found[i].effect = max(c.found[i].effect, e)
	} else {
		c.found = append(c.found, obstacle{effect: e, reason: reason, remedy: remedy})
	}
}

func (c *comparison) addMissing(n need, what string) {
	c.add(c.effectOf(n), howto.Step(fmt.Sprintf("Set up %s on %s to match %s", what, c.there.name, c.here.name)), "%s is missing", what)
}

func (c *comparison) effectOf(n need) effect {
	switch {
	case n.weight == required && c.r.Class == "systemd":
		return failsAtOnce
	case n.weight == required || n.weight == named:
		return fails
	case c.isNeededToServe(n):
		return mayFail
	}
	return mayNotStart
}

// isNeededToServe reports whether a resource may start without a need, and miss it only when a client asks.
// That includes the zero need, which stands for a mount or a route.
func (c *comparison) isNeededToServe(n need) bool {
	return n.name == "" || n.kind == anInterface || n.kind == aPath && c.here.files[c.counterpart(n).name].kind == "d"
}

func (c *comparison) command(words ...string) howto.Command {
	return view.CommandOnNode(c.there.node, ssh.Quote(words...))
}

// allNeeds adds the defaults that the agent has only here. An agent that finds no program may have no default for it.
func (c *comparison) allNeeds() []need {
	needs := slices.Clone(c.needs[placed{c.r.ID, c.there.name}])
	for _, n := range c.needs[placed{c.r.ID, c.here.name}] {
		isDefault := n.parameter != "" && n.weight == guessed
		if isDefault && !slices.ContainsFunc(needs, func(other need) bool { return other.parameter == n.parameter }) {
			needs = append(needs, n)
		}
	}
	return needs
}

// counterpart returns what the same parameter names on the present node.
func (c *comparison) counterpart(n need) need {
	own := c.needs[placed{c.r.ID, c.here.name}]
	if n.parameter == "" || slices.Contains(own, n) {
		return n
	}
	if i := slices.IndexFunc(own, func(other need) bool { return other.kind == n.kind && other.parameter == n.parameter }); i >= 0 {
		return own[i]
	}
	return n
}

func (c *comparison) checkNeed(n need) {
	switch n.kind {
	case aPath:
		c.checkPath(n)
	case aUnit:
		c.checkUnit(n)
	case aRunningUnit:
		isResource := slices.ContainsFunc(c.earlier, func(r *resource) bool { return r.unitName() == n.name })
		if state := c.there.units[n.name].get("ActiveState"); state != "" && state != "active" && !isResource {
			c.add(failsAtOnce, howto.Step("Enable and start the unit", c.command("systemctl", "enable", "--now", n.name)),
				"required unit %s is not running", n.name)
		}
	case anInterface:
		c.checkInterface(n)
	case aHost:
		c.checkHost(n)
	case aCondition:
		if _, value, _ := strings.Cut(n.name, "="); findAbove(c.providers, strings.TrimLeft(value, "|!")) == "" {
			c.checkThing(n)
		}
	case aVolumeGroup:
		if !c.follows(storageAgents) {
			c.checkThing(n)
		}
	case aUser:
		c.checkThing(n)
		c.checkUserID(n)
	case aProgram, aGroup, aPodmanImage, aDockerImage:
		c.checkThing(n)
	}
}

// The agents and units that provide block devices, and network interfaces.
var (
	storageAgents = regexp.MustCompile(`(?i)drbd|^lvm(-activate|2)?$|raid|iscsi|crypt|luks|zfs|vdo|rbd|nbd|multipath|nvme|volume|disk|pd-move|loop`)
	networkAgents = regexp.MustCompile(`(?i)^iface-|vlan|bridge|vpn|^wg-|tunnel|ifup|vpc-move`)
)

// follows reports whether a resource with one of these agents starts before this one.
func (c *comparison) follows(agents *regexp.Regexp) bool {
	return slices.ContainsFunc(c.earlier, func(r *resource) bool { return agents.MatchString(r.Type) })
}

var mountAgents = regexp.MustCompile(`^(Filesystem|ZFS|drbdlinks)$|\.mount$`)

func (c *comparison) checkThing(n need) {
	what := strings.ReplaceAll(string(n.kind), "-", " ") + " " + n.name
	isThere, thereErr := c.there.has(n)
	isHere, hereErr := c.here.has(c.counterpart(n))
	if c.here.node == nil {
		hereErr = nil
	}
	switch err := cmp.Or(thereErr, hereErr); {
	case isThere:
	case err != nil:
		c.add(unchecked, howto.Say(howToRetry), "failed to check for %s: %v", what, err)
	case n.kind == aCondition && (isHere || !slices.Contains(c.needs[placed{c.r.ID, c.here.name}], n)):
		c.add(c.effectOf(n), howto.Step("Make sure that the condition is met on "+c.there.name+", or remove it from the unit"),
			"unit condition %s is not met", n.name)
	case isHere || n.weight == required:
		c.addMissing(n, what)
	}
}

// checkUserID finds a user who would not own its files on shared storage.
func (c *comparison) checkUserID(n need) {
	here, _, _ := strings.Cut(c.here.identity(n.name), "(")
	there, _, _ := strings.Cut(c.there.identity(n.name), "(")
	if here != "" && there != "" && here != there && c.follows(mountAgents) {
		c.add(mayFail, howto.Step("Give user "+n.name+" the same uid on all nodes"),
			"user %s may not own its files on shared storage because its uid differs (%s on %s, %s on %s)",
			n.name, there, c.there.name, here, c.here.name)
	}
}

func (c *comparison) checkUnit(n need) {
	u := c.there.units[n.name]
	switch state := u.get("LoadState"); state {
	case "":
		c.add(unchecked, howto.Step("Check the status of the unit", c.command("systemctl", "status", n.name)),
			"systemd returned no information about %s", n.name)
	case "not-found":
		isMounted := strings.HasSuffix(n.name, ".mount") && n.name != c.r.unitName() && c.follows(mountAgents)
		if !isMounted {
			c.addMissing(n, "unit "+n.name)
		}
	case "masked":
		c.add(c.effectOf(n), howto.Step("Unmask the unit", c.command("systemctl", "unmask", n.name)), "unit %s is masked", n.name)
	case "loaded":
		c.checkSums("unit "+n.name, c.here.units[n.name].words("Sums"), u.words("Sums"))
	default:
		c.add(c.effectOf(n), howto.Step("Check why the unit failed to load, then fix it", c.command("systemctl", "status", n.name)),
			"systemd cannot load %s (%s)", n.name, state)
	}
}

// checkSums finds a difference that goes beyond comments, and the nodes' own names and addresses.
func (c *comparison) checkSums(what string, here, there []string) {
	if len(here) == 2 && len(there) == 2 && here[0] != there[0] && here[1] != there[1] {
		c.add(differs, howto.Step(fmt.Sprintf("Compare %s on %s and %s", what, c.here.name, c.there.name)),
			"%s differs between %s and %s", what, c.here.name, c.there.name)
	}
}

// checkAgent goes by the agent's own answers. A probe may rightly fail while the resources before it do not run.
func (c *comparison) checkAgent() {
	file := c.r.agentPath()
	switch here, there := c.here.agents[file], c.there.agents[file]; {
	case here.isLate || there.isLate:
		c.add(unchecked, howto.Say(howToRetry), "the meta-data action of %s timed out", file)
	case there.err != nil && here.err == nil && len(c.found) == 0:
		c.add(mayNotStart, howto.Step("Install the resource agent's dependencies on "+c.there.name), "the meta-data action of %s failed", file)
	}
	if !c.layout.HasFailedProbe(c.r.ID, c.there.name) || c.r.Class == "systemd" || c.follows(mountAgents) || c.follows(storageAgents) {
		return
	}
	if len(c.found) == 0 {
		c.add(mayNotStart, howto.Say(howToInstallNeeds(c.r.ID, c.there.name)), "%s", failedProbe)
	}
	for i := range c.found {
		c.found[i].followUp = c.howToProbe(c.r.ID, c.there.name)
	}
}

const failedProbe = "the last probe found that the resource is not installed or not configured"

func howToInstallNeeds(id, node string) string {
	return fmt.Sprintf("Install the software that %s requires on %s.", id, node)
}

func (s *Site) howToProbe(id, node string) howto.Remedy {
	return howto.Step("Then probe the resource again",
		view.CommandOnNode(s.on, ssh.Quote("crm_resource", "--refresh", "--resource", id, "--node", node)))
}
