package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
	"clusterctl/test/sim"
)

// expectUndone runs a command line with -o json, and checks that it prints its result and names what it has left undone.
func (s *scriptedCluster) expectUndone(line string, code problem.Code, name string) {
	s.t.Helper()
	output := strings.TrimSpace(s.expect(cli.ExitBad, line+" -o json"))
	result, lastLine := output[:strings.LastIndex(output, "\n")+1], output[strings.LastIndex(output, "\n")+1:]
	if !strings.Contains(result, `"schema"`) {
		s.t.Error("the result is not printed")
	}

	var doc struct {
		Error struct {
			Exit     int
			Problems problem.Problems
		}
	}
	if err := json.Unmarshal([]byte(lastLine), &doc); err != nil || doc.Error.Exit != cli.ExitBad || !doc.Error.Problems.HasCode(code, name) {
		s.t.Errorf("the last line does not name %s on %q: %s (%v)", code, name, lastLine, err)
	}
}

// staleListNode cannot refresh one of its two package lists.
type staleListNode struct{ hostNode }

func (n staleListNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	answer, err := n.hostNode.RunScript(ctx, c)
	return append(answer, nodetest.Section("refresh:failed", 0, "Err:2 http://gone stable InRelease")...), err
}

func TestExitCode0MeansThatTheJobIsDone(t *testing.T) {
	withDeafN3 := func(t *testing.T, size int) *scriptedCluster {
		s := newScriptedCluster(t, size, "")
		s.Machine("n3").Deaf = true
		return s
	}

	t.Run("drain --offline", func(t *testing.T) {
		s := withGuestOnN3(t, "memory: 512", "onboot: 1", "hostpci0: 01:00.0")
		s.Machine("n3").Bury()
		s.Settle()
		s.expectUndone("drain n3 --offline --yes", problem.CodeGuests, "n3")
	})
	t.Run("stop --all", func(t *testing.T) {
		s := withDeafN3(t, 3)
		s.expect(cli.ExitOK, "stop --all --dry-run")
		s.expectUndone("stop --all --yes", problem.CodeUnreachable, "n3")
		if s.Machine("n1").Active("corosync") || s.Machine("n2").Active("corosync") {
			t.Error("the nodes that answer were not stopped")
		}
		s.expect(cli.ExitBad, "stop --all --yes") // there is nothing to stop, but n3 still runs
		s.Machine("n3").Deaf = false
		s.expect(cli.ExitOK, "stop --all --yes")
	})
	t.Run("restart --all", func(t *testing.T) {
		withDeafN3(t, 5).expectUndone("restart --all", problem.CodeUnreachable, "n3")
	})
	t.Run("disable --all", func(t *testing.T) {
		withDeafN3(t, 3).expectUndone("disable --all", problem.CodeUnreachable, "n3")
	})
	t.Run("start --all, with nothing left to start", func(t *testing.T) {
		withDeafN3(t, 3).expect(cli.ExitOK, "start --all")
	})
	t.Run("apply", func(t *testing.T) {
		cannotReloadKey := func(m *sim.Machine) { m.Install(node.Version{Major: 3, Minor: 0, Patch: 4}) }
		file := filepath.Join(t.TempDir(), "prod.yaml")
		if err := os.WriteFile(file, []byte("cluster: prod\nnodes: {n1: , n2: , n3: }"), 0o600); err != nil {
			t.Fatal(err)
		}
		newScriptedCluster(t, 4, "", cannotReloadKey).expectUndone("apply --prune "+file, problem.CodeKeyOwed, "")
	})
	t.Run("backup", func(t *testing.T) {
		key, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		line := "backup " + filepath.Join(t.TempDir(), "prod.age") + " --recipient " + key.Recipient().String()
		s := newScriptedCluster(t, 3, "")
		s.wrap = func(_ string, n node.Node) node.Node { return hostNode{Node: n} }
		s.expect(cli.ExitOK, line)
		s.Machine("n3").Deaf = true
		s.expectUndone(line, problem.CodeOffline, "n3")

		s.Machine("n3").Deaf = false
		s.Machine("n2").Stop("corosync")
		s.Machine("n3").Stop("corosync")
		s.Settle()
		s.expectUndone(line, problem.CodeNotQuorate, "")
	})
	t.Run("upgrade", func(t *testing.T) {
		s := newScriptedCluster(t, 3, "")
		s.wrap = func(_ string, n node.Node) node.Node { return staleListNode{hostNode{Node: n}} }
		s.expectUndone("upgrade n3 --yes --reboot never --healthy-for 0s", problem.CodePackages, "n3")
	})
}

// withPacemaker returns a cluster of three nodes, on which Pacemaker runs.
func withPacemaker(t *testing.T) *scriptedCluster {
	s := newScriptedCluster(t, 3, "")
	for _, m := range s.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestStartWaitsForPacemaker(t *testing.T) {
	s := withPacemaker(t)
	if result := s.expect(cli.ExitOK, "start --all -o json"); !strings.Contains(result, `"changed": false`) {
		t.Error("a start that has only waited reports a change")
	}

	s.Machine("n3").Stop("pacemaker")
	for flag, waits := range map[string]bool{"": true, "--wait=false": false} {
		if plan := s.expect(cli.ExitOK, "start n3 --dry-run -o json "+flag); strings.Contains(plan, `"joined"`) != waits {
			t.Errorf("start %s: the plan waits: %t", flag, !waits)
		}
	}
}

func TestAGuestThatCanMoveIsNotShutDown(t *testing.T) {
	const migrates, shutsDown = `"id": "migrate-3"`, `"id": "shutdown-3"`
	for line, want := range map[string]string{
		"reboot n3":                           migrates,
		"upgrade n3":                          migrates,
		"stop n3 --poweroff":                  migrates,
		"upgrade n3 --reboot never --migrate": migrates,
		"reboot n3 --migrate=false":           shutsDown,
		"stop n3 --poweroff --migrate=false":  shutsDown,
		"upgrade n3 --reboot never":           "",
		"stop n3":                             "",
	} {
		t.Run(line, func(t *testing.T) {
			plan := withGuestOnN3(t, "memory: 512").expect(cli.ExitOK, line+" --dry-run -o json")
			for _, step := range []string{migrates, shutsDown} {
				if strings.Contains(plan, step) != (step == want) {
					t.Errorf("the plan has %s: %t", step, step != want)
				}
			}
			if strings.Contains(plan, `"accept"`) {
				t.Error("the plan needs consent")
			}
		})
	}

	s := withGuestOnN3(t, "memory: 512")
	s.expect(cli.ExitOK, "ok-to-stop n3 --migrate")
	s.expect(cli.ExitBad, "ok-to-stop n3") // it migrates nothing, and the caller may just shut the machine down
}

func TestMigrationByDefaultDoesNotDisturbOtherClusters(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.wrap = func(_ string, n node.Node) node.Node { return hostNode{Node: n} }
	for _, line := range []string{"reboot n3", "upgrade n3", "stop n3 --poweroff", "ok-to-stop n3"} {
		if s.expect(cli.ExitOK, line+" --dry-run") != s.expect(cli.ExitOK, line+" --dry-run --migrate=false") {
			t.Errorf("%s depends on --migrate", line)
		}
	}
}

func TestAPowerOffHasNoDeadlineUnlessOneIsGiven(t *testing.T) {
	const line, deadline = "stop --all --poweroff --dry-run -o json", `"code": "timeout"`
	s := withGuestOnN3(t, "memory: 512")
	if strings.Contains(s.expect(cli.ExitOK, line), deadline) || !strings.Contains(s.expect(cli.ExitOK, line+" --within 5m"), deadline) {
		t.Error("the deadline does not depend on --within")
	}

	t.Log("without quorum, the guest can only be forced off")
	s.Machine("n1").Stop("corosync")
	s.Machine("n2").Stop("corosync")
	s.Settle()
	s.expect(cli.ExitFailed, line)
	s.expect(cli.ExitOK, line+" --within 5m")
}

func TestAPowerOffWithADeadlineNeedsNoConsent(t *testing.T) {
	s := withGuestOnN3(t, "memory: 512")
	for _, m := range s.Machines() {
		m.Guard()
	}
	s.Machine("n3").Deaf = true // its watchdog resets it when the others are off

	const line = "stop --all --poweroff --dry-run -o json"
	if !strings.Contains(s.expect(cli.ExitOK, line), `"needs-accept"`) {
		t.Error("a planned shutdown needs no consent to the reset")
	}
	if plan := s.expect(cli.ExitOK, line+" --within 5m"); strings.Contains(plan, `"needs-accept"`) || !strings.Contains(plan, `"fence:n3"`) {
		t.Error("a shutdown with a deadline needs consent, or does not name the reset")
	}
}
