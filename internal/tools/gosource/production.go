package gosource

import (
	"go/ast"
	"path/filepath"
	"strings"
)

// IsProductionCode reports whether a node can run the function f, which the named file of the core declares. That
// excludes the consistency checks that only tests and the simulator call.
func IsProductionCode(file string, f *ast.FuncDecl) bool {
	name := filepath.Base(file)
	if name == "invariants.go" || name == "restart_check.go" {
		return false
	}
	return !isConsistencyCheck(f)
}

// isConsistencyCheck reports whether f is named like a check and returns only an error.
func isConsistencyCheck(f *ast.FuncDecl) bool {
	if f.Type.Results.NumFields() != 1 {
		return false
	}
	result, ok := f.Type.Results.List[0].Type.(*ast.Ident)
	return ok && result.Name == "error" && strings.HasPrefix(strings.ToLower(f.Name.Name), "check")
}
