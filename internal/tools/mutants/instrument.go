package main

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

// sourceTree is the type-checked code to mutate.
type sourceTree struct {
	root   string // of the module
	files  []sourceFile
	suites []testSuite // in dependency order
	purity *purityChecker
}

type sourceFile struct {
	pkg    *gosource.CheckedPackage
	syntax *ast.File
	path   string // relative to the module root
	text   string
}

// loadTree loads all packages in and under a directory of the module at root.
func loadTree(ctx context.Context, root, subdir string) (*sourceTree, error) {
	packages, err := gosource.TypeCheck(ctx, root, runtime.GOARCH, "./"+subdir+"/...")
	if err != nil {
		return nil, fmt.Errorf("mutants: %w", err)
	}
	t := &sourceTree{root: root, purity: newPurityChecker()}
	for _, p := range packages {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("mutants: %w", p.Errors[0])
		}
		dir := filepath.ToSlash(strings.TrimPrefix(p.Dir, root+string(filepath.Separator)))
		if len(p.TestGoFiles)+len(p.XTestGoFiles) > 0 {
			usesRapid := slices.Contains(append(p.TestImports, p.XTestImports...), "pgregory.net/rapid")
			t.suites = append(t.suites, testSuite{dir: dir, usesRapid: usesRapid})
		}
		for _, file := range p.Files {
			name := p.Fset.Position(file.Package).Filename
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			t.files = append(t.files, sourceFile{pkg: p, syntax: file, path: dir + "/" + filepath.Base(name), text: string(text)})
			t.purity.addFile(file, p.Info)
		}
	}
	return t, nil
}

// instrumentForBaseline returns all mutants, numbered from 1, and the source code that records which of them a run
// triggers, by absolute path.
func (t *sourceTree) instrumentForBaseline() ([]mutant, map[string]string) {
	return t.instrument(true, func(int) bool { return true })
}

// instrumentForSearch returns the source code in which the given mutants can be turned on, by absolute path. All other
// code keeps its speed.
func (t *sourceTree) instrumentForSearch(mutants []mutant) map[string]string {
	included := make(map[int]bool)
	for _, m := range mutants {
		included[m.number] = true
	}
	_, texts := t.instrument(false, func(number int) bool { return included[number] })
	return texts
}

func (t *sourceTree) instrument(isBaseline bool, includes func(number int) bool) ([]mutant, map[string]string) {
	var mutants []mutant
	texts := make(map[string]string)
	seen := make(map[string]int)
	for _, file := range t.files {
		m := &mutator{
			set:        file.pkg.Fset,
			info:       file.pkg.Info,
			purity:     t.purity,
			path:       file.path,
			text:       file.text,
			first:      len(mutants) + 1,
			isBaseline: isBaseline,
			includes:   includes,
			seen:       seen,
		}
		for _, d := range file.syntax.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && f.Body != nil && f.Name.Name != "String" && gosource.IsProductionCode(file.path, f) {
				m.mutateFunc(f)
			}
		}
		mutants = append(mutants, m.found...)
		if len(m.edits) > 0 {
			importOn := fmt.Sprintf("; import mutants0 %q", file.pkg.Module.Path+"/internal/tools/mutants/on")
			m.edits.replace(m.offset(file.syntax.Name.End()), 0, importOn)
			texts[filepath.Join(t.root, file.path)] = m.edits.apply(m.text)
		}
	}
	return mutants, texts
}
