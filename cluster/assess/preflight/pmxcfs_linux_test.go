package preflight_test

import (
	"context"
	"maps"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/assess/preflight"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

// stubbedPVE runs scripts with stand-ins for the tools. They describe a sound node, except for those in faulty.
type stubbedPVE struct {
	node.Node
	t      *testing.T
	faulty map[string]string
}

func (n stubbedPVE) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	dir := n.t.TempDir()
	tools := map[string]string{"getent": "echo 10.0.0.1 STREAM", "systemctl": "echo LoadState=loaded", "sqlite3": "echo ok", "ldd": ":"}
	maps.Copy(tools, n.faulty)
	code := strings.NewReplacer("/var/lib/pve-cluster", dir, "/etc/pve", dir+"/pve", "/dev/fuse", "/dev/null").Replace(c.Script)
	if err := os.WriteFile(dir+"/config.db", []byte("x"), 0o600); err != nil {
		return nil, err
	}
	return nodetest.RunScript(n.t, code, tools, c.Args...), nil
}

func TestPmxcfsIsStoppedOnlyIfItCanStartAgain(t *testing.T) {
	const unresolved = `[ "$1" = group ] || exit 2`
	leave := op.SwitchPmxcfs(op.PmxcfsAlone)
	for _, tt := range []struct {
		name, tool, code string
		op               op.Op
		isRefused        bool
	}{
		{"a sound node", "ldd", ":", leave, false},
		{"an unknown name", "getent", unresolved, leave, true},
		{"only loopback addresses", "getent", "echo 127.0.1.1 STREAM; echo ::1 STREAM", leave, true},
		{"loopback and another address", "getent", "echo 127.0.1.1 STREAM; echo fd00::1 STREAM", leave, false},
		{"no group", "getent", `[ "$1" != group ] && echo 10.0.0.1`, leave, true},
		{"a masked unit", "systemctl", "echo LoadState=masked", leave, true},
		{"no answer from systemd", "systemctl", "exit 1", leave, true},
		{"a missing library", "ldd", "echo 'libfuse.so.2 => not found'", leave, true},
		{"a full disk", "stat", "echo 0", leave, true},
		{"a damaged database", "sqlite3", "echo ok; echo duplicate name at inode 7", leave, true},
		{"a database that cannot be copied", "cp", "exit 1", leave, true},
		{"a stop on another node", "getent", unresolved, leave.On("n2"), false},
		{"a rename that could not be rolled back", "getent", unresolved, op.SetHostname("db1"), true},
		{"a rename that was begun by hand", "getent", unresolved, op.SetHostname("n1"), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := &node.Plan{Steps: []node.Step{{Do: node.ActOn([]string{"n1", "n2"}, tt.op)}}}
			n := stubbedPVE{t: t, faulty: map[string]string{tt.tool: tt.code}}
			facts := []*node.Facts{{Node: "n1", Hostname: "n1", PVE: &node.PVE{}}}
			ps := problem.ProblemsOf(preflight.Check(t.Context(), p, nil, facts, map[string]node.Node{"n1": n}))
			if (ps.Err() != nil) != tt.isRefused || tt.isRefused && ps[0].Node != "n1" {
				t.Errorf("got %v", ps)
			}
		})
	}
}
