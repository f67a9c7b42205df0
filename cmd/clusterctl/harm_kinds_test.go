package main

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/sim"
)

// withHA returns a Proxmox VE cluster in which every watchdog is armed.
func withHA(t *testing.T, size int) *scriptedCluster {
	s := newScriptedCluster(t, size, "", (*sim.Machine).Virtualize)
	for _, m := range s.Machines() {
		m.Guard()
	}
	return s
}

func (s *scriptedCluster) lists(name string) bool {
	return strings.Contains(s.Machine("n1").File(node.ConfPath), "name: "+name)
}

func TestARefusalAndADryRunNameTheKindOfEachHarm(t *testing.T) {
	s := withResourcePinnedToN3(t)
	for line, want := range map[string]string{
		"stop n3": "[outage: resource:db]", "stop n3 --dry-run": "[outage: resource:db]",
		"stop n3 -o json": `"harm":"outage"`, "stop n3 --dry-run -o json": `"harm": "outage"`,
	} {
		if _, output := s.run(line); !strings.Contains(output, want) {
			t.Errorf("%s does not print %s", line, want)
		}
	}
}

func TestNodesThatShareALineKeepTheirWords(t *testing.T) {
	var ps problem.Problems
	for _, name := range []string{"n1", "n2"} {
		ps = append(ps, problem.Problem{Code: problem.CodeFence, Node: name, Message: "same"}.AsHarm(problem.Reset, name))
	}
	ui := testShared(Env{}).ui
	if got := ui.textOf(ui.withoutRepeats(ps)[0]); !strings.HasSuffix(got, "[node reset: fence:n1, fence:n2]") {
		t.Error(got)
	}
}

func TestHelpAcceptListsEveryWordWithinThePage(t *testing.T) {
	output := newScriptedCluster(t, 1, "").expect(cli.ExitOK, "help accept")
	for _, h := range problem.HarmTable() {
		if word := problem.AcceptWord(h.Code, h.Subject); !slices.Contains(strings.Fields(output), word) {
			t.Errorf("%s is missing", word)
		}
	}
	for line := range strings.Lines(output) {
		if len(line) > pageWidth+1 {
			t.Errorf("too wide: %s", line)
		}
	}
}

func TestHelpKeepsEachCommandOnOneLine(t *testing.T) {
	block, span := regexp.MustCompile("(?s)```\\w*\n(.*?)```"), regexp.MustCompile("`([^`]+)`")
	for _, info := range problem.CodeTable() {
		advice, help := adviceFor(string(info.Code)), explainCode(string(info.Code), pageWidth)
		for _, m := range block.FindAllStringSubmatch(advice, -1) {
			for command := range strings.Lines(m[1]) {
				if !strings.Contains(help, "\n  "+command) {
					t.Errorf("help %s: no line of its own for %s", info.Code, command)
				}
			}
		}
		for _, m := range span.FindAllStringSubmatch(block.ReplaceAllString(advice, ""), -1) {
			if command := strings.Join(strings.Fields(m[1]), " "); !strings.Contains(help, command) {
				t.Errorf("help %s breaks %s", info.Code, command)
			}
		}
	}
}

func TestGrowingToAPairWhoseHAResetsTheSurvivorNeedsConsent(t *testing.T) {
	s := &scriptedCluster{World: sim.New("n1", "n2"), t: t}
	for _, m := range s.Machines() {
		m.Virtualize()
	}
	s.expect(cli.ExitOK, "create prod n1 --link 10.0.0.0/24 --skip-check")
	s.expect(cli.ExitOK, "add n2 --skip-check --dry-run")

	s.Machine("n1").Guard()
	s.expectHarm("add n2 --skip-check", "two-node")
	s.expect(cli.ExitOK, "add n2 --skip-check --accept two-node")
}

func TestTwoNodeWithoutFencingNeedsConsent(t *testing.T) {
	newScriptedCluster(t, 2, "").expectHarm("conf set quorum.two_node 1", "second-quorum:two_node")
	newScriptedCluster(t, 2, " two_node: 1\n").expectHarm("conf set quorum.wait_for_all 0 --restart",
		"second-quorum:n1", "second-quorum:n2", "second-quorum:two-node-race")
}

func TestARiskThatTheClusterHasAlreadyNeedsNoConsent(t *testing.T) {
	t.Run("a dead node is removed", func(t *testing.T) {
		s := withHA(t, 3)
		s.powerOff("n3")
		s.expect(cli.ExitOK, "delnode --offline n3 --yes")
	})
	for _, line := range []string{"delnode n3", "park n3"} {
		t.Run(line+", which is stopped", func(t *testing.T) {
			s := withHA(t, 3)
			s.expectHarm(line, "two-node")
			s.expect(cli.ExitOK, "stop n3")
			s.expect(cli.ExitOK, line+" --yes")
		})
	}
	t.Run("a device that does not vote is removed", func(t *testing.T) {
		s := withHA(t, 2)
		s.addDevice()
		s.expectHarm("qdevice remove", "two-node")
		for _, name := range []string{"n1", "n2"} {
			s.Machine(name).Stop("corosync-qdevice")
		}
		s.Settle()
		s.expect(cli.ExitOK, "qdevice remove --host-gone --yes")
	})
}

func TestARemovalOffersAcceptForWhatForceCovers(t *testing.T) {
	for _, test := range []struct {
		name, line, word string
		dead             []string
	}{
		{"a loss of quorum", "delnode n3", "quorum:n1", []string{"n2"}},
		{"no quorum", "delnode --offline n2 n3", "not-quorate", []string{"n2", "n3"}},
	} {
		for _, flag := range []string{"--force", "--accept " + test.word} {
			t.Run(test.name+", "+flag, func(t *testing.T) {
				s := newScriptedCluster(t, 3, "")
				for _, name := range test.dead {
					s.Machine(name).Bury()
				}
				s.Settle()

				line := test.line + " --keep-key --accept owed,second-quorum"
				s.expectHarm(line, test.word)
				if strings.Contains(s.expect(cli.ExitFailed, line+" --yes"), "--force") {
					t.Error("the refusal offers --force")
				}
				if s.run(line + " --yes " + flag); s.lists("n3") {
					t.Error("n3 was not removed")
				}
			})
		}
	}
}

// factlessNode is up, but cannot be read.
type factlessNode struct{ node.Node }

func (factlessNode) Facts(context.Context, []string) (*node.Facts, error) {
	return nil, &problem.NodeError{Node: "n2", Code: problem.CodeFacts, Err: errors.New("out of memory")}
}

func TestForceAcceptsOnlyWhatItsHelpLists(t *testing.T) {
	t.Run("root access", func(t *testing.T) {
		s := newScriptedCluster(t, 5, "", (*sim.Machine).Virtualize).addSecrets()
		for _, name := range []string{"n3", "n4", "n5"} {
			s.Machine(name).Bury()
		}
		s.Settle()
		s.expectHarm("delnode --offline n3 --force --accept owed,second-quorum", "login:n3")
	})
	t.Run("a stopped cluster", func(t *testing.T) {
		s := newScriptedCluster(t, 3, "")
		s.expect(cli.ExitOK, "stop --all --yes")
		s.expect(cli.ExitFailed, "delnode n3 --force --yes")
	})
	t.Run("a pair with HA", func(t *testing.T) { withHA(t, 3).expectHarm("delnode n3 --force", "two-node") })
	t.Run("a node that is up", func(t *testing.T) {
		s := newScriptedCluster(t, 2, " two_node: 1\n")
		s.Machine("n2").Side(1)
		s.Settle()
		s.wrap = func(name string, n node.Node) node.Node {
			if name == "n2" {
				return factlessNode{n}
			}
			return n
		}
		s.expectHarm("delnode --offline n2 --force", "not-offline:n2")
	})
	t.Run("the help", func(t *testing.T) {
		s := newScriptedCluster(t, 1, "")
		for command, purpose := range map[string]risk.Purpose{"delnode": risk.Leave, "separate": risk.Leave, "park": risk.Park, "stop": risk.StayOff} {
			help := s.expect(cli.ExitOK, "help "+command)
			for _, word := range (risk.Stop{Purpose: purpose, Options: risk.Options{Force: true}}).ForcedWords() {
				if !strings.Contains(help, "\n  "+word+" ") {
					t.Errorf("help %s does not list %s", command, word)
				}
			}
		}
	})
}

func TestAPartOfTheJobThatStaysUndoneExitsWith3(t *testing.T) {
	t.Run("disable on Proxmox VE", func(t *testing.T) {
		newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize).expect(cli.ExitBad, "disable n3")
	})
	t.Run("a parked node", func(t *testing.T) {
		s := newScriptedCluster(t, 4, "")
		s.expect(cli.ExitOK, "park n4 --yes")
		s.expect(cli.ExitBad, "park n4 --poweroff --yes")
		s.powerOff("n4")
		s.expect(cli.ExitOK, "park n4 --poweroff --yes")
		s.expect(cli.ExitBad, "destroy prod --yes")
	})
}
