package guest

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/lists"
	"clusterctl/test/pvetest"
)

// simulation is a line of testdata/ha/simulate.pl.
type simulation struct {
	Seed, Nodes                int
	Event, Node                string
	Files, Sections, Unmanaged texts
	Drained, After             map[string]ha.Guest
}

func readSimulations(t *testing.T, version string) (all []simulation) {
	t.Helper()
	file, err := os.Open("testdata/ha/" + version + ".jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	lines, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for decoder := json.NewDecoder(lines); decoder.More(); {
		all = append(all, simulation{})
		if err := decoder.Decode(&all[len(all)-1]); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func (c simulation) site(t *testing.T) *Site {
	haState := ha.StateOf(&node.PVE{Files: c.Files})
	guests := map[string][]string{}
	for _, g := range lists.Filter(haState.Guests, ha.Guest.TakesRoom) {
		guests[g.Node] = append(guests[g.Node], g.ID+"\nmemory: 16")
	}
	for id, name := range c.Unmanaged {
		if name != c.Node {
			guests[name] = append(guests[name], id+"\nmemory: 16")
		}
	}
	var hosts []texts
	for i := range c.Nodes {
		hosts = append(hosts, pvetest.Running(guests[fmt.Sprint("n", i+1)]...))
		for name, text := range c.Sections {
			hosts[i][name] = text
		}
	}
	return siteOf(t, c.Files, hosts...)
}

func lose(s *Site, names ...string) (e risk.Effects) {
	s.AddRecovery(&e, s.v.Names(), []risk.Side{{Nodes: lists.Without(s.v.Names(), names), IsQuorate: true}})
	return e
}

func TestTheForecastEqualsTheSimulatorOfHA(t *testing.T) {
	for version, want := range map[string]int{"5.2.0": 500, "5.0.4": 50, "4.0.7": 50, "3.6.1": 50} {
		t.Run(version, func(t *testing.T) {
			var failures, unknown, stuck, drains int
			for _, c := range readSimulations(t, version) {
				s := c.site(t)
				if c.Event == "maintenance" {
					drains++
					c.compareDrain(t, s)
					continue
				}
				failures++
				e := lose(s, c.Node)
				if len(e.Unknown) > 0 || len(s.HA.Moving()) > 0 { // whatif gives no answer while HA moves guests
					unknown++
					continue
				}
				stuck += min(len(e.Stops), 1)
				c.compareRecovery(t, s, e)
			}
			t.Logf("%d failures, of which %d are unknown and %d leave a guest down; %d drains", failures, unknown, stuck, drains)
			if failures < want || unknown*20 > failures || stuck == 0 {
				t.Error("too few of them were compared")
			}
		})
	}
}

func (c simulation) compareRecovery(t *testing.T, s *Site, e risk.Effects) {
	for _, g := range s.HA.Started() {
		forecast := ha.Guest{Node: g.Node, State: "started"}
		if i := slices.IndexFunc(e.Moves, func(m risk.Move) bool { return m.ID == g.ID }); i >= 0 {
			forecast.Node = e.Moves[i].To
		}
		if slices.ContainsFunc(e.Stops, func(s risk.Stopped) bool { return s.ID == g.ID }) {
			forecast.State = "recovery"
		}
		if forecast != c.After[g.ID] {
			t.Errorf("seed %d, %s: the forecast is %v, and the result %v", c.Seed, g.ID, forecast, c.After[g.ID])
		}
	}
}

func (c simulation) compareDrain(t *testing.T, s *Site) {
	leaving := []string{c.Node}
	for _, g := range s.Forecast(risk.Stop{Purpose: risk.Maintain, Nodes: leaving}, false).Guests {
		choices, _ := s.ChoicesOfHA(g.ID, s.onlineWithout(leaving))
		if g.Effect == risk.Stuck {
			choices, g.StaysAway = leaving, false
		}
		during, after := c.Drained[g.ID].Node, c.After[g.ID].Node
		if !slices.Contains(choices, during) || g.StaysAway != (after != c.Node) {
			t.Errorf("seed %d: the forecast is %+v, to one of %v; it went to %s, and then to %s", c.Seed, g, choices, during, after)
		}
	}
}
