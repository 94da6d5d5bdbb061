//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
)

// useLinuxGOOS adds overlay entries that make runtime.GOOS read as "linux" in a package. Tests often select their
// expectations by that constant, so it must agree with the files that are built. The constant itself cannot change,
// because the standard library depends on it.
func (g *buildEnv) useLinuxGOOS(cache string, p *listedPackage) error {
	for _, name := range p.GoFiles {
		name = absolutePath(p.Dir, name)
		_, replacedByUser := g.userOverlay[name]
		portedFile, isPorted := g.ported[name]
		if removed := isPorted && portedFile == ""; removed || replacedByUser {
			continue
		}
		source, err := os.ReadFile(cmp.Or(portedFile, name))
		if err != nil {
			continue // go build reports the error
		}
		if changed := withLinuxGOOS(source); changed != nil {
			if err := g.addPortedFile(cache, name, changed); err != nil {
				return err
			}
		}
	}
	return nil
}

// withLinuxGOOS returns source with each use of runtime.GOOS replaced by "linux", or nil if it has none.
func withLinuxGOOS(source []byte) []byte {
	if !bytes.Contains(source, []byte(".GOOS")) {
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil {
		return nil
	}
	i := slices.IndexFunc(file.Imports, func(spec *ast.ImportSpec) bool { return spec.Path.Value == `"runtime"` })
	if i < 0 {
		return nil
	}
	importName := "runtime"
	if alias := file.Imports[i].Name; alias != nil {
		importName = alias.Name
	}
	var changed []byte
	copied := 0
	for node := range ast.Preorder(file) {
		use, ok := node.(*ast.SelectorExpr)
		if !ok || use.Sel.Name != "GOOS" {
			continue
		}
		if x, ok := use.X.(*ast.Ident); ok && x.Name == importName && x.Obj == nil { // a local variable has an Obj
			start, end := int(use.Pos()-file.FileStart), int(use.End()-file.FileStart)
			changed, copied = fmt.Appendf(changed, "%s%*q", source[copied:start], end-start, "linux"), end
		}
	}
	if changed == nil {
		return nil
	}
	return fmt.Appendf(changed, "%s\nconst _ = %s.GOARCH\n", source[copied:], importName) // keeps the import in use
}
