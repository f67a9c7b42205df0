package crm

import (
	"encoding/xml"
	"fmt"
)

// Constraints are the parts of the CIB that keep a resource from moving, and that crm_mon does not show.
type Constraints struct {
	Needs, Avoids   []Relation
	HasShutdownLock bool // a node that stops in order keeps its resources, which stay stopped until it is back
}

// Relation is a mandatory colocation or order constraint.
type Relation struct{ ID, Resource, Other string }

// ParseConstraints reads the section constraints of the CIB, and the value of the property shutdown-lock.
// It leaves out constraints with resource sets.
func ParseConstraints(text []byte, shutdownLock string) (Constraints, error) {
	c := Constraints{HasShutdownLock: IsTrue(shutdownLock)}
	if len(text) > MaxSize {
		return c, fmt.Errorf("the constraints have %d bytes, more than %d", len(text), MaxSize)
	}
	var section struct {
		Colocations []struct {
			ID       string `xml:"id,attr"`
			Resource string `xml:"rsc,attr"`
			With     string `xml:"with-rsc,attr"`
			Score    string `xml:"score,attr"`
		} `xml:"rsc_colocation"`
		Orders []struct {
			ID    string `xml:"id,attr"`
			First string `xml:"first,attr"`
			Then  string `xml:"then,attr"`
			Kind  string `xml:"kind,attr"`
			Score string `xml:"score,attr"` // in place of kind, in older configurations
		} `xml:"rsc_order"`
	}
	if err := xml.Unmarshal(text, &section); err != nil {
		return c, fmt.Errorf("read the constraints: %w", err)
	}
	for _, co := range section.Colocations {
		switch relation := (Relation{co.ID, co.Resource, co.With}); co.Score {
		case "INFINITY", "+INFINITY":
			c.Needs = append(c.Needs, relation)
		case "-INFINITY":
			c.Avoids = append(c.Avoids, relation)
		}
	}
	for _, o := range section.Orders {
		if o.Kind == "Mandatory" || o.Kind == "" && o.Score != "0" {
			c.Needs = append(c.Needs, Relation{o.ID, o.Then, o.First})
		}
	}
	return c, nil
}
