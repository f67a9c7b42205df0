package quorumcheck_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/quorum"
)

const mostNodes = 384

// span returns the names of the nodes from first to last.
func span(first, last int) string {
	var names []string
	for id := first; id <= last; id++ {
		names = append(names, fmt.Sprint("n", id))
	}
	return strings.Join(names, " ")
}

// changeConf returns the steps that replace the file on nodes, and reload it.
func changeConf(id, names, before, after string) []node.Step {
	return []node.Step{
		step("swap-"+id, put(names, after), put(names, before), start(names), reload(names)),
		step("reload-"+id, reload(names)),
	}
}

// The plans below have the shapes of those in the planner's testdata/plans.txt. They leave out the nodes before first.
// The last node is the one that is added or removed.

func largeAdd(first int) *node.Plan {
	members, all, last := span(first, mostNodes-1), span(first, mostNodes), span(mostNodes, mostNodes)
	votes := strings.Repeat("1 ", mostNodes-1)

	steps := []node.Step{step("prepare", put(last, votes+"0"), on(last, op.RestoreFile(node.ConfPath), op.ResetUnit("corosync")))}
	steps = append(steps, changeConf("1", members, votes, votes+"0")...)
	steps = append(steps, step("start", start(last), stop(last)))
	return planOf(append(steps, changeConf("2", all, votes+"0", votes+"1")...)...)
}

func largeDelnode(first int) *node.Plan {
	members, all, last := span(first, mostNodes-1), span(first, mostNodes), span(mostNodes, mostNodes)
	votes := strings.Repeat("1 ", mostNodes-1)

	steps := changeConf("1", all, votes+"1", votes+"0")
	steps = append(steps,
		step("stop", stop(last), start(last)),
		step("aside", on(last, op.MoveAside(node.ConfPath)), put(last, votes+"0")))
	steps = append(steps, changeConf("2", members, votes+"0", votes)...)
	steps[len(steps)-1] = commitPoint(steps[len(steps)-1])
	steps = append(steps, changeConf("3", members, votes, votes+"-")...) // the two rounds of the key rotation
	return planOf(append(steps, changeConf("4", members, votes+"-", votes+"- -")...)...)
}

func largeStart(first int) *node.Plan {
	all := span(first, mostNodes)
	return planOf(commitPoint(step("start", start(all), on(all, op.ResetUnit("corosync")))), step("rest", start(all)))
}

func largeRollingRestart(first int) *node.Plan {
	votes := strings.Repeat("1 ", mostNodes)
	steps := changeConf("1", span(first, mostNodes), votes, votes+"-")
	for id := first; id <= mostNodes; id++ {
		name := span(id, id)
		steps = append(steps, step("stop-"+name, stop(name)), step("start-"+name, start(name)))
	}
	for id := mostNodes; id >= first; id-- {
		name := span(id, id)
		steps[0].Undo = append(steps[0].Undo, on(name, op.RestartAfter("stop-"+name, "corosync")))
	}
	return planOf(steps...)
}

// addExpectations makes a plan as large as a real one: it records every node, and each step waits for all of them.
func addExpectations(p *node.Plan, nodes []quorumcheck.Node) {
	post := &node.Postcondition{Quorate: true}
	p.Seen = map[string]node.Seen{}
	for _, n := range nodes {
		post.Members = append(post.Members, node.Member{Name: n.Name, ID: n.ID})
		p.Seen[n.Name] = node.Seen{Active: !n.IsStopped, Baseline: &node.Baseline{IsInCluster: true}}
	}
	for i := range p.Steps {
		p.Steps[i].Do.Postcondition = post
	}
}

// BenchmarkCheckPlan measures Observe and CheckPlan on the largest cluster that corosync supports.
func BenchmarkCheckPlan(b *testing.B) {
	for _, c := range []struct {
		name   string
		listed int
		layout string // %s stands for the listed nodes that were read
		plan   func(first int) *node.Plan
	}{
		{"add", mostNodes - 1, "%s", largeAdd},
		{"delnode", mostNodes, "%s", largeDelnode},
		{"start", mostNodes, "stopped %s", largeStart},
		{"restart", mostNodes, "%s", largeRollingRestart},
	} {
		for unread := range 2 {
			b.Run(fmt.Sprintf("%s/unread=%d", c.name, unread), func(b *testing.B) {
				conf := parse(b, confText(strings.Repeat("1 ", c.listed)))
				nodes, plan := nodesOf(conf, fmt.Sprintf(c.layout, span(1+unread, c.listed))), c.plan(1+unread)
				addExpectations(plan, nodes)
				for b.Loop() {
					if refused := quorumcheck.Observe(conf, nodes).CheckPlan(plan).Needing(quorumcheck.Refuse); len(refused) > 0 {
						b.Fatalf("step %s is refused", refused[0].Step)
					}
				}
			})
		}
	}
}

// BenchmarkTallyWithout measures the question of the verdict, which a rolling run asks for each node.
func BenchmarkTallyWithout(b *testing.B) {
	conf, all := parse(b, confText(strings.Repeat("1 ", mostNodes))), span(1, mostNodes)
	nodes := nodesOf(conf, all)
	for b.Loop() {
		if !quorumcheck.Observe(conf, nodes).TallyWithout(strings.Fields(all), []string{"n7"}).Quorate {
			b.Fatal("quorum is lost")
		}
	}
}

// BenchmarkCountSurvivable measures what status asks. The file has no config_version, like those that pcs writes.
func BenchmarkCountSurvivable(b *testing.B) {
	conf, all := parse(b, confText(strings.Repeat("1 ", mostNodes))), span(1, mostNodes)
	loaded := quorum.Cmap{"quorum.provider": {Text: "corosync_votequorum"}}
	for i := range mostNodes {
		loaded[fmt.Sprintf("nodelist.node.%d.nodeid", i)] = quorum.Value{Text: fmt.Sprint(i + 1)}
		loaded[fmt.Sprintf("nodelist.node.%d.name", i)] = quorum.Value{Text: fmt.Sprint("n", i+1)}
	}
	nodes := nodesOf(conf, all)
	for _, n := range nodes {
		n.Runtime.Cmap = loaded
	}

	for b.Loop() {
		if got := quorumcheck.Observe(conf, nodes).PartitionOf(idsOf(all)).CountSurvivable(); got != (mostNodes-1)/2 {
			b.Fatalf("survives %d failures", got)
		}
	}
}
