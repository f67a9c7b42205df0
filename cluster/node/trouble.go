package node

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// Trouble is a fault on the way from one node to another. Value is what was
// measured, such as the loss in percent.
type Trouble struct {
	From, To string
	Port     int
	Value    float64
}

// TroubleGroup is a group of troubles of one kind that have a node in common.
type TroubleGroup struct {
	Node, Where string
	least, most float64
}

// ValueRange gives the smallest and the greatest value with their unit.
func (g TroubleGroup) ValueRange(unit string) string {
	text := func(v float64) string { return strconv.FormatFloat(math.Round(v*100)/100, 'f', -1, 64) }
	if g.least == g.most {
		return text(g.most) + " " + unit
	}
	return text(g.least) + " to " + text(g.most) + " " + unit
}

// GroupTroubles groups troubles that one node may cause. If one node takes part in all of
// them, there is one group. Otherwise there is a group for each node that packets do not
// reach well.
func GroupTroubles(ts []Trouble) []TroubleGroup {
	if len(ts) == 0 {
		return nil
	}
	common := []string{ts[0].To, ts[0].From}
	for _, t := range ts {
		common = slices.DeleteFunc(common, func(n string) bool { return n != t.From && n != t.To })
	}
	if len(common) > 0 {
		return []TroubleGroup{troublesTowards(common[0], ts)}
	}
	var all []TroubleGroup
	for _, towardsOne := range lists.GroupBy(ts, func(t Trouble) string { return t.To }) {
		all = append(all, troublesTowards(towardsOne[0].To, towardsOne))
	}
	return all
}

// troublesTowards describes where the troubles of a node are.
func troublesTowards(node string, ts []Trouble) TroubleGroup {
	g := TroubleGroup{Node: node, least: ts[0].Value, most: ts[0].Value}
	var from, to []string
	for _, t := range ts {
		g.least, g.most = min(g.least, t.Value), max(g.most, t.Value)
		if t.To == node {
			from = append(from, t.From)
		} else {
			to = append(to, t.To)
		}
	}
	switch {
	case slices.Equal(from, to) && len(to) == 1:
		g.Where = fmt.Sprintf("between %s and %s in both directions", node, to[0])
	case slices.Equal(from, to):
		g.Where = fmt.Sprintf("in both directions between %s and nodes %s", node, problem.AndList(to))
	case len(to) == 0:
		g.Where = fmt.Sprintf("from %s to %s", problem.AndList(from), node)
	case len(from) == 0:
		g.Where = fmt.Sprintf("from %s to %s", node, problem.AndList(to))
	default:
		g.Where = fmt.Sprintf("from %s to %s and from %s to %s", problem.AndList(from), node, node, problem.AndList(to))
	}
	return g
}

// LinkPort is the UDP port of a link. The default is 5405, and with knet 5405 plus the
// number of the link (totemconfig.c).
func LinkPort(c corosyncconf.Config, link int) int {
	for _, i := range c.Interfaces {
		if i.Number == link && i.Port != 0 {
			return i.Port
		}
	}
	if c.Totem.Transport != "knet" {
		return 5405
	}
	return 5405 + link
}
