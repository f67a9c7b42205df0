// Package layers checks that the imports of the product point down.
package layers

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// layers lists every package from the top down. A package imports only from its own layer and from those below it.
// A name that ends with /... includes the folders below it, and the longest name that matches counts.
var layers = [][]string{
	{"test/..."},
	{"cmd/clusterctl"},
	{"internal/cli"},
	{"cluster"},
	{"cluster/diagnose/..."},
	{"cluster/change/..."},
	{"cluster/assess/..."},
	{"cluster/access/..."},
	{"cluster/workload/..."},
	{"cluster/workload/pve/transfer"},
	{"cluster/workload/pve/guest"},
	{"cluster/workload/pve/migration"},
	{"cluster/workload/pve/ha"},
	{"cluster/workload/pve/harm"},
	{"cluster/workload/pve/pmxcfs"},
	{"cluster/workload/pve/pveconf"},
	{"cluster/advice"},
	{"cluster/model/..."},
	{"cluster/operation"},
	{"cluster/operation/..."},
	{"cluster/votes/..."},
	{"cluster/node/remote"},
	{"cluster/node"},
	{"cluster/node/..."},
	{"cluster/format/..."},
	{"internal/..."},
	{"cluster/problem"},
	{"corosyncconf", "quorum"},
	{"internal/linediff", "internal/secret"},
	{"ssh"},
	{"internal/howto"},
	{"internal/lists", "internal/text"},
}

// layerOf returns the index of a package's layer.
func layerOf(pkg string) (layer int, isListed bool) {
	longest := 0
	for i, names := range layers {
		for _, name := range names {
			folder, hasSubfolders := strings.CutSuffix(name, "/...")
			matches := pkg == folder || hasSubfolders && strings.HasPrefix(pkg, folder+"/")
			if matches && len(folder) > longest {
				longest = len(folder)
				layer = i
			}
		}
	}
	return layer, longest > 0
}

// importsOf returns the packages of this module that a file imports.
func importsOf(module fs.FS, name string) ([]string, error) {
	source, err := fs.ReadFile(module, name)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}

	var packages []string
	for _, spec := range file.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return nil, err
		}
		if pkg, isOurs := strings.CutPrefix(imported, "clusterctl/"); isOurs {
			packages = append(packages, pkg)
		}
	}
	return packages, nil
}

// violations returns what breaks the order of the layers. Tests may import anything.
func violations(t *testing.T, module fs.FS) []string {
	t.Helper()
	var found []string
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" || entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}

		pkg := path.Dir(name)
		own, isListed := layerOf(pkg)
		if !isListed {
			found = append(found, pkg+" is in no layer")
			return nil
		}

		imports, err := importsOf(module, name)
		for _, imported := range imports {
			if layer, isListed := layerOf(imported); isListed && layer < own {
				found = append(found, fmt.Sprintf("%s imports %s, which is above it", name, imported))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Compact(found)
}

func TestImportsPointDown(t *testing.T) {
	module := os.DirFS("../..")
	if _, err := fs.Stat(module, "go.mod"); err != nil {
		t.Fatal(err)
	}
	for _, violation := range violations(t, module) {
		t.Error(violation)
	}
}

func TestViolationsAreFound(t *testing.T) {
	importing := func(pkg string) *fstest.MapFile {
		return &fstest.MapFile{Data: fmt.Appendf(nil, "package p\nimport %q", "clusterctl/"+pkg)}
	}
	module := fstest.MapFS{
		"cluster/change/planner/down.go":  importing("cluster/model/view"),
		"cluster/change/planner/level.go": importing("cluster/change/outofservice"),
		"cluster/model/view/up.go":        importing("cluster/change/planner"),
		"cluster/model/view/up_test.go":   importing("cluster"),
		"cluster/stray/stray.go":          importing("ssh"),
		"cmd/clusterctl/lab.go":           importing("test/lab"),
		"cluster/node/op/up.go":           importing("cluster/node"),
	}
	want := []string{
		"cluster/model/view/up.go imports cluster/change/planner, which is above it",
		"cluster/node/op/up.go imports cluster/node, which is above it",
		"cluster/stray is in no layer",
		"cmd/clusterctl/lab.go imports test/lab, which is above it",
	}
	if diff := cmp.Diff(want, violations(t, module)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
