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
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// accepted lists the incompatible changes that are allowed, with their reasons.
var accepted = map[string]string{
	"./core/release.Current: value changed from 4000 to 7000": "it names the release of the tree",
	"./core/release.Current: value changed from 5000 to 7000": "it names the release of the tree",
	"./core/release.Current: value changed from 6000 to 7000": "it names the release of the tree",
	"./core/release.Formats: value changed from 6000 to 7000": "it names the latest release with a new format",
	"./httpnode/backup.Format: value changed from 1 to 2":     "it names the newest format, and both are read",
	"./core/wire.Listing: old is comparable, new is not":      "0.3.0 has released its field Keys, a slice: no type can have both",
}

// TestNames checks that every exported name of every release still exists with a compatible type.
func TestNames(t *testing.T) {
	now, unused := load(t, today), maps.Clone(accepted)
	for name, commit := range releases() {
		for _, message := range incompatibilities(load(t, tree(t, commit)), now) {
			if delete(unused, message); accepted[message] == "" {
				t.Errorf("since %s: %s", name, message)
			}
		}
	}
	for message := range unused {
		t.Errorf("listed as an accepted incompatibility, but not reported: %s", message)
	}
}

// incompatibilities returns the changes that can break a program written for old. It relabels types in both modules.
func incompatibilities(old, now *apidiff.Module) (messages []string) {
	for _, p := range old.Packages {
		if i := slices.IndexFunc(now.Packages, func(q *types.Package) bool { return q.Path() == p.Path() }); i >= 0 {
			useReleasedNames(p, now.Packages[i])
		}
	}
	for _, change := range apidiff.ModuleChanges(old, now).Changes {
		if !change.Compatible {
			messages = append(messages, change.Message)
		}
	}
	return messages
}

// useReleasedNames relabels the types that old exports, in both versions of a package, as if the package declared them
// under their released names.
//
// apidiff compares one package at a time, and identifies a type of any other package only by its declared path and
// name. It would therefore report every use of a type that was renamed or moved behind an alias, and would never
// compare the fields and methods of an internal type that is exported through an alias.
func useReleasedNames(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		before, after := declaration(old, name), declaration(now, name)
		if before == nil || after == nil {
			continue
		}
		if before != old.Scope().Lookup(name) && before.Exported() && !isInternal(before.Pkg().Path()) {
			continue // an alias of a type that is relabeled under its own name
		}
		// go/types has no setters. The objects are overwritten in place, because all uses of a type share them.
		*before = *types.NewTypeName(before.Pos(), old, name, before.Type())
		*after = *types.NewTypeName(after.Pos(), now, name, after.Type())
	}
}

// declaration returns the declaration of the type that an exported name of p denotes, following aliases. It returns nil
// unless that is a defined type of this module without type arguments.
func declaration(p *types.Package, name string) *types.TypeName {
	object, ok := p.Scope().Lookup(name).(*types.TypeName)
	if !ok || !token.IsExported(name) {
		return nil
	}
	named, ok := types.Unalias(object.Type()).(*types.Named)
	if !ok || named.TypeArgs().Len() > 0 || named.Obj().Pkg() == nil || !strings.HasPrefix(named.Obj().Pkg().Path()+"/", module+"/") {
		return nil
	}
	return named.Obj()
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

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
	args := []string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,DepOnly,Name", "./..."}
	if dir == today {
		args = append(args, "./cmd/simulate/planted/mutants/on") // go.mod hides it from patterns
	}
	listed := json.NewDecoder(strings.NewReader(run(t, dir, "go", args...)))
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
		if !p.DepOnly && !isInternal(p.ImportPath) {
			m.Packages = append(m.Packages, all[p.ImportPath])
		}
	}
	return m
}
