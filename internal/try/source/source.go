// Package source parses a program's own packages, for packages routes and needs.
package source

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A Package is an entry in the output of go list, with its parsed files.
type Package struct {
	ImportPath, Dir   string
	GoFiles, CgoFiles []string
	Files             []*ast.File
	DepOnly           bool
	Error             struct{ Err string }
	Module            struct {
		Main      bool
		Path, Dir string
		Replace   *struct{ Version string }
	}
}

// listOwnPackages returns pkg, preceded by its dependencies from its own module, the workspace and local replacements.
// Each package follows its imports.
func listOwnPackages(ctx context.Context, pkg, tags string) (all []Package, err error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-e", "-deps", "-json=ImportPath,Dir,GoFiles,CgoFiles,DepOnly,Error,Module")
	if tags != "" {
		cmd.Args = append(cmd.Args, "-tags="+strings.ReplaceAll(tags, " ", ","))
	}
	if strings.Contains(os.Getenv("GOFLAGS"), "-mod=mod") {
		cmd.Args = append(cmd.Args, "-mod=readonly") // do not modify go.mod
	}
	if info, err := os.Stat(pkg); err == nil && info.IsDir() {
		cmd.Dir, pkg = pkg, "."
	} else if err == nil {
		cmd.Dir, pkg = filepath.Dir(pkg), "."
	}
	var stdout, stderr bytes.Buffer
	cmd.Args, cmd.Env = append(cmd.Args, "--", pkg), append(cmd.Environ(), "GOOS=linux", "CGO_ENABLED=1")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("go list: %w: %s", cmp.Or(ctx.Err(), err), &stderr)
	}
	var last Package
	for d := json.NewDecoder(&stdout); d.More(); all = append(all, last) {
		last = Package{}
		if err := d.Decode(&last); err != nil {
			return nil, err
		}
	}
	if len(last.GoFiles)+len(last.CgoFiles) == 0 {
		return nil, fmt.Errorf("package %s not found: %s", cmp.Or(cmd.Dir, pkg), last.Error.Err)
	}
	return slices.DeleteFunc(all, func(p Package) bool {
		m := p.Module
		isLocal := m.Main || m.Replace != nil && m.Replace.Version == ""
		return p.DepOnly && !isLocal && (m.Path == "" || m.Path != last.Module.Path)
	}), nil
}

// Load parses pkg and those of its dependencies that are local. Each package follows its imports, so pkg comes last.
func Load(ctx context.Context, fset *token.FileSet, pkg, tags string) ([]Package, error) {
	all, err := listOwnPackages(ctx, pkg, tags)
	for i, p := range all {
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
			f, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if f == nil || f.Name.Name == "" || ctx.Err() != nil { // after other syntax errors, the file is used as far as it parses
				return nil, cmp.Or(ctx.Err(), err)
			}
			all[i].Files = append(all[i].Files, f)
		}
	}
	return all, err
}
