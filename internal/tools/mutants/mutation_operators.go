package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// mutant is one small change of the code.
type mutant struct {
	number   int    // starts at 1
	file     string // relative to the module root
	line     int
	name     string // function and edit; stable when code moves, and when other mutants are added or removed
	harmless string // the reason from harmless.txt, or ""

	original, mutated string // the whole condition; "" if the mutant does not change one
}

// maxExprLen is the length of the longest expression that a mutation may duplicate, or a mutant's name may quote.
const maxExprLen = 120

// mutator instruments a file with mutants.
type mutator struct {
	set        *token.FileSet
	info       *types.Info
	purity     *purityChecker
	path, text string
	first      int                   // number of the first mutant
	isBaseline bool                  // the code is to record which mutants are triggered, and never turns one on
	includes   func(number int) bool // selects the mutants for which the code is edited
	function   string                // "Function" or "Type.Method"
	seen       map[string]int        // how often each mutant name has occurred, in any file
	found      []mutant
	edits      textEdits
	stack      []ast.Node
}

// mutateFunc adds the mutants of a function.
func (m *mutator) mutateFunc(f *ast.FuncDecl) {
	m.function = f.Name.Name
	if f.Recv != nil {
		receiver, _, _ := strings.Cut(m.sourceText(f.Recv.List[0].Type), "[")
		m.function = strings.TrimPrefix(receiver, "*") + "." + m.function
	}
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if n == nil {
			m.stack = m.stack[:len(m.stack)-1]
			return true
		}
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST || m.isUnobservable(n) {
			return false
		}
		m.mutateNode(n)
		m.stack = append(m.stack, n)
		return true
	})
}

// isUnobservable reports whether n is a call that does not affect a node's behavior: formatting, logging, a probe, or
// clearing a slice to release memory.
func (m *mutator) isUnobservable(n ast.Node) bool {
	if statement, ok := n.(*ast.ExprStmt); ok {
		n = statement.X
	}
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	switch name := m.sourceText(call.Fun); name {
	case "clear":
		_, slice := m.info.TypeOf(call.Args[0]).Underlying().(*types.Slice)
		return slice
	default:
		_, method, _ := strings.Cut(name, ".")
		return method == "probe" || method == "log" || method == "alarm" || name == "say" || strings.HasPrefix(name, "fmt.")
	}
}

func (m *mutator) parent() ast.Node {
	if len(m.stack) == 0 {
		return nil
	}
	return m.stack[len(m.stack)-1]
}

// mutateNode applies the mutation rules to one syntax node.
func (m *mutator) mutateNode(n ast.Node) {
	if condition, ok := n.(ast.Expr); ok && m.isCondition(condition) {
		m.negateCondition(condition)
	}
	switch n := n.(type) {
	case ast.Stmt:
		m.dropStatement(n)
	case *ast.BinaryExpr:
		m.mutateBinaryExpr(n)
	case *ast.CallExpr:
		m.mutateCall(n)
	case *ast.Ident:
		isBoolean := n.Name == "true" || n.Name == "false"
		if value := m.info.Types[n].Value; value != nil && m.info.Uses[n] == types.Universe.Lookup(n.Name) && isBoolean {
			if id := m.registerMutant(n, "not "); n.Name == "true" {
				m.replaceNode(n, fmt.Sprintf("!mutants0.Is(%d)", id))
			} else {
				m.replaceNode(n, fmt.Sprintf("mutants0.Is(%d)", id))
			}
		}
	}
}

// dropStatement adds a mutant that skips a statement in a block, if the code still compiles without it.
func (m *mutator) dropStatement(n ast.Stmt) {
	switch m.parent().(type) {
	case *ast.BlockStmt, *ast.CaseClause:
	default:
		return
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		if n.Tok == token.DEFINE || m.sourceText(n.Lhs[0]) == "_" {
			return
		}
	case *ast.ReturnStmt:
		if len(n.Results) > 0 || len(m.stack) == 1 {
			return
		}
	case *ast.BranchStmt:
		if n.Tok != token.CONTINUE && n.Tok != token.BREAK {
			return
		}
	case *ast.ExprStmt, *ast.IncDecStmt:
	default:
		return
	}
	m.wrapNode(n, fmt.Sprintf("if !mutants0.Is(%d) { ", m.registerMutant(n, "without ")), " }")
}

// isCondition reports whether n is the whole condition of an if, for or case, and is not an && or || expression.
func (m *mutator) isCondition(n ast.Expr) bool {
	if b, ok := n.(*ast.BinaryExpr); ok && (b.Op == token.LAND || b.Op == token.LOR) {
		return false // its operands are mutated instead
	}
	switch p := m.parent().(type) {
	case *ast.IfStmt:
		return p.Cond == n
	case *ast.ForStmt:
		return p.Cond == n
	case *ast.CaseClause:
		basic, ok := m.info.TypeOf(n).Underlying().(*types.Basic)
		return ok && basic.Info()&types.IsBoolean != 0 && m.info.Types[n].Value == nil
	}
	return false
}

func (m *mutator) mutateBinaryExpr(n *ast.BinaryExpr) {
	if m.info.Types[n].Value != nil {
		return
	}
	switch n.Op {
	case token.LAND, token.LOR:
		m.dropOperands(n)
	case token.LSS, token.GTR, token.LEQ, token.GEQ:
		m.shiftBound(n)
	case token.ADD, token.SUB:
		if one, ok := n.Y.(*ast.BasicLit); ok && one.Value == "1" && m.info.Types[n.X].Value == nil && m.canDuplicate(n.X) {
			kind := ""
			if basic, ok := m.info.TypeOf(n).(*types.Basic); ok { // the type of a shift cannot be inferred
				kind = "[" + basic.Name() + "]"
			}
			m.wrapNode(n, fmt.Sprintf("mutants0.Or%s(%d, ", kind, m.registerMutant(n, "without 1: ")), ", "+m.sourceText(n.X)+")")
		}
	default:
	}
}

func (m *mutator) canDuplicate(n ast.Expr) bool {
	return n.End()-n.Pos() <= maxExprLen && !strings.Contains(m.sourceText(n), "func(")
}

// mutateCall adds a mutant that swaps min and max, or the first two adjacent arguments of the same type.
func (m *mutator) mutateCall(n *ast.CallExpr) {
	if m.info.Types[n].Value != nil || m.info.Types[n.Fun].IsType() {
		return
	}
	if name, ok := n.Fun.(*ast.Ident); ok && m.info.Uses[name] == types.Universe.Lookup(name.Name) {
		if (name.Name == "min" || name.Name == "max") && len(n.Args) == 2 {
			id := m.registerMutant(n, "the other of ")
			m.replaceNode(name, "mutants0."+strings.ToUpper(name.Name[:1])+name.Name[1:])
			m.replaceText(n.Lparen+1, n.Lparen+1, fmt.Sprintf("%d, ", id))
		}
		return
	}
	for i := range len(n.Args) - 1 {
		a := n.Args[i]
		b := n.Args[i+1]
		canSwap := m.isVariable(a) && m.isVariable(b) && types.Identical(m.info.TypeOf(a), m.info.TypeOf(b))
		if !canSwap || m.sourceText(a) == m.sourceText(b) {
			continue
		}
		id := m.registerMutant(n, "swapped ")
		m.wrapNode(a, fmt.Sprintf("mutants0.Or(%d, ", id), ", "+m.sourceText(b)+")")
		m.wrapNode(b, fmt.Sprintf("mutants0.Or(%d, ", id), ", "+m.sourceText(a)+")")
		return
	}
}

// isVariable reports whether n is a variable or field, which can be evaluated twice at no cost.
func (m *mutator) isVariable(n ast.Expr) bool {
	switch n := n.(type) {
	case *ast.Ident:
		_, ok := m.info.Uses[n].(*types.Var)
		return ok
	case *ast.SelectorExpr:
		v, ok := m.info.Uses[n.Sel].(*types.Var)
		return ok && v.IsField() && m.isVariable(n.X)
	}
	return false
}

func (m *mutator) sourceText(n ast.Node) string { return m.text[m.offset(n.Pos()):m.offset(n.End())] }

func (m *mutator) offset(p token.Pos) int { return m.set.Position(p).Offset }

// registerMutant records a new mutant of n under a unique name, and returns its number.
func (m *mutator) registerMutant(n ast.Node, description string) int {
	text := collapseSpace(m.sourceText(n))
	if runes := []rune(text); len(runes) > maxExprLen {
		text = string(runes[:maxExprLen]) + "…"
	}
	name := fmt.Sprintf("%s: %s%s", m.function, description, text)
	m.seen[name]++
	if m.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", m.seen[name])
	}
	number := m.first + len(m.found)
	m.found = append(m.found, mutant{number: number, file: m.path, line: m.set.Position(n.Pos()).Line, name: name})
	return number
}

// isLatestIncluded reports whether the code is to be edited for the mutant that was registered last.
func (m *mutator) isLatestIncluded() bool { return m.includes(m.found[len(m.found)-1].number) }

// wrapNode inserts the texts before and after around the source code of n, for the mutant that was registered last.
func (m *mutator) wrapNode(n ast.Node, before, after string) {
	if m.isLatestIncluded() {
		m.edits.wrap(m.offset(n.Pos()), m.offset(n.End()), before, after)
	}
}

func (m *mutator) replaceNode(n ast.Node, text string) { m.replaceText(n.Pos(), n.End(), text) }

// replaceText replaces a range of the source code, for the mutant that was registered last.
func (m *mutator) replaceText(from, to token.Pos, text string) {
	if m.isLatestIncluded() {
		m.edits.replace(m.offset(from), int(to-from), text)
	}
}
