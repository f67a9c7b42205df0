package suite_test

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/dev/suite"
)

func projectTests(t *testing.T) []suite.Test {
	t.Helper()
	tests, err := suite.Find(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

func TestEveryNodeTestBelongsToASuite(t *testing.T) {
	tests := projectTests(t)
	for _, name := range []string{"containers", "vms", "workloads", "pve", "short", "long"} {
		if len(suite.Choose(tests, name)) == 0 {
			t.Errorf("%s has no tests", name)
		}
	}
}

func TestTheShortSetLeavesTimeForTheUnitTests(t *testing.T) {
	if got := suite.Estimate(suite.Choose(projectTests(t), "short")); got > 270*time.Second {
		t.Errorf("the short set takes %v, and make test has ten minutes for everything", got)
	}
}

func TestSharesHaveEveryTestAndKeepTheLimit(t *testing.T) {
	tests := projectTests(t)
	shares, err := suite.Shares(tests, suite.CILimit)
	if err != nil {
		t.Fatal(err)
	}
	got, want := map[string]int{}, map[string]int{}
	for i, share := range shares {
		if took := suite.Estimate(share); took > suite.CILimit {
			t.Errorf("share %d takes %v", i, took)
		}
		for _, test := range share {
			got[test.Dir+" "+test.Name]++
		}
	}
	for _, test := range suite.Choose(tests, "long") {
		want[test.Dir+" "+test.Name] = 1
		if test.IsInEveryCIRun() {
			want[test.Dir+" "+test.Name] = len(shares)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("in how many shares each test is (-want +got):\n%s", diff)
	}
	if _, err := suite.Shares(tests, time.Minute); err == nil {
		t.Error("a limit that cannot be kept is accepted")
	}
}

func TestEstimateCountsTwoLabsUnlessATestIsAlone(t *testing.T) {
	if got := suite.Estimate([]suite.Test{{Duration: 2}, {Duration: 3}, {Duration: 10, IsAlone: true}, {Duration: 4}}); got != 15 {
		t.Errorf("got %d, want 10+3+2", got)
	}
}

func moduleWith(tags, comment, body string) fs.FS {
	source := "//go:build " + tags + "\n\npackage a\n\n" + comment + "\nfunc TestA(t *testing.T) {" + body + "}\n"
	return fstest.MapFS{"a/a_test.go": {Data: []byte(source)}}
}

func TestFindReadsDeclarations(t *testing.T) {
	for _, tt := range []struct {
		comment, body string
		want          suite.Test
	}{
		{"//suite:containers 1s", "", suite.Test{Suite: suite.Containers, Duration: time.Second, IsAlone: true}},
		{"//suite:containers 1m short", "t.Parallel()", suite.Test{Suite: suite.Containers, Duration: time.Minute, IsShort: true}},
		{"//suite:pve\n//suite:runs a, b c", "t.Parallel()", suite.Test{Suite: suite.PVE, IsAlone: true, Commands: []string{"a", "b c"}}},
	} {
		tt.want.Name, tt.want.Dir = "TestA", "a"
		got, err := suite.Find(moduleWith("linux && node", tt.comment, tt.body))
		if diff := cmp.Diff([]suite.Test{tt.want}, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", tt.comment, err, diff)
		}
	}
}

func TestFindRefusesWrongDeclarations(t *testing.T) {
	for comment, want := range map[string]string{
		"":                          "no suite",
		"// suite:pve":              "no suite",
		"//suite:runs add":          "no suite",
		"//suite:runs":              "want commands",
		"//suite:kernel":            "the suites are",
		"//suite:containers":        "how long",
		"//suite:containers 0s":     "how long",
		"//suite:containers 1s big": "how long",
		"//suite:pve short":         "nothing after",
		"//suite:pve\n//suite:vms":  "only one",
	} {
		if _, err := suite.Find(moduleWith("linux && node", comment, "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", comment, err, want)
		}
	}
	if _, err := suite.Find(moduleWith("linux && node && long", "//suite:pve", "")); err == nil {
		t.Error("a build tag that hides the test is accepted")
	}
}

func FuzzFind(f *testing.F) {
	f.Add("//suite:containers 1m short\n//suite:runs add, conf set")
	f.Fuzz(func(t *testing.T, comment string) {
		tests, _ := suite.Find(moduleWith("linux && node", comment, ""))
		for _, test := range tests {
			if test.Suite == "" || (test.Suite == suite.Containers) != (test.Duration > 0) {
				t.Errorf("accepted: %+v", test)
			}
		}
	})
}
