package crm

import (
	"cmp"
	"encoding/xml"
	"errors"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// Layout is what a CIB says about the parameters of resources, their dependencies, and the attributes that place them.
type Layout struct {
	Primitives map[string]*Primitive
	Locations  []Location

	// Permanent and Transient have the attributes of each node. Agents set the transient ones.
	Permanent, Transient map[string]map[string]string

	cibIndex
	members      map[string][]string // the primitives that an id stands for in a constraint
	dependents   map[string][]string // what stops with a primitive
	predecessors map[string][]string // what starts before it
	failedProbes map[instance]bool
	options      map[string]string // the properties, and the defaults of resources and operations
}

// Primitive is a resource with an agent.
type Primitive struct {
	Definition
	IsCloned, IsPromotable bool

	sources []*cibTree // the elements whose settings it has, by precedence
}

// ParseLayout reads a CIB. Its error quotes nothing, because a CIB may have passwords.
func ParseLayout(cib []byte) (*Layout, error) {
	var root cibTree
	if len(cib) > MaxSize || xml.Unmarshal(cib, &root) != nil {
		return nil, errors.New("the CIB is not valid XML")
	}
	l := &Layout{
		Primitives: map[string]*Primitive{}, Permanent: map[string]map[string]string{}, Transient: map[string]map[string]string{},
		cibIndex: indexOf(&root), members: map[string][]string{}, dependents: map[string][]string{},
		predecessors: map[string][]string{}, failedProbes: map[instance]bool{}, options: map[string]string{},
	}
	all := root.all()
	l.readPrimitives(&root, nil)
	for _, e := range all {
		for _, ref := range l.children(e, "obj_ref") {
			l.members[e.get("id")] = lists.SortedSet(slices.Concat(l.members[e.get("id")], l.members[ref.get("id")]))
		}
	}
	for _, e := range all {
		switch e.XMLName.Local {
		case "crm_config", "rsc_defaults", "op_defaults":
			addPairs(l.options, e)
		case "node":
			l.Permanent[e.get("uname")] = addPairs(map[string]string{"#uname": e.get("uname"), "#id": e.get("id"), "#kind": "cluster"}, e)
		case "node_state":
			l.readStatus(e)
		case "group":
			l.readGroup(e)
		case "rsc_order", "rsc_colocation":
			l.addDependency(l.readDependency(e))
		case "rsc_location":
			l.readLocation(e)
		}
	}
	return l, nil
}

func addPairs(pairs map[string]string, e *cibTree) map[string]string {
	for _, pair := range e.all() {
		if pair.XMLName.Local == "nvpair" {
			pairs[pair.get("name")] = pair.get("value")
		}
	}
	return pairs
}

// cibIndex finds the elements of a CIB, or of a section of it.
type cibIndex struct {
	byID map[string]*cibTree // by tag and id
}

func indexOf(root *cibTree) cibIndex {
	x := cibIndex{byID: map[string]*cibTree{}}
	for _, e := range root.all() {
		x.byID[e.XMLName.Local+" "+e.get("id")] = e
	}
	return x
}

// children returns the children with a tag. An id-ref gives the element that it stands for.
func (x cibIndex) children(e *cibTree, tag string) []*cibTree {
	var found []*cibTree
	for _, child := range e.Children {
		if child.XMLName.Local == tag {
			found = append(found, x.referredBy(child))
		}
	}
	return found
}

// referredBy returns the element that an id-ref stands for, or else the element itself.
func (x cibIndex) referredBy(e *cibTree) *cibTree {
	if e.get("id-ref") == "" {
		return e
	}
	return cmp.Or(x.byID[e.XMLName.Local+" "+e.get("id-ref")], e)
}

func (l *Layout) readPrimitives(e *cibTree, outer []*cibTree) {
	switch e.XMLName.Local {
	case "group", "clone", "master", "bundle":
		outer = append([]*cibTree{e}, outer[:min(len(outer), 1)]...) // a group in a clone is the deepest
	case "primitive":
		agent := cmp.Or(l.byID["template "+e.get("template")], e)
		p := &Primitive{sources: slices.Compact(append([]*cibTree{e, agent}, outer...))}
		p.Definition = Definition{e.get("id"), e.get("id"), agent.get("class"), agent.get("provider"), agent.get("type")}
		for _, parent := range outer {
			p.Top, p.IsCloned, p.IsPromotable = parent.get("id"), parent.XMLName.Local != "group", parent.XMLName.Local == "master"
		}
		for _, source := range p.sources {
			l.members[source.get("id")] = append(l.members[source.get("id")], p.ID)
		}
		p.IsPromotable = p.IsPromotable || IsTrue(l.settings(p, "meta_attributes", "")["promotable"])
		l.Primitives[p.ID] = p
	}
	for _, child := range e.Children {
		l.readPrimitives(child, outer)
	}
}

// IsTrue reports whether Pacemaker reads a value as true.
func IsTrue(value string) bool {
	return slices.Contains([]string{"true", "on", "yes", "y", "1"}, strings.ToLower(value))
}

func (l *Layout) readStatus(node *cibTree) {
	l.Transient[node.get("uname")] = addPairs(map[string]string{}, node)
	for _, e := range node.all() {
		id, isLast := strings.CutSuffix(e.get("id"), "_last_0")
		hasFailed := e.get("op-status") == "0" && (e.get("rc-code") == "2" || e.get("rc-code") == "5")
		if isLast && e.get("operation") == "monitor" && hasFailed {
			l.failedProbes[instance{id, node.get("uname")}] = true
		}
	}
}

// HasFailedProbe reports whether the agent's last answer on a node was "not installed" or "invalid parameter".
// Since Pacemaker 2.1.3, the scheduler takes that for "stopped".
func (l *Layout) HasFailedProbe(id, node string) bool { return l.failedProbes[instance{id, node}] }

// Bundle returns the image of the bundle with this id, and the directories of a node that all its replicas see.
func (l *Layout) Bundle(id string) (image string, directories []string) {
	for _, e := range cmp.Or(l.byID["bundle "+id], &cibTree{}).all() {
		if image = cmp.Or(image, e.get("image")); e.get("source-dir") != "" {
			directories = append(directories, e.get("source-dir"))
		}
	}
	return image, directories
}

// Parameters returns the parameters that a primitive has on a node.
func (l *Layout) Parameters(p *Primitive, node string) map[string]string {
	return l.settings(p, "instance_attributes", node)
}

func (l *Layout) settings(p *Primitive, tag, node string) map[string]string {
	values := map[string]string{}
	for _, source := range p.sources {
		sets := l.children(source, tag)
		slices.SortStableFunc(sets, func(a, b *cibTree) int { return cmp.Compare(parseScore(b.get("score")), parseScore(a.get("score"))) })
		for _, set := range sets {
			if rules := l.children(set, "rule"); len(rules) > 0 && !l.holds(rules[0], node, nil) {
				continue
			}
			for _, pair := range l.children(set, "nvpair") {
				if _, isSet := values[pair.get("name")]; !isSet {
					values[pair.get("name")] = pair.get("value")
				}
			}
		}
	}
	return values
}

const infiniteScore = 1000000

func parseScore(text string) int { return Candidate{Score: text}.Rank() }

// threshold returns migration-threshold. 0 means that no number of failures moves the resource.
func (l *Layout) threshold(p *Primitive) int {
	const name = "migration-threshold"
	return parseScore(cmp.Or(l.settings(p, "meta_attributes", "")[name], l.options[name], "INFINITY"))
}

// HasReachedThreshold reports whether the fail count of a primitive keeps it off a node.
func (l *Layout) HasReachedThreshold(id, node string) bool {
	count := 0
	for name, value := range l.Transient[node] {
		if resource, _, _ := strings.Cut(name, "#"); resource == "fail-count-"+id {
			count += parseScore(value)
		}
	}
	p := l.Primitives[id]
	return p != nil && count > 0 && l.threshold(p) > 0 && count >= l.threshold(p)
}

// TriesNextNode reports whether Pacemaker moves a primitive on after a start that has failed.
func (l *Layout) TriesNextNode(p *Primitive) bool {
	onFail := ""
	for _, source := range p.sources {
		for _, operations := range l.children(source, "operations") {
			for _, op := range l.children(operations, "op") {
				if op.get("name") == "start" {
					onFail = cmp.Or(onFail, op.get("on-fail"), addPairs(map[string]string{}, op)["on-fail"])
				}
			}
		}
	}
	const fewTries = 10
	givesUp := IsTrue(cmp.Or(l.options["start-failure-is-fatal"], "true")) || l.threshold(p) <= fewTries
	return givesUp && l.threshold(p) > 0 && cmp.Or(onFail, l.options["on-fail"], "restart") == "restart"
}
