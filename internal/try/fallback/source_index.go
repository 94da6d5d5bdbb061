package fallback

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// sourceIndex indexes the reachable source of the analyzed program by name.
type sourceIndex struct {
	project.Source
	stringLiterals []string            // distinct single-line string literals
	values         map[string]ast.Expr // constants and package variables, by name
	structs        map[string][]*ast.StructType
}

func indexSource(src project.Source) *sourceIndex {
	src.Files, src.Imports = slices.Clone(src.Files), slices.Sorted(slices.Values(src.Imports))
	s := &sourceIndex{Source: src, values: map[string]ast.Expr{}, structs: map[string][]*ast.StructType{}}
	s.removeUnreachableFuncs()
	s.buildIndex()
	return s
}

// removeUnreachableFuncs drops unreachable functions, such as those in a shared package that only another program
// calls.
func (s *sourceIndex) removeUnreachableFuncs() {
	funcs := map[string][]ast.Node{}
	var todo []ast.Node
	prunable := func(decl ast.Decl) (string, bool) {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || fn.Name.Name == "main" || fn.Name.Name == "init" {
			return "", false
		}
		return fn.Name.Name, true
	}
	for _, file := range s.Files {
		for _, decl := range file.Decls {
			if name, ok := prunable(decl); ok {
				funcs[name] = append(funcs[name], decl)
			} else {
				todo = append(todo, decl)
			}
		}
	}
	for i := 0; i < len(todo); i++ {
		ast.Inspect(todo[i], func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok {
				todo = append(todo, funcs[id.Name]...)
				delete(funcs, id.Name)
			}
			return true
		})
	}
	for i, file := range s.Files {
		pruned := *file // the caller owns the syntax trees
		pruned.Decls = slices.DeleteFunc(slices.Clone(file.Decls), func(decl ast.Decl) bool {
			name, ok := prunable(decl)
			return ok && funcs[name] != nil
		})
		s.Files[i] = &pruned
	}
}

// buildIndex records the string literals, constants and struct types of the source.
func (s *sourceIndex) buildIndex() {
	seen := map[string]bool{}
	s.Inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.BasicLit:
			text, err := strconv.Unquote(n.Value)
			_, imported := stack[len(stack)-1].(*ast.ImportSpec)
			if !imported && err == nil && len(text) < 400 && !strings.Contains(text, "\n") && !seen[text] {
				seen[text], s.stringLiterals = true, append(s.stringLiterals, text)
			}
		case *ast.ValueSpec:
			decl, _ := stack[len(stack)-1].(*ast.GenDecl)
			if len(n.Names) == len(n.Values) && (len(stack) == 2 || decl != nil && decl.Tok == token.CONST) {
				for i, name := range n.Names {
					s.values[name.Name] = n.Values[i]
				}
			}
		case *ast.TypeSpec:
			if t, ok := n.Type.(*ast.StructType); ok {
				s.structs[n.Name.Name] = append(s.structs[n.Name.Name], t)
			}
		}
	})
}

// constantValue returns the value of a constant expression, as it would be written in an environment variable.
func (s *sourceIndex) constantValue(e ast.Expr) (string, bool) {
	return s.constantValueWithDepthLimit(e, 8)
}

func (s *sourceIndex) constantValueWithDepthLimit(e ast.Expr, depth int) (string, bool) {
	if depth == 0 {
		return "", false
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text, true
		}
		return strings.ReplaceAll(e.Value, "_", ""), true
	case *ast.Ident, *ast.SelectorExpr:
		name := baseIdentifier(e)
		if name == "true" || name == "false" {
			return name, true
		}
		return s.constantValueWithDepthLimit(s.values[name], depth-1)
	case *ast.BinaryExpr:
		x, okX := s.constantValueWithDepthLimit(e.X, depth-1)
		y, okY := s.constantValueWithDepthLimit(e.Y, depth-1)
		if okX && okY && e.Op == token.ADD {
			return x + y, true
		}
	case *ast.CallExpr:
		if name := qualifiedCallee(e); name != "filepath.Join" && name != "path.Join" && name != "string" {
			return "", false
		}
		var parts []string
		for _, arg := range e.Args {
			part, ok := s.constantValueWithDepthLimit(arg, depth-1)
			if !ok {
				return "", false
			}
			parts = append(parts, part)
		}
		return path.Join(parts...), true
	}
	return "", false
}

// baseIdentifier returns the last identifier of an expression. For example, it returns "c" for c, a.b.c, *c, &c and
// c[T].
func baseIdentifier(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return baseIdentifier(e.X)
	case *ast.UnaryExpr:
		return baseIdentifier(e.X)
	case *ast.IndexExpr:
		return baseIdentifier(e.X)
	}
	return ""
}

// qualifiedCallee returns the last two components of the called function's name, such as "os.Getenv", or the name
// itself if it is unqualified.
func qualifiedCallee(call *ast.CallExpr) string {
	if sel, ok := call.Fun.(*ast.SelectorExpr); ok {
		return baseIdentifier(sel.X) + "." + sel.Sel.Name
	}
	return baseIdentifier(call.Fun)
}

// compositeLiteralField returns the value of a field in the composite literal lit. It uses the first of the named
// fields that is set, and returns nil if none is.
func compositeLiteralField(lit *ast.CompositeLit, names ...string) ast.Expr {
	for _, name := range names {
		for _, e := range lit.Elts {
			if kv, ok := e.(*ast.KeyValueExpr); ok && baseIdentifier(kv.Key) == name {
				return kv.Value
			}
		}
	}
	return nil
}
