package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// A defect is one small change to the source.
type defect struct {
	id   int
	name string // the position and the change, as in "quorum/votes.go:12:7 < to <="
}

// swaps has the wrong operator for each right one, and the function of package planted that chooses between them.
var swaps = map[token.Token]struct {
	wrong    token.Token
	function string
}{
	token.LSS:  {token.LEQ, "Less"},
	token.LEQ:  {token.LSS, "AtMost"},
	token.GTR:  {token.GEQ, "Greater"},
	token.GEQ:  {token.GTR, "AtLeast"},
	token.LAND: {token.LOR, "And"},
	token.LOR:  {token.LAND, "Or"},
	token.ADD:  {token.SUB, "Plus"},
	token.SUB:  {token.ADD, "Minus"},
}

// A planter rewrites source files so that they contain every defect, each behind its own switch.
type planter struct {
	files   *token.FileSet
	info    *types.Info
	defects []defect

	// The changes to the source, by position.
	openings, closings map[token.Pos]string
	isDeleted          map[token.Pos]bool
}

func newPlanter() *planter {
	return &planter{
		files:     token.NewFileSet(),
		info:      &types.Info{Types: map[ast.Expr]types.TypeAndValue{}},
		openings:  map[token.Pos]string{},
		closings:  map[token.Pos]string{},
		isDeleted: map[token.Pos]bool{},
	}
}

// rewrite returns the source of a file with its defects. Every line keeps its number.
func (p *planter) rewrite(file *ast.File, source []byte) string {
	before := len(p.defects)
	ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
		switch n := n.(type) {
		case ast.Expr:
			if isConstant := p.info.Types[n].Value != nil; isConstant {
				return false
			}
			p.plantInExpression(n, parents[len(parents)-1])
		case ast.Stmt:
			if canDrop(n, parents[len(parents)-1]) {
				id := p.add(n.Pos(), "statement dropped")
				p.wrap(n, fmt.Sprintf("if !planted.IsActive(%d) { ", id), " }")
			}
		}
		return true
	})
	if len(p.defects) > before {
		p.wrap(file.Name, "", `; import "clusterctl/test/mutate/planted"`)
	}

	var out strings.Builder
	for offset, b := range source {
		pos := file.FileStart + token.Pos(offset)
		out.WriteString(p.closings[pos] + p.openings[pos])
		if !p.isDeleted[pos] {
			out.WriteByte(b)
		}
	}
	return out.String()
}

func (p *planter) plantInExpression(e ast.Expr, parent ast.Node) {
	binary, isBinary := e.(*ast.BinaryExpr)
	_, isCondition := parent.(*ast.IfStmt)
	isEquality := isBinary && (binary.Op == token.EQL || binary.Op == token.NEQ)
	if isCondition || isEquality {
		pos := e.Pos()
		if isBinary {
			pos = binary.OpPos
		}
		p.wrap(e, fmt.Sprintf("planted.Condition(%d, ", p.add(pos, "condition negated")), ")")
	}
	if isBinary {
		p.swapOperator(binary)
	}
}

func (p *planter) swapOperator(e *ast.BinaryExpr) {
	swap, canSwap := swaps[e.Op]
	if !canSwap {
		return
	}
	result, isBasic := p.info.TypeOf(e).Underlying().(*types.Basic)
	if !isBasic || result.Info()&types.IsString != 0 {
		return
	}

	id := p.add(e.OpPos, fmt.Sprintf("%s to %s", e.Op, swap.wrong))
	p.wrap(e, fmt.Sprintf("planted.%s(%d, ", swap.function, id), ")")
	p.wrap(e.X, "", ",")
	for i := range e.Op.String() {
		p.isDeleted[e.OpPos+token.Pos(i)] = true
	}
	if e.Op == token.LAND || e.Op == token.LOR {
		p.wrap(e.Y, "func() bool { return ", " }")
	}
}

// canDrop reports whether the function still compiles if the statement becomes conditional.
func canDrop(s ast.Stmt, parent ast.Node) bool {
	switch parent.(type) {
	case *ast.BlockStmt, *ast.CaseClause:
	default:
		return false
	}

	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.BranchStmt:
		return s.Tok == token.BREAK || s.Tok == token.CONTINUE
	case *ast.ExprStmt:
		return !strings.HasPrefix(types.ExprString(s.X), "panic(")
	case *ast.IncDecStmt:
		return true
	}
	return false
}

// add lists a new defect, and returns its id.
func (p *planter) add(pos token.Pos, change string) int {
	id := len(p.defects) + 1
	p.defects = append(p.defects, defect{id: id, name: fmt.Sprintf("%s %s", p.files.Position(pos), change)})
	return id
}

// wrap puts text around a node, inside the text of earlier calls.
func (p *planter) wrap(n ast.Node, opening, closing string) {
	p.openings[n.Pos()] += opening
	p.closings[n.End()] = closing + p.closings[n.End()]
}
