//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// userFilesDir is a directory next to go.mod that holds files that the user adds to other modules. For example,
// _netsim/github.com/some/lib/dir/file.go adds or replaces a file of github.com/some/lib. The go command ignores
// directories whose names start with an underscore.
const userFilesDir = "_netsim"

// goModFile is the content of a go.mod, as printed by go mod edit -json.
type goModFile struct {
	Go      string
	Require []moduleVersion
	Replace []struct{ Old, New moduleVersion } // in a workspace, from go.work
}

type moduleVersion struct{ Path, Version string }

// loadModuleFiles loads the build's go.mod and go.work, if any, and the files in _netsim with which the user patches
// dependencies.
func (g *buildEnv) loadModuleFiles(ctx context.Context) error {
	g.userFiles, g.usedModules, g.renamed = map[string]map[string][]byte{}, map[string]*listedModule{}, map[string]string{}
	g.unreachable = map[moduleVersion]error{}
	if info, err := os.Stat(g.Mod); err == nil && info.Mode().IsRegular() {
		if err := decodeCommandJSON(g.goCommand(ctx, "mod", "edit", "-json", cmp.Or(g.modfile, g.Mod)), &g.modInfo); err != nil {
			return err
		}
		if err := g.readUserAddedFiles(filepath.Join(filepath.Dir(g.Mod), userFilesDir)); err != nil {
			return err
		}
	}
	for _, r := range g.modInfo.Replace {
		if r.New.Version != "" {
			g.renamed[r.New.Path] = r.Old.Path
		}
	}
	if g.work == "" {
		return nil
	}
	var work goModFile
	err := decodeCommandJSON(g.goCommand(ctx, "work", "edit", "-json", g.work), &work)
	g.modInfo.Replace = work.Replace
	return err
}

// readUserAddedFiles loads the files in the directory _netsim, which add to or replace files of dependencies.
func (g *buildEnv) readUserAddedFiles(root string) error {
	if _, err := os.Stat(root); err != nil {
		return nil //nolint:nilerr // most modules have no such directory
	}
	return filepath.WalkDir(root, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		below, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		below = filepath.ToSlash(below)
		module := ""
		for _, r := range g.modInfo.Require {
			if strings.HasPrefix(below, r.Path+"/") && len(r.Path) > len(module) {
				module = r.Path
			}
		}
		if module == "" {
			return fmt.Errorf("compile: %s/%s does not belong to any module that go.mod requires", userFilesDir, below)
		}
		if g.userFiles[module] == nil {
			g.userFiles[module] = map[string][]byte{}
		}
		g.userFiles[module][strings.TrimPrefix(below, module+"/")], err = os.ReadFile(name)
		return err
	})
}

// moveModCacheOverlaysToModuleCopies removes the entries for files in the module cache from the user's -overlay flags,
// because the go command refuses to replace such files. They are added to patched copies of their modules instead, like
// the files in userFilesDir. It returns the updated arguments.
func (g *buildEnv) moveModCacheOverlaysToModuleCopies(cache string, arguments []string) ([]string, error) {
	lists, others := cutFlag("overlay", arguments)
	if len(lists) == 0 {
		return arguments, nil
	}
	replace, err := readOverlayReplacements(g.dir, lists)
	if err != nil {
		return nil, err
	}
	for name, by := range replace {
		if _, cached := relativePathInside(g.modCache, name); !cached {
			continue
		}
		text, err := os.ReadFile(by)
		if err != nil {
			return nil, fmt.Errorf("compile: -overlay: %w", err)
		}
		g.addModuleFile(name, text)
		delete(replace, name)
	}
	g.userOverlay = replace
	list, err := writeOverlay(cache, "given", replace)
	return append([]string{"-overlay", list}, others...), err
}

// addModuleFile records new content for a file of a dependency, to be written to the patched copy of its module. It
// returns false if the file belongs to no dependency.
func (g *buildEnv) addModuleFile(name string, text []byte) bool {
	module, folder := g.findModuleOfDir(filepath.Dir(name))
	if module == "" {
		return false
	}
	if g.userFiles[module] == nil {
		g.userFiles[module] = map[string][]byte{}
	}
	g.userFiles[module][path.Join(folder, filepath.Base(name))] = text
	return true
}

// moduleFlags returns the flags that make the go command use the patched copies of modules, or nil if the build needs
// none. The user's go.mod, go.sum and go.work are not modified.
func (g *buildEnv) moduleFlags(ctx context.Context, cache string, ported map[string][]string) ([]string, error) {
	required, err := g.copyModules(ctx, cache, ported)
	if err != nil || len(g.copies) == 0 {
		return nil, err
	}
	folders, files := map[string]string{}, map[string]string{}
	if g.vendor != "" {
		if err := g.replaceVendoredModules(cache, folders, files, required); err != nil {
			return nil, err
		}
	}
	for dir, module := range g.copies {
		folders[module] = dir
	}
	var edits []string
	for _, r := range g.modInfo.Replace {
		if folders[r.Old.Path] != "" && r.Old.Version != "" { // a version-specific replacement would take precedence
			edits = append(edits, "-dropreplace="+r.Old.Path+"@"+r.Old.Version)
		}
	}
	for _, module := range slices.Sorted(maps.Keys(folders)) {
		edits = append(edits, "-replace="+module+"="+folders[module])
	}
	flags := []string{"-mod=readonly"}
	if g.work != "" { // -modfile is not allowed in a workspace
		files[g.work], err = g.writeEditedModFile(ctx, cache, "work", g.work, edits)
	} else {
		for _, module := range slices.Sorted(maps.Keys(required)) {
			edits = append(edits, "-require="+module+"@"+required[module])
		}
		if g.modInfo.Go == "" { // otherwise the go command adds its own version, which changes the language
			edits = append(edits, "-go=1.16")
		}
		flags = []string{"-mod=mod", "-modfile", ""}
		flags[2], err = g.writeEditedModFile(ctx, cache, "mod", cmp.Or(g.modfile, g.Mod), edits)
	}
	if err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(cache, "modules", files)
	return append(flags, "-overlay", overlay), err
}

// writeEditedModFile writes an edited copy of a go.mod and its go.sum, or of a go.work, to dir, unless it exists. kind
// is "mod" or "work".
func (g *buildEnv) writeEditedModFile(ctx context.Context, dir, kind, name string, edits []string) (string, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	sums, err := os.ReadFile(strings.TrimSuffix(name, ".mod") + ".sum")
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a module without dependencies has none
		return "", err
	}
	base := filepath.Join(dir, hashForFileName(string(text), string(sums), edits))
	own := base + "." + kind
	if _, err := os.Stat(own); err == nil {
		return own, nil
	}
	fresh := fmt.Sprintf("%s.%x", own, rand.Uint64()) // unique, since builds may run concurrently
	if err := errors.Join(writeAtomic(fresh, text), writeAtomic(base+".sum", sums)); err != nil {
		return "", err
	}
	if _, err := commandOutput(g.goCommand(ctx, slices.Concat([]string{kind, "edit"}, edits, []string{fresh})...)); err != nil {
		return "", err
	}
	return own, os.Rename(fresh, own)
}
