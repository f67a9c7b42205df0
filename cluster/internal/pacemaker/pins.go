package pacemaker

import (
	"encoding/xml"
	"slices"
)

// locationRule is a rule of a location constraint.
type locationRule struct {
	ID          string           `xml:"id,attr"`
	Expressions []ruleExpression `xml:",any"`
}

type ruleExpression struct {
	Attribute string `xml:"attribute,attr"`
}

// canChange reports whether a rule depends on more than the names of nodes, such as on the result of a ping.
func (r locationRule) canChange() bool {
	return len(r.Expressions) == 0 || slices.ContainsFunc(r.Expressions, func(e ruleExpression) bool { return e.Attribute != "#uname" })
}

// parsePins returns the ids of the location constraints that choose nodes only by name. It includes the ids of their
// rules, because crm_mon may list a ban under those.
func parsePins(constraints []byte) []string {
	var section struct {
		Locations []struct {
			ID    string         `xml:"id,attr"`
			Rules []locationRule `xml:"rule"`
		} `xml:"rsc_location"`
	}
	if xml.Unmarshal(constraints, &section) != nil {
		return nil
	}

	var ids []string
	for _, location := range section.Locations {
		if slices.ContainsFunc(location.Rules, locationRule.canChange) {
			continue
		}
		ids = append(ids, location.ID)
		for _, rule := range location.Rules {
			ids = append(ids, rule.ID)
		}
	}
	return ids
}
