//go:build !js && !wasip1

package compile

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// listedPackage is a package, as go list -json prints it.
type listedPackage struct {
	ImportPath, Name, Dir string
	Standard              bool
	GoFiles, Imports      []string
	Module                *module
	Error                 *struct{ Err string }
}

// missing tells whether the go command has not found a package.
func missing(p listedPackage) bool { return p.Error != nil && p.Dir == "" }

// module is one of the build, as go list -json prints it.
type module struct {
	Path, Version, Dir, GoMod, GoVersion string
	Main                                 bool
	Replace                              *module
}

// forked tells whether go.mod replaces the module by a folder, or by another module.
func (m *module) forked() bool { return m.Replace != nil && m.Replace.Path != m.Path }

// list returns the packages of the program. It leaves errors to go build, but for those that have a title of their own.
func (g *goroot) list(ctx context.Context, cache string, ported map[string][]string, arguments []string) ([]listedPackage, error) {
	_, arguments = cutFlag("o", arguments)
	flags := []string{"-e", "-deps", "-json=ImportPath,Name,Dir,Standard,GoFiles,Imports,Module,Error"}
	if len(g.ported) > 0 {
		overlay, err := writeOverlay(cache, "ported", g.ported)
		if err != nil {
			return nil, err
		}
		flags = append(flags, "-overlay", overlay)
	}
	cmd, err := g.command(ctx, "list", cache, ported, append(flags, arguments...))
	if err != nil {
		return nil, err
	}
	var goOutput strings.Builder
	cmd.Stderr = &goOutput
	out, _ := cmd.Output()
	var packages []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listedPackage
		if err := d.Decode(&p); err != nil {
			return nil, cmp.Or(ctx.Err(), fmt.Errorf("compile: go list: %w", err))
		}
		if p.Error != nil {
			fmt.Fprintln(&goOutput, p.Error.Err)
		}
		packages = append(packages, p)
	}
	return packages, environmentError(goOutput.String())
}

// recordModules notes the modules of packages. It tells whether a new one may need a copy.
func (g *goroot) recordModules(packages []listedPackage, ported map[string][]string) (more bool) {
	for i := range packages {
		p := &packages[i]
		m := p.Module
		if m == nil || p.Dir == "" || g.used[m.Path] != nil {
			continue
		}
		if m.Dir == "" { // it is vendored
			path, _, _ := strings.Cut(p.ImportPath, " ") // the test that it is compiled for follows
			vendor, found := strings.CutSuffix(p.Dir, filepath.FromSlash("/"+path))
			if !found {
				continue
			}
			g.vendor, m.Dir = vendor, filepath.Join(vendor, filepath.FromSlash(m.Path))
		} else if _, vendored := within(g.vendor, m.Dir); vendored {
			m.Replace = nil // it is that of unvendor
		}
		g.used[m.Path] = m
		more = more || !m.Main && len(g.patchesFor(m.Path, ported)) > 0
	}
	return more
}

// sizeTags are build tags that leave out code without changing what a program does. The MessagePack library of Gin has 100,000
// generated lines that only make it faster. Code that is generated for that library calls them, so Gin has to be its only importer.
func sizeTags(packages []listedPackage) (tags []string) {
	for i := range packages {
		if p := &packages[i]; slices.Contains(p.Imports, "github.com/ugorji/go/codec") {
			if !strings.HasPrefix(p.ImportPath, "github.com/gin-gonic/gin/") {
				return nil
			}
			tags = []string{"codec.notmono", "codec.notfastpath"}
		}
	}
	return tags
}

// locateDir says which module a directory belongs to, and where it is there. It is "" for a module that is built.
func (g *goroot) locateDir(dir string) (module, folder string) {
	dir = absolute(g.dir, dir)
	roots := map[string]string{}
	maps.Copy(roots, g.copies)
	for _, m := range g.used {
		if roots[m.Dir] = m.Path; m.Main {
			roots[m.Dir] = ""
		}
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if module, found := roots[at]; found && module == "" {
			return "", ""
		} else if found {
			folder, _ = within(at, dir)
			return module, folder
		}
	}
	below, cached := within(g.modCache, dir)
	if !cached {
		return "", ""
	}
	module, rest, _ := strings.Cut(below, "@")
	_, folder, _ = strings.Cut(rest, "/")
	module = escapedUpper.ReplaceAllStringFunc(module, func(s string) string { return strings.ToUpper(s[1:]) })
	return cmp.Or(g.renamed[module], module), cmp.Or(folder, ".")
}

// escapedUpper is a capital letter in the module cache.
var escapedUpper = regexp.MustCompile("![a-z]")
