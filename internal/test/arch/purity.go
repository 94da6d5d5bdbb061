//go:build !js && !wasip1

package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// checkDeterminism checks that the packages which the policy marks as pure contain no source of nondeterminism. Their
// tests are not checked.
func (t *sourceTree) checkDeterminism(r *findingCollector) error {
	var pure []*treePackage
	for _, m := range t.packages {
		if policy := policyFor(t.relativeImportPath(m.path)); policy != nil && policy.pure {
			pure = append(pure, m)
			checkExcludedFiles(r, m)
		}
	}
	all, err := t.typeCheck(runtime.GOARCH, pure)
	if err != nil {
		return err
	}
	for _, c := range all {
		for _, e := range c.Errors {
			at := c.Fset.Position(e.Pos)
			r.add(at.Filename, at.Line, "load", "cannot check code that has a type error: %s", e.Msg)
		}
		for _, file := range c.Files {
			w := purityChecker{report: r, CheckedPackage: c}
			ast.Inspect(file, w.visit)
			w.checkPackageVariables(file)
		}
		checkInferredVariableTypes(r, c)
	}
	return nil
}

// checkExcludedFiles reports files that the host's build excludes. They are not type-checked, so they could hide any
// violation.
func checkExcludedFiles(r *findingCollector, pkg *treePackage) {
	for _, name := range pkg.skipped {
		if !strings.HasSuffix(name, "_test.go") {
			r.add(filepath.Join(pkg.dir, name), 1, "constraint", "%s is not part of the package on every platform", name)
		}
	}
}

// checkInferredVariableTypes reports variables of a forbidden type that are declared by := or range. No type expression
// names their type, so the other checks would miss them.
func checkInferredVariableTypes(r *findingCollector, c *gosource.CheckedPackage) {
	for id, object := range c.Info.Defs {
		if v, ok := object.(*types.Var); ok {
			if rule, why := ruleViolatedByType(v.Type()); rule != "" {
				at := c.Fset.Position(id.Pos())
				r.add(at.Filename, at.Line, rule, "%s", why)
			}
		}
	}
}

// purityChecker checks that one file of a pure package contains no source of nondeterminism.
type purityChecker struct {
	report *findingCollector
	*gosource.CheckedPackage
}

func (c *purityChecker) addFinding(pos token.Pos, rule, format string, args ...any) {
	at := c.Fset.Position(pos)
	c.report.add(at.Filename, at.Line, rule, format, args...)
}

func (c *purityChecker) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GoStmt:
		c.addFinding(n.Pos(), "go", "go statement: the scheduler decides the order")
	case *ast.SelectStmt:
		c.addFinding(n.Pos(), "select", "select: the runtime chooses a ready case at random")
	case *ast.SendStmt:
		c.addFinding(n.Pos(), "channel", "channel send")
	case *ast.UnaryExpr:
		c.checkChannelReceive(n)
	case *ast.RangeStmt:
		c.checkRangeStmt(n)
	case *ast.BasicLit:
		if n.Kind == token.FLOAT || n.Kind == token.IMAG {
			c.addFinding(n.Pos(), "float", "literal %s: use an integer or a ratio of integers", n.Value)
		}
	case *ast.Ident:
		c.checkIdentifier(n)
	}
	c.checkGlobalWrites(node)
	if expr, ok := node.(ast.Expr); ok {
		c.checkExpr(expr)
	}
	return true
}

func (c *purityChecker) checkExpr(expr ast.Expr) {
	value, ok := c.Info.Types[expr]
	if !ok {
		return
	}
	if rule, why := ruleViolatedByType(value.Type); rule != "" {
		c.addFinding(expr.Pos(), rule, "%s", why)
	}
	c.checkPointerFormat(expr, value)
}

func (c *purityChecker) checkChannelReceive(n *ast.UnaryExpr) {
	if n.Op == token.ARROW {
		c.addFinding(n.Pos(), "channel", "channel receive")
	}
}

func (c *purityChecker) checkRangeStmt(n *ast.RangeStmt) {
	t := c.Info.TypeOf(n.X)
	if anyInTypeSet(t, isMap) {
		c.addFinding(n.Pos(), "maprange", "range over a map has a random order; keep a sorted slice of the keys")
	}
	if anyInTypeSet(t, isChan) {
		c.addFinding(n.Pos(), "channel", "range over a channel")
	}
}

func (c *purityChecker) checkIdentifier(id *ast.Ident) {
	switch object := c.Info.Uses[id].(type) {
	case nil:
	case *types.Builtin:
		switch object.Name() {
		case "close":
			c.addFinding(id.Pos(), "channel", "channel close")
		case "print", "println":
			c.addFinding(id.Pos(), "io", "%s writes to standard error", object.Name())
		}
	default:
		if v, ok := nameRestrictionFor(object); ok && slices.Contains(v.names, object.Name()) != v.except {
			c.addFinding(id.Pos(), v.rule, "%s.%s: %s", object.Pkg().Path(), object.Name(), v.why)
		}
	}
}

// nameRestrictionFor returns the restriction for the package that declares object, if object is a package-level name
// and its package has one.
func nameRestrictionFor(object types.Object) (nameRestriction, bool) {
	if object.Pkg() == nil || object.Parent() != object.Pkg().Scope() {
		return nameRestriction{}, false
	}
	v, ok := nameRestrictions[object.Pkg().Path()]
	return v, ok
}
