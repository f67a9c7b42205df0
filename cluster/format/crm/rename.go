package crm

import (
	"encoding/xml"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// Renaming is what a new name for a node means for the configuration in the CIB.
type Renaming struct {
	Edits Edits

	Devices   []string // the fence devices that are edited
	Unfencing []string // those of them that let nodes use shared disks
	Unmapped  []string // the fence devices that ask their hardware for the node's name, and cannot be given a map
	Claiming  []string // the fence devices that have the new name already, perhaps for a former machine
	Unsure    []string // elements that may mean the node and are not edited, such as "nvpair db-node_list"
	Handled   []string // the ids of the parameters of fence devices that are edited, or that rightly keep the name
	Bans      []string // the constraints of crm_resource --ban, which finds them by the name in their ids
}

// Edit changes one attribute of an element.
type Edit struct {
	Tag, ID, Attribute, Old, New string
	NewMapIn                     string // if set, the element is a pcmk_host_map that is added to this set of instance attributes
}

// Edits are changes of the CIB, in order.
type Edits []Edit

// cibTree is any element of the CIB, with all that is below it.
type cibTree struct {
	XMLName    xml.Name
	Attributes []xml.Attr `xml:",any,attr"`
	Children   []*cibTree `xml:",any"`
}

func (e *cibTree) get(name string) string {
	if i := slices.IndexFunc(e.Attributes, func(a xml.Attr) bool { return a.Name.Local == name }); i >= 0 {
		return e.Attributes[i].Value
	}
	return ""
}

// all returns the element and all that are below it.
func (e *cibTree) all() []*cibTree {
	all := []*cibTree{e}
	for _, child := range e.Children {
		all = append(all, child.all()...)
	}
	return all
}

// nodeAttribute returns the attribute in which a constraint, a rule or a fencing level has the name of a node, or "".
func (e *cibTree) nodeAttribute() string {
	switch tag, operation := e.XMLName.Local, e.get("operation"); {
	case tag == "rsc_location":
		return "node"
	case tag == "fencing-level":
		return "target"
	case tag == "expression" && e.get("attribute") == "#uname" && (operation == "eq" || operation == "ne"):
		return "value"
	}
	return ""
}

// NodesNamedIn returns the nodes that a part of the CIB names in constraints, rules and fencing levels, sorted.
func NodesNamedIn(cib []byte) []string {
	var root cibTree
	_ = xml.Unmarshal(cib, &root) // what cannot be read names nothing
	var names []string
	for _, e := range root.all() {
		if name := e.get(e.nodeAttribute()); name != "" {
			names = append(names, name)
		}
	}
	return lists.SortedSet(names)
}

type renamer struct {
	Renaming
	from, to string
	handled  []*cibTree // the parameters of fence devices that list nodes
}

// Rename returns what makes the CIB's configuration section call a node by another name. The node's own entry is left to
// RenameMember. Pacemaker compares names without regard to case.
func Rename(configuration []byte, from, to string) (Renaming, error) {
	var root cibTree
	if err := xml.Unmarshal(configuration, &root); err != nil {
		return Renaming{}, fmt.Errorf("failed to parse the CIB: %w", err)
	}
	r, elements := renamer{from: from, to: to}, root.all()
	for _, e := range elements {
		if e.XMLName.Local != "primitive" {
			continue
		}
		definitions := []*cibTree{e}
		for _, template := range elements {
			if template.XMLName.Local == "template" && template.get("id") == e.get("template") {
				definitions = append(definitions, template)
			}
		}
		if last := definitions[len(definitions)-1]; last.get("class") == "stonith" {
			r.renameInDevice(e.get("id"), last.get("type"), definitions)
		}
	}
	word := regexp.MustCompile(`(?i)(^|[^a-z0-9-])` + regexp.QuoteMeta(from) + `($|[^a-z0-9-])`)
	for _, e := range elements {
		id, attribute := e.get("id"), e.nodeAttribute()
		if strings.HasPrefix(id, "cli-ban-") && strings.HasSuffix(id, "-on-"+from) {
			r.Bans = append(r.Bans, id)
		}
		switch {
		case strings.EqualFold(e.get(attribute), from):
			r.edit(e, attribute, to)
		case slices.Contains(r.handled, e):
			r.Handled = append(r.Handled, id)
		case word.MatchString(e.get("value") + " " + e.get("xpath")), r.leavesPattern(e.get("target-pattern")):
			r.Unsure = append(r.Unsure, e.XMLName.Local+" "+id)
		}
	}
	return r.Renaming, r.Edits.check()
}

// leavesPattern reports whether a fencing level's pattern may match only one of the names.
func (r *renamer) leavesPattern(text string) bool {
	pattern, err := regexp.CompilePOSIX(text)
	return err != nil || pattern.MatchString(r.from) != pattern.MatchString(r.to)
}

func (r *renamer) edit(e *cibTree, attribute, value string) {
	edit := Edit{Tag: e.XMLName.Local, ID: e.get("id"), Attribute: attribute, Old: e.get(attribute), New: value}
	if edit.Old != edit.New && !slices.Contains(r.Edits, edit) { // devices may share a template
		r.Edits = append(r.Edits, edit)
	}
}

// agentsByName are the fence agents that have no plugs. They find a node by the name that it has now.
var agentsByName = []string{"fence_sbd", "external/sbd", "fence_watchdog", "fence_scsi", "fence_kdump", "fence_heuristics_ping"}

var (
	listItem = regexp.MustCompile(`[^\s,;]+`)
	mapItem  = regexp.MustCompile(`([^\s;:=]+)([:=])((?:\\.|[^\s;])*)`) // build_port_aliases in fenced_commands.c
)

// renameInDevice makes a fence device reach the same plug. Without a map, the fencer gives the agent the node's name as the
// plug, so the new name is mapped to the old one.
func (r *renamer) renameInDevice(id, agent string, definitions []*cibTree) {
	parameters, setOf := map[string]*cibTree{}, map[*cibTree]string{}
	isByName, isListed, isMapped := slices.Contains(agentsByName, agent), false, false
	for _, definition := range slices.Backward(definitions) {
		for _, set := range definition.Children {
			for _, p := range set.Children {
				if set.XMLName.Local == "instance_attributes" {
					parameters[p.get("name")], setOf[p] = p, set.get("id")
				}
			}
		}
	}
	value := func(name string) string {
		if p := parameters[name]; p != nil {
			return p.get("value")
		}
		return ""
	}
	names := listItem.FindAllString(value("pcmk_host_list"), -1)
	for _, m := range mapItem.FindAllStringSubmatch(value("pcmk_host_map"), -1) {
		names = append(names, m[1])
	}
	if !isByName && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, r.to) }) {
		r.Claiming = append(r.Claiming, id)
	}
	list := listItem.ReplaceAllStringFunc(value("pcmk_host_list"), func(name string) string {
		if !strings.EqualFold(name, r.from) {
			return name
		}
		isListed = true
		return r.to
	})
	plugs := mapItem.ReplaceAllStringFunc(value("pcmk_host_map"), func(item string) string {
		m := mapItem.FindStringSubmatch(item)
		if isMapped = isMapped || strings.EqualFold(m[1], r.from) || strings.EqualFold(m[1], r.to); !strings.EqualFold(m[1], r.from) {
			return item
		}
		if isByName && strings.EqualFold(m[3], r.from) {
			m[3] = r.to
		}
		return r.to + m[2] + m[3]
	})
	r.renameInDelays(id, parameters["pcmk_delay_base"])
	check := value("pcmk_host_check")
	if check == "" && list+plugs == "" { // a map would make the fencer stop asking the device (target_list_type)
		if !isByName {
			r.Unmapped = append(r.Unmapped, id)
		}
		return
	}
	asksDevice := check != "" && check != "static-list"
	hasFixedPlug := value("plug")+value("port") != "" && !asksDevice || value("pcmk_host_argument") == "none"
	if (isListed || asksDevice) && !isMapped && !isByName && !hasFixedPlug {
		plugs = strings.TrimPrefix(strings.TrimRight(plugs, "; ")+";"+r.to+":"+r.from, ";")
	}
	hasChanged := list != value("pcmk_host_list") || plugs != value("pcmk_host_map")
	switch p := parameters["pcmk_host_map"]; { // the map comes first, so that the new name is never a plug
	case p != nil:
		r.edit(p, "value", plugs)
	case plugs != "":
		set := setOf[parameters["pcmk_host_list"]]
		if set == "" {
			set = setOf[parameters["pcmk_host_check"]]
		}
		r.Edits = append(r.Edits, Edit{Tag: "nvpair", ID: set + "-pcmk_host_map", Attribute: "value", New: plugs, NewMapIn: set})
	}
	if p := parameters["pcmk_host_list"]; p != nil {
		r.edit(p, "value", list)
	}
	r.handled = append(r.handled, parameters["pcmk_host_list"], parameters["pcmk_host_map"])
	for name, p := range parameters {
		if !isByName && NamesPlugs(agent, name) {
			r.handled = append(r.handled, p)
		}
	}
	if hasChanged && !slices.Contains(r.Devices, id) {
		r.Devices = append(r.Devices, id)
	}
	if hasChanged && (agent == "fence_scsi" || agent == "fence_mpath") {
		r.Unfencing = append(r.Unfencing, id)
	}
}

// NamesPlugs reports whether a parameter of a fence agent has the hardware's names for nodes, which a rename keeps.
func NamesPlugs(agent, parameter string) bool {
	if parameter == "hostlist" || parameter == "hostname" { // the plugins of cluster-glue; some connect to these hosts
		return slices.Contains([]string{"external/libvirt", "external/ipmi", "external/vcenter", "external/riloe", "external/xen0"}, agent)
	}
	return parameter == "plug" || parameter == "port" || parameter == "pcmk_host_map"
}

// renameInDelays keeps the node's delay in pcmk_delay_base, which decides who survives a fence race. The parameter may be nil.
func (r *renamer) renameInDelays(device string, delays *cibTree) {
	if delays == nil {
		return
	}
	value := listItem.ReplaceAllStringFunc(delays.get("value"), func(item string) string {
		if name, delay, isMap := strings.Cut(item, ":"); isMap && strings.EqualFold(name, r.from) {
			return r.to + ":" + delay
		}
		return item
	})
	if value != delays.get("value") {
		r.edit(delays, "value", value)
		r.handled, r.Devices = append(r.handled, delays), append(r.Devices, device)
	}
}

// RenameMember returns the edits for the entries of the node with corosync's node id. They keep its attributes and its
// state: Pacemaker fences a node that has an entry but no state.
func RenameMember(id uint32, from, to string) Edits {
	return Edits{
		{Tag: "node", ID: fmt.Sprint(id), Attribute: "uname", Old: from, New: to},
		{Tag: "node_state", ID: fmt.Sprint(id), Attribute: "uname", Old: from, New: to},
	}
}

// check refuses values that XPath or a line of Script cannot hold.
func (edits Edits) check() error {
	for _, e := range edits {
		if strings.ContainsAny(e.ID+e.NewMapIn+e.Old+e.New, "'\t\r\n") {
			return fmt.Errorf("cannot edit %s %s because it contains a quote, tab or line break", e.Tag, e.ID)
		}
	}
	return nil
}

// Script returns the edits as op_editcib reads them, or with isUndo those that roll them back. A line has four fields, separated
// by tabs: an XPath that matches before the edit, one that matches after it, an action of cibadmin, and its XML.
func (edits Edits) Script(isUndo bool) []byte {
	var script []byte
	for _, e := range edits {
		if isUndo {
			e.Old, e.New = e.New, e.Old
		}
		matching := func(value string) string {
			return fmt.Sprintf("//%s[@id='%s'][@%s='%s']", e.Tag, e.ID, e.Attribute, value)
		}
		before, action := matching(e.Old), "modify"
		text := fmt.Sprintf(`<%s id="%s" %s="%s"/>`, e.Tag, escape(e.ID), e.Attribute, escape(e.New))
		switch {
		case e.NewMapIn != "" && isUndo:
			action, text = "delete", fmt.Sprintf(`<nvpair id="%s"/>`, escape(e.ID))
		case e.NewMapIn != "":
			before = fmt.Sprintf("//instance_attributes[@id='%s'][not(nvpair[@name='pcmk_host_map'])]", e.NewMapIn)
			text = fmt.Sprintf(`<instance_attributes id="%s"><nvpair id="%s" name="pcmk_host_map" value="%s"/></instance_attributes>`,
				escape(e.NewMapIn), escape(e.ID), escape(e.New))
		}
		script = fmt.Appendf(script, "%s\t%s\t%s\t%s\n", before, matching(e.New), action, text)
	}
	return script
}

var escape = strings.NewReplacer("&", "&amp;", "<", "&lt;", `"`, "&quot;").Replace

// Describe returns the lines of a diff for the admin to read, as they are before and after the edits.
func (edits Edits) Describe() (before, after []byte) {
	for _, e := range edits {
		if e.NewMapIn == "" {
			before = fmt.Appendf(before, "%s %s: %s=%s\n", e.Tag, e.ID, e.Attribute, e.Old)
		}
		after = fmt.Appendf(after, "%s %s: %s=%s\n", e.Tag, e.ID, e.Attribute, e.New)
	}
	return before, after
}
