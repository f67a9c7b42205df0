package crm

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
)

// Configuration is what the configuration section of a CIB says, for those who search it.
type Configuration struct {
	Definitions []Definition
	Settings    []Setting
}

// Definition is a primitive or a bundle, as it is configured.
type Definition struct {
	ID                    string
	Top                   string // the outermost group, clone or bundle that it is in; otherwise ID
	Class, Provider, Type string
}

// Setting is a value in the CIB. It may be a password.
type Setting struct {
	Tag, ID     string // of its element
	Name, Value string
	// Resource is set if this is a parameter of a resource, or the address of a guest node or a bundle. A parameter that
	// several resources inherit or refer to is listed for each.
	Resource Definition
}

// Parameter returns the first value of a resource's parameter, or "".
func (c Configuration) Parameter(resource, name string) string {
	for _, s := range c.Settings {
		if s.Resource.ID == resource && s.Name == name {
			return s.Value
		}
	}
	return ""
}

// ParseConfiguration reads a CIB, or its configuration section.
func ParseConfiguration(cib []byte) (Configuration, error) {
	var root cibTree
	if err := xml.Unmarshal(cib, &root); err != nil {
		return Configuration{}, fmt.Errorf("failed to parse the CIB: %w", err)
	}
	root.Children = slices.DeleteFunc(root.Children, func(e *cibTree) bool { return e.XMLName.Local == "status" })
	r := settingsReader{cibIndex: indexOf(&root), isListed: map[*cibTree]bool{}}
	r.readResources(&root, nil)
	for _, e := range root.all() {
		if !r.isListed[e] {
			r.add(e, "value", Definition{})
		}
	}
	return r.Configuration, nil
}

type settingsReader struct {
	Configuration
	cibIndex
	isListed map[*cibTree]bool
}

// readResources reads the resources in an element. outer has the resources that the element is in, the innermost first.
func (r *settingsReader) readResources(e *cibTree, outer []*cibTree) {
	tag := e.XMLName.Local
	if slices.Contains([]string{"primitive", "group", "clone", "master", "bundle"}, tag) {
		outer = append([]*cibTree{e}, outer...)
	}
	if tag == "primitive" || tag == "bundle" {
		agent := cmp.Or(r.byID["template "+e.get("template")], e)
		d := Definition{e.get("id"), outer[len(outer)-1].get("id"), agent.get("class"), agent.get("provider"), agent.get("type")}
		r.Definitions = append(r.Definitions, d)
		for _, source := range slices.Compact(slices.Concat([]*cibTree{e, agent}, outer[1:])) {
			r.readParameters(source, d)
		}
	}
	for _, child := range e.Children {
		r.readResources(child, outer)
	}
}

func (r *settingsReader) readParameters(source *cibTree, d Definition) {
	for _, set := range source.Children {
		if source.get("id") == d.ID {
			r.add(set, "ip-range-start", d)
		}
		for _, pair := range r.referredBy(set).Children {
			pair = r.referredBy(pair)
			if set.XMLName.Local == "instance_attributes" || pair.get("name") == "remote-addr" {
				r.add(pair, "value", d)
			}
		}
	}
}

func (r *settingsReader) add(e *cibTree, attribute string, d Definition) {
	if value := e.get(attribute); value != "" {
		r.Settings = append(r.Settings, Setting{e.XMLName.Local, e.get("id"), cmp.Or(e.get("name"), attribute), value, d})
		r.isListed[e] = true
	}
}
