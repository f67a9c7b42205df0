package node_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
	"clusterctl/test/nodetest"
)

func factsOf(t *testing.T, sections ...string) *node.Facts {
	t.Helper()
	f, err := new(node.AnswerCache).ParseFacts("n1", []byte(strings.Join(sections, "")+nodetest.Section("end", 0, "")), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func planOfOps(ops ...op.Op) *node.Plan {
	return &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: []node.Step{{Do: node.ActOn([]string{"n1"}, ops...)}}}
}

func TestOnlyFilesThatAPlanReplacesMustBeWritable(t *testing.T) {
	conf, key := op.Op{Kind: op.KindSwapFile, Path: node.ConfPath}, op.Op{Kind: op.KindPutFile, Path: node.KeyPath}
	for _, c := range []struct {
		obstacle string
		op       op.Op
		want     string
	}{
		{"mount /etc/corosync/corosync.conf", conf, "umount /etc/corosync/corosync.conf"},
		{"mount /etc/corosync/corosync.conf", key, ""},
		{"mount /etc/corosync/corosync.conf", op.StopUnit("corosync"), ""},
		{"append-only /etc/corosync/corosync.conf.bak", conf, "chattr -a /etc/corosync/corosync.conf.bak"},
		{"special /etc/corosync/corosync.conf.new", conf, "is not a regular file"},
		{"symlink /etc/corosync/authkey", key, "is a symbolic link"},
		{"symlink /etc/corosync/authkey", conf, ""},
		{"read-only /etc/corosync/", key, "/etc/corosync is on a read-only file system"},
		{"read-only /etc/network/", conf, ""},
		{"immutable /var/lib/clusterctl/op/", op.StopUnit("corosync"), "chattr -i /var/lib/clusterctl/op/"},
	} {
		ps := planOfOps(c.op).CheckWritable(factsOf(t, nodetest.Section("obstacles", 0, c.obstacle)), howto.Manual)
		if ps.HasCode(problem.CodeNotWritable, "n1") != (c.want != "") || !strings.Contains(ps.Error(), c.want) {
			t.Errorf("%s, %s %s: got %q, want %q", c.obstacle, c.op.Kind, c.op.Path, ps, c.want)
		}
	}
}

// answering is a node whose scripts all print the same.
type answering struct {
	node.Node
	out string
}

func (n answering) RunScript(context.Context, ssh.Command) ([]byte, error) { return []byte(n.out), nil }

func TestWhatKeepsCorosyncFromStartingAgain(t *testing.T) {
	const conf = `totem {
version: 2
}
nodelist {
node {
nodeid: 1
ring0_addr: 10.0.0.1
ring1_addr: 10.0.1.1
}
}
logging {
logfile: /var/log/a b/corosync.log
}
`
	section := func(name, out string) string { return nodetest.Section(name, 0, out) }
	for name, c := range map[string]struct{ answer, more, address, want string }{
		"nothing":           {answer: section("test", "exit status 0")},
		"a masked unit":     {answer: section("unit", "LoadState=masked"), want: "systemctl unmask corosync"},
		"a masked need":     {answer: section("required", "Id=a.target\nLoadState=masked"), want: "requires a.target, which is masked"},
		"a missing program": {answer: section("missing", "/usr/sbin/corosync"), want: "requires /usr/sbin/corosync, which is missing"},
		"nocluster":         {answer: section("conditions", "ConditionKernelCommandLine=!nocluster"), want: "booted with the nocluster"},
		"no shared memory":  {answer: section("free:/dev/shm", "Filesystem\ntmpfs 100 100 0 100% /dev/shm"), want: "/dev/shm is full"},
		"no log directory": {want: "mkdir -p -- '/var/log/a b'",
			answer: section("test", "Can't open logfile '/var/log/a b/corosync.log' for reason: No such file or directory\nexit status 7")},
		"a test that times out":  {answer: section("test", "exit status 124"), want: "timed out waiting for systemd or corosync -t"},
		"a test that cannot run": {answer: section("test", "untested"), want: "one of the checks failed to run"},
		"systemctl fails":        {answer: nodetest.Section("required", 1, ""), want: "one of the checks failed to run"},
		"a fault past the test":  {more: "system {\npriority: high\n}\n", want: "priority"},
		"a lost address":         {address: "10.0.0.9", want: "has the node's ring address (10.0.0.1, 10.0.1.1)"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.address == "" {
				c.address = "10.0.0.1"
			}
			f := factsOf(t, section("conf", conf+c.more), section("corosync", "version '3.1.7'"), section("addrs", "2: eth0 inet "+c.address+"/24"))
			f.Runtime = &node.Runtime{}
			f.Runtime.Quorum.NodeID = 1
			n := answering{out: section("unit", "LoadState=loaded") + c.answer + section("end", "")}
			ps := planOfOps(op.StopUnit("corosync"), op.StartUnit("corosync")).CheckRestart(t.Context(), n, f, howto.Manual)
			if (len(ps) > 0) != (c.want != "") || !strings.Contains(ps.Error(), c.want) {
				t.Errorf("got %q, want %q", ps, c.want)
			}
			if ps := planOfOps(op.StopUnit("corosync")).CheckRestart(t.Context(), n, f, howto.Manual); len(ps) > 0 {
				t.Errorf("a stop is refused: %v", ps)
			}
		})
	}
}
