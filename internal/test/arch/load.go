//go:build !js && !wasip1

package arch

import (
	"context"
	"fmt"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// A sourceTree is a directory tree of Go packages to check against the import and determinism rules.
type sourceTree struct {
	dir  string // absolute path of the root
	path string // import path of the root

	packages []*treePackage
	graphs   []importGraph // the import graph of every build
}

// An importGraph holds packages and their dependencies, keyed by import path.
type importGraph map[string]*gosource.Package

// A treePackage is one package of the tree. Its files are read regardless of their build constraints.
type treePackage struct {
	path    string // import path
	dir     string
	skipped []string // names of files that the first build leaves out
	files   []sourceFile
}

type sourceFile struct {
	name    string
	test    bool
	imports []importDecl
}

// An importDecl is one import declaration.
type importDecl struct {
	path string
	line int
}

// builds lists the combinations of platform and build tags for which imports are checked. The first is the host
// platform without tags. A package whose files all require a build tag is checked only if an entry sets that tag.
var builds = []struct {
	env  []string
	tags string
}{{}, {env: []string{"GOOS=js", "GOARCH=wasm"}}, {env: []string{"GOOS=wasip1", "GOARCH=wasm"}}, {tags: "docker"}}

// loadTree reads the packages below dir, whose import path is path.
func loadTree(dir, path string) (*sourceTree, error) {
	t := &sourceTree{dir: dir, path: path}
	known := map[string]bool{}
	for i, b := range builds {
		list, err := gosource.ListPackages(context.Background(), dir, b.env, "-tags="+b.tags, "./...")
		if err != nil {
			return nil, err
		}
		g := importGraph{}
		for _, p := range list {
			g[p.ImportPath] = p
			if p.DepOnly || known[p.ImportPath] {
				continue
			}
			known[p.ImportPath] = true
			m := &treePackage{path: p.ImportPath, dir: p.Dir, skipped: slices.Concat(p.IgnoredGoFiles, p.CgoFiles, p.SFiles, p.CFiles, p.SysoFiles)}
			if i > 0 {
				m.skipped = append(m.skipped, p.GoFiles...)
			}
			if err := m.parseImports(); err != nil {
				return nil, err
			}
			t.packages = append(t.packages, m)
		}
		t.graphs = append(t.graphs, g)
	}
	return t, nil
}

func (pkg *treePackage) parseImports() error {
	names, err := filepath.Glob(filepath.Join(pkg.dir, "*.go"))
	if err != nil {
		return err
	}
	for _, name := range names {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, nil, parser.ImportsOnly)
		if err != nil {
			return fmt.Errorf("arch: %w", err)
		}
		one := sourceFile{name: name, test: strings.HasSuffix(name, "_test.go")}
		for _, s := range file.Imports {
			path, _ := strconv.Unquote(s.Path.Value) // the parser accepts only strings
			one.imports = append(one.imports, importDecl{path, fset.Position(s.Pos()).Line})
		}
		pkg.files = append(pkg.files, one)
	}
	return nil
}

// typeCheck type-checks packages of the tree for an architecture, without their tests.
func (t *sourceTree) typeCheck(goarch string, members []*treePackage) ([]*gosource.CheckedPackage, error) {
	var paths []string
	for _, m := range members {
		paths = append(paths, m.path)
	}
	if paths == nil {
		return nil, nil
	}
	return gosource.TypeCheck(context.Background(), t.dir, goarch, paths...)
}
