package crm

import (
	"encoding/xml"
	"fmt"
)

// ParseStops reads the transition graph of crm_simulate --save-graph, and returns by resource the
// nodes on which it is stopped. Only the graph shows a resource that restarts where it is.
func ParseStops(text []byte) (map[string][]string, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("the transition graph has %d bytes, more than %d", len(text), MaxSize)
	}
	var graph struct {
		Actions []struct {
			Operation string `xml:"operation,attr"`
			Node      string `xml:"on_node,attr"`
			Primitive struct {
				ID string `xml:"id,attr"`
			} `xml:"primitive"`
		} `xml:"synapse>action_set>rsc_op"`
	}
	if err := xml.Unmarshal(text, &graph); err != nil {
		return nil, fmt.Errorf("read the transition graph: %w", err)
	}
	stops := map[string][]string{}
	for _, a := range graph.Actions {
		if a.Operation == "stop" {
			stops[a.Primitive.ID] = append(stops[a.Primitive.ID], a.Node)
		}
	}
	return stops, nil
}
