package flaky

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// packageGraph holds the test binaries of the selected packages and their dependencies, by import path.
type packageGraph map[string]*listedPackage

// listedPackage is a package as printed by go list -json.
type listedPackage struct {
	ImportPath, Dir string
	Standard        bool
	Module          *listedModule
	Imports         []string
	IgnoredGoFiles  []string

	EmbedPatterns, TestEmbedPatterns, XTestEmbedPatterns []string
	EmbedFiles, TestEmbedFiles, XTestEmbedFiles          []string

	sources []string // the result of sourceFiles
}

type listedModule struct {
	Path, Version, Dir, GoMod string
	Replace                   *listedModule
}

const listedFields = "ImportPath,Dir,Standard,Module,Imports,IgnoredGoFiles," +
	"EmbedPatterns,TestEmbedPatterns,XTestEmbedPatterns,EmbedFiles,TestEmbedFiles,XTestEmbedFiles"

// sourceExtensions are the extensions of the files that go build may compile or link.
var sourceExtensions = strings.Fields(".go .s .S .sx .c .cc .cpp .cxx .h .hh .hpp .hxx .m .f .F .for .f90 .swig .swigcxx .syso")

func isSource(name string) bool   { return slices.Contains(sourceExtensions, filepath.Ext(name)) }
func isTestFile(name string) bool { return strings.HasSuffix(name, "_test.go") }

// loadGraph runs go list with arguments that select packages.
func loadGraph(ctx context.Context, listArgs []string) (packageGraph, error) {
	listed, err := commandOutput(ctx, "", "go", append([]string{"list", "-e", "-deps", "-test", "-json=" + listedFields}, listArgs...)...)
	if err != nil {
		return nil, err
	}
	g := packageGraph{}
	for decoder := json.NewDecoder(strings.NewReader(listed)); decoder.More(); {
		p := &listedPackage{}
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		g[p.ImportPath] = p
	}
	return g, nil
}

// isEditable reports whether a package lies outside the standard library and the module cache.
func (p *listedPackage) isEditable() bool {
	if p.Standard || p.Module == nil {
		return !p.Standard
	}
	return cmp.Or(p.Module.Replace, p.Module).Version == "" || p.Module.Dir == "" // a vendored module has no directory
}

// dependencies returns a package and those that its tests import, directly or not, except the standard library. It
// returns nil if one of them is missing.
func (g packageGraph) dependencies(importPath string) (all []*listedPackage) {
	binary := g[importPath+".test"]
	if binary == nil {
		return nil
	}
	seen := map[*listedPackage]bool{}
	for queue := append([]string{importPath}, binary.Imports...); len(queue) > 0; queue = queue[1:] {
		switch p := g[queue[0]]; {
		case queue[0] == "C":
		case p == nil || p.Dir == "":
			return nil
		case !seen[p] && !p.Standard:
			seen[p], all, queue = true, append(all, p), slices.Concat(queue, p.Imports, g.ignoredImports(p))
		}
	}
	return all
}

// ignoredImports returns the packages of the same module that are imported by files which only another build includes,
// such as that for the simulator. It adds them to the graph.
func (g packageGraph) ignoredImports(p *listedPackage) (imports []string) {
	if !p.isEditable() || p.Module == nil || p.Module.Dir == "" {
		return nil
	}
	for _, name := range p.IgnoredGoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.ImportsOnly)
		if err != nil {
			continue // no build can include it
		}
		for _, spec := range file.Imports {
			imported := strings.Trim(spec.Path.Value, "`\"")
			if below, inModule := strings.CutPrefix(imported+"/", p.Module.Path+"/"); inModule {
				if imports = append(imports, imported); g[imported] == nil {
					added := &listedPackage{ImportPath: imported, Dir: filepath.Join(p.Module.Dir, below), Module: p.Module}
					added.IgnoredGoFiles, g[imported] = sourcesIn(added.Dir), added
				}
			}
		}
	}
	return imports
}

// sourcesIn returns the names of the source files in a directory, regardless of build constraints.
func sourcesIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the build reports an unreadable directory
	for _, e := range entries {
		if isSource(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}

// sourceFiles returns the paths of the files that an editable package is built from, with or without its tests.
func (p *listedPackage) sourceFiles(withTests bool) (paths []string) {
	if p.sources == nil {
		p.sources = sourcesIn(p.Dir)
	}
	names := slices.Concat(p.sources, p.EmbedFiles)
	if withTests {
		names = slices.Concat(names, p.TestEmbedFiles, p.XTestEmbedFiles)
	}
	for _, name := range names {
		if withTests || !isTestFile(name) || slices.Contains(p.EmbedFiles, name) {
			paths = append(paths, filepath.Join(p.Dir, name))
		}
	}
	if p.Module != nil && p.Module.GoMod != "" {
		paths = append(paths, p.Module.GoMod)
	}
	return paths
}

// hasOtherSources reports whether a source file of a test binary has been added or removed since buildInputs was called.
func (g packageGraph) hasOtherSources(importPath string) bool {
	return slices.ContainsFunc(g.dependencies(importPath), func(p *listedPackage) bool {
		return p.isEditable() && !slices.Equal(p.sources, sourcesIn(p.Dir))
	})
}

// buildInputs returns the files that the test binary of a package is built from, and a digest of the versions of its
// other dependencies. files is nil if the package cannot be built.
func (g packageGraph) buildInputs(importPath string) (files []string, versions []byte) {
	hash := sha256.New()
	for _, p := range g.dependencies(importPath) {
		if fmt.Fprintln(hash, p.ImportPath); p.isEditable() {
			files = append(files, p.sourceFiles(p.ImportPath == importPath)...)
		} else {
			m := cmp.Or(p.Module.Replace, p.Module)
			fmt.Fprintln(hash, m.Path, m.Version)
		}
	}
	slices.Sort(files)
	return slices.Compact(files), hash.Sum(nil)
}
