package needs

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/internal/source"
)

// programSource holds the parsed Go source of the analyzed program, without its dependencies. Its paths are
// slash-separated and relative to the working directory.
type programSource struct {
	root, main     string // the directories of the module and of the main package
	files          []*ast.File
	imports        []string
	stringLiterals []string                 // distinct string literals
	values         map[string]*ast.BasicLit // constants and package variables, by name
	structs        map[string]*ast.StructType
}

func loadSource(ctx context.Context, pkg, tags string) (*programSource, error) {
	all, err := source.Load(ctx, token.NewFileSet(), pkg, tags)
	if err != nil {
		return nil, fmt.Errorf("needs: %w", err)
	}
	s := &programSource{root: ".", main: ".", values: map[string]*ast.BasicLit{}, structs: map[string]*ast.StructType{}}
	if main := all[len(all)-1]; main.Module.Main {
		s.root, s.main = source.Relative(main.Module.Dir), source.Relative(main.Dir)
	}
	for _, p := range slices.Backward(all) {
		s.files = append(s.files, p.Files...)
	}
	s.buildIndex()
	return s, nil
}

// buildIndex records the imports, string literals, constants and struct types of the source.
func (s *programSource) buildIndex() {
	seen := map[string]bool{}
	s.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.BasicLit:
			text, err := strconv.Unquote(n.Value)
			if _, imported := stack[len(stack)-1].(*ast.ImportSpec); imported {
				s.imports = append(s.imports, text)
			} else if err == nil && !seen[text] {
				seen[text], s.stringLiterals = true, append(s.stringLiterals, text)
			}
		case *ast.ValueSpec:
			for i, value := range n.Values[:min(len(n.Names), len(n.Values))] {
				s.values[n.Names[i].Name], _ = value.(*ast.BasicLit)
			}
		case *ast.TypeSpec:
			if t, ok := n.Type.(*ast.StructType); ok {
				s.structs[n.Name.Name] = t
			}
		}
	})
}

// inspect calls visit for every node of the program's syntax trees. stack holds the enclosing nodes, starting with the
// file.
func (s *programSource) inspect(visit func(n ast.Node, stack []ast.Node)) {
	for _, file := range s.files {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			visit(n, stack)
			return true
		})
	}
}

// inspectCalls calls visit for every function call in the source that has arguments.
func (s *programSource) inspectCalls(visit func(call *ast.CallExpr, stack []ast.Node)) {
	s.inspect(func(n ast.Node, stack []ast.Node) {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
			visit(call, stack)
		}
	})
}

// findImport returns the first import path that contains one of the substrings, or "".
func (s *programSource) findImport(substrings ...string) string {
	if i := slices.IndexFunc(s.imports, func(path string) bool { return containsAny(path, substrings...) }); i >= 0 {
		return s.imports[i]
	}
	return ""
}

// calls reports whether the program calls a function whose name contains one of the substrings.
func (s *programSource) calls(substrings ...string) (found bool) {
	s.inspectCalls(func(call *ast.CallExpr, _ []ast.Node) { found = found || containsAny(calleeName(call), substrings...) })
	return found
}

// constantValue returns the text of a literal or a named constant, or "".
func (s *programSource) constantValue(e ast.Expr) string {
	literal, _ := e.(*ast.BasicLit)
	if literal = cmp.Or(literal, s.values[lastIdentifier(e)]); literal == nil {
		return ""
	}
	if text, err := strconv.Unquote(literal.Value); err == nil {
		return text
	}
	return literal.Value
}

// structType returns the struct that a type expression denotes, or nil.
func (s *programSource) structType(e ast.Expr) *ast.StructType {
	inline, _ := e.(*ast.StructType)
	return cmp.Or(inline, s.structs[lastIdentifier(e)])
}

// lastIdentifier returns the last identifier of an expression. For example, it returns "c" for c, a.b.c and *c.
func lastIdentifier(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return lastIdentifier(e.X)
	}
	return ""
}

// calleeName returns the last two components of the called function's name, such as "os.Getenv", or the name itself if
// it is unqualified.
func calleeName(call *ast.CallExpr) string {
	if sel, ok := call.Fun.(*ast.SelectorExpr); ok {
		return lastIdentifier(sel.X) + "." + sel.Sel.Name
	}
	return lastIdentifier(call.Fun)
}

func containsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s, part) })
}
