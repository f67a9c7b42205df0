package suite_test

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/lists"
	"clusterctl/test/suite"
)

func projectTests(t *testing.T) []suite.Test {
	t.Helper()
	tests, err := suite.Find(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

func TestEveryNodeTestBelongsToASuite(t *testing.T) {
	tests := projectTests(t)
	for _, name := range []string{"containers", "vms", "workloads", "pve", "short", "long", "ci", "nightly", "release"} {
		if len(suite.Choose(tests, name)) == 0 {
			t.Errorf("%s has no tests", name)
		}
	}
}

func TestTheSetsKeepTheirLimits(t *testing.T) {
	tests := projectTests(t)
	for name, limit := range map[string]time.Duration{"short": 270 * time.Second, "ci": suite.CILimit} {
		if took := suite.Estimate(suite.Choose(tests, name)); took > limit {
			t.Errorf("%s takes %v, more than %v", name, took, limit)
		}
	}
}

// runsOf counts how often each test runs on each Debian release.
func runsOf(sets ...[]suite.Test) map[string]int {
	runs := map[string]int{}
	for _, test := range slices.Concat(sets...) {
		if test.Debian == "" {
			test.Debian = suite.Debian12
		}
		runs[test.String()]++
	}
	return runs
}

func TestCIAndTheNightsRunEveryContainerTestOnBothReleases(t *testing.T) {
	tests := projectTests(t)
	nights, err := suite.Nights(tests, suite.NightlyLimit)
	if err != nil {
		t.Fatal(err)
	}
	for i, share := range nights {
		if took := suite.Estimate(share); took > suite.NightlyLimit {
			t.Errorf("night %d takes %v", i, took)
		}
	}

	containers := suite.Choose(tests, "containers")
	onBoth := lists.Filter(tests, func(test suite.Test) bool { return test.IsOnBoth })
	want := runsOf(containers, suite.On(suite.Debian13, containers), suite.On(suite.Debian13, onBoth))
	got := runsOf(append(nights, suite.Choose(tests, "short"), suite.Choose(tests, "ci"))...)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("how often each test runs (-want +got):\n%s", diff)
	}
	if _, err := suite.Nights(tests, time.Minute); err == nil {
		t.Error("a limit that cannot be kept is accepted")
	}
}

func TestTheReleaseGateRunsEveryTestOnce(t *testing.T) {
	tests := projectTests(t)
	runs := runsOf(suite.Choose(tests, "release"))
	for name := range runsOf(tests) {
		if runs[name] != 1 {
			t.Errorf("%s runs %d times", name, runs[name])
		}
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
		{"//suite:containers 1m ci both", "t.Parallel()", suite.Test{Suite: suite.Containers, Duration: time.Minute, IsInCI: true, IsOnBoth: true}},
		{
			"//suite:pve 1m\n//suite:runs a, b c", "t.Parallel()",
			suite.Test{Suite: suite.PVE, Duration: time.Minute, IsAlone: true, Commands: []string{"a", "b c"}},
		},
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
		"":                               "no suite",
		"// suite:pve":                   "no suite",
		"//suite:runs add":               "no suite",
		"//suite:runs":                   "want commands",
		"//suite:kernel":                 "the suites are",
		"//suite:containers":             "how long",
		"//suite:containers 0s":          "how long",
		"//suite:containers 1s big":      "unknown set",
		"//suite:pve":                    "how long",
		"//suite:pve 1s short":           "nothing after",
		"//suite:pve 1s\n//suite:vms 1s": "only one",
	} {
		if _, err := suite.Find(moduleWith("linux && node", comment, "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", comment, err, want)
		}
	}
	if _, err := suite.Find(moduleWith("linux && node && long", "//suite:pve 1s", "")); err == nil {
		t.Error("a build tag that hides the test is accepted")
	}
}

func FuzzFind(f *testing.F) {
	f.Add("//suite:containers 1m short\n//suite:runs add, conf set")
	f.Fuzz(func(t *testing.T, comment string) {
		tests, _ := suite.Find(moduleWith("linux && node", comment, ""))
		for _, test := range tests {
			if test.Suite == "" || test.Duration <= 0 {
				t.Errorf("accepted: %+v", test)
			}
		}
	})
}
