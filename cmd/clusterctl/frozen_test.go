package main

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// Only tests and the tools for development may use the names that are kept for compatibility.
// Checking the types proves that in a fraction of the time that the compiler takes.
func TestTheProductCompilesWithoutTheFrozenFile(t *testing.T) {
	const frozenPackage, frozenFile = "clusterctl/cluster", "released.go"
	var affected []goPackage // each after those that it imports
	var others []string
	for _, p := range goList(t, "-deps", ".") {
		if p.ImportPath == frozenPackage || slices.Contains(p.Deps, frozenPackage) {
			affected = append(affected, p)
		} else {
			others = append(others, p.ImportPath)
		}
	}
	if len(affected) < 2 || !slices.Contains(affected[0].GoFiles, frozenFile) {
		t.Fatalf("the product has no %s in %s", frozenFile, frozenPackage)
	}
	affected[0].GoFiles = slices.DeleteFunc(affected[0].GoFiles, func(name string) bool { return name == frozenFile })

	fset, exports := token.NewFileSet(), map[string]string{}
	for _, p := range goList(t, append([]string{"-export"}, others...)...) {
		exports[p.ImportPath] = p.Export
	}
	compiled := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	imports := sourceImporter{compiled: compiled, checked: map[string]*types.Package{}}
	for _, p := range affected {
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		checked, err := (&types.Config{Importer: imports}).Check(p.ImportPath, fset, files, nil)
		if err != nil {
			t.Fatalf("use a Client, or the packages node, operation and problem: %v", err)
		}
		imports.checked[p.ImportPath] = checked
	}
}

// sourceImporter prefers the packages that were checked from their source to the compiled ones.
type sourceImporter struct {
	compiled types.Importer
	checked  map[string]*types.Package
}

func (i sourceImporter) Import(path string) (*types.Package, error) {
	if p, isChecked := i.checked[path]; isChecked {
		return p, nil
	}
	return i.compiled.Import(path)
}

type goPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Deps           []string
}

func goList(t *testing.T, args ...string) []goPackage {
	t.Helper()
	args = append([]string{"list", "-buildvcs=false", "-json=ImportPath,Dir,Export,GoFiles,Deps"}, args...)
	list := exec.CommandContext(t.Context(), "go", args...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}
