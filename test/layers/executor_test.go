package layers

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// The executor reaches the workloads only through package watch. Names are checked too, because their formats can also be
// read without an import, as in facts.Pacemaker.DC. Package foreign is left out: it merges corosync.conf, which has a
// second copy in /etc/pve.
var (
	executorFiles  = []string{"cluster/operation/*.go", "cluster/operation/session/*.go", "cluster/operation/verify/*.go"}
	workloadFormat = regexp.MustCompile(`/(crm|pveha|pvekeys|guestid)$|/workload/(ceph|companion|pacemaker|pve)`)
	workloadName   = regexp.MustCompile(`(?i:pacemaker|pve|ceph|noout|guest|standby|maintenance)|[a-z]HA([A-Z]|$)|Kind(Drain|Undrain)`)
)

// workloadsInExecutor returns the imports and names by which the executor's own code knows a workload.
func workloadsInExecutor(t *testing.T, module fs.FS) (found []string) {
	t.Helper()
	for _, pattern := range executorFiles {
		names, _ := fs.Glob(module, pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, name := range names {
			if !strings.HasSuffix(name, "_test.go") {
				found = append(found, workloadsInFile(t, module, name)...)
			}
		}
	}
	return found
}

func workloadsInFile(t *testing.T, module fs.FS, name string) (found []string) {
	t.Helper()
	source, err := fs.ReadFile(module, name)
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.ImportSpec:
			if pkg := strings.TrimPrefix(strings.Trim(n.Path.Value, `"`), "clusterctl/"); workloadFormat.MatchString(pkg) {
				found = append(found, name+" imports "+pkg)
			}
		case *ast.Ident:
			if workloadName.MatchString(n.Name) {
				found = append(found, name+" uses "+n.Name)
			}
		}
	}
	return found
}

func TestTheExecutorKnowsNoWorkload(t *testing.T) {
	for _, use := range workloadsInExecutor(t, os.DirFS("../..")) {
		t.Error(use)
	}
}

func TestWorkloadsInTheExecutorAreFound(t *testing.T) {
	module := fstest.MapFS{
		"cluster/operation/a.go":              {Data: []byte(`package p; import ("clusterctl/cluster/format/crm"; "clusterctl/cluster/operation/watch")`)},
		"cluster/operation/session/a_test.go": {Data: []byte(`package p; import "clusterctl/cluster/format/crm"`)},
		"cluster/operation/verify/b.go":       {Data: []byte(`package p; var dc = facts.Pacemaker.DC`)},
	}
	want := []string{"cluster/operation/a.go imports cluster/format/crm", "cluster/operation/verify/b.go uses Pacemaker"}
	if diff := cmp.Diff(want, workloadsInExecutor(t, module)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
