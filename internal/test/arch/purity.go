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

// checkPurity checks the code of the pure packages, excluding tests.
func (t *tree) checkPurity(r *report) error {
	var pure []*member
	for _, m := range t.packages {
		if policy := policyFor(t.local(m.path)); policy != nil && policy.pure {
			pure = append(pure, m)
			checkSkipped(r, m)
		}
	}
	all, err := t.typeCheck(runtime.GOARCH, pure)
	if err != nil {
		return err
	}
	for _, c := range all {
		for _, e := range c.Errors {
			at := c.Fset.Position(e.Pos)
			r.add(at.Filename, at.Line, "load", "the guard cannot check this: %s", e.Msg)
		}
		for _, file := range c.Files {
			w := walker{report: r, Checked: c}
			ast.Inspect(file, w.visit)
			w.globals(file)
		}
		checkDefs(r, c)
	}
	return nil
}

// checkSkipped reports files that the host's build excludes. They are not type-checked, so they could hide any
// violation.
func checkSkipped(r *report, m *member) {
	for _, name := range m.skipped {
		if !strings.HasSuffix(name, "_test.go") {
			r.add(filepath.Join(m.dir, name), 1, "constraint", "%s is not part of the package on every platform", name)
		}
	}
}

// checkDefs finds variables of a forbidden type that no type expression
// names: those that := or range declare.
func checkDefs(r *report, c *gosource.Checked) {
	for id, object := range c.Info.Defs {
		if v, ok := object.(*types.Var); ok {
			if rule, why := forbiddenType(v.Type()); rule != "" {
				at := c.Fset.Position(id.Pos())
				r.add(at.Filename, at.Line, rule, "%s", why)
			}
		}
	}
}

// A walker checks one file, node by node.
type walker struct {
	report *report
	*gosource.Checked
}

func (w *walker) add(pos token.Pos, rule, format string, args ...any) {
	at := w.Fset.Position(pos)
	w.report.add(at.Filename, at.Line, rule, format, args...)
}

func (w *walker) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GoStmt:
		w.add(n.Pos(), "go", "go statement: the scheduler decides the order")
	case *ast.SelectStmt:
		w.add(n.Pos(), "select", "select: the runtime chooses a ready case at random")
	case *ast.SendStmt:
		w.add(n.Pos(), "channel", "channel send")
	case *ast.UnaryExpr:
		w.unary(n)
	case *ast.RangeStmt:
		w.ranges(n)
	case *ast.BasicLit:
		if n.Kind == token.FLOAT || n.Kind == token.IMAG {
			w.add(n.Pos(), "float", "literal %s: use an integer or a ratio of integers", n.Value)
		}
	case *ast.Ident:
		w.ident(n)
	}
	w.mutations(node)
	if expr, ok := node.(ast.Expr); ok {
		w.expr(expr)
	}
	return true
}

func (w *walker) expr(expr ast.Expr) {
	value, ok := w.Info.Types[expr]
	if !ok {
		return
	}
	if rule, why := forbiddenType(value.Type); rule != "" {
		w.add(expr.Pos(), rule, "%s", why)
	}
	w.address(expr, value)
}

func (w *walker) unary(n *ast.UnaryExpr) {
	if n.Op == token.ARROW {
		w.add(n.Pos(), "channel", "channel receive")
	}
}

func (w *walker) ranges(n *ast.RangeStmt) {
	t := w.Info.TypeOf(n.X)
	if anyTerm(t, isMap) {
		w.add(n.Pos(), "maprange", "range over a map has a random order; keep a sorted slice of the keys")
	}
	if anyTerm(t, isChan) {
		w.add(n.Pos(), "channel", "range over a channel")
	}
}

func (w *walker) ident(id *ast.Ident) {
	switch object := w.Info.Uses[id].(type) {
	case nil:
	case *types.Builtin:
		switch object.Name() {
		case "close":
			w.add(id.Pos(), "channel", "channel close")
		case "print", "println":
			w.add(id.Pos(), "io", "%s writes to standard error", object.Name())
		}
	default:
		if v, ok := vocabularyOf(object); ok && slices.Contains(v.names, object.Name()) != v.except {
			w.add(id.Pos(), v.rule, "%s.%s: %s", object.Pkg().Path(), object.Name(), v.why)
		}
	}
}

// vocabularyOf finds the vocabulary that a package-level name falls under.
func vocabularyOf(object types.Object) (vocabulary, bool) {
	if object.Pkg() == nil || object.Parent() != object.Pkg().Scope() {
		return vocabulary{}, false
	}
	v, ok := vocabularies[object.Pkg().Path()]
	return v, ok
}
