package crm

import (
	"cmp"
	"encoding/xml"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// FenceConfig is what a CIB says about fencing.
type FenceConfig struct {
	Properties     Pairs // all properties of the cluster
	Devices        []FenceDevice
	Levels         []FenceLevel     // by index
	NodeAttributes map[string]Pairs // the permanent ones, by node
	HasUnfencing   bool             // some resource provides or requires it
	HasPriorities  bool             // some resource has a priority, without which priority-fencing-delay does nothing
}

// FenceDevice is a primitive of the class stonith.
type FenceDevice struct {
	ID, Agent  string
	Parameters Pairs
	Monitor    time.Duration // the shortest interval of a recurring monitor; 0: it has none
}

// FenceLevel is a level of the fencing topology.
type FenceLevel struct {
	FenceTarget
	Index   int
	Devices []string
}

// FenceTarget says which nodes a level is for: by name, by pattern, or by the value of an attribute.
type FenceTarget struct{ Name, Pattern, Attribute, Value string }

// Pair is an nvpair.
type Pair struct {
	ID, Name, Value string
	HasRule         bool // a rule decides whether it counts
}

// Pairs has each name once, with the value that takes precedence.
type Pairs []Pair

// Get returns the value of the first of the names that has one, or "".
func (ps Pairs) Get(names ...string) string {
	for _, name := range names {
		if i := slices.IndexFunc(ps, func(p Pair) bool { return p.Name == name && p.Value != "" }); i >= 0 {
			return ps[i].Value
		}
	}
	return ""
}

// ParseFencing reads a CIB, or its configuration section. Its error quotes nothing, because a CIB may have passwords.
func ParseFencing(cib []byte) (FenceConfig, error) {
	var root cibTree
	if len(cib) > MaxSize || xml.Unmarshal(cib, &root) != nil {
		return FenceConfig{}, errors.New("the CIB is too large or is not valid XML")
	}
	root.Children = slices.DeleteFunc(root.Children, func(e *cibTree) bool { return e.XMLName.Local == "status" })
	r := fencingReader{FenceConfig{NodeAttributes: map[string]Pairs{}}, indexOf(&root)}
	r.read(&root, nil)
	slices.SortStableFunc(r.Levels, func(a, b FenceLevel) int { return cmp.Compare(a.Index, b.Index) })
	return r.FenceConfig, nil
}

type fencingReader struct {
	FenceConfig
	cibIndex
}

// read reads an element and all below it. outer has the group and the clone that it is in.
func (r *fencingReader) read(e *cibTree, outer []*cibTree) {
	switch e.XMLName.Local {
	case "crm_config":
		r.Properties = r.readPairs("cluster_property_set", e)
	case "node":
		r.NodeAttributes[e.get("uname")] = r.readPairs("instance_attributes", e)
	case "nvpair":
		r.HasUnfencing = r.HasUnfencing || e.get("value") == "unfencing"
	case "meta_attributes":
		r.HasPriorities = r.HasPriorities || parseScore(addPairs(map[string]string{}, e)["priority"]) > 0
	case "group", "clone", "master":
		outer = append([]*cibTree{e}, outer...)
	case "primitive":
		if agent := cmp.Or(r.byID["template "+e.get("template")], e); agent.get("class") == "stonith" {
			parameters := r.readPairs("instance_attributes", append([]*cibTree{e, agent}, outer...)...)
			r.Devices = append(r.Devices, FenceDevice{e.get("id"), agent.get("type"), parameters, shortestMonitor(e)})
		}
	case "fencing-level":
		index, _ := strconv.Atoi(e.get("index")) // the schema demands a number
		target := FenceTarget{e.get("target"), e.get("target-pattern"), e.get("target-attribute"), e.get("target-value")}
		r.Levels = append(r.Levels, FenceLevel{target, index, strings.Split(e.get("devices"), ",")})
	}
	for _, child := range e.Children {
		r.read(child, outer)
	}
}

// readPairs reads the sets with a tag. The first owner takes precedence, and of its sets the one with the highest score.
func (r *fencingReader) readPairs(tag string, owners ...*cibTree) Pairs {
	var pairs Pairs
	for _, owner := range owners {
		sets := r.children(owner, tag)
		slices.SortStableFunc(sets, func(a, b *cibTree) int { return cmp.Compare(rankOfSet(b), rankOfSet(a)) })
		for _, set := range sets {
			hasRule := slices.ContainsFunc(set.Children, func(e *cibTree) bool { return e.XMLName.Local == "rule" })
			for _, e := range set.Children {
				source := r.referredBy(e)
				name := cmp.Or(e.get("name"), source.get("name"))
				if name != "" && !slices.ContainsFunc(pairs, func(p Pair) bool { return p.Name == name }) {
					pairs = append(pairs, Pair{source.get("id"), name, source.get("value"), hasRule})
				}
			}
		}
	}
	return pairs
}

func rankOfSet(set *cibTree) int {
	if set.get("id") == "cib-bootstrap-options" {
		return math.MaxInt
	}
	score, _ := strconv.Atoi(strings.Replace(set.get("score"), "INFINITY", "1000000", 1)) // 0 by default
	return score
}

// shortestMonitor leaves out each monitor that might not run, whose interval is unknown, or whose failure might not show.
func shortestMonitor(primitive *cibTree) (shortest time.Duration) {
	for _, op := range primitive.all() {
		isPlain := len(op.Children) == 0 && op.get("role") != "Stopped" && op.get("on-fail") != "ignore" &&
			cmp.Or(op.get("enabled"), "true") == "true"
		if interval, _ := ParseTime(op.get("interval")); op.get("name") == "monitor" && isPlain && interval > 0 {
			shortest = min(cmp.Or(shortest, interval), interval)
		}
	}
	return shortest
}

// Delay returns how long the device waits before it fences a target, at least and at most. pcmk_delay_max limits the sum of
// the fixed and the random delay, and delay is the agent's own (schedule_stonith_command in fenced_commands.c).
func (d FenceDevice) Delay(target string) (least, most time.Duration, isKnown bool) {
	base := d.Parameters.Get("pcmk_delay_base")
	if strings.Contains(base, ":") { // a delay for each node
		entries := strings.FieldsFunc(base, func(r rune) bool { return r == ';' || r == ' ' })
		base = ""
		for _, entry := range entries {
			if node, delay, _ := strings.Cut(entry, ":"); strings.EqualFold(node, target) {
				base = delay
			}
		}
	}
	least, knowsLeast := ParseTime(base)
	most, knowsMost := ParseTime(d.Parameters.Get("pcmk_delay_max"))
	own, knowsOwn := ParseTime(d.Parameters.Get("delay"))
	most = cmp.Or(most, least)
	return min(least, most) + own, most + own, knowsLeast && knowsMost && knowsOwn
}
