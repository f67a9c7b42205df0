// Package nodetest helps to test the scripts that clusterctl runs on nodes, and what it
// reads from their answers.
package nodetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Section returns one section of the answer of a script.
func Section(name string, status int, out string) string {
	return fmt.Sprintf("%s %d %d\n%s\n", name, status, len(out), out)
}

// RunScript runs a script of a node on this machine and returns what it prints. Some of the
// machine's commands are replaced by commands. The locale is the same as on a node.
func RunScript(t *testing.T, script string, commands map[string]string, args ...string) []byte {
	t.Helper()
	dir := t.TempDir()
	for name, text := range commands {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/bash\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-c", script, "bash"}, args...)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "PATH="+dir+":"+os.Getenv("PATH"), "ASKED="+filepath.Join(dir, "asked"))
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// EmptySections returns the sections of tools that have succeeded without output. A later section of the same name replaces one.
func EmptySections(names string) string {
	text := ""
	for name := range strings.FieldsSeq(names) {
		text += Section(name, 0, "")
	}
	return text
}

// The sections without which an answer is incomplete.
const (
	GuestSections   = "guests vm-states tasks processes configurations qemu cpu interfaces memory"
	SurveySections  = "addrs links storage filter"
	NetworkSections = SurveySections + " routes routes6 ipv6used"
)
