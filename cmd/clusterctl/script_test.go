package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// What clusterctl says and how it exits where no node is needed. Its home directory is empty.
func TestScript(t *testing.T) {
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	samples, err := filepath.Abs("../../cluster/format/backupfile/testdata")
	if err != nil {
		t.Fatal(err)
	}
	scripts, err := filepath.Abs("testdata/script")
	if err != nil {
		t.Fatal(err)
	}

	// scriptRunner changes the directory and HOME. These calls restore them, and keep other tests from running meanwhile.
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "")
	t.Setenv("SSH_AUTH_SOCK", "")
	runner := &scriptRunner{t: t}
	testscript.Run(t, testscript.Params{
		Dir:                 scripts,
		RequireExplicitExec: true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": runner.exits},
		Setup: func(e *testscript.Env) error {
			bin, home := filepath.Join(e.WorkDir, ".bin"), filepath.Join(e.WorkDir, "home")
			for _, dir := range []string{bin, home} {
				if err := os.MkdirAll(dir, 0o755); err != nil {
					return err
				}
			}
			e.Setenv(asTool, "1")
			e.Setenv("GOGC", "800")
			e.Setenv("HOME", home)
			e.Setenv("SAMPLES", samples)
			e.Setenv("PATH", bin+string(os.PathListSeparator)+e.Getenv("PATH"))
			return os.Symlink(exe, filepath.Join(bin, "clusterctl"))
		},
	})
}

// scriptRunner runs the commands of the scripts.
type scriptRunner struct {
	t  *testing.T
	mu sync.Mutex // a process has only one directory and one HOME
}

// exits runs a command, which must end with the given exit code:
//
//	exits CODE clusterctl [ARG]...     in this process, which is much faster
//	exits CODE exec COMMAND [ARG]...   in its own process, which gets the script's stdin and PATH
func (r *scriptRunner) exits(ts *testscript.TestScript, neg bool, args []string) {
	got := 0
	switch {
	case !neg && len(args) > 1 && args[1] == productName:
		got = r.runInProcess(ts, args[2:])
	case !neg && len(args) > 2 && args[1] == "exec":
		err := ts.Exec(args[2], args[3:]...)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			got, err = exit.ExitCode(), nil
		}
		ts.Check(err)
	default:
		ts.Fatalf("usage: exits CODE clusterctl [ARG]..., or exits CODE exec COMMAND [ARG]...")
	}
	if strconv.Itoa(got) != args[0] {
		ts.Fatalf("exit code %d, want %s", got, args[0])
	}
}

func (r *scriptRunner) runInProcess(ts *testscript.TestScript, args []string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	ts.Check(os.Chdir(ts.MkAbs(".")))
	defer os.Chdir("/") // the script's directory is removed when it ends
	ts.Check(os.Setenv("HOME", ts.Getenv("HOME")))

	// In is nil, so a command that reads it fails instead of missing the script's stdin.
	return Run(r.t.Context(), Env{
		Args: args, Out: ts.Stdout(), Err: ts.Stderr(), OwnConf: ts.Getenv(ownConf),
		LookupEnv: func(name string) (string, bool) { return ts.Getenv(name), ts.Getenv(name) != "" },
	})
}
