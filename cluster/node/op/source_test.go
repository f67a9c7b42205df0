package op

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
	"strings"
	"testing"
)

func TestEachKindHasARowAndAConstructor(t *testing.T) {
	names, _ := filepath.Glob("*.go")
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	declared, constructed := map[Kind]string{}, map[string]bool{}
	for _, file := range parseFiles(t, token.NewFileSet(), ".", names) {
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.ValueSpec); ok && isIdent(spec.Type, "Kind") {
				kind := Kind(strings.Trim(types.ExprString(spec.Values[0]), `"`))
				if other := declared[kind]; other != "" {
					t.Errorf("%s and %s are both %q", other, spec.Names[0], kind)
				}
				declared[kind] = spec.Names[0].Name
			}
			if f, ok := n.(*ast.FuncDecl); ok && f.Type.Results.NumFields() == 1 && isIdent(f.Type.Results.List[0].Type, "Op") {
				for n := range ast.Preorder(f.Body) {
					if id, ok := n.(*ast.Ident); ok {
						constructed[id.Name] = true
					}
				}
			}
		}
	}
	if len(declared) < len(kinds) {
		t.Errorf("%d kinds have a row, but only %d have a constant", len(kinds), len(declared))
	}
	for kind, name := range declared {
		row, hasRow := kinds[kind]
		if !hasRow {
			t.Errorf("%s is in no table, or kinds lacks that table", name)
		}
		if !constructed[name] && !row.isRetired {
			t.Errorf("%s has no constructor", name)
		}
	}
}

func TestOnlyThisPackageKnowsTheEncodingOfOps(t *testing.T) {
	exempt := []string{
		"clusterctl/cluster/node/released.go",  // makes Ops of older journals
		"clusterctl/cluster/node/shellnode.go", // passes all fields to the script
	}
	fset, packages, checked := token.NewFileSet(), listPackages(t), 0
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[path].Export)
	})}
	for path, p := range packages {
		if !slices.Contains(p.Deps, "clusterctl/cluster/node/op") {
			continue
		}
		files, info := parseFiles(t, fset, p.Dir, p.GoFiles), &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
		if _, err := config.Check(path, fset, files, info); err != nil {
			t.Fatal(err)
		}
		for i, file := range files {
			for n := range ast.Preorder(file) {
				if fault := misuseOfOp(info, n); fault != "" && !slices.Contains(exempt, path+"/"+p.GoFiles[i]) {
					t.Errorf("%s %s: use a function of package op", fset.Position(n.Pos()), fault)
				}
			}
		}
		checked++
	}
	if checked == 0 {
		t.Error("no package uses this one")
	}
}

func misuseOfOp(info *types.Info, n ast.Node) string {
	isOp := func(e ast.Expr) bool {
		t := info.TypeOf(e)
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem()
		}
		return t != nil && types.Unalias(t).String() == "clusterctl/cluster/node/op.Op"
	}
	switch n := n.(type) {
	case *ast.CompositeLit:
		if len(n.Elts) > 0 && isOp(n) {
			return "writes an Op as a literal"
		}
	case *ast.SelectorExpr:
		if n.Sel.Name == "Name" && isOp(n.X) {
			return "uses Op.Name"
		}
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			if field, ok := target.(*ast.SelectorExpr); ok && slices.Contains([]string{"Kind", "N"}, field.Sel.Name) && isOp(field.X) {
				return "sets Op." + field.Sel.Name
			}
		}
	}
	return ""
}

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Deps           []string
}

// listPackages returns the packages of the program and the simulator, by their import paths.
func listPackages(t *testing.T) map[string]listedPackage {
	list := exec.Command("go", "list", "-export", "-deps", "-buildvcs=false", "-json=ImportPath,Dir,Export,GoFiles,Deps",
		"clusterctl/cmd/clusterctl", "clusterctl/test/sim")
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages[p.ImportPath] = p
	}
	return packages
}

func parseFiles(t *testing.T, fset *token.FileSet, dir string, names []string) (files []*ast.File) {
	for _, name := range names {
		file, err := parser.ParseFile(fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}
