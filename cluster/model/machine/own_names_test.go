package machine_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

// Nodes are listed under the names that the machines have, whatever was typed.
func TestNodesGetTheirOwnNames(t *testing.T) {
	called := func(i int, hostname string, typed string) *node.Facts {
		return clustertest.Machine(i, func(f *node.Facts) { f.Node, f.Hostname = typed, hostname }, clustertest.Resolving(typed, fmt.Sprintf("10.0.0.%d", i)))
	}
	specs, _ := machine.ParseNodes([]string{"prd01", "prd02", "DB3.example.org"})
	facts := []*node.Facts{called(1, "PRD01", "prd01"), called(2, "PRD02.Example.ORG", "prd02"), called(3, "db3.example.org", "DB3.example.org")}
	if ps := machine.OwnNames(specs, facts, nil, nil); len(ps) > 0 {
		t.Fatal(ps)
	}
	s := clustertest.Request()
	s.Nodes, s.Links = specs, nil
	var names []string
	for _, n := range clustertest.NewConf(t, clustertest.PlanOf(t, s, facts)).Config().Nodes {
		names = append(names, n.Name)
	}
	if got := strings.Join(names, " "); got != "PRD01 PRD02.Example.ORG db3.example.org" {
		t.Errorf("got %s", got)
	}
}

func TestNodesOfProxmoxVEHaveNoDomain(t *testing.T) {
	specs, _ := machine.ParseNodes([]string{"pve1.example.org"})
	facts := []*node.Facts{clustertest.Machine(1, func(f *node.Facts) { f.Hostname, f.PVE = "PVE1.example.org", &node.PVE{} })}
	if ps := machine.OwnNames(specs, facts, nil, nil); len(ps) > 0 || specs[0].Name != "PVE1" || facts[0].Node != "PVE1" {
		t.Errorf("%v, %v", specs, ps)
	}
}

func TestOneNodeByTwoNamesIsGivenTwice(t *testing.T) {
	specs, _ := machine.ParseNodes([]string{"n1", "n1.example"})
	facts := []*node.Facts{clustertest.Machine(1), clustertest.Machine(1)}
	if ps := machine.OwnNames(specs, facts, nil, nil); len(ps) != 1 || ps[0].Code != problem.CodeDuplicate {
		t.Errorf("got %v", ps)
	}
}
