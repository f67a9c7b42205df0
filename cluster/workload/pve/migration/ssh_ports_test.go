package migration_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/ssh"
)

// sshMachine runs scripts with stand-ins for sshd, ssh and getent.
type sshMachine struct {
	node.Node
	tools string
}

func newSSHMachine(t *testing.T, address, listening, dialled string) sshMachine {
	t.Helper()
	m := sshMachine{tools: t.TempDir()}
	for tool, output := range map[string]string{
		"sshd":   "port 22\nListenAddress [::]:" + listening + "\nListenAddress 0.0.0.0:" + listening,
		"ssh":    "user root\nport " + dialled + "\ngatewayports no",
		"getent": "127.0.1.1 STREAM pve\n" + address + " STREAM",
	} {
		if err := os.WriteFile(filepath.Join(m.tools, tool), []byte("#!/bin/sh\necho '"+output+"'\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func (m sshMachine) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-c", c.Script, "bash"}, c.Args...)...)
	cmd.Env = []string{"PATH=" + m.tools + ":/usr/bin:/bin"}
	return cmd.Output()
}

func portLine(address string) string {
	return `printf '\nHost ` + address + `\n  Port 2222\n' >>/root/.ssh/config`
}

func TestAJoinWarnsOfTheWrongSSHPort(t *testing.T) {
	for name, tt := range map[string]struct {
		listening, dialled [2]string
		want               []string // the node and the command
	}{
		"the default port": {[2]string{"22", "22"}, [2]string{"22", "22"}, nil},
		"already set up":   {[2]string{"2222", "2222"}, [2]string{"2222", "2222"}, nil},
		"one node":         {[2]string{"2222", "22"}, [2]string{"22", "22"}, []string{"n2 " + portLine("10.0.0.1")}},
		"both nodes": {[2]string{"2222", "2222"}, [2]string{"22", "22"},
			[]string{"n1 " + portLine("10.0.0.2"), "n2 " + portLine("10.0.0.1")}},
		"another port is set": {[2]string{"2222", "22"}, [2]string{"2222", "2222"}, []string{"n1 "}},
	} {
		t.Run(name, func(t *testing.T) {
			machines := []*node.Facts{{Node: "n1", PVE: &node.PVE{}}, {Node: "n2", PVE: &node.PVE{}}}
			nodes := map[string]node.Node{
				"n1": newSSHMachine(t, "10.0.0.1", tt.listening[0], tt.dialled[0]),
				"n2": newSSHMachine(t, "10.0.0.2", tt.listening[1], tt.dialled[1]),
			}
			var ps problem.Problems
			migration.WarnOfSSHPorts(t.Context(), &ps, nil, machines, nodes)

			var got []string
			for _, p := range ps {
				if p.Code == problem.CodeLogin && p.Severity() == problem.Warning {
					got = append(got, p.Node+" "+strings.Join(p.Remedy.Lines(), ""))
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
