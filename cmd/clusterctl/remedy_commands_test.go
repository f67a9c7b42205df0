package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// The tests in this file read the remedies from the source, so they also cover those that no other test provokes.

// anyWord stands for what is only known at run time. Every flag takes it as its value.
const anyWord = "0"

// firstWordAt has the functions that make a command of clusterctl, with the position of its first word.
var firstWordAt = map[string]int{
	"howto.Tool": 0, "howto.ToolOn": 1, "proposal": 0,
	"ui.printNextStep": 1, "o.ui.printNextStep": 1, "runner.ui.printNextStep": 1,
}

// nodeAt has the functions that make a problem, with the position of its node.
var nodeAt = map[string]int{"AddWith": 1, "WarnWith": 1, "NewWith": 2, "Refuse": 3, "add": 2}

func isNoNode(e ast.Expr) bool { return wordOf(e) == "" || types.ExprString(e) == "nil" }

// declaration is a function or a variable in the source.
type declaration struct {
	ast.Decl
	pkg string

	// needNode has the functions and variables whose remedy has a command for the node of its problem, as PACKAGE.NAME.
	needNode map[string]bool
}

// results returns the expressions that a function returns as a remedy, or that a variable has, by name.
func (d declaration) results() map[string][]ast.Expr {
	results := map[string][]ast.Expr{}
	f, isFunction := d.Decl.(*ast.FuncDecl)
	isRemedy := func(field *ast.Field) bool { return strings.Contains(types.ExprString(field.Type), "howto.") }
	for n := range ast.Preorder(d.Decl) {
		switch n := n.(type) {
		case *ast.ReturnStmt:
			if isFunction && f.Type.Results != nil && slices.ContainsFunc(f.Type.Results.List, isRemedy) {
				results[f.Name.Name] = append(results[f.Name.Name], n.Results...)
			}
		case *ast.ValueSpec:
			if !isFunction {
				results[n.Names[0].Name] = n.Values
			}
		}
	}
	return results
}

// declarationsOf returns the declarations of files, and follows howto.Shell through the functions that pass it on.
func declarationsOf(files []*ast.File) []declaration {
	needNode := map[string]bool{"howto.Shell": true}
	var all []declaration
	for _, file := range files {
		for _, decl := range file.Decls {
			all = append(all, declaration{decl, file.Name.Name, needNode})
		}
	}

	for known := 0; known < len(needNode); {
		known = len(needNode)
		for _, d := range all {
			for name, results := range d.results() {
				if slices.ContainsFunc(results, func(e ast.Expr) bool { return d.usesShell(e) }) {
					needNode[d.pkg+"."+name] = true
				}
			}
		}
	}
	return all
}

// assignedTo returns the expressions that the declaration assigns to a name, in order.
func (d declaration) assignedTo(name string) (values []ast.Expr) {
	for n := range ast.Preorder(d.Decl) {
		if a, ok := n.(*ast.AssignStmt); ok && len(a.Lhs) == len(a.Rhs) {
			for i, target := range a.Lhs {
				if types.ExprString(target) == name {
					values = append(values, a.Rhs[i])
				}
			}
		}
	}
	return values
}

func wordOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		word, _ := strconv.Unquote(e.Value)
		return word
	case *ast.BinaryExpr:
		return wordOf(e.X) + wordOf(e.Y)
	}
	return anyWord
}

// wordsOf returns the words of some arguments. If isSpread is set, the last of them is a list.
func (d declaration) wordsOf(args []ast.Expr, isSpread bool, seen ...string) (words []string) {
	for i, arg := range args {
		if isSpread && i == len(args)-1 {
			return append(words, d.listOf(arg, seen)...)
		}
		words = append(words, wordOf(arg))
	}
	return words
}

// listOf returns the words of a list. For a variable, those are its first value and all that is ever appended to it.
func (d declaration) listOf(e ast.Expr, seen []string) (words []string) {
	switch e := e.(type) {
	case *ast.CompositeLit:
		return d.wordsOf(e.Elts, false)
	case *ast.CallExpr:
		switch types.ExprString(e.Fun) {
		case "append":
			return append(d.listOf(e.Args[0], seen), d.wordsOf(e.Args[1:], e.Ellipsis.IsValid(), seen...)...)
		case "slices.Concat":
			for _, list := range e.Args {
				words = append(words, d.listOf(list, seen)...)
			}
			return words
		}
	case *ast.Ident:
		if slices.Contains(seen, e.Name) {
			return nil
		}
		for i, value := range d.assignedTo(e.Name) {
			if i == 0 || strings.HasPrefix(types.ExprString(value), "append("+e.Name+",") {
				words = append(words, d.listOf(value, append(seen, e.Name))...)
			}
		}
	}
	if words == nil {
		return []string{anyWord}
	}
	return words
}

// usesShell reports whether a remedy has a command for the node of its problem.
func (d declaration) usesShell(remedy ast.Expr, seen ...string) bool {
	found := false
	ast.Inspect(remedy, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			found = found || d.needNode[types.ExprString(n)] || d.needNode[d.pkg+"."+n.Sel.Name]
			return false // also skips what For and ForEach have given a node
		case *ast.Ident:
			found = found || d.needNode[d.pkg+"."+n.Name] || !slices.Contains(seen, n.Name) &&
				slices.ContainsFunc(d.assignedTo(n.Name), func(e ast.Expr) bool { return d.usesShell(e, append(seen, n.Name)...) })
		}
		return true
	})
	return found
}

var capitals = regexp.MustCompile(`\b[A-Z]{2,}\b`)

func checkProposedWords(root *cobra.Command, words []string) error {
	command := howto.Tool(words...)
	for _, word := range capitals.FindAllString(strings.Join(words, " "), -1) {
		if !slices.Contains(command.Placeholders(), word) {
			return fmt.Errorf("%s: %s is not known as a placeholder", command, word)
		}
	}

	// If the name of the command is only known at run time, so is the rest.
	rest := words
	if words[0] == "-H" || words[0] == "-c" {
		rest = words[2:]
	}
	if c, unknown := findCommand(root, rest); c.HasSubCommands() && len(unknown) > 0 && unknown[0] == anyWord {
		return nil
	}
	if err := canBeTyped(shownCommand{words: words}); err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	return nil
}

// checkRemedies returns the faults of the remedies in files, and the number of their clusterctl commands.
func checkRemedies(t *testing.T, sources map[string]string) (faults []string, commands int) {
	t.Helper()
	positions := token.NewFileSet()
	var files []*ast.File
	for name, source := range sources {
		file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}

	root := helpTree()
	for _, d := range declarationsOf(files) {
		for n := range ast.Preorder(d.Decl) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			function := types.ExprString(call.Fun)
			if first, ok := firstWordAt[function]; ok {
				commands++
				if err := checkProposedWords(root, d.wordsOf(call.Args[first:], call.Ellipsis.IsValid())); err != nil {
					faults = append(faults, fmt.Sprintf("%s: %v", positions.Position(call.Pos()), err))
				}
			}
			at, ok := nodeAt[function[strings.LastIndex(function, ".")+1:]]
			if ok && at+1 < len(call.Args) && isNoNode(call.Args[at]) && d.usesShell(call.Args[at+1]) {
				faults = append(faults, fmt.Sprintf("%s: the remedy has a node's command, but no node", positions.Position(call.Pos())))
			}
		}
	}
	return faults, commands
}

func TestEveryCommandOfARemedyCanBeRun(t *testing.T) {
	top, sources := os.DirFS("../.."), map[string]string{}
	for _, start := range []string{"cluster", "cmd/clusterctl", "internal", "ssh"} {
		err := fs.WalkDir(top, start, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(top, path)
			sources[path] = string(source)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	faults, total := checkRemedies(t, sources)
	for _, fault := range faults {
		t.Error(fault)
	}
	if t.Logf("%d commands", total); total < 400 {
		t.Errorf("only %d commands were found", total)
	}
}

func TestAWrongRemedyIsFound(t *testing.T) {
	for _, code := range []string{
		`howto.Tool("stauts")`,
		`howto.Tool("add")`,
		`howto.Tool("add", "MACHINE")`,
		`howto.Tool("-H", host, "delnode", "--dead", name)`,
		`howto.Tool(append([]string{"start", "--now"}, names...)...)`,
		`words := []string{"stop", name}; words = append(words, "--hard"); howto.Tool(words...)`,
		`ps.AddWith(code, "", howto.Step("Run", howto.Shell("true")), "")`,
		`remedy := howto.Step("Run", howto.Shell("true")); ps.WarnWith(code, "", howto.Join(remedy), "")`,
		`ps.AddWith(code, "", b.Outer(), "")`,
		`d.add(rank, code, nil, b.Outer(), "")`,
	} {
		sources := map[string]string{
			"a.go": "package a; func f() {" + code + "}",
			"b.go": `package b; func Outer() howto.Remedy { return inner }; var inner = howto.Step("Run", howto.Shell("true"))`,
		}
		if faults, _ := checkRemedies(t, sources); len(faults) != 1 {
			t.Errorf("%s: got %q", code, faults)
		}
	}
}

func TestProblemsOfSeveralNodesShareOnlyTheSameCommands(t *testing.T) {
	for name, c := range map[string]struct {
		scripts [2]string
		want    []string // the node and the command of each problem that is printed
	}{
		"the same":  {[2]string{"rm a", "rm a"}, []string{"n2, n3: [rm a]"}},
		"different": {[2]string{"rm a", "rm b"}, []string{"n2: [rm a]", "n3: [rm b]"}},
	} {
		var ps problem.Problems
		for i, node := range []string{"n2", "n3"} {
			ps.Add(problem.CodeLeftover, node, howto.Step("On the node, run", howto.Shell(c.scripts[i])), "it is in the way")
		}
		sh := testShared(Env{})
		for _, merged := range []problem.Problems{sh.ui.withoutRepeats(ps), sh.ui.foldProblems(ps)} {
			var got []string
			for _, p := range merged {
				got = append(got, fmt.Sprint(p.Node, ": ", p.Remedy.Lines()))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		}
	}
}
