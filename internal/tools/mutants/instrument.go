package mutants

import (
	"context"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// testSuite describes the tests of one package.
type testSuite struct {
	dir       string // relative to the module root
	usesRapid bool   // its tests use rapid, which by default saves failures to files
}

// mutatedTree is the source code instrumented with all mutants.
type mutatedTree struct {
	mutants []mutant          // in the order of their numbers, which start at 1
	files   map[string]string // instrumented source text, by absolute path
	suites  []testSuite       // in dependency order
}

// instrumentTree instruments all packages in and under a directory of the module at root.
func instrumentTree(ctx context.Context, root, subdir string) (*mutatedTree, error) {
	packages, err := gosource.TypeCheck(ctx, root, runtime.GOARCH, "./"+subdir+"/...")
	if err != nil {
		return nil, fmt.Errorf("mutants: %w", err)
	}
	c := &mutatedTree{files: make(map[string]string)}
	for _, p := range packages {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("mutants: %w", p.Errors[0])
		}
		at := filepath.ToSlash(strings.TrimPrefix(p.Dir, root+string(filepath.Separator)))
		if len(p.TestGoFiles)+len(p.XTestGoFiles) > 0 {
			draws := slices.Contains(append(p.TestImports, p.XTestImports...), "pgregory.net/rapid")
			c.suites = append(c.suites, testSuite{dir: at, usesRapid: draws})
		}
		if err := c.instrumentPackage(at, p); err != nil {
			return nil, err
		}
	}
	if len(c.mutants) == 0 {
		return nil, fmt.Errorf("mutants: no code to mutate in %s", subdir)
	}
	return c, nil
}

func (c *mutatedTree) instrumentPackage(pkgDir string, p *gosource.CheckedPackage) error {
	for _, file := range p.Files {
		name := p.Fset.Position(file.Package).Filename
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		one := &mutator{
			set: p.Fset, info: p.Info, path: pkgDir + "/" + filepath.Base(name), text: string(text), first: len(c.mutants) + 1, seen: make(map[string]int),
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil && !isInvariantCheckOrStringMethod(f) {
				one.mutateFunc(f)
			}
		}
		if len(one.found) == 0 {
			continue
		}
		one.edits.replace(one.offset(file.Name.End()), 0, fmt.Sprintf("; import mutants0 %q", p.Module.Path+"/internal/tools/mutants/on"))
		c.mutants = append(c.mutants, one.found...)
		c.files[name] = one.edits.apply(one.text)
	}
	return nil
}

// isInvariantCheckOrStringMethod reports whether f is a consistency check or a String method. These are not mutated.
func isInvariantCheckOrStringMethod(f *ast.FuncDecl) bool {
	if f.Type.Results == nil || len(f.Type.Results.List) != 1 {
		return false
	}
	result, ok := f.Type.Results.List[0].Type.(*ast.Ident)
	return ok && (result.Name == "error" && strings.HasPrefix(strings.ToLower(f.Name.Name), "check") || f.Name.Name == "String")
}
