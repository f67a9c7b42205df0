package problem_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// harm is a kind of harm with a code that stands for it.
type harm struct {
	kind problem.HarmKind
	code problem.Code
}

// indirectCodes has the codes of the functions that make harms without naming the codes themselves.
var indirectCodes = map[string][]problem.Code{
	"verdict.acceptedAs":       {problem.CodeNotKnown, problem.CodeMemory, problem.CodeResource, problem.CodeCannotFailOver},
	"verdict.addOutage":        {problem.CodeGuests, problem.CodeNoSuccessor, problem.CodeResource},
	"risk.HarmKind":            nil, // those of risk.Risk
	"upgrade.WhyNodesTakeOver": {problem.CodeFence},
	"doctor.addUnmaskingHarm":  {problem.CodeMasked},
	"network.checkAddedByHand": {problem.CodeAddressAtBoot},
	"pve.WarnOfNewHome":        {problem.CodeLeftover},
	"planner.findDisturbance":  {problem.CodeOwed},

	"splitbrain.addLoss":         {problem.CodeQuorum},
	"verdict.refuseForSuccessor": {problem.CodeNoSuccessor},
}

func TestHarmTableListsExactlyTheHarmsOfTheSourceCode(t *testing.T) {
	made := findHarms(t)
	listed := lists.Map(problem.HarmTable(), func(h problem.HarmInfo) harm { return harm{h.Kind, h.Code} })
	for h, where := range made {
		if !slices.Contains(listed, h) {
			t.Errorf("%s: HarmTable lacks the code %s under %q", where, h.code, h.kind)
		}
	}
	for i, h := range listed {
		if made[h] == "" || slices.Index(listed, h) != i {
			t.Errorf("the row of the code %s under %q is unused or repeated", h.code, h.kind)
		}
	}
}

func TestAWordWithoutASubjectStandsForOneKindOfHarm(t *testing.T) {
	for _, h := range problem.HarmTable() {
		if kinds := h.Code.HarmKinds(); h.Subject == "" && len(kinds) > 1 {
			t.Errorf("a refusal would offer %s for %q, but it covers %q", h.Code, h.Kind, kinds)
		}
	}
}

// harmSearch finds the harms that the source code makes.
type harmSearch struct {
	t     *testing.T
	files *token.FileSet
	kinds map[string]string // the values of the constants, by name
	codes map[string]string
	made  map[harm]string // with a place that makes it
}

func findHarms(t *testing.T) map[harm]string {
	s := harmSearch{t, token.NewFileSet(), constantsOf(t, "harm.go", "HarmKind"), constantsOf(t, "codes.go", "Code"), map[harm]string{}}
	for _, root := range []string{"..", "../../cmd"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(s.files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for _, decl := range file.Decls {
				if f, isFunc := decl.(*ast.FuncDecl); isFunc {
					s.searchFunction(file.Name.Name+"."+f.Name.Name, f)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return s.made
}

// constantsOf returns the string constants of a type in a file of this package.
func constantsOf(t *testing.T, path, typeName string) map[string]string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^\t(\w+) +`+typeName+` = (".*?")`).FindAllStringSubmatch(string(text), -1) {
		values[m[1]], _ = strconv.Unquote(m[2])
	}
	return values
}

// searchFunction pairs each kind that a function passes on or assigns with the codes that go with it.
func (s harmSearch) searchFunction(name string, f *ast.FuncDecl) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			for _, kind := range named(s.kinds, n.Args) {
				s.add(name, n, kind, s.codesOfCall(f, n))
			}
		case *ast.AssignStmt:
			for _, kind := range named(s.kinds, n.Rhs) {
				s.add(name, n, kind, nil)
			}
		case *ast.ReturnStmt:
			for _, kind := range named(s.kinds, n.Results) {
				s.add(name, n, kind, nil)
			}
		case *ast.CompositeLit:
			if isRisk(n.Type) {
				s.addRisks(f, n)
			}
		}
		return true
	})
}

// codesOfCall returns the code among the arguments of a call. For a method such as AsHarm, it is the code in the receiver,
// or in what the function assigns to the receiver.
func (s harmSearch) codesOfCall(f *ast.FuncDecl, call *ast.CallExpr) []string {
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	if codes := named(s.codes, call.Args); len(codes) > 0 || !isMethod || method.Sel.Name != "AsHarm" {
		return codes
	}

	codes := s.codesIn(method.X)
	receiver, isVariable := method.X.(*ast.Ident)
	for n := range ast.Preorder(f) {
		if assign, isAssign := n.(*ast.AssignStmt); isAssign && isVariable && assign.Pos() < call.Pos() {
			if target, isName := assign.Lhs[0].(*ast.Ident); isName && target.Name == receiver.Name {
				codes = append(codes, s.codesIn(assign)...)
			}
		}
	}
	return codes
}

func (s harmSearch) add(function string, at ast.Node, kind string, codes []string) {
	where := s.files.Position(at.Pos()).String()
	indirect, isListed := indirectCodes[function]
	if len(codes) == 0 && !isListed {
		s.t.Errorf("%s: cannot tell the code of this harm; add %s to indirectCodes", where, function)
	}
	for _, code := range append(lists.Map(codes, func(c string) problem.Code { return problem.Code(c) }), indirect...) {
		s.made[harm{problem.HarmKind(kind), code}] = where
	}
}

// addRisks adds the words under which the risks of a function can be accepted. A risk that names no kind is an outage.
func (s harmSearch) addRisks(f *ast.FuncDecl, literal ast.Node) {
	kind, codes := problem.Outage, s.codesIn(f)
	for n := range ast.Preorder(literal) {
		if field, isField := n.(*ast.KeyValueExpr); isField {
			for _, name := range named(s.kinds, []ast.Expr{field.Value}) {
				kind, codes = problem.HarmKind(name), s.codesIn(literal)
			}
		}
	}
	for _, name := range codes {
		code := problem.Code(name)
		for _, r := range []risk.Risk{{Code: code}, {Code: code, IsFault: true}, {Code: code, IsUnknown: true}} {
			s.made[harm{kind, r.AcceptCode()}] = s.files.Position(literal.Pos()).String()
		}
	}
}

func isRisk(typ ast.Expr) bool {
	switch typ := typ.(type) {
	case *ast.ArrayType:
		return isRisk(typ.Elt)
	case *ast.SelectorExpr:
		return isRisk(typ.Sel)
	case *ast.Ident:
		return typ.Name == "Risk"
	}
	return false
}

func (s harmSearch) codesIn(root ast.Node) (codes []string) {
	for n := range ast.Preorder(root) {
		if e, isExpr := n.(ast.Expr); isExpr {
			codes = append(codes, named(s.codes, []ast.Expr{e})...)
		}
	}
	return codes
}

// named returns the values of those expressions that are one of the constants of package problem.
func named(constants map[string]string, exprs []ast.Expr) (values []string) {
	for _, e := range exprs {
		if name, isQualified := e.(*ast.SelectorExpr); isQualified && constants[name.Sel.Name] != "" {
			if pkg, isName := name.X.(*ast.Ident); isName && pkg.Name == "problem" {
				values = append(values, constants[name.Sel.Name])
			}
		}
	}
	return values
}
