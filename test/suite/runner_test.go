package suite_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"clusterctl/test/suite"
)

// TestMain imitates a node test if a Runner has started this program.
func TestMain(m *testing.M) {
	output, isChild := os.LookupEnv("SUITE_TEST_OUTPUT")
	if !isChild {
		os.Exit(m.Run())
	}
	fmt.Println(output)
	for _, arg := range os.Args {
		if log, isLog := strings.CutPrefix(arg, "-test.testlogfile="); isLog {
			_ = os.WriteFile(log, []byte("# test log\n"), 0o644)
		}
	}
	if suite.Record(strings.Fields(os.Getenv("SUITE_TEST_COMMAND"))...) != nil || strings.Contains(output, "panic") {
		os.Exit(1)
	}
}

func TestRunnerPassesOnlyWhatRanAsDeclared(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const pass = "--- PASS: TestA (0s)\n"
	for _, tt := range []struct{ name, output, command, want string }{
		{"the command ran", pass, "restore file", "ok "},
		{"after global flags", pass, "-H n1 --yes restore", "ok "},
		{"a dry run", pass, "restore --dry-run", "never succeeded: restore"},
		{"another command", pass, "conf restore 3", "never succeeded: restore"},
		{"the value of a flag", pass, "-H restore status", "never succeeded: restore"},
		{"the process fails", pass + "panic", "restore", "panic\nFAIL"},
		{"a part is skipped", pass + "    --- SKIP: TestA/b (0s)", "restore", "did not run"},
		{"no such test", "PASS", "restore", "did not run"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("SUITE_TEST_OUTPUT", tt.output)
			t.Setenv("SUITE_TEST_COMMAND", tt.command)
			var out strings.Builder
			runner := suite.Runner{Binaries: map[string]string{".": self}, Out: &out}
			test := suite.Test{Name: "TestA", Dir: ".", Commands: []string{"restore"}}
			alone := test
			alone.IsAlone = true
			err := runner.Run(t.Context(), []suite.Test{test, alone})
			if (err == nil) != (tt.want == "ok ") || strings.Count(out.String(), tt.want) != 2 {
				t.Errorf("want %q twice, got %v:\n%s", tt.want, err, &out)
			}
		})
	}
}

func TestTheLogEndsWithWhyATestFailed(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("SUITE_TEST_OUTPUT", `=== RUN   TestA
=== RUN   TestA/bad
    a_test.go:1: an earlier error
        with details
=== RUN   TestA/good
    a_test.go:2: a sibling
=== NAME  TestA/bad
    a_test.go:3: the last error
        with its output
    start.go:4: n1 is running; `+suite.JournalHeading+`
        a login
=== NAME  TestA/good
    a_test.go:5: the sibling again
--- FAIL: TestA (1s)
    --- FAIL: TestA/bad (1s)
    --- PASS: TestA/good (1s)`)
	var out strings.Builder
	runner := suite.Runner{Binaries: map[string]string{".": self}, Out: &out}
	if err := runner.Run(t.Context(), []suite.Test{{Name: "TestA", Dir: "."}}); err == nil {
		t.Fatal("TestA has passed")
	}
	const want = `TestA/bad:
    a_test.go:1: an earlier error
    a_test.go:3: the last error
        with its output
`
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("want the log to end with\n%sgot:\n%s", want, &out)
	}
}

func TestOnlyAPassIsRememberedAndOnlyForItsTree(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	open := func(tree string) *suite.Results {
		results, err := suite.OpenResults(dir, tree)
		if err != nil {
			t.Fatal(err)
		}
		return results
	}

	t.Setenv("SUITE_TEST_OUTPUT", "--- PASS: TestA (0s)")
	passes := suite.Test{Name: "TestA", Dir: ".", Debian: suite.Debian12}
	fails := suite.Test{Name: "TestB", Dir: ".", Debian: suite.Debian12}
	runner := suite.Runner{Binaries: map[string]string{".": self}, Out: io.Discard, Results: open("old")}
	if err := runner.Run(t.Context(), []suite.Test{passes, fails}); err == nil {
		t.Fatal("TestB has passed")
	}

	elsewhere := suite.On(suite.Debian13, []suite.Test{passes})[0]
	for _, tt := range []struct {
		tree string
		test suite.Test
		want bool
	}{{"old", passes, true}, {"old", fails, false}, {"old", elsewhere, false}, {"new", passes, false}} {
		if got := open(tt.tree).HasPassed(tt.test.String(), nil); got != tt.want {
			t.Errorf("%v has passed on tree %s: %t", tt.test, tt.tree, got)
		}
	}
}
