// Package gosource lists and type-checks the packages of a module, for tools that judge or change code.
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

// Package is what go list says about a package.
type Package struct {
	ImportPath, Dir string
	Export          string // file of its export data, with -export only
	DepOnly         bool
	Module          *struct{ Path string }

	Imports, TestImports, XTestImports                  []string
	GoFiles, TestGoFiles, XTestGoFiles                  []string
	IgnoredGoFiles, CgoFiles, SFiles, CFiles, SysoFiles []string
}

// fields are those of Package: with all that it knows, the go command takes several times as long.
const fields = "ImportPath,Dir,Export,DepOnly,Module,Imports,TestImports,XTestImports," +
	"GoFiles,TestGoFiles,XTestGoFiles,IgnoredGoFiles,CgoFiles,SFiles,CFiles,SysoFiles"

// List runs go list in dir, with more variables in its environment. It returns the packages and all
// their dependencies, each one after those that it imports. Check reports errors within a package.
func List(ctx context.Context, dir string, env []string, args ...string) (list []*Package, err error) {
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-e", "-deps", "-json=" + fields}, args...)...)
	var stderr bytes.Buffer
	// Without PWD the go command would resolve links in the path of dir.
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

// Checked is a package without its tests, after type-checking.
type Checked struct {
	*Package
	Fset   *token.FileSet
	Files  []*ast.File
	Info   *types.Info
	Errors []types.Error // of its code
}

// Check type-checks the packages that patterns name, for a processor. What they import comes from
// export data of the build cache.
func Check(ctx context.Context, dir, goarch string, patterns ...string) (all []*Checked, err error) {
	list, err := List(ctx, dir, nil, append([]string{"-export"}, patterns...)...)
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
		c := &Checked{Package: p, Fset: fset, Info: &types.Info{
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
