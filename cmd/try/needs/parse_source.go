package needs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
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

// A listedPackage is a package in the output of go list.
type listedPackage struct {
	Dir, Name         string
	GoFiles           []string
	Standard, DepOnly bool
	Error             *struct{ Err string }
	Module            *struct {
		Main    bool
		Dir     string
		Replace *struct{ Version string }
	}
}

func (p *listedPackage) isOwnCode() bool {
	m := p.Module
	return !p.DepOnly || m != nil && (m.Main || m.Replace != nil && m.Replace.Version == "")
}

// listPackages runs go list for pkg and its dependencies. It first tries without downloads, since only the module's own
// packages matter.
func listPackages(ctx context.Context, pkg, tags string) ([]listedPackage, error) {
	var failure error
	for _, try := range [][]string{{"GOPROXY=off"}, nil, {"GOFLAGS=-mod=readonly"}} {
		cmd := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-tags", tags,
			"-json=Dir,Name,GoFiles,Standard,DepOnly,Error,Module", "--", pkg)
		cmd.Env = slices.Concat(os.Environ(), []string{"GOOS=linux", "CGO_ENABLED=0"}, try)
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			failure = fmt.Errorf("needs: go list %s: %w: %s", pkg, err, bytes.TrimSpace(stderr.Bytes()))
			continue
		}
		var all []listedPackage
		for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
			var p listedPackage
			if err := d.Decode(&p); err != nil {
				return nil, fmt.Errorf("needs: go list %s: %w", pkg, err)
			}
			all = append(all, p)
		}
		if len(all) == 0 {
			return nil, fmt.Errorf("needs: %s matches no package", pkg)
		}
		last := all[len(all)-1]
		if last.Error == nil || len(last.GoFiles) > 0 {
			return all, nil
		}
		failure = fmt.Errorf("needs: %s: %s", pkg, last.Error.Err)
	}
	return nil, failure
}

// loadSource parses the program. A file with a syntax error is used as far as it parses; the compiler will report the
// error.
func loadSource(ctx context.Context, pkg, tags string) (*programSource, error) {
	all, err := listPackages(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	s := &programSource{root: ".", main: ".", values: map[string]*ast.BasicLit{}, structs: map[string]*ast.StructType{}}
	set := token.NewFileSet()
	for _, p := range slices.Backward(all) {
		if !p.isOwnCode() {
			continue
		}
		if !p.DepOnly {
			s.main = relativePath(p.Dir)
			if p.Module != nil && p.Module.Main {
				s.root = relativePath(p.Module.Dir)
			}
		}
		for _, name := range p.GoFiles {
			if file, _ := parser.ParseFile(set, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution); file != nil {
				s.files = append(s.files, file)
			}
		}
	}
	s.buildIndex()
	return s, nil
}

// relativePath returns dir relative to the working directory, or "." if that is impossible.
func relativePath(dir string) string {
	here, _ := os.Getwd()
	here, _ = filepath.EvalSymlinks(here)
	dir, _ = filepath.Abs(dir)
	dir, _ = filepath.EvalSymlinks(dir)
	rel, err := filepath.Rel(here, dir)
	if err != nil {
		return "."
	}
	return filepath.ToSlash(rel)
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
	slices.Sort(s.imports)
	s.imports = slices.Compact(s.imports)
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
	for _, i := range s.imports {
		if containsAny(i, substrings...) {
			return i
		}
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
