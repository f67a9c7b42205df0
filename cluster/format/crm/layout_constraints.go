package crm

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Location is a location constraint, or one of its rules.
type Location struct {
	ID         string
	Resources  []string // primitives
	Attributes []string // the attributes of nodes that its rule reads
	CanBan     bool     // it may leave a resource without a node, and is no mere preference

	element *cibTree // the constraint or the rule
}

func (l *Layout) readGroup(group *cibTree) {
	members, meta := l.members[group.get("id")], map[string]string{}
	for _, set := range l.children(group, "meta_attributes") {
		addPairs(meta, set)
	}
	for i := 1; i < len(members); i++ {
		l.link(members[i-1:i], members[i:i+1], IsTrue(cmp.Or(meta["ordered"], "true")), true)
	}
}

func (l *Layout) addDependency(d dependency) {
	for _, pair := range d.pairs {
		l.link(l.members[pair.first], l.members[pair.then], d.isOrder, d.isMandatory)
	}
}

func (l *Layout) link(first, then []string, isOrder, isMandatory bool) {
	if isMandatory {
		for _, id := range first {
			l.dependents[id] = append(l.dependents[id], then...)
		}
	}
	if isOrder {
		for _, id := range then {
			l.predecessors[id] = append(l.predecessors[id], first...)
		}
	}
}

// WithDependents returns a primitive, and then all that cannot run without it.
func (l *Layout) WithDependents(id string) []string { return reachable(l.dependents, id) }

// Predecessors returns the primitives that start before one.
func (l *Layout) Predecessors(id string) []string { return reachable(l.predecessors, id)[1:] }

func reachable(edges map[string][]string, start string) []string {
	found, seen := []string{start}, map[string]bool{start: true}
	for i := 0; i < len(found); i++ {
		for _, id := range edges[found[i]] {
			if !seen[id] {
				found, seen[id] = append(found, id), true
			}
		}
	}
	return found
}

func (l *Layout) readLocation(e *cibTree) {
	resources := slices.Clone(l.members[e.get("rsc")])
	for _, set := range l.children(e, "resource_set") {
		for _, ref := range l.children(set, "resource_ref") {
			resources = append(resources, l.members[ref.get("id")]...)
		}
	}
	if text, isInverted := strings.CutPrefix(e.get("rsc-pattern"), "!"); text != "" {
		pattern, err := regexp.Compile(text)
		for _, id := range slices.Sorted(maps.Keys(l.Primitives)) {
			if err != nil || pattern.MatchString(l.Primitives[id].Top) != isInverted {
				resources = append(resources, id)
			}
		}
	}
	parts := l.children(e, "rule")
	if len(parts) == 0 {
		parts = []*cibTree{e}
	}
	isOptIn := !IsTrue(cmp.Or(l.options["symmetric-cluster"], "true"))
	for _, part := range parts {
		location := Location{ID: e.get("id"), Resources: resources, CanBan: isOptIn || parseScore(part.get("score")) < 0, element: part}
		for _, inner := range part.all() {
			if name := inner.get("attribute"); name != "" && !slices.Contains(location.Attributes, name) {
				location.Attributes = append(location.Attributes, name)
			}
		}
		l.Locations = append(l.Locations, location)
	}
}

// Applies reports whether a location applies to a node, if the attributes in changed have those values.
func (l *Layout) Applies(location Location, node string, changed map[string]string) bool {
	if location.element.XMLName.Local != "rule" {
		return location.element.get("node") == node
	}
	return l.holds(location.element, node, changed)
}

// holds evaluates a rule. An expression about anything but the node, such as a date, counts as true.
func (l *Layout) holds(e *cibTree, node string, changed map[string]string) bool {
	switch name := e.get("attribute"); e.XMLName.Local {
	case "rule":
		isOr := e.get("boolean-op") == "or"
		return slices.ContainsFunc(e.Children, func(child *cibTree) bool { return l.holds(child, node, changed) == isOr }) == isOr
	case "expression":
		if name == "#uname" {
			return isMatch(e, node)
		}
		return isMatch(e, cmp.Or(changed[name], l.Transient[node][name], l.Permanent[node][name]))
	}
	return true
}

func isMatch(expression *cibTree, value string) bool {
	order := strings.Compare(strings.ToLower(value), strings.ToLower(expression.get("value")))
	has, hasErr := strconv.ParseFloat(value, 64)
	if wants, err := strconv.ParseFloat(expression.get("value"), 64); err == nil && hasErr == nil && expression.get("type") != "string" {
		order = cmp.Compare(has, wants)
	}
	operation := expression.get("operation")
	if value == "" {
		return operation == "not_defined" || operation == "ne"
	}
	return map[string]bool{
		"defined": true, "eq": order == 0, "ne": order != 0, "lt": order < 0, "lte": order <= 0, "gt": order > 0, "gte": order >= 0,
	}[operation]
}

const failedStartPrefix = "clusterctl-failed-start-"

// IsFailedStart reports whether a ban in a simulated state is one of BansAsXML.
func (b Ban) IsFailedStart() bool { return strings.HasPrefix(b.ID, failedStartPrefix) }

// BansAsXML returns the section constraints of a CIB with these bans.
func BansAsXML(bans []Ban) []byte {
	text := []byte("<constraints>")
	for i, b := range bans {
		text = fmt.Appendf(text, `<rsc_location id="%s%d" rsc="%s" node="%s" score="-INFINITY"/>`,
			failedStartPrefix, i, html.EscapeString(b.Resource), html.EscapeString(b.Node))
	}
	return append(text, "</constraints>"...)
}

// BanCommand returns the command that keeps a resource, with its group or clone, off a node. Unlike crm_resource --ban, it
// also works for a node that Pacemaker does not know yet.
func (s *State) BanCommand(id, node string) []string {
	if i := slices.IndexFunc(s.Resources, func(r Resource) bool { return r.ID == id }); i >= 0 {
		id = cmp.Or(s.Resources[i].Parent, id)
	}
	ban := fmt.Sprintf(`<rsc_location id="%[1]s-avoids-%[2]s" rsc="%[1]s" node="%[2]s" score="-INFINITY"/>`,
		html.EscapeString(id), html.EscapeString(node))
	return []string{"cibadmin", "--create", "--scope", "constraints", "--xml-text", ban}
}
