//go:build !js && !wasip1

package gotest

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// moduleTypes type-checks the packages of a module on demand. It reads no other module and ignores build constraints
// and all errors, so the types of some expressions remain unknown.
type moduleTypes struct {
	module, root string

	mutex    sync.Mutex
	files    *token.FileSet
	imported map[string]*types.Package // by import path; nil if it is unavailable
	checked  map[string]bool           // by directory
	mapLoops map[token.Position]bool   // only with Filename and Line
}

func newModuleTypes(module, root string) *moduleTypes {
	return &moduleTypes{module: module, root: root, files: token.NewFileSet(),
		imported: map[string]*types.Package{}, checked: map[string]bool{}, mapLoops: map[token.Position]bool{}}
}

// rangesOverMap reports whether a loop over a map begins at a line of a file. It is safe for concurrent use.
func (m *moduleTypes) rangesOverMap(file string, line int) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if dir := filepath.Dir(file); !m.checked[dir] {
		m.checked[dir] = true
		for name, files := range m.parseDir(dir, true) {
			m.findMapLoops(name, files)
		}
	}
	return m.mapLoops[token.Position{Filename: file, Line: line}]
}

// findMapLoops adds the loops of one package to m.mapLoops.
func (m *moduleTypes) findMapLoops(name string, files []*ast.File) {
	config, info := types.Config{Importer: m, Error: func(error) {}}, &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	_, _ = config.Check(name, m.files, files, info) // it continues after errors
	for _, file := range files {
		for n := range ast.Preorder(file) {
			if loop, ok := n.(*ast.RangeStmt); ok && info.TypeOf(loop.X) != nil {
				if _, isMap := info.TypeOf(loop.X).Underlying().(*types.Map); isMap {
					at := m.files.Position(loop.Pos())
					m.mapLoops[token.Position{Filename: at.Filename, Line: at.Line}] = true
				}
			}
		}
	}
}

// Import implements types.Importer. The caller holds the mutex.
func (m *moduleTypes) Import(path string) (*types.Package, error) {
	below, inModule := strings.CutPrefix(path+"/", m.module+"/")
	if _, known := m.imported[path]; inModule && !known {
		m.imported[path] = nil // files for different platforms can form an import cycle
		for name, files := range m.parseDir(filepath.Join(m.root, filepath.FromSlash(below)), false) {
			if name != "main" {
				config := types.Config{Importer: m, Error: func(error) {}, IgnoreFuncBodies: true}
				m.imported[path], _ = config.Check(path, m.files, files, nil) // it continues after errors
			}
		}
	}
	if m.imported[path] == nil {
		return nil, errors.New("not a package of the module")
	}
	return m.imported[path], nil
}

// parseDir returns the Go files in a directory, by the name of their package.
func (m *moduleTypes) parseDir(dir string, withTests bool) map[string][]*ast.File {
	packages := map[string][]*ast.File{}
	entries, _ := os.ReadDir(dir) // a nested module need not be in this tree
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".go" || !withTests && strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if file, err := parser.ParseFile(m.files, filepath.Join(dir, e.Name()), nil, parser.SkipObjectResolution); err == nil {
			packages[file.Name.Name] = append(packages[file.Name.Name], file)
		}
	}
	return packages
}
