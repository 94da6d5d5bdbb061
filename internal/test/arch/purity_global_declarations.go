//go:build !js && !wasip1

package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// checkPackageVariables reports the package variables that a file declares, because two simulated nodes in one process
// would share them. Sentinel errors and interface assertions are allowed.
func (c *purityChecker) checkPackageVariables(file *ast.File) {
	if ast.IsGenerated(file) {
		return
	}
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		if !ok || group.Tok != token.VAR {
			continue
		}
		for _, s := range group.Specs {
			value := s.(*ast.ValueSpec)
			if !c.isSentinelErrorDecl(value) && !c.isInterfaceAssertion(value) {
				c.addFinding(value.Pos(), "global", "package variable %s: only error sentinels and interface assertions are allowed", value.Names[0].Name)
			}
		}
	}
}

// isSentinelErrorDecl reports whether s has the form var ErrX = errors.New("…"), or calls fmt.Errorf with only
// constants and other sentinel errors. An error built from anything else could hold mutable state.
func (c *purityChecker) isSentinelErrorDecl(s *ast.ValueSpec) bool {
	if len(s.Values) != len(s.Names) {
		return false
	}
	for _, value := range s.Values {
		call, ok := value.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 || !c.isBasicTypedConstant(call.Args[0]) {
			return false
		}
		if c.isCallTo(call, "errors", "New") {
			continue
		}
		if !c.isCallTo(call, "fmt", "Errorf") {
			return false
		}
		for _, arg := range call.Args[1:] {
			if !c.isBasicTypedConstant(arg) && !c.refersToSentinelError(arg) {
				return false
			}
		}
	}
	return true
}

// isBasicTypedConstant reports whether expr is a constant of a predeclared type, which has no methods.
func (c *purityChecker) isBasicTypedConstant(expr ast.Expr) bool {
	value := c.Info.Types[expr]
	if value.Value == nil {
		return false
	}
	_, plain := types.Unalias(value.Type).(*types.Basic)
	return plain
}

// refersToSentinelError reports whether expr names a sentinel error variable of any package. It does not inspect the
// variable's initializer; for the current package, that is checked at the declaration.
func (c *purityChecker) refersToSentinelError(expr ast.Expr) bool {
	v := c.packageVar(expr)
	if v == nil || !types.Identical(v.Type(), types.Universe.Lookup("error").Type()) {
		return false
	}
	return strings.HasPrefix(v.Name(), "Err") || strings.HasPrefix(v.Name(), "err")
}

func (c *purityChecker) isCallTo(call *ast.CallExpr, path, name string) bool {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	object := c.Info.Uses[selector.Sel]
	return object != nil && object.Pkg() != nil && object.Pkg().Path() == path && object.Name() == name
}

// isInterfaceAssertion reports whether s has the form var _ I = value, where I is an interface and value calls no
// function.
func (c *purityChecker) isInterfaceAssertion(s *ast.ValueSpec) bool {
	if s.Type == nil || len(s.Names) != 1 || s.Names[0].Name != "_" || len(s.Values) != 1 {
		return false
	}
	if !types.IsInterface(c.Info.TypeOf(s.Type)) {
		return false
	}
	quiet := true
	ast.Inspect(s.Values[0], func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			fun := c.Info.Types[call.Fun]
			quiet = quiet && (fun.IsType() || fun.IsBuiltin())
		}
		return true
	})
	return quiet
}
