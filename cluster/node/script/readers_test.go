package script_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// findCarelessReads returns the lines of a Go file that read a section, and neither take its error nor give a reason.
// The reason is a comment on that line or right above it, or one that begins with "Unchecked:" earlier in the function.
func findCarelessReads(t *testing.T, source string) (lines []int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	line := func(p token.Pos) int { return files.Position(p).Line }
	for _, declaration := range file.Decls {
		ast.Inspect(declaration, func(n ast.Node) bool {
			isReason := func(c *ast.CommentGroup) bool {
				distance := line(n.Pos()) - line(c.End())
				return c.Pos() > declaration.Pos() && distance >= 0 && (distance <= 1 || strings.HasPrefix(c.Text(), "Unchecked:"))
			}
			isUnchecked := selects(n, "Unchecked") || selects(n, "uncheckedBytes") || dropsErrorOfText(n)
			if selects(n, "Out") || isUnchecked && !slices.ContainsFunc(file.Comments, isReason) {
				lines = append(lines, line(n.Pos()))
			}
			return true
		})
	}
	return lines
}

func selects(n ast.Node, name string) bool {
	selector, ok := n.(*ast.SelectorExpr)
	return ok && selector.Sel.Name == name
}

func dropsErrorOfText(n ast.Node) bool {
	assignment, ok := n.(*ast.AssignStmt)
	if !ok || len(assignment.Lhs) != 2 {
		return false
	}
	call, isCall := assignment.Rhs[0].(*ast.CallExpr)
	name, isName := assignment.Lhs[1].(*ast.Ident)
	return isCall && isName && name.Name == "_" && selects(call.Fun, "Text")
}

func TestCarelessReadsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		"use(s.Out) // why": 1, "use(s.Unchecked())": 1, "text, _ := s.Text()": 1, "// why\n\nuse(s.Unchecked())": 1,
		"text, err := s.Text()": 0, "use(s.Unchecked()) // why": 0, "// Unchecked: why\n\nuse(s.Unchecked())": 0,
	} {
		if got := findCarelessReads(t, "package p\nfunc f() {\n"+code+"\n}"); len(got) != want {
			t.Errorf("%q: lines %v", code, got)
		}
	}
}

func TestEveryReaderDecidesWhatAFailureMeans(t *testing.T) {
	exempt := []string{"../../../internal/cli/", "../../../cluster/node/section.go"}
	check := func(path string, _ fs.DirEntry, err error) error {
		isExempt := slices.ContainsFunc(exempt, func(prefix string) bool { return strings.HasPrefix(filepath.ToSlash(path), prefix) })
		if err != nil || isExempt || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, line := range findCarelessReads(t, string(source)) {
			t.Errorf("%s:%d: use Section.Text and handle its error, or use Unchecked and say why no output is right", path, line)
		}
		return nil
	}
	for _, root := range []string{"../../../cluster", "../../../internal"} {
		if err := filepath.WalkDir(root, check); err != nil {
			t.Fatal(err)
		}
	}
}
