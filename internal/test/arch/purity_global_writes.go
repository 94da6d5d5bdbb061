//go:build !js && !wasip1

package arch

import (
	"go/ast"
	"go/token"
	"go/types"
)

// checkGlobalWrites reports a finding if node writes to a package variable, or creates a reference through which one
// could be written.
func (c *purityChecker) checkGlobalWrites(node ast.Node) {
	switch n := node.(type) {
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			c.reportIfPackageVariable(target)
		}
	case *ast.IncDecStmt:
		c.reportIfPackageVariable(n.X)
	case *ast.RangeStmt:
		c.reportIfPackageVariable(n.Key)
		c.reportIfPackageVariable(n.Value)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			c.reportIfPackageVariable(n.X)
		}
	case *ast.SliceExpr:
		if _, ok := underlyingOrNil(c.Info.TypeOf(n.X)).(*types.Array); ok {
			c.reportIfPackageVariable(n.X)
		}
	case *ast.SelectorExpr:
		if c.takesReceiverAddress(n) {
			c.reportIfPackageVariable(n.X)
		}
	case *ast.CallExpr:
		if c.isMutatingBuiltinCall(n) {
			c.reportIfPackageVariable(n.Args[0])
		}
	}
}

// takesReceiverAddress reports whether a method with a pointer receiver is selected
// from a value, which passes the address of the value.
func (c *purityChecker) takesReceiverAddress(n *ast.SelectorExpr) bool {
	selection := c.Info.Selections[n]
	if selection == nil || selection.Kind() != types.MethodVal {
		return false
	}
	receiver := selection.Obj().(*types.Func).Signature().Recv()
	if receiver == nil {
		return false
	}
	_, byPointer := underlyingOrNil(receiver.Type()).(*types.Pointer)
	_, isPointer := underlyingOrNil(selection.Recv()).(*types.Pointer)
	return byPointer && !isPointer
}

// isMutatingBuiltinCall reports whether n calls a builtin that writes through its first argument. That includes append,
// which does so if the slice has spare capacity.
func (c *purityChecker) isMutatingBuiltinCall(n *ast.CallExpr) bool {
	id, ok := ast.Unparen(n.Fun).(*ast.Ident)
	if !ok || len(n.Args) == 0 {
		return false
	}
	builtin, ok := c.Info.Uses[id].(*types.Builtin)
	if !ok {
		return false
	}
	switch builtin.Name() {
	case "append", "clear", "copy", "delete":
		return true
	}
	return false
}

// reportIfPackageVariable reports a finding if target is a package variable of any package, is part of one, or is
// reached through one.
func (c *purityChecker) reportIfPackageVariable(target ast.Expr) {
	for expr := target; expr != nil; {
		if v := c.packageVar(expr); v != nil {
			c.addFinding(target.Pos(), "global", "package variable %s is shared; it must not change", v.Name())
			return
		}
		expr = selectorOrIndexOperand(expr)
	}
}

// selectorOrIndexOperand returns the operand x of an expression such as x.f, x[i] or *x. It returns nil if expr has no
// such operand.
func selectorOrIndexOperand(expr ast.Expr) ast.Expr {
	switch e := expr.(type) {
	case *ast.ParenExpr:
		return e.X
	case *ast.SelectorExpr:
		return e.X
	case *ast.IndexExpr:
		return e.X
	case *ast.SliceExpr:
		return e.X
	case *ast.StarExpr:
		return e.X
	case *ast.TypeAssertExpr:
		return e.X
	}
	return nil
}

// packageVar returns the package variable that expr names, nil if it names
// something else.
func (c *purityChecker) packageVar(expr ast.Expr) *types.Var {
	var id *ast.Ident
	switch e := ast.Unparen(expr).(type) {
	case *ast.Ident:
		id = e
	case *ast.SelectorExpr:
		id = e.Sel
	default:
		return nil
	}
	v, ok := c.Info.Uses[id].(*types.Var)
	if !ok || v.IsField() || v.Pkg() == nil || v.Parent() != v.Pkg().Scope() {
		return nil
	}
	return v
}

func underlyingOrNil(t types.Type) types.Type {
	if t == nil {
		return nil
	}
	return t.Underlying()
}
