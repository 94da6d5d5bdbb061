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
	number int    // from 1 on
	file   string // from the root
	line   int
	name   string // file, function and edit; stable when other mutants are added or removed
}

// maxExprLen is the length of the longest expression that a mutation may duplicate, or a mutant's name may quote.
const maxExprLen = 120

// mutator instruments a file with mutants.
type mutator struct {
	set        *token.FileSet
	info       *types.Info
	path, text string
	first      int // number of the first mutant
	function   string
	seen       map[string]int // names
	found      []mutant
	edits      edits
	stack      []ast.Node
}

// mutateFunc adds the mutants of a function.
func (c *mutator) mutateFunc(f *ast.FuncDecl) {
	c.function = f.Name.Name
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if n == nil {
			c.stack = c.stack[:len(c.stack)-1]
			return true
		}
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST || c.isUnobservable(n) {
			return false
		}
		c.mutateNode(n)
		c.stack = append(c.stack, n)
		return true
	})
}

// isUnobservable reports whether n is a call that does not affect a node's behavior: formatting, logging, a probe, or
// clearing a slice to release memory.
func (c *mutator) isUnobservable(n ast.Node) bool {
	if statement, ok := n.(*ast.ExprStmt); ok {
		n = statement.X
	}
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	switch name := c.source(call.Fun); name {
	case "clear":
		_, slice := c.info.TypeOf(call.Args[0]).Underlying().(*types.Slice)
		return slice
	default:
		_, method, _ := strings.Cut(name, ".")
		return method == "probe" || method == "log" || method == "alarm" || name == "say" || strings.HasPrefix(name, "fmt.")
	}
}

func (c *mutator) parent() ast.Node {
	if len(c.stack) == 0 {
		return nil
	}
	return c.stack[len(c.stack)-1]
}

// mutateNode applies the mutation rules to one syntax node.
func (c *mutator) mutateNode(n ast.Node) {
	if condition, ok := n.(ast.Expr); ok && c.isCondition(condition) {
		c.wrap(n, fmt.Sprintf("(mutants0.Is(%d) != (", c.add(n, "not ")), "))")
	}
	switch n := n.(type) {
	case ast.Stmt:
		c.dropStatement(n)
	case *ast.BinaryExpr:
		c.binary(n)
	case *ast.CallExpr:
		c.call(n)
	case *ast.Ident:
		if value := c.info.Types[n].Value; value != nil && c.info.Uses[n] == types.Universe.Lookup(n.Name) && (n.Name == "true" || n.Name == "false") {
			if id := c.add(n, "not "); n.Name == "true" {
				c.replace(n, fmt.Sprintf("!mutants0.Is(%d)", id))
			} else {
				c.replace(n, fmt.Sprintf("mutants0.Is(%d)", id))
			}
		}
	}
}

// dropStatement adds a mutant that skips a statement in a block, if the code still compiles without it.
func (c *mutator) dropStatement(n ast.Stmt) {
	switch c.parent().(type) {
	case *ast.BlockStmt, *ast.CaseClause:
	default:
		return
	}
	switch n := n.(type) {
	case *ast.AssignStmt:
		if n.Tok == token.DEFINE || c.source(n.Lhs[0]) == "_" {
			return
		}
	case *ast.ReturnStmt:
		if len(n.Results) > 0 || len(c.stack) == 1 {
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
	c.wrap(n, fmt.Sprintf("if !mutants0.Is(%d) { ", c.add(n, "without ")), " }")
}

// isCondition reports whether n is the whole condition of an if, for or case, and is not an && or || expression.
func (c *mutator) isCondition(n ast.Expr) bool {
	if b, ok := n.(*ast.BinaryExpr); ok && (b.Op == token.LAND || b.Op == token.LOR) {
		return false // its operands are mutated instead
	}
	switch p := c.parent().(type) {
	case *ast.IfStmt:
		return p.Cond == n
	case *ast.ForStmt:
		return p.Cond == n
	case *ast.CaseClause:
		basic, ok := c.info.TypeOf(n).Underlying().(*types.Basic)
		return ok && basic.Info()&types.IsBoolean != 0 && c.info.Types[n].Value == nil
	}
	return false
}

func (c *mutator) binary(n *ast.BinaryExpr) {
	if c.info.Types[n].Value != nil {
		return
	}
	switch n.Op {
	case token.LAND:
		for _, part := range []ast.Expr{n.X, n.Y} {
			if b, ok := part.(*ast.BinaryExpr); !ok || b.Op != token.LAND {
				c.wrapPart(part, "(mutants0.Is(%d) || ")
			}
		}
	case token.LOR:
		for _, part := range []ast.Expr{n.X, n.Y} {
			if b, ok := part.(*ast.BinaryExpr); !ok || b.Op != token.LOR {
				c.wrapPart(part, "(!mutants0.Is(%d) && ")
			}
		}
	case token.LSS, token.GTR:
		if both, ok := c.equality(n); ok {
			c.wrap(n, "(", fmt.Sprintf(" || mutants0.Is(%d) && %s)", c.add(n, "or equal: "), both))
		}
	case token.LEQ, token.GEQ:
		if both, ok := c.equality(n); ok {
			c.wrap(n, "(", fmt.Sprintf(" && !(mutants0.Is(%d) && %s))", c.add(n, "not equal: "), both))
		}
	case token.ADD, token.SUB:
		if one, ok := n.Y.(*ast.BasicLit); ok && one.Value == "1" && c.info.Types[n.X].Value == nil && c.isShort(n.X) {
			kind := ""
			if basic, ok := c.info.TypeOf(n).(*types.Basic); ok { // the type of a shift cannot be inferred
				kind = "[" + basic.Name() + "]"
			}
			c.wrap(n, fmt.Sprintf("mutants0.Or%s(%d, ", kind, c.add(n, "without 1: ")), ", "+c.source(n.X)+")")
		}
	default:
	}
}

// wrapPart leaves out a part of a condition.
func (c *mutator) wrapPart(part ast.Expr, with string) {
	c.wrap(part, fmt.Sprintf(with+"(", c.add(part, "without part ")), "))")
}

// equality returns an equality comparison of n's operands, and whether they are short enough to duplicate.
func (c *mutator) equality(n *ast.BinaryExpr) (string, bool) {
	return "(" + c.source(n.X) + ") == (" + c.source(n.Y) + ")", c.isShort(n.X) && c.isShort(n.Y)
}

func (c *mutator) isShort(n ast.Expr) bool {
	return n.End()-n.Pos() <= maxExprLen && !strings.Contains(c.source(n), "func(")
}

// call adds a mutant that swaps min and max, or the first two adjacent arguments of the same type.
func (c *mutator) call(n *ast.CallExpr) {
	if c.info.Types[n].Value != nil || c.info.Types[n.Fun].IsType() {
		return
	}
	if name, ok := n.Fun.(*ast.Ident); ok && c.info.Uses[name] == types.Universe.Lookup(name.Name) {
		if (name.Name == "min" || name.Name == "max") && len(n.Args) == 2 {
			id := c.add(n, "the other of ")
			c.replace(name, "mutants0."+strings.ToUpper(name.Name[:1])+name.Name[1:])
			c.edits.replace(c.offset(n.Lparen)+1, 0, fmt.Sprintf("%d, ", id))
		}
		return
	}
	for i := range len(n.Args) - 1 {
		a, b := n.Args[i], n.Args[i+1]
		if !c.isVariable(a) || !c.isVariable(b) || !types.Identical(c.info.TypeOf(a), c.info.TypeOf(b)) || c.source(a) == c.source(b) {
			continue
		}
		id := c.add(n, "swapped ")
		c.wrap(a, fmt.Sprintf("mutants0.Or(%d, ", id), ", "+c.source(b)+")")
		c.wrap(b, fmt.Sprintf("mutants0.Or(%d, ", id), ", "+c.source(a)+")")
		return
	}
}

// isVariable reports whether n is a variable or field, which can be evaluated twice at no cost.
func (c *mutator) isVariable(n ast.Expr) bool {
	switch n := n.(type) {
	case *ast.Ident:
		_, ok := c.info.Uses[n].(*types.Var)
		return ok
	case *ast.SelectorExpr:
		v, ok := c.info.Uses[n.Sel].(*types.Var)
		return ok && v.IsField() && c.isVariable(n.X)
	}
	return false
}

func (c *mutator) source(n ast.Node) string { return c.text[c.offset(n.Pos()):c.offset(n.End())] }

func (c *mutator) offset(p token.Pos) int { return c.set.Position(p).Offset }

// add names a mutant and returns its number.
func (c *mutator) add(n ast.Node, what string) int {
	text := strings.Join(strings.Fields(c.source(n)), " ")
	if runes := []rune(text); len(runes) > maxExprLen {
		text = string(runes[:maxExprLen]) + "…"
	}
	name := fmt.Sprintf("%s %s: %s%s", c.path, c.function, what, text)
	if c.seen[name]++; c.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", c.seen[name])
	}
	number := c.first + len(c.found)
	c.found = append(c.found, mutant{number: number, file: c.path, line: c.set.Position(n.Pos()).Line, name: name})
	return number
}

// wrap puts texts before and after a part of the code.
func (c *mutator) wrap(n ast.Node, before, after string) {
	c.edits.wrap(c.offset(n.Pos()), c.offset(n.End()), before, after)
}

func (c *mutator) replace(n ast.Node, text string) {
	c.edits.replace(c.offset(n.Pos()), int(n.End()-n.Pos()), text)
}
