package main

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// of32 returns an item for each of the nodes n1 to n32. In these tests n7 differs from the others.
func of32[T any](item func(name string, differs bool) T) []T {
	var all []T
	for i := 1; i <= 32; i++ {
		all = append(all, item(fmt.Sprint("n", i), i == 7))
	}
	return all
}

func TestWhatIsTheSameOn32NodesIsSaidOnce(t *testing.T) {
	tests := map[string]struct {
		print func(*app)
		end   string
	}{
		"members": {func(a *app) {
			var id uint32
			a.printMembers(&cluster.Status{Nodes: of32(func(name string, differs bool) cluster.StatusNode {
				id++
				return cluster.StatusNode{ID: id, Name: name, Votes: 1, Member: !differs}
			})})
		}, "CONFIG 1-6,8-32 1 n[1-6,8-32] member, no SSH ? ? 7 1 n7 unreachable ? ?"},
		"problems": {func(a *app) {
			a.printProblemSection(a.env.Out, of32(func(name string, differs bool) problem.Problem {
				remedy := map[bool]howto.Remedy{true: howto.Step("Boot it"), false: howto.Step("Start it", howto.Local("start "+name))}[differs]
				return problem.Problem{Severity: problem.Error, Node: name, Message: "down"}.With(remedy)
			}))
		}, "- error n[1-6,8-32]: down -> Start it: start n1 Repeat this for each of the other nodes. error n7: down -> Boot it."},
		"causes": {func(a *app) {
			a.printCause(a.env.Out, a.foldCauses(of32(func(name string, differs bool) cluster.Cause {
				return cluster.Cause{Code: "disk", Node: name, Message: "full", Evidence: map[bool][]string{true: {"df on n7"}}[differs]}
			}))[0])
		}, "n[1-32]: full [disk] | df on n7"},
		"errors in a warning": {func(a *app) {
			fmt.Fprint(a.env.Out, foldNodeLines(strings.Join(of32(func(name string, differs bool) string {
				return name + map[bool]string{true: ": down", false: ": late"}[differs]
			}), "\n")))
		}, "n1: late n2: late same error on 29 more nodes (use -v to list them) n7: down"},
		"findings": {func(a *app) {
			a.printFitness(&cluster.Fitness{Findings: of32(func(name string, differs bool) problem.Problem {
				severity := map[bool]problem.Severity{true: problem.Error, false: problem.Warning}[differs]
				return problem.Problem{Severity: severity, Node: name, Message: name[1:] + " ms"}
			})})
		}, "n1: 1 ms (31 nodes have similar warnings; use -v to list them) error n7: 7 ms the nodes are not suitable for a cluster"},
		"updates": {func(a *app) {
			printForecasts(a.env.Out, a.foldForecasts(of32(func(name string, differs bool) cluster.NodeForecast {
				return cluster.NodeForecast{Node: name, Reboot: "always", Skipped: differs}
			})), true)
		}, "n[1-6,8-32]: reboot n7: no updates"},
		"turns": {func(a *app) {
			a.printPhases(a.env.Out, &node.Plan{Steps: of32(func(name string, differs bool) node.Step {
				return node.Step{What: map[bool]string{true: "reboot ", false: "restart "}[differs] + name, Turn: name[1:], Do: node.ActOn([]string{name})}
			})})
		}, "performed: 1. 1: restart n1 2-6. repeat the steps for n1 on these nodes, one at a time: n[2-6] 7. 7: reboot n7 " +
			"8. 8: restart n8 9-32. repeat the steps for n8 on these nodes, one at a time: n[9-32]"},
		"links": {func(a *app) {
			printLinks(a.streams, mesh(2, 32, "n%d", func(link, from, to int) bool { return link == 1 && (from == 7 || to == 7) }))
		}, "LINKS n[1-6,8-32] n7 0 - n7 n[1-6,8-32] 0 -"},
		"measured paths": {func(a *app) {
			var paths []cluster.Path
			for i := range 32 * 32 {
				if from, to := i/32+1, i%32+1; from != to && i != 1 {
					paths = append(paths, cluster.Path{From: fmt.Sprint("n", from), To: fmt.Sprint("n", to), PortOpen: to != 7, RTTAvg: new(float64(to))})
				}
			}
			a.printPaths(paths)
		}, "960 paths without packet loss: median 17.00 ms, slowest 32.00 ms (n31 to n32) FROM TO RESULT n1 n2 ? n[1-6,8-32] n7 blocked"},
	}
	for name, tt := range tests {
		a, out := printingApp(false)
		if tt.print(a); !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), tt.end) {
			t.Errorf("%s: want at the end %q, got:\n%s", name, tt.end, out)
		}
	}
}

func TestVerboseErrorsHaveTheCommandForEachOf32Nodes(t *testing.T) {
	a, out := printingApp(true)
	a.streams.Unfolded = true
	a.printProblems(of32(func(name string, _ bool) problem.Problem {
		return problem.Problem{Severity: problem.Error, Node: name, Message: "down"}.With(howto.Step("Start it", howto.Local("start "+name)))
	}))
	if got := strings.Count(out.String(), "start n"); got != 32 {
		t.Errorf("got %d commands, want 32:\n%s", got, out)
	}
}

func TestAFindingOnAFewNodesIsPrintedOnceWithEachNodesCommand(t *testing.T) {
	stopped := func(nodes []string) (ps problem.Problems) {
		for _, name := range nodes {
			ps.AddWith(problem.CodeStep, name, howto.Step("Start corosync", howto.Tool("start", name)), "corosync is not running")
		}
		return ps
	}
	tests := map[string]struct {
		print func(a *app, nodes []string)
		// NODES stands for the list of nodes, and NODE for each of them.
		finding, command string
		unfolds          bool // with -v
	}{
		"status": {
			func(a *app, nodes []string) { a.printProblemSection(a.env.Out, stopped(nodes)) },
			"\nProblems\n--------\nerror    NODES: corosync is not running\n         -> Start corosync:\n",
			"              clusterctl start NODE\n", true,
		},
		"doctor": {
			func(a *app, nodes []string) {
				var d cluster.Diagnosis
				for _, name := range nodes {
					d.Causes = append(d.Causes, cluster.Cause{
						Severity: problem.Error, Code: "stopped", Node: name, Message: "corosync is not running",
						Steps: howto.Step("Start corosync"), Command: "clusterctl start " + name,
					})
				}
				a.printDiagnosis(&d)
			},
			"the cluster has errors\n\nerror    NODES: corosync is not running [stopped]\n         -> Start corosync.\n",
			"         $ clusterctl start NODE\n", true,
		},
		"errors": {
			func(a *app, nodes []string) { a.reportError(t.Context(), stopped(nodes)) },
			"error: NODES: corosync is not running\n  -> Start corosync:\n",
			"       clusterctl start NODE\n", false,
		},
	}
	for name, tt := range tests {
		for _, nodes := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3"}} {
			want := strings.Replace(tt.finding, "NODES", strings.Join(nodes, ", "), 1)
			for _, n := range nodes {
				want += strings.Replace(tt.command, "NODE", n, 1)
			}
			a, out := printingApp(false)
			if tt.print(a, nodes); out.String() != want {
				t.Errorf("%s: got:\n%swant:\n%s", name, out, want)
			}
			if !tt.unfolds {
				continue
			}

			a, out = printingApp(true)
			a.streams.Unfolded = true
			if tt.print(a, nodes); strings.Count(out.String(), "corosync is not running") != len(nodes) {
				t.Errorf("%s -v: want the finding %d times, got:\n%s", name, len(nodes), out)
			}
		}
	}
}
