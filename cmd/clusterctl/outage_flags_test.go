package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
	"clusterctl/test/sim"
)

// unforeseeableNode has a Pacemaker whose scheduler gives no forecast, so that each stop may be an outage.
type unforeseeableNode struct {
	node.Node
	role string // of a resource on n3
}

func (n unforeseeableNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err != nil {
		return nil, err
	}
	f.Fencing, f.Pacemaker = node.FencingOn, &crm.State{
		DC: "n1", Fencing: true, Version: "2.1.5", Resources: []crm.Resource{{ID: "db", Role: n.role, Nodes: []string{"n3"}, Managed: true}},
	}
	for _, id := range []string{"1", "2", "3"} {
		f.Pacemaker.Nodes = append(f.Pacemaker.Nodes, crm.Node{Name: "n" + id, ID: id, Type: "member", Online: true})
	}
	return f, nil
}

func (unforeseeableNode) LookAtPacemaker(context.Context, string) (node.PacemakerLook, error) {
	return node.PacemakerLook{}, errors.New("no answer")
}

func (unforeseeableNode) SimulatePacemaker(context.Context, []crm.Phase) ([]*crm.State, error) {
	return nil, errors.New("no forecast")
}

func (unforeseeableNode) RunScript(ctx context.Context, _ ssh.Command) ([]byte, error) {
	return []byte(nodetest.Section("cib", 0, "<configuration/>") + nodetest.Section("unit", 0, "LoadState=loaded") +
		nodetest.EmptySections(nodetest.GuestSections+" hostname lines end")), ctx.Err()
}

// simulatedAdmin types commands for a simulated cluster.
type simulatedAdmin struct {
	t    *testing.T
	w    *sim.World
	role string // for unforeseeableNode; "": the machines answer themselves
}

func (s simulatedAdmin) expect(code int, line, want string) {
	s.t.Helper()
	out, admin := tempFile(s.t), s.w.Admin(1)
	variables := map[string]string{"XDG_CONFIG_HOME": s.t.TempDir(), "EDITOR": "sed -i s/passive/active/"}
	got := Run(s.t.Context(), Env{
		Args: strings.Fields("-H n1 -F /dev/null --ssh false --yes " + line), Out: out, Err: out,
		LookupEnv: func(name string) (string, bool) { return variables[name], variables[name] != "" },
		Connect: func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			n, err := admin.Connect(ctx, target)
			if err != nil || s.role == "" {
				return n, err
			}
			return unforeseeableNode{n, s.role}, nil
		},
	})
	text := contents(s.t, out)
	if got != code || !strings.Contains(text, want) {
		s.t.Errorf("%s: exit code %d, want %d and %q in:\n%s", line, got, code, want, text)
	}
}

func TestCommandsThatStopNodesShareTheirFlags(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir()) // a refused edit is kept there
	s := simulatedAdmin{t: t, w: threeNodes(t, " link_mode: active\n", func(*sim.Machine) {})}
	s.expect(cli.ExitOK, "conf set totem.link_mode passive --restart --no-outage", "config_version")
	for _, m := range s.w.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "prod.yaml")
	os.WriteFile(file, []byte("cluster: prod\nconf: {totem.link_mode: active}"), 0o600)
	restarts := []string{
		"conf set totem.link_mode active --restart", "conf edit --restart", "conf restore 1 --restart", "apply --restart " + file,
	}
	s.role = "Started"
	for _, command := range append(restarts, "separate n3", "rename n3 db3") {
		s.expect(cli.ExitOK, command+" --dry-run", "cannot predict where resources will move")
		s.expect(cli.ExitFailed, command+" --dry-run --no-outage", "cannot predict where resources will move")
	}
	for _, command := range restarts {
		s.expect(cli.ExitOK, command+" --dry-run --keep-resources", "maintenance mode")
		s.expect(cli.ExitUsage, strings.Replace(command, "--restart", "--keep-resources", 1), "requires --restart")
	}
	s.expect(cli.ExitUsage, "conf unset totem.token --no-outage --file "+file, "only applies to a cluster")
	for _, command := range []string{"drain n3 --dry-run", "park n3 --dry-run"} {
		s.expect(cli.ExitOK, command+" --migrate", "n3")
		s.expect(cli.ExitUsage, command+" --migrate=false", "always migrates")
	}
	s.role = crm.Promoted
	for _, command := range []string{"park n3 --dry-run", "separate n3 --dry-run"} {
		s.expect(cli.ExitOK, command, "--accept no-successor:db")
		s.expect(cli.ExitOK, command+" --force", "can be promoted on another node: no forecast (accepted)")
	}
}

func TestSeparateTakesTheFlagsOfDelnode(t *testing.T) {
	const knownHosts = "priv/known_hosts"
	for flags, isGiven := range map[string]bool{"": false, " --purge --keep-key": true} {
		s := simulatedAdmin{t: t, w: threeNodes(t, " crypto_cipher: aes256\n crypto_hash: sha256\n", (*sim.Machine).Virtualize)}
		n1 := s.w.Machine("n1")
		n1.SetShared(knownHosts, "n1 ssh-rsa K1\nn3 ssh-rsa K3\n")
		key := n1.File(node.KeyPath)
		s.expect(cli.ExitOK, "separate n3"+flags, "n3 is now a standalone machine")
		isKept, isPurged := n1.File(node.KeyPath) == key, !strings.Contains(n1.Shared(knownHosts), "n3")
		if isKept != isGiven || isPurged != isGiven {
			t.Errorf("%q: the key is kept: %v; /etc/pve is purged: %v", flags, isKept, isPurged)
		}
		s.expect(cli.ExitUsage, "separate n3 --purge", "no such node")
	}
}

func TestSynonymsSetTheSameFlag(t *testing.T) {
	for line, flag := range map[string]string{"status --follow": "watch", "events --watch": "follow", "check --for=3s": "duration"} {
		c, rest := findCommand(helpTree(), strings.Fields(line))
		if err := c.ParseFlags(rest); err != nil || !c.Flags().Changed(flag) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
