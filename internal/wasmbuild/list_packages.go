//go:build !js && !wasip1

package wasmbuild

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

// listedPackage is a package as printed by go list -json.
type listedPackage struct {
	ImportPath, Name, Dir string
	Standard              bool
	GoFiles, Imports      []string
	Module                *listedModule
	Error                 *struct{ Err string }
}

// isMissingPackage reports whether the go command could not find the package.
func isMissingPackage(p listedPackage) bool { return p.Error != nil && p.Dir == "" }

// listedModule is a module as printed by go list -json.
type listedModule struct {
	Path, Version, Dir, GoMod, GoVersion string
	Main                                 bool
	Replace                              *listedModule
}

// isReplacedByFork reports whether go.mod replaces the module with a directory or with another module.
func (m *listedModule) isReplacedByFork() bool { return m.Replace != nil && m.Replace.Path != m.Path }

// listPackages runs go list and returns the program's packages. It reports errors that the environment causes, and
// leaves errors in the program for go build to report.
func (g *buildEnv) listPackages(ctx context.Context, cache string, ported map[string][]string, arguments []string) ([]listedPackage, error) {
	_, arguments = cutFlag("o", arguments)
	flags := []string{"-e", "-deps", "-json=ImportPath,Name,Dir,Standard,GoFiles,Imports,Module,Error"}
	if len(g.ported) > 0 {
		overlay, err := writeOverlay(cache, "ported", g.ported)
		if err != nil {
			return nil, err
		}
		flags = append(flags, "-overlay", overlay)
	}
	cmd, err := g.overlayCommand(ctx, "list", cache, ported, append(flags, arguments...))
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

// recordModules records the modules of packages. It reports whether a newly seen module may need a patched copy.
func (g *buildEnv) recordModules(packages []listedPackage, ported map[string][]string) (more bool) {
	for i := range packages {
		p := &packages[i]
		m := p.Module
		if m == nil || p.Dir == "" || g.usedModules[m.Path] != nil {
			continue
		}
		if m.Dir == "" { // vendored
			path, _, _ := strings.Cut(p.ImportPath, " ") // drop the " [pkg.test]" suffix
			vendor, found := strings.CutSuffix(p.Dir, filepath.FromSlash("/"+path))
			if !found {
				continue
			}
			g.vendor, m.Dir = vendor, filepath.Join(vendor, filepath.FromSlash(m.Path))
		} else if _, vendored := relativePathInside(g.vendor, m.Dir); vendored {
			m.Replace = nil // the replacement comes from replaceVendoredModules
		}
		g.usedModules[m.Path] = m
		more = more || !m.Main && len(g.patchesFor(m.Path, ported)) > 0
	}
	return more
}

// sizeReducingBuildTags returns build tags that omit code without changing the program's behavior. The MessagePack
// library that the Gin web framework imports has 100,000 generated lines that only make it faster. The tags omit those
// lines only if Gin is the library's sole importer, because other importers may contain generated code that calls them.
func sizeReducingBuildTags(packages []listedPackage) (tags []string) {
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

// findModuleOfDir returns the path of the module that contains dir, and the path of dir within that module. Both are
// empty if dir is in the user's own module.
func (g *buildEnv) findModuleOfDir(dir string) (module, folder string) {
	dir = absolutePath(g.dir, dir)
	roots := map[string]string{}
	maps.Copy(roots, g.copies)
	for _, m := range g.usedModules {
		if roots[m.Dir] = m.Path; m.Main {
			roots[m.Dir] = ""
		}
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if module, found := roots[at]; found && module == "" {
			return "", ""
		} else if found {
			folder, _ = relativePathInside(at, dir)
			return module, folder
		}
	}
	below, cached := relativePathInside(g.modCache, dir)
	if !cached {
		return "", ""
	}
	module, rest, _ := strings.Cut(below, "@")
	_, folder, _ = strings.Cut(rest, "/")
	module = escapedUpper.ReplaceAllStringFunc(module, func(s string) string { return strings.ToUpper(s[1:]) })
	return cmp.Or(g.renamed[module], module), cmp.Or(folder, ".")
}

// escapedUpper matches an uppercase letter as escaped in the module cache.
var escapedUpper = regexp.MustCompile("![a-z]")
