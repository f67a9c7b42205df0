package crm

import (
	"encoding/xml"
	"html"
	"regexp"
	"slices"
	"strings"
)

// The kinds of NodeReference.
const (
	InConstraint   = "location constraint"
	InFencingLevel = "fencing level"
	InFenceDevice  = "fence device"
)

// NodeReference is a part of the CIB that names nodes.
type NodeReference struct {
	Kind, ID string
	Removal  [][]string // the commands that take the nodes out; none for a rule, which would change its meaning
}

// ReferencesTo returns what names any of the nodes in a part of the CIB.
func ReferencesTo(cib []byte, nodes ...string) []NodeReference {
	var root cibTree
	_ = xml.Unmarshal(cib, &root) // what cannot be read names nothing
	isNode := func(name string) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return strings.EqualFold(node, name) })
	}
	namesNode := func(e *cibTree) bool { return isNode(e.get(e.nodeAttribute())) }

	var found []NodeReference
	for _, e := range root.all() {
		switch tag, id := e.XMLName.Local, e.get("id"); {
		case tag == "rsc_location" && namesNode(e):
			found = append(found, NodeReference{InConstraint, id, e.deletion()})
		case tag == "rsc_location" && slices.ContainsFunc(e.all(), namesNode):
			found = append(found, NodeReference{InConstraint, id, nil})
		case tag == "fencing-level" && namesNode(e):
			found = append(found, NodeReference{InFencingLevel, id, e.deletion()})
		case tag == "primitive" && e.get("class") == "stonith":
			if removal := e.removalFromDevice(&root, isNode); removal != nil {
				found = append(found, NodeReference{InFenceDevice, id, removal})
			}
		}
	}
	return found
}

func (e *cibTree) deletion() [][]string {
	return [][]string{{"cibadmin", "--delete", "--xml-text", "<" + e.XMLName.Local + ` id="` + html.EscapeString(e.get("id")) + `"/>`}}
}

// removalFromDevice deletes a device that has no other nodes, because one without a list may be tried for any node.
func (e *cibTree) removalFromDevice(root *cibTree, isNode func(string) bool) (commands [][]string) {
	itemsOf := map[string]*regexp.Regexp{"pcmk_host_list": listItem, "pcmk_host_map": mapItem}
	hasOtherNodes := false
	for _, p := range e.all() {
		name := p.get("name")
		hasOtherNodes = hasOtherNodes || name == "pcmk_host_check" && p.get("value") != "static-list"
		if itemsOf[name] == nil {
			continue
		}

		items := itemsOf[name].FindAllString(p.get("value"), -1)
		others := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return isNode(item[:strings.IndexAny(item+":", ":=")]) })
		hasOtherNodes = hasOtherNodes || len(others) > 0
		switch len(others) {
		case len(items):
		case 0:
			commands = append(commands, p.deletion()...)
		default:
			commands = append(commands,
				[]string{"crm_resource", "--resource", e.get("id"), "--set-parameter", name, "--parameter-value", strings.Join(others, ";")})
		}
	}

	if commands == nil || hasOtherNodes {
		return commands
	}

	var constraints [][]string // the CIB would be invalid with them
	for _, c := range root.all() {
		if c.get("rsc") == e.get("id") && !isNode(c.get("node")) {
			constraints = append(constraints, c.deletion()...)
		}
	}
	return append(constraints, e.deletion()...)
}
