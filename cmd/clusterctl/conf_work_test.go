//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestWorkGrowsNoFasterThanTheFile counts the processor time that the conf commands
// take for files of many kinds, and for files of eight times their size.
func TestWorkGrowsNoFasterThanTheFile(t *testing.T) {
	nodes := func(n int) string {
		var b strings.Builder
		b.WriteString("totem {\nversion: 2\n}\nnodelist {\n")
		for i := range n {
			fmt.Fprintf(&b, "node {\nname: n%d\nnodeid: %d\nring0_addr: 10.%d.%d.1\n}\n", i, i+1, i/250, i%250)
		}
		return b.String() + "}\n"
	}
	repeated := func(text string) func(int) string {
		return func(n int) string { return strings.Repeat(text, n) }
	}
	for name, text := range map[string]func(int) string{
		"nodes":            nodes,
		"lines of no form": repeated("x\n"),
		"bad values":       repeated("totem {\ntoken: x\n}\n"),
		"unknown sections": repeated("totme {\n}\n"),
		"one key":          repeated("token: 1\n"),
	} {
		t.Run(name, func(t *testing.T) {
			for _, args := range [][]string{{"show"}, {"check"}, {"get"}, {"set", "totem.join", "60", "--force"}, {"unset", "totem.token", "--force"}} {
				small, large := processorTime(t, text(500), args), processorTime(t, text(4000), args)
				if least := 20 * time.Millisecond; large > 24*max(small, least) {
					t.Errorf("%s: %v, and %v for eight times as much", args[0], small, large)
				}
			}
		})
	}
}

// processorTime returns what a conf command takes of it for a file.
func processorTime(t *testing.T, text string, args []string) time.Duration {
	t.Helper()
	path := filepath.Join(t.TempDir(), "conf")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	// Otherwise the time includes collecting what other tests have left. A forced collection would take longer than the command.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var before, after syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	runHere(t, nil, append([]string{"conf", "--file", path}, args...)...)
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() - before.Utime.Nano())
}
