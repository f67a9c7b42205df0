package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
	"clusterctl/test/sim"
)

// scriptedCluster is a simulated cluster, and a script that runs clusterctl on it without a terminal.
type scriptedCluster struct {
	*sim.World
	t     *testing.T
	host  string     // for -H; "": n1
	admin *sim.Admin // that of the latest command
	wrap  func(name string, n node.Node) node.Node
}

func newScriptedCluster(t *testing.T, size int, quorum string, install ...func(*sim.Machine)) *scriptedCluster {
	t.Helper()
	var names []string
	conf := "totem {\n version: 2\n cluster_name: prod\n config_version: 1\n crypto_cipher: aes256\n crypto_hash: sha256\n}\n" +
		"quorum {\n provider: corosync_votequorum\n" + quorum + "}\nnodelist {\n"
	for i := 1; i <= size; i++ {
		names = append(names, fmt.Sprint("n", i))
		conf += fmt.Sprintf(" node {\n  name: n%d\n  nodeid: %[1]d\n  quorum_votes: 1\n  ring0_addr: 10.0.0.%[1]d\n }\n", i)
	}

	w := sim.New(names...)
	for _, m := range w.Machines() {
		for _, f := range install {
			f(m)
		}
	}
	if err := w.Form(conf+"}\n", strings.Repeat("k", node.KeySize), names...); err != nil {
		t.Fatal(err)
	}
	return &scriptedCluster{World: w, t: t}
}

func (s *scriptedCluster) run(line string) (code int, output string) {
	s.t.Helper()
	out := tempFile(s.t)
	code = s.runWith(nil, out, line)
	output = contents(s.t, out)
	s.t.Logf("$ clusterctl %s\n%sexit code %d", line, output, code)
	return code, output
}

func (s *scriptedCluster) runWith(in, out *os.File, line string) (code int) {
	args := strings.Fields("-F /dev/null --ssh false --timeout 20s " + line)
	if !strings.HasPrefix(line, "create") {
		args = append(args, "-H", cmp.Or(s.host, "n1"))
	}

	admin := s.Admin(1)
	s.admin = admin
	variables := map[string]string{"XDG_CONFIG_HOME": s.t.TempDir()}
	return Run(s.t.Context(), Env{
		Args: args, In: in, Out: out, Err: out,
		LookupEnv: func(name string) (string, bool) { return variables[name], variables[name] != "" },
		Connect: func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			n, err := admin.Connect(ctx, target)
			if err != nil || s.wrap == nil {
				return n, err
			}
			return s.wrap(target.Name, n), nil
		},
	})
}

// expect runs a command line, and fails the test unless it exits with want.
func (s *scriptedCluster) expect(want int, line string) (output string) {
	s.t.Helper()
	code, output := s.run(line)
	if code != want {
		s.t.Fatalf("%s exits with %d, want %d", line, code, want)
	}
	return output
}

func (s *scriptedCluster) addDevice() {
	s.t.Helper()
	if err := s.Device("ffsplit", "n1", "n2"); err != nil {
		s.t.Fatal(err)
	}
}

// isolate cuts a running machine off from the cluster and from the admin.
func (s *scriptedCluster) isolate(name string) {
	s.Machine(name).Deaf = true
	s.Machine(name).Side(1)
	s.Settle()
}

func (s *scriptedCluster) checkOneQuorumAtMost() {
	s.t.Helper()
	s.Settle()
	isQuorate := func(name string) bool { rt := s.Machine(name).Runtime(); return rt != nil && rt.Quorum.Quorate }
	if isQuorate("n1") && isQuorate("n2") {
		s.t.Error("n1 and n2 are apart, and both have quorum")
	}
}

// hostNode has room for guests. On n3, vm:100 runs outside HA.
type hostNode struct {
	node.Node
	name, guestConfig string
}

func (n hostNode) RunScript(ctx context.Context, _ ssh.Command) ([]byte, error) {
	answer := nodetest.EmptySections(nodetest.GuestSections+" hostname lines answers obstacles end") +
		nodetest.Section("unit", 0, "LoadState=loaded") + nodetest.Section("clock", 0, "1") + nodetest.Section("qemu", 0, "10.0") +
		nodetest.Section("manager", 0, "apt-get") + nodetest.Section("refresh", 0, "Hit:1 file:/demo stable InRelease") +
		nodetest.Section("updates", 0, "Inst demo [1] (2 demo)") +
		nodetest.Section("memory", 0, "MemTotal: 9000000 kB\nMemAvailable: 8000000 kB") +
		nodetest.Section("storage", 0, "pve-storage-9.0/"+n.name+"/local:1:9:1") + nodetest.Section("configurations:n3", 0, n.guestConfig)
	if n.name == "n3" {
		answer += nodetest.Section("guests", 0, "vm:100\n") + nodetest.Section("configurations", 0, n.guestConfig)
	}
	return []byte(answer), ctx.Err()
}

func withGuestOnN3(t *testing.T, settings ...string) *scriptedCluster {
	s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
	s.Machine("n1").SetShared("nodes/n3/qemu-server/100.conf", strings.Join(settings, "\n")+"\n")
	config := "qemu-server/100.conf:" + strings.Join(settings, "\nqemu-server/100.conf:") + "\n"
	s.wrap = func(name string, n node.Node) node.Node { return hostNode{n, name, config} }
	return s
}
