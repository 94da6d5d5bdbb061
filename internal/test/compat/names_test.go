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

	"github.com/sequitur-kv/sequitur/core/release"
)

// documented lists the packages in the table of docs/packages.md.
var documented = []string{
	"./client", "./client/storetest",
	"./httpnode", "./httpnode/disk", "./httpnode/backup",
	"./netsim", "./netsim/lab", "./netsim/netsimtest",
	"./netsim/serve", "./netsim/explore", "./netsim/picture", "./netsim/lab/command", "./netsim/lab/tab",
	"./netsim/program", "./netsim/program/programtest", "./netsim/program/sim", "./netsim/program/web",
	"./netsim/program/servers", "./netsim/program/outside", "./netsim/program/keep",
	"./checker", "./checker/format", "./checker/linear", "./checker/record", "./checker/draw",
}

// accepted lists the incompatible changes since the last release, with their reasons. Each needs an upgrade step in the
// changelog.
var accepted = map[string]string{
	"./httpnode.Config.Warnings: removed":                "a mistake in the settings is an error",
	"./httpnode.DowngradeReport: removed":                "a node with a missing protection does not start",
	"./netsim/lab/command.Program.TableAliases: removed": "it served only former names of tables",
	"./httpnode/backup.Header.Expiring: removed":         "every backup can hold expiring keys",
	"./client.Config.OnFallback: removed":                "a call no longer falls back",
}

// TestNames checks that every exported name of the documented packages in the last release still exists with a
// compatible type, unless that release has deprecated it.
func TestNames(t *testing.T) {
	last, unused := release.Last(), maps.Clone(accepted)
	old := load(t, tree(t, last.Commit), removeDeprecated, documented...)
	for _, message := range incompatibilities(old, load(t, today, nil, documented...)) {
		if delete(unused, message); accepted[message] == "" {
			t.Errorf("since %v: %s", last.Number, message)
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

// removeDeprecated removes the deprecated declarations from a file. It blanks the names of constants and fields instead,
// because their positions matter.
func removeDeprecated(file *ast.File) {
	isDeprecated := func(doc *ast.CommentGroup) bool { return strings.Contains("\n"+doc.Text(), "\nDeprecated:") }
	blankIf := func(deprecated bool, names []*ast.Ident) {
		for _, name := range names {
			if deprecated {
				name.Name = "_"
			}
		}
	}
	file.Decls = slices.DeleteFunc(file.Decls, func(decl ast.Decl) bool {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			return isDeprecated(decl.Doc)
		case *ast.GenDecl:
			decl.Specs = slices.DeleteFunc(decl.Specs, func(spec ast.Spec) bool {
				declared, ok := spec.(*ast.TypeSpec)
				return ok && isDeprecated(declared.Doc)
			})
			return isDeprecated(decl.Doc)
		}
		return false
	})
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.ValueSpec:
			blankIf(isDeprecated(node.Doc) || isDeprecated(node.Comment), node.Names)
		case *ast.Field:
			blankIf(isDeprecated(node.Doc) || isDeprecated(node.Comment), node.Names)
		}
	}
}

// load returns the importable packages of a tree that match the patterns. If edit is not nil, it first applies to the
// files of the module. load type-checks declarations only, and compiles nothing.
func load(t *testing.T, dir string, edit func(*ast.File), patterns ...string) *apidiff.Module {
	t.Helper()
	t.Setenv("CGO_ENABLED", "0")
	m, all, positions := &apidiff.Module{Path: module}, checked{"unsafe": types.Unsafe}, token.NewFileSet()
	args := append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,DepOnly,Name"}, patterns...)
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
			files[i], err = parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution|parser.ParseComments)
			must(t, err)
			if edit != nil && strings.HasPrefix(p.ImportPath, module) {
				edit(files[i])
			}
		}
		// Unexported helpers may refer to the names that edit has removed.
		config := types.Config{Importer: all, IgnoreFuncBodies: true, Error: func(error) {}}
		if all[p.ImportPath], err = config.Check(p.ImportPath, positions, files, nil); err != nil && edit == nil {
			t.Fatal(err)
		}
		if !p.DepOnly && !isInternal(p.ImportPath) {
			m.Packages = append(m.Packages, all[p.ImportPath])
		}
	}
	return m
}
