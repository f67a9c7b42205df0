package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/diagnose/doctor"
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
		print func(*shared)
		end   string
	}{
		"members": {func(sh *shared) {
			var id uint32
			printMembers(sh.ui, &status.Status{Nodes: of32(func(name string, differs bool) status.Node {
				id++
				return status.Node{ID: id, Name: name, Votes: 1, Member: !differs}
			})})
		}, "CONFIG 1-6,8-32 1 n[1-6,8-32] member, no SSH ? ? 7 1 n7 unreachable ? ?"},
		"problems": {func(sh *shared) {
			sh.ui.printProblemSection(sh.ui.Out, of32(func(name string, differs bool) problem.Problem {
				remedy := map[bool]howto.Remedy{true: howto.Step("Boot it"), false: howto.Step("Start it", howto.Local("start "+name))}[differs]
				return problem.Problem{Node: name, Message: "down"}.With(remedy)
			}))
		}, "- error n[1-6,8-32]: down -> Start it: start n1 Repeat this for each of the other nodes. error n7: down -> Boot it."},
		"causes": {func(sh *shared) {
			printCause(sh.ui, sh.ui.Out, foldCauses(sh.ui, of32(func(name string, differs bool) doctor.Cause {
				return doctor.Cause{Code: "disk", Node: name, Message: "full", Evidence: map[bool][]string{true: {"df on n7"}}[differs]}
			}))[0])
		}, "n[1-32]: full [disk] | df on n7"},
		"errors in a warning": {func(sh *shared) {
			fmt.Fprint(sh.ui.Out, foldNodeErrors(of32(func(name string, differs bool) error {
				return &problem.NodeError{Node: name, Err: errors.New(map[bool]string{true: "down", false: "late"}[differs])}
			})))
		}, "n1: late n2: late same error on 29 more nodes (use -v to list them) n7: down"},
		"findings": {func(sh *shared) {
			printFitness(sh.ui, &netcheck.Result{Findings: of32(func(name string, differs bool) problem.Problem {
				var found problem.Findings
				found.Report(problem.WarningIf(!differs), problem.Problem{Node: name, Message: name[1:] + " ms"})
				return found.Problems[0]
			})})
		}, "n1: 1 ms (31 nodes have similar warnings; use -v to list them) error n7: 7 ms the nodes are not suitable for a cluster"},
		"updates": {func(sh *shared) {
			printForecasts(sh.ui.Out, foldForecasts(sh.ui, of32(func(name string, differs bool) upgrade.Forecast {
				return upgrade.Forecast{Node: name, Reboot: "always", Skipped: differs}
			})), true)
		}, "n[1-6,8-32]: reboot n7: no updates"},
		"turns": {func(sh *shared) {
			sh.ui.printPhases(sh.ui.Out, &node.Plan{Steps: of32(func(name string, differs bool) node.Step {
				return node.Step{What: map[bool]string{true: "reboot ", false: "restart "}[differs] + name, Turn: name[1:], Do: node.ActOn([]string{name})}
			})})
		}, "performed: 1. 1: restart n1 2-6. repeat the steps for n1 on these nodes, one at a time: n[2-6] 7. 7: reboot n7 " +
			"8. 8: restart n8 9-32. repeat the steps for n8 on these nodes, one at a time: n[9-32]"},
		"links": {func(sh *shared) {
			printLinks(sh.ui.Streams, mesh(2, 32, "n%d", func(link, from, to int) bool { return link == 1 && (from == 7 || to == 7) }))
		}, "LINKS n[1-6,8-32] n7 0 - n7 n[1-6,8-32] 0 -"},
		"measured paths": {func(sh *shared) {
			var paths []netcheck.Path
			for i := range 32 * 32 {
				if from, to := i/32+1, i%32+1; from != to && i != 1 {
					paths = append(paths, netcheck.Path{From: fmt.Sprint("n", from), To: fmt.Sprint("n", to), PortOpen: to != 7, RTTAvg: new(float64(to))})
				}
			}
			printPaths(sh.ui, paths)
		}, "960 paths without packet loss: median 17.00 ms, slowest 32.00 ms (n31 to n32) FROM TO RESULT n1 n2 ? n[1-6,8-32] n7 blocked"},
	}
	for name, tt := range tests {
		sh, out := printingParts(false)
		if tt.print(sh); !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), tt.end) {
			t.Errorf("%s: want at the end %q, got:\n%s", name, tt.end, out)
		}
	}
}

func TestVerboseErrorsHaveTheCommandForEachOf32Nodes(t *testing.T) {
	sh, out := printingParts(true)
	sh.ui.Unfolded = true
	sh.ui.printProblems(of32(func(name string, _ bool) problem.Problem {
		return problem.Problem{Node: name, Message: "down"}.With(howto.Step("Start it", howto.Local("start "+name)))
	}))
	if got := strings.Count(out.String(), "start n"); got != 32 {
		t.Errorf("got %d commands, want 32:\n%s", got, out)
	}
}

func TestAFindingOnAFewNodesIsPrintedOnceWithEachNodesCommand(t *testing.T) {
	stopped := func(nodes []string) (ps problem.Problems) {
		for _, name := range nodes {
			ps.Add(problem.CodeStep, name, howto.Step("Start corosync", howto.Tool("start", name)), "corosync is not running")
		}
		return ps
	}
	tests := map[string]struct {
		print func(sh *shared, nodes []string)
		// NODES stands for the list of nodes, and NODE for each of them.
		finding, command string
		unfolds          bool // with -v
	}{
		"status": {
			func(sh *shared, nodes []string) { sh.ui.printProblemSection(sh.ui.Out, stopped(nodes)) },
			"\nProblems\n--------\nerror    NODES: corosync is not running\n         -> Start corosync:\n",
			"              clusterctl start NODE\n", true,
		},
		"doctor": {
			func(sh *shared, nodes []string) {
				var d cluster.Diagnosis
				for _, name := range nodes {
					d.Causes = append(d.Causes, doctor.Cause{
						Severity: problem.Error, Code: "stopped", Node: name, Message: "corosync is not running",
						Steps: howto.Step("Start corosync"), Command: "clusterctl start " + name,
					})
				}
				doctorOf(sh).printDiagnosis(&d)
			},
			"the cluster has errors\n\nerror    NODES: corosync is not running [stopped]\n         -> Start corosync.\n",
			"         $ clusterctl start NODE\n", true,
		},
		"errors": {
			func(sh *shared, nodes []string) { sh.runner.reportError(t.Context(), stopped(nodes)) },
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
			sh, out := printingParts(false)
			if tt.print(sh, nodes); out.String() != want {
				t.Errorf("%s: got:\n%swant:\n%s", name, out, want)
			}
			if !tt.unfolds {
				continue
			}

			sh, out = printingParts(true)
			sh.ui.Unfolded = true
			if tt.print(sh, nodes); strings.Count(out.String(), "corosync is not running") != len(nodes) {
				t.Errorf("%s -v: want the finding %d times, got:\n%s", name, len(nodes), out)
			}
		}
	}
}
