package compat

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// accepted lists the incompatible changes that are allowed, with their reasons.
var accepted = map[string]string{
	"./core/release.Current: value changed from 4000 to 5000": "it names the release of the tree",
	"./httpnode/backup.Format: value changed from 1 to 2":     "it names the newest format, and both are read",
	"./core/wire.Listing: old is comparable, new is not":      "0.3.0 has released its field Keys, a slice: no type can have both",
}

// TestNames checks that every exported name of every release still exists with a compatible type.
func TestNames(t *testing.T) {
	now, unused := load(t, today), maps.Clone(accepted)
	for name, commit := range releases() {
		for _, change := range apidiff.ModuleChanges(load(t, tree(t, commit)), now).Changes {
			if delete(unused, change.Message); !change.Compatible && accepted[change.Message] == "" {
				t.Errorf("since %s: %s", name, change.Message)
			}
		}
	}
	for message := range unused {
		t.Errorf("listed as an accepted incompatibility, but not reported: %s", message)
	}
}

// checked maps import paths to type-checked packages.
type checked map[string]*types.Package

func (c checked) Import(path string) (*types.Package, error) {
	return cmp.Or(c[path], c["vendor/"+path]), nil // the standard library vendors some modules
}

// load returns the importable packages of a tree. It type-checks declarations only, and compiles nothing.
func load(t *testing.T, dir string) *apidiff.Module {
	t.Helper()
	t.Setenv("CGO_ENABLED", "0")
	m, all, positions := &apidiff.Module{Path: module}, checked{"unsafe": types.Unsafe}, token.NewFileSet()
	listed := json.NewDecoder(strings.NewReader(run(t, dir, "go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,DepOnly,Name", "./...")))
	for listed.More() { // in dependency order
		var p struct {
			ImportPath, Dir, Name string
			GoFiles               []string
			DepOnly               bool
		}
		err := listed.Decode(&p)
		if err != nil {
			t.Fatal(err)
		}
		if p.Name == "main" || p.Name == "unsafe" || len(p.GoFiles) == 0 {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			if files[i], err = parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution); err != nil {
				t.Fatal(err)
			}
		}
		config := types.Config{Importer: all, IgnoreFuncBodies: true}
		if all[p.ImportPath], err = config.Check(p.ImportPath, positions, files, nil); err != nil {
			t.Fatal(err)
		}
		if !p.DepOnly && !strings.Contains(p.ImportPath+"/", "/internal/") {
			m.Packages = append(m.Packages, all[p.ImportPath])
		}
	}
	return m
}
