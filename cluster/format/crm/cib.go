package crm

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strconv"
)

// CIB is Pacemaker's configuration as XML. Its edits leave all other bytes as they are.
type CIB struct {
	text     []byte
	elements []cibElement // in the order of their start tags
}

// cibElement is a place in a CIB. Its end tag begins at closing; if it has none, that is equal to end.
type cibElement struct {
	xml.StartElement
	path                string
	start, closing, end int
}

const (
	configPath   = "/cib/configuration/crm_config"
	propertyPath = configPath + "/cluster_property_set/nvpair"
)

// ParseCIB reads what cibadmin --query prints. Its error quotes nothing, because a CIB may have passwords.
func ParseCIB(text []byte) (*CIB, error) {
	c, d := &CIB{text: text}, xml.NewDecoder(bytes.NewReader(text))
	var open []int // indexes of elements
	for {
		offset := int(d.InputOffset())
		token, err := d.Token()
		if errors.Is(err, io.EOF) && c.find(configPath, "") != nil {
			return c, nil
		}
		if err != nil || len(open) > 256 { // the limit of libxml2
			return nil, errors.New("the CIB is not valid XML or has no crm_config section")
		}
		switch t := token.(type) {
		case xml.StartElement:
			e := cibElement{StartElement: t.Copy(), path: "/" + t.Name.Local, start: offset}
			if len(open) > 0 {
				parent := c.elements[open[len(open)-1]].path
				e.path = parent[:min(len(parent), len(propertyPath))] + e.path // no edit has a longer path
			}
			open, c.elements = append(open, len(c.elements)), append(c.elements, e)
		case xml.EndElement:
			e := &c.elements[open[len(open)-1]]
			open, e.closing, e.end = open[:len(open)-1], offset, int(d.InputOffset())
		}
	}
}

func (e cibElement) attribute(name string) string {
	if i := slices.IndexFunc(e.Attr, func(a xml.Attr) bool { return a.Name.Local == name }); i >= 0 {
		return e.Attr[i].Value
	}
	return ""
}

// find returns the first element with this path, and with this id unless that is "". It is nil if there is none.
func (c *CIB) find(path, id string) *cibElement {
	if i := slices.IndexFunc(c.elements, func(e cibElement) bool { return e.path == path && (id == "" || e.attribute("id") == id) }); i >= 0 {
		return &c.elements[i]
	}
	return nil
}

// Version returns admin_epoch and epoch. When nodes meet, the CIB with the highest version replaces the others.
func (c *CIB) Version() []int {
	admin, _ := strconv.Atoi(c.elements[0].attribute("admin_epoch")) // 0 by default
	epoch, _ := strconv.Atoi(c.elements[0].attribute("epoch"))
	return []int{admin, epoch}
}

// EnablesFencing reports whether fencing is enabled, as it is by default.
func (c *CIB) EnablesFencing() bool {
	return !slices.ContainsFunc(c.elements, func(e cibElement) bool {
		isSwitch := e.path == propertyPath && slices.Contains([]string{"stonith-enabled", "fencing-enabled"}, e.attribute("name"))
		return isSwitch && !IsTrue(e.attribute("value"))
	})
}

// splice replaces the bytes from start to end by text.
type splice struct {
	start, end int
	text       string
}

func (c *CIB) apply(splices ...splice) []byte {
	slices.SortFunc(splices, func(a, b splice) int { return a.start - b.start })
	var out []byte
	done := 0
	for _, s := range splices {
		out, done = append(append(out, c.text[done:s.start]...), s.text...), s.end
	}
	return append(out, c.text[done:]...)
}

// appendTo returns the splice that gives an element one more child.
func (e cibElement) appendTo(child string) splice {
	if e.closing == e.end {
		return splice{e.end - len("/>"), e.end, ">" + child + "</" + e.Name.Local + ">"}
	}
	return splice{e.closing, e.closing, child}
}

// WithoutStatus returns the XML with an empty status section.
func (c *CIB) WithoutStatus() []byte {
	if status := c.find("/cib/status", ""); status != nil {
		return c.apply(splice{status.start, status.end, "<status/>"})
	}
	return c.text
}

// InMaintenance returns the XML with maintenance mode on, and without the nodes that have these ids.
func (c *CIB) InMaintenance(withoutNodes []string) []byte {
	const set = "cib-bootstrap-options" // it takes precedence over other sets
	const property = `<nvpair id="` + set + `-maintenance-mode" name="maintenance-mode" value="true"/>`
	splices := []splice{c.find(configPath, "").appendTo(`<cluster_property_set id="` + set + `">` + property + `</cluster_property_set>`)}
	if e := c.find(configPath+"/cluster_property_set", set); e != nil {
		splices[0] = e.appendTo(property)
	}
	for _, e := range c.elements {
		isProperty := e.path == propertyPath && e.attribute("name") == "maintenance-mode"
		if isProperty || e.path == "/cib/configuration/nodes/node" && slices.Contains(withoutNodes, e.attribute("id")) {
			splices = append(splices, splice{e.start, e.end, ""})
		}
	}
	return c.apply(splices...)
}
