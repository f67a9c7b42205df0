// Package suite finds, chooses and runs the node tests. Each of them names its suite in a comment above its function:
//
//	//suite:containers 45s
//	func TestNodeSomething(t *testing.T) {
//
// docs/dev/testing.md describes these comments.
package suite

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Suite is named by what its tests need.
type Suite string

// The suites. CI runs only tests of Containers.
const (
	Containers Suite = "containers" // a lab
	VMs        Suite = "vms"        // also QEMU, for nodes with a kernel of their own
	Workloads  Suite = "workloads"  // also large packages, such as Ceph and Galera
	PVE        Suite = "pve"        // also a tree of Proxmox VE
)

// Test is a node test.
type Test struct {
	Name     string
	Dir      string // of its package, from the root of the module
	Suite    Suite
	Duration time.Duration // about how long it takes on two processors
	IsShort  bool          // it is in the short set
	IsInCI   bool          // CI runs it, although it is neither short nor the test of a command
	IsOnBoth bool          // CI and the release gate run it on both Debian releases
	IsAlone  bool          // no other test may run beside it
	Commands []string      // it is the test of these commands, such as "conf set"
	Debian   string        // the release on its nodes; "": the lab's default
}

// IsInEveryCIRun reports whether .ci/run runs the test.
func (t Test) IsInEveryCIRun() bool {
	return t.Suite == Containers && (t.IsShort || t.IsInCI || len(t.Commands) > 0)
}

// String returns what tells the test from all others.
func (t Test) String() string {
	if t.Debian == "" {
		return t.Name + "  ./" + t.Dir
	}
	return t.Name + "  ./" + t.Dir + "  on " + t.Debian
}

const buildLine = "//go:build linux && node"

var nodeConstraint = regexp.MustCompile(`(?m)^//go:build .*\bnode\b.*`)

// Find returns the node tests of a module. Its error names every test that is not declared correctly.
func Find(module fs.FS) ([]Test, error) {
	var tests []Test
	var faults []error
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isIgnored := entry.Name() == "testdata" || name != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && isIgnored {
			return fs.SkipDir
		}
		if isIgnored || !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		found, err := testsIn(name, source)
		tests, faults = append(tests, found...), append(faults, err)
		return nil
	})
	return tests, errors.Join(append(faults, err)...)
}

func testsIn(name string, source []byte) ([]Test, error) {
	constraint := nodeConstraint.Find(source)
	if constraint == nil {
		return nil, nil
	}
	if string(constraint) != buildLine {
		return nil, fmt.Errorf("%s: the build constraint of node tests is %q", name, buildLine)
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var tests []Test
	var faults []error
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || !isTest(f) {
			continue
		}
		t := Test{Name: f.Name.Name, Dir: path.Dir(name)}
		if err := t.readComments(f.Doc); err != nil {
			faults = append(faults, fmt.Errorf("%s: %s: %w", name, t.Name, err))
			continue
		}
		t.IsAlone = t.Suite != Containers || !slices.ContainsFunc(f.Body.List, isParallelCall)
		tests = append(tests, t)
	}
	return tests, errors.Join(faults...)
}

// isTest leaves out TestBench...: those are measurements that use the helpers of tests, and have make targets of their own.
func isTest(f *ast.FuncDecl) bool {
	rest, ok := strings.CutPrefix(f.Name.Name, "Test")
	return ok && f.Recv == nil && f.Body != nil && rest != "Main" && !strings.HasPrefix(rest, "Bench")
}

func isParallelCall(statement ast.Stmt) bool {
	call, ok := statement.(*ast.ExprStmt)
	return ok && types.ExprString(call.X) == "t.Parallel()"
}

func (t *Test) readComments(doc *ast.CommentGroup) error {
	if doc == nil {
		doc = &ast.CommentGroup{}
	}
	for _, comment := range doc.List {
		directive, ok := strings.CutPrefix(comment.Text, "//suite:")
		if !ok {
			continue
		}
		if err := t.readDirective(directive); err != nil {
			return fmt.Errorf("%s: %w", comment.Text, err)
		}
	}
	if t.Suite == "" {
		return errors.New(`it belongs to no suite; put a line such as "//suite:containers 45s" above it`)
	}
	return nil
}

func (t *Test) readDirective(directive string) error {
	word, rest, _ := strings.Cut(directive, " ")
	if word == "runs" {
		t.Commands = append(t.Commands, strings.Split(rest, ", ")...)
		if slices.Contains(t.Commands, "") {
			return errors.New("want commands, separated by commas")
		}
		return nil
	}
	if t.Suite != "" {
		return errors.New("a test has only one suite")
	}
	t.Suite = Suite(word)
	if !slices.Contains([]Suite{Containers, VMs, Workloads, PVE}, t.Suite) {
		return errors.New("the suites are containers, vms, workloads and pve")
	}

	took, sets, _ := strings.Cut(rest, " ")
	duration, err := time.ParseDuration(took)
	if err != nil || duration <= 0 {
		return errors.New(`want how long it takes, such as "45s"`)
	}
	t.Duration = duration
	return t.readSets(strings.Fields(sets))
}

func (t *Test) readSets(sets []string) error {
	if len(sets) > 0 && t.Suite != Containers {
		return errors.New("want nothing after the duration: CI runs only container tests")
	}
	for _, set := range sets {
		switch set {
		case "short":
			t.IsShort = true
		case "ci":
			t.IsInCI = true
		case "both":
			t.IsOnBoth = true
		default:
			return fmt.Errorf("unknown set %q: the sets are short, ci and both", set)
		}
	}
	return nil
}
