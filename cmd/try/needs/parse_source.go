package needs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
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
	stringLiterals []string            // distinct single-line string literals
	values         map[string]ast.Expr // constants and package variables, by name
	structs        map[string][]*ast.StructType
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
	s := &programSource{root: ".", main: ".", values: map[string]ast.Expr{}, structs: map[string][]*ast.StructType{}}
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
	s.removeUnreachableFuncs()
	s.buildIndex()
	return s, nil
}

// relativePath returns dir relative to the working directory, or "." if that is impossible.
func relativePath(dir string) string {
	here, _ := os.Getwd()
	here, _ = filepath.EvalSymlinks(here)
	dir, _ = filepath.EvalSymlinks(dir)
	rel, err := filepath.Rel(here, dir)
	if err != nil {
		return "."
	}
	return filepath.ToSlash(rel)
}

// removeUnreachableFuncs drops unreachable functions, such as those in a shared package that only another program
// calls.
func (s *programSource) removeUnreachableFuncs() {
	funcs := map[string][]ast.Node{}
	var todo []ast.Node
	prunable := func(decl ast.Decl) (string, bool) {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || fn.Name.Name == "main" || fn.Name.Name == "init" {
			return "", false
		}
		return fn.Name.Name, true
	}
	for _, file := range s.files {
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
	for _, file := range s.files {
		file.Decls = slices.DeleteFunc(file.Decls, func(decl ast.Decl) bool {
			name, ok := prunable(decl)
			return ok && funcs[name] != nil
		})
	}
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
			} else if err == nil && len(text) < 400 && !strings.Contains(text, "\n") && !seen[text] {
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

// constantValue returns the value of a constant expression, as it would be written in an environment variable.
func (s *programSource) constantValue(e ast.Expr) (string, bool) {
	return s.constantValueWithDepthLimit(e, 8)
}

func (s *programSource) constantValueWithDepthLimit(e ast.Expr, depth int) (string, bool) {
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
		name := lastIdentifier(e)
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
		if name := calleeName(e); name != "filepath.Join" && name != "path.Join" && name != "string" {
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

// lastIdentifier returns the last identifier of an expression. For example, it returns "c" for c, a.b.c, *c, &c and
// c[T].
func lastIdentifier(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return lastIdentifier(e.X)
	case *ast.UnaryExpr:
		return lastIdentifier(e.X)
	case *ast.IndexExpr:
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

// compositeLiteralField returns the value of a field in the composite literal lit. It uses the first of the named
// fields that is set, and returns nil if none is.
func compositeLiteralField(lit *ast.CompositeLit, names ...string) ast.Expr {
	for _, name := range names {
		for _, e := range lit.Elts {
			if kv, ok := e.(*ast.KeyValueExpr); ok && lastIdentifier(kv.Key) == name {
				return kv.Value
			}
		}
	}
	return nil
}

func containsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s, part) })
}
