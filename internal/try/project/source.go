package project

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

// Source holds the parsed Go source of a program, without its dependencies. Its paths are slash-separated and relative
// to the working directory.
type Source struct {
	Root, Main string // the directories of the module and of the main package
	Files      []*ast.File
	Imports    []string
}

// Inspect calls visit for every node of the program's syntax trees. stack holds the enclosing nodes, starting with the
// file.
func (s *Source) Inspect(visit func(n ast.Node, stack []ast.Node)) {
	for _, file := range s.Files {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			visit(n, stack)
			return true
		})
	}
}

// InspectCalls calls visit for every function call in the source that has arguments.
func (s *Source) InspectCalls(visit func(call *ast.CallExpr, stack []ast.Node)) {
	s.Inspect(func(n ast.Node, stack []ast.Node) {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
			visit(call, stack)
		}
	})
}

// FindImport returns the first import path that contains one of the substrings, or "".
func (s *Source) FindImport(substrings ...string) string {
	if i := slices.IndexFunc(s.Imports, func(path string) bool { return ContainsAny(path, substrings...) }); i >= 0 {
		return s.Imports[i]
	}
	return ""
}

// ContainsAny reports whether s contains one of the parts.
func ContainsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s, part) })
}

// ServeCommands lists the usual names of a subcommand that starts the server, most likely first.
var ServeCommands = []string{"serve", "server", "start", "api", "http", "rest", "web", "run", "listen", "daemon", "serve-api", "api-server", "http-server", "runserver"}

// FlagCall matches the functions of flag and pflag that declare a flag with a value. It captures the type, and the
// suffixes "Var" and "P".
var FlagCall = regexp.MustCompile(`^(String|Int|Uint)(Var)?(P)?$`)
