// Package gosource lists and type-checks the packages of a module, for tools that check or edit code.
package gosource

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// Package is the output of go list for one package.
type Package struct {
	ImportPath, Dir string
	Export          string // path of the export data; set only with -export
	DepOnly         bool
	Module          *struct{ Path string }

	Imports, TestImports, XTestImports                  []string
	GoFiles, TestGoFiles, XTestGoFiles                  []string
	IgnoredGoFiles, CgoFiles, SFiles, CFiles, SysoFiles []string
}

// goListFields lists the fields of Package, so that go list computes only those. Computing all fields takes several
// times as long.
const goListFields = "ImportPath,Dir,Export,DepOnly,Module,Imports,TestImports,XTestImports," +
	"GoFiles,TestGoFiles,XTestGoFiles,IgnoredGoFiles,CgoFiles,SFiles,CFiles,SysoFiles"

// ListPackages runs go list in dir, with env added to its environment. It returns the packages and all their
// dependencies, in dependency order. Errors within a package are left for TypeCheck to report.
func ListPackages(ctx context.Context, dir string, env []string, args ...string) (list []*Package, err error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-e", "-deps", "-json=" + goListFields}, args...)...)
	var stderr bytes.Buffer
	// Without PWD, the go command would resolve symbolic links in dir.
	cmd.Dir, cmd.Env, cmd.Stderr = dir, slices.Concat(os.Environ(), env, []string{"PWD=" + dir}), &stderr
	output, err := cmd.Output()
	for decoder := json.NewDecoder(bytes.NewReader(output)); err == nil && decoder.More(); {
		list = append(list, new(Package))
		err = decoder.Decode(list[len(list)-1])
	}
	if err != nil {
		return nil, fmt.Errorf("go list %v: %w\n%s", args, err, &stderr)
	}
	return list, nil
}

// CheckedPackage is a package without its tests, after type-checking.
type CheckedPackage struct {
	*Package
	Fset   *token.FileSet
	Files  []*ast.File
	Info   *types.Info
	Errors []types.Error // type errors
}

// TypeCheck type-checks the packages that match patterns, for the architecture goarch. Imports are loaded from export
// data in the build cache.
func TypeCheck(ctx context.Context, dir, goarch string, patterns ...string) (all []*CheckedPackage, err error) {
	list, err := ListPackages(ctx, dir, nil, append([]string{"-export"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	fset, exports := token.NewFileSet(), map[string]string{}
	config := types.Config{Sizes: types.SizesFor("gc", goarch)}
	config.Importer = importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("%s does not compile", path)
		}
		return os.Open(exports[path])
	})
	for _, p := range list {
		if exports[p.ImportPath] = p.Export; p.DepOnly {
			continue
		}
		c := &CheckedPackage{Package: p, Fset: fset, Info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Selections: map[*ast.SelectorExpr]*types.Selection{},
			Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		}}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			c.Files = append(c.Files, file)
		}
		config.Error = func(err error) {
			if e := (types.Error{}); errors.As(err, &e) {
				c.Errors = append(c.Errors, e)
			}
		}
		_, _ = config.Check(p.ImportPath, fset, c.Files, c.Info) // the error is the first of c.Errors
		all = append(all, c)
	}
	return all, nil
}
