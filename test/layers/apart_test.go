package layers

import (
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// The simulator judges the code that relies on the model of votequorum. If either used the other, they would share their
// mistakes. So both are compared only with the real corosync, and the rule covers their tests too.
const (
	simulator   = "test/sim"
	quorumModel = "cluster/votes/votequorum"
)

// importsBetween returns the files in which one of two packages imports the other.
func importsBetween(t *testing.T, module fs.FS, a, b string) (found []string) {
	t.Helper()
	for pkg, other := range map[string]string{a: b, b: a} {
		names, _ := fs.Glob(module, pkg+"/*.go")
		if len(names) == 0 {
			t.Fatalf("%s has no files", pkg)
		}
		for _, name := range names {
			imports, err := importsOf(module, name)
			if err != nil {
				t.Fatal(err)
			}
			if slices.Contains(imports, other) {
				found = append(found, name)
			}
		}
	}
	slices.Sort(found)
	return found
}

func TestTheSimulatorAndTheModelOfQuorumStayApart(t *testing.T) {
	for _, name := range importsBetween(t, os.DirFS("../.."), simulator, quorumModel) {
		t.Errorf("%s: %s and %s must not import each other", name, simulator, quorumModel)
	}
}

func TestImportsBetweenTwoPackagesAreFound(t *testing.T) {
	module := fstest.MapFS{
		"a/other.go":  {Data: []byte(`package a; import "clusterctl/quorum"`)},
		"a/uses.go":   {Data: []byte(`package a; import "clusterctl/b"`)},
		"b/b_test.go": {Data: []byte(`package b; import "clusterctl/a"`)},
	}
	if diff := cmp.Diff([]string{"a/uses.go", "b/b_test.go"}, importsBetween(t, module, "a", "b")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
