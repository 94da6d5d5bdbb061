package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
)

// pureLibraryFunc matches the full names of functions of the standard library that have no side effects.
var pureLibraryFunc = regexp.MustCompile(`^(\(time\.\w+\)\.|(bytes|cmp|errors|math|math/bits|strings|unicode/utf8)\.|` +
	`slices\.(BinarySearch|Compare|Contains|Equal|Index|Max|Min))`)

// purityChecker finds code without side effects, which the baseline may evaluate without changing a run. It is
// conservative: code that it does not understand counts as impure.
type purityChecker struct {
	functions map[string]checkedFunc // by full name
	isPure    map[string]bool        // results so far
}

type checkedFunc struct {
	declaration *ast.FuncDecl
	info        *types.Info
}

func newPurityChecker() *purityChecker {
	return &purityChecker{functions: make(map[string]checkedFunc), isPure: make(map[string]bool)}
}

// addFile makes the functions of a file known.
func (p *purityChecker) addFile(file *ast.File, info *types.Info) {
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			p.functions[info.Defs[f.Name].(*types.Func).FullName()] = checkedFunc{f, info}
		}
	}
}

// isPureNode reports whether running root changes only variables that root itself declares.
func (p *purityChecker) isPureNode(root ast.Node, info *types.Info) bool {
	for n := range ast.Preorder(root) {
		pure := true
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				pure = pure && isLocalTarget(target, root, info)
			}
		case *ast.IncDecStmt:
			pure = isLocalTarget(n.X, root, info)
		case *ast.RangeStmt:
			pure = n.Tok != token.ASSIGN
		case *ast.GoStmt, *ast.SendStmt:
			pure = false
		case *ast.UnaryExpr:
			pure = n.Op != token.ARROW
		case *ast.IndexExpr: // an element of a table of functions is unknown code
			pure = !isFuncType(info.TypeOf(n)) || isFuncType(info.TypeOf(n.X))
		case *ast.Ident:
			pure = p.isPureUse(info.Uses[n], root)
		}
		if !pure {
			return false
		}
	}
	return true
}

// isPureUse reports whether root stays pure if it refers to object. A reference to a function counts as a call.
func (p *purityChecker) isPureUse(object types.Object, root ast.Node) bool {
	switch object := object.(type) {
	case *types.Func:
		return p.isPureFunc(object.Origin().FullName())
	case *types.Builtin:
		switch object.Name() {
		case "len", "cap", "min", "max", "make", "new", "panic":
			return true
		}
		return false
	case *types.Var:
		// A function that is passed as an argument is checked at the call.
		return !isFuncType(object.Type()) || object.Kind() == types.ParamVar && isDeclaredIn(object, root)
	}
	return true
}

func (p *purityChecker) isPureFunc(name string) bool {
	f, hasSource := p.functions[name]
	if !hasSource {
		return pureLibraryFunc.MatchString(name)
	}
	if _, known := p.isPure[name]; !known {
		p.isPure[name] = false // for recursive calls
		p.isPure[name] = p.isPureNode(f.declaration, f.info)
	}
	return p.isPure[name]
}

// isLocalTarget reports whether an assignment to target changes only a variable that root declares.
func isLocalTarget(target ast.Expr, root ast.Node, info *types.Info) bool {
	switch target := target.(type) {
	case *ast.Ident:
		return target.Name == "_" || isDeclaredIn(info.ObjectOf(target), root)
	case *ast.SelectorExpr:
		field := info.Selections[target]
		return field != nil && !field.Indirect() && isLocalTarget(target.X, root, info)
	}
	return false
}

func isDeclaredIn(object types.Object, n ast.Node) bool {
	return object != nil && n.Pos() <= object.Pos() && object.Pos() < n.End()
}

func isFuncType(t types.Type) bool {
	if t == nil {
		return false
	}
	_, ok := t.Underlying().(*types.Signature)
	return ok
}
