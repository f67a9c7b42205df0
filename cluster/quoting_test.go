package cluster_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// hostile is a name that a shell would take for several words and another command.
const hostile = `n3 it's; touch x`

// commandWords runs a command line with programs that only print their words, as a
// shell on this machine hands them over, and then as the one on the node does.
func commandWords(t *testing.T, line string) []string {
	t.Helper()
	const script = `clusterctl() { printf '%s\n' "$@"; }
for tool in hostnamectl ip systemctl; do eval "$tool() { printf '%s\n' \"\$@\"; }"; done
ssh() { shift; eval "$*"; }
touch() { echo OBEYED; }
eval "$1"`
	out, err := exec.Command("bash", "-c", script, "bash", line).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v: %s", line, err, out)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// A node may have any name in a file that somebody wrote. What is printed for an
// admin to paste runs no other command.
func TestCommandsQuoteTheNamesOfNodes(t *testing.T) {
	faults := map[string]func(*clustertest.World, *view.View){
		"stopped": func(_ *clustertest.World, v *view.View) {
			f := v.Nodes[2].Facts
			f.Units["corosync"], f.Runtime = node.Unit{Loaded: true, Active: "inactive", Enabled: true}, nil
		},
		"renamed": func(_ *clustertest.World, v *view.View) { v.Nodes[2].Facts.Hostname = "db2" },
		"not enabled": func(_ *clustertest.World, v *view.View) {
			v.Nodes[2].Facts.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
		},
		"another file": func(_ *clustertest.World, v *view.View) { v.Nodes[2].Facts.Conf.Hash = "other" },
	}
	for name, plant := range faults {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			v := w.ExaminedView(t)
			v.Nodes[2].Name, v.Nodes[2].Conf.Name = hostile, hostile
			v.Nodes[2].Facts.Hostname = hostile
			plant(w, v)
			var lines []string
			for _, c := range clustertest.Diagnose(v) {
				lines = append(lines, c.Command)
			}
			for _, p := range status.New(v).Problems {
				lines = append(lines, p.Remedy.Lines()...)
			}
			named := false
			for _, line := range lines {
				words := commandWords(t, line)
				named = named || slices.Contains(words, hostile)
				if slices.Contains(words, "OBEYED") {
					t.Errorf("a shell obeys a name in: %s", line)
				}
			}
			if !named && name != "another file" {
				t.Errorf("no command is about the node: %q", lines)
			}
		})
	}
}
