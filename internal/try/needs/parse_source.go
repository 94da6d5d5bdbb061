package needs

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/internal/try/project"
	"github.com/sequitur-kv/sequitur/internal/try/source"
)

// programSource indexes the source of the analyzed program by name.
type programSource struct {
	project.Source
	stringLiterals []string                 // distinct string literals
	values         map[string]*ast.BasicLit // constants and package variables, by name
	structs        map[string]*ast.StructType
}

func loadSource(ctx context.Context, pkg, tags string) (*programSource, error) {
	all, err := source.Load(ctx, token.NewFileSet(), pkg, tags)
	if err != nil {
		return nil, fmt.Errorf("needs: %w", err)
	}
	s := &programSource{values: map[string]*ast.BasicLit{}, structs: map[string]*ast.StructType{}}
	s.Root, s.Main = ".", "."
	if main := all[len(all)-1]; main.Module.Main {
		s.Root, s.Main = project.Relative(main.Module.Dir), project.Relative(main.Dir)
	}
	for _, p := range slices.Backward(all) {
		s.Files = append(s.Files, p.Files...)
	}
	s.buildIndex()
	return s, nil
}

// buildIndex records the imports, string literals, constants and struct types of the source.
func (s *programSource) buildIndex() {
	seen := map[string]bool{}
	s.Inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.BasicLit:
			text, err := strconv.Unquote(n.Value)
			if _, imported := stack[len(stack)-1].(*ast.ImportSpec); imported {
				s.Imports = append(s.Imports, text)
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

// calls reports whether the program calls a function whose name contains one of the substrings.
func (s *programSource) calls(substrings ...string) (found bool) {
	s.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		found = found || project.ContainsAny(calleeName(call), substrings...)
	})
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
