package guest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// haRules say where HA may run its guests. All maps but conflicts are by guest.
type haRules struct {
	affinity        map[string]nodeAffinity
	together, apart map[string][]string
	conflicts       map[string]string // by rule, why HA drops it
}

type nodeAffinity struct {
	priorities map[string]int // by node
	isStrict   bool
}

// haAnswer is what the HA manager of one node has told look_at_ha.
type haAnswer struct {
	rules           *haRules // nil: there is no rules.cfg, or err says why not
	err             error
	countsAllGuests bool // since 5.1.2, guests outside HA count as load too
}

func parseHAAnswer(sec map[string]node.Section) haAnswer {
	r := node.NewReader(sec)
	text := r.Optional("ha-rules", "query pve-ha-manager")
	answer := haAnswer{err: r.Err(), countsAllGuests: sec["ha-counts-all"].Unchecked() != ""} // grep fails with older versions
	if text != "" {
		answer.rules, answer.err = decodeHARules(text)
	}
	return answer
}

// ruleNodes is the JSON of the nodes of a rule.
type ruleNodes map[string]struct{ Priority json.Number }

func (nodes ruleNodes) priorities() map[string]int {
	priorities := map[string]int{}
	for name, n := range nodes {
		priorities[name], _ = strconv.Atoi(n.Priority.String())
	}
	return priorities
}

// decodeHARules reads the output of HA_RULES in script/ha_look.sh.
func decodeHARules(text string) (*haRules, error) {
	var raw struct {
		Rules map[string]struct {
			Type, Affinity  string
			Strict, Disable any
			Resources       map[string]any
			Nodes           ruleNodes
		}
		Conflicts map[string]map[string][]string       // by rule and option
		Compiled  map[string]struct{ Nodes ruleNodes } // by guest
	}
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return nil, fmt.Errorf("failed to parse the output of pve-ha-manager: %w", err)
	}
	rules := &haRules{map[string]nodeAffinity{}, map[string][]string{}, map[string][]string{}, map[string]string{}}
	for name, byOption := range raw.Conflicts {
		reasons := slices.Concat(slices.Collect(maps.Values(byOption))...)
		rules.conflicts[name] = strings.Join(lists.SortedSet(reasons), "; ")
	}
	for name, rule := range raw.Rules {
		guests, isNegative := slices.Collect(maps.Keys(rule.Resources)), rule.Affinity == "negative"
		for _, id := range guests {
			switch {
			case rule.Disable != nil:
			case rule.Type == "resource-affinity" && isNegative:
				addPartners(rules.apart, id, guests)
			case rule.Type == "resource-affinity":
				addPartners(rules.together, id, guests)
			case rule.Type != "node-affinity": // findUnread reports it
			case raw.Compiled[id].Nodes != nil:
				rules.affinity[id] = nodeAffinity{raw.Compiled[id].Nodes.priorities(), true}
			case isNegative:
				return nil, fmt.Errorf("pve-ha-manager did not report which nodes are allowed by rule %s", name)
			default:
				rules.affinity[id] = nodeAffinity{rule.Nodes.priorities(), pveconf.IsTrue(fmt.Sprint(rule.Strict))}
			}
		}
	}
	return rules, nil
}

func addPartners(partners map[string][]string, id string, guests []string) {
	all := lists.SortedSet(slices.Concat(partners[id], guests))
	partners[id] = lists.Without(all, []string{id})
}

// haConfig is all that the admin has told HA.
type haConfig struct {
	haRules
	err             error                      // why the rules in force are not known
	resources       map[string]pveconf.Entry   // by guest
	written         map[string][]pveconf.Entry // by guest, its group and the enabled rules that name it; "": rules that name none
	countsAllGuests bool
}

// readHAConfig takes the rules in force from HA's own code. Groups need none of it: they never conflict or combine.
func (s *Site) readHAConfig(p *node.PVE) haConfig {
	answer := s.chooseHAAnswer()
	c := haConfig{resources: map[string]pveconf.Entry{}, written: map[string][]pveconf.Entry{}, countsAllGuests: answer.countsAllGuests}
	c.affinity = map[string]nodeAffinity{}
	groups := map[string]pveconf.Entry{}
	for _, e := range pveconf.SectionsOf(p.Files[pveconf.HAGroupsFile]) {
		groups[e.ID] = e
	}
	for _, e := range pveconf.SectionsOf(p.Files[pveconf.HAResourcesFile]) {
		id := e.Kind + ":" + e.ID
		c.resources[id] = e
		if group, exists := groups[e.Text("group")]; exists {
			c.written[id] = []pveconf.Entry{group}
			c.affinity[id] = nodeAffinity{parsePriorities(group.Text("nodes")), pveconf.IsTrue(group.Text("restricted"))}
		}
	}
	enabled := slices.DeleteFunc(pveconf.SectionsOf(p.Files[pveconf.HARulesFile]), func(e pveconf.Entry) bool { return pveconf.IsTrue(e.Text("disable")) })
	for _, e := range enabled {
		guests := pveconf.SplitList(e.Text("resources"))
		if len(guests) == 0 {
			guests = []string{""}
		}
		for _, id := range guests {
			c.written[id] = append(c.written[id], e)
		}
	}
	switch {
	case len(enabled) == 0:
	case answer.rules != nil:
		c.haRules = *answer.rules
	case answer.err != nil:
		c.err = answer.err
	default:
		c.err = errors.New("no quorate node reported the HA rules")
	}
	return c
}

// chooseHAAnswer prefers the answer of the master, since the nodes may have different versions.
func (s *Site) chooseHAAnswer() (answer haAnswer) {
	members := s.v.WritableMembers()
	for _, name := range append([]string{s.HA.Master}, members...) {
		if h := s.Inventory[name]; h != nil && slices.Contains(members, name) {
			answer = h.ha
			if answer.err == nil {
				break
			}
		}
	}
	return answer
}

// parsePriorities reads a list such as "n1:2,n2".
func parsePriorities(list string) map[string]int {
	priorities := map[string]int{}
	for _, item := range pveconf.SplitList(list) {
		name, priority, _ := strings.Cut(item, ":")
		priorities[name], _ = strconv.Atoi(priority)
	}
	return priorities
}

// rulesFor returns the groups and rules that bind a guest, also through the guests with which it has to stay.
func (c haConfig) rulesFor(id string) (rules []pveconf.Entry) {
	isListed := map[string]bool{}
	for _, guest := range append([]string{id}, c.together[id]...) {
		for _, e := range c.written[guest] {
			if name := ruleName(e); !isListed[name] && c.conflicts[name] == "" {
				rules, isListed[name] = append(rules, e), true
			}
		}
	}
	return rules
}

// ruleName returns the name under which Proxmox VE 9 has a rule or a group.
func ruleName(e pveconf.Entry) string {
	if e.Kind == "group" {
		return "ha-group-" + e.ID
	}
	return e.ID
}

func describeRule(e pveconf.Entry) string {
	if e.Kind == "group" {
		return "HA group " + e.ID
	}
	return "HA rule " + e.ID
}

// describeRules names the rules for a guest, as a noun in the singular.
func (c haConfig) describeRules(id string) string {
	switch rules := c.rulesFor(id); len(rules) {
	case 0: // rules.cfg has changed between two looks
		return "an HA rule"
	case 1:
		return describeRule(rules[0])
	default:
		var names []string
		for _, e := range rules {
			names = append(names, e.ID)
		}
		return "the combination of HA rules " + problem.AndList(names)
	}
}
