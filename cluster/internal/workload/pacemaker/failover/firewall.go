package failover

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/howto"
)

// firewall is what the rules of nft or iptables say about ports. It ignores their order and their other conditions, and
// is only good for comparing two nodes.
type firewall struct {
	err       error
	rules     []portRule
	dropsRest bool
}

type portRule struct {
	first, last int
	text        string
	accepts     bool
}

var (
	rulePorts   = regexp.MustCompile(`dports? (\{[^}]*\}|\S+).*\b(accept|drop|reject)\b`)
	portRange   = regexp.MustCompile(`(\d+)(?:[-:](\d+))?`)
	dropsOthers = regexp.MustCompile(`hook input .*policy drop|^-p input drop|^(-a input -j |\s*(counter packets \d+ bytes \d+ )?)(drop|reject)\b`)
)

func parseFirewall(text string, err error) firewall {
	f := firewall{err: err}
	for line := range strings.Lines(strings.ToLower(text)) {
		f.dropsRest = f.dropsRest || dropsOthers.MatchString(line)
		found := rulePorts.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		for _, ports := range portRange.FindAllStringSubmatch(found[1], -1) {
			first, _ := strconv.Atoi(ports[1])
			last, _ := strconv.Atoi(ports[2]) // a single port has none
			f.rules = append(f.rules, portRule{first, max(first, last), line, found[2] == "accept"})
		}
	}
	return f
}

// mayBlock reports whether something drops packets to a port, and no rule accepts any.
func (f firewall) mayBlock(l listener) bool {
	port, _ := strconv.Atoi(l.port)
	has := func(accepts bool) bool {
		return slices.ContainsFunc(f.rules, func(r portRule) bool {
			return r.accepts == accepts && r.first <= port && port <= r.last && strings.Contains(r.text, l.protocol)
		})
	}
	return (f.dropsRest || has(false)) && !has(true)
}

// checkFirewall finds a port that is open only on the present node.
func (c *comparison) checkFirewall(l listener) {
	managesRules := func(r *resource) bool { return r.Type == "portblock" && r.Top == c.r.Top }
	switch here, there := c.here.firewall, c.there.firewall; {
	case l.address.IsLoopback():
	case there.err != nil:
		c.add(unchecked, howto.Say(howToRetry), "failed to read the firewall rules: %v", there.err)
	case there.mayBlock(l) && !here.mayBlock(l) && !slices.ContainsFunc(c.resources, managesRules):
		c.add(mayFail, howto.Step(fmt.Sprintf("Open %s port %s in the firewall on %s to match %s", l.protocol, l.port, c.there.name, c.here.name)),
			"the firewall may block %s port %s", l.protocol, l.port)
	}
}
