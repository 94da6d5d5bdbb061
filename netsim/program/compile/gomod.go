//go:build !js && !wasip1

package compile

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

// userFilesDir holds files that users add to modules, beside their go.mod: _netsim/github.com/some/lib/dir/file.go
// is a file of github.com/some/lib, or takes the place of one. Go ignores folders with such a name.
const userFilesDir = "_netsim"

// gomod is what a go.mod says, as go mod edit -json prints it.
type gomod struct {
	Go      string
	Require []moduleVersion
	Replace []struct{ Old, New moduleVersion } // in a workspace, those of go.work
}

type moduleVersion struct{ Path, Version string }

// read reads the go.mod of the build, and what lies beside it. Outside of a module there is none.
func (g *goroot) read(ctx context.Context) error {
	g.userFiles, g.used, g.renamed = map[string]map[string][]byte{}, map[string]*module{}, map[string]string{}
	g.unreachable = map[moduleVersion]error{}
	if info, err := os.Stat(g.Mod); err == nil && info.Mode().IsRegular() {
		if err := decode(g.tool(ctx, "mod", "edit", "-json", cmp.Or(g.modfile, g.Mod)), &g.modInfo); err != nil {
			return err
		}
		if err := g.readUserFiles(filepath.Join(filepath.Dir(g.Mod), userFilesDir)); err != nil {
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
	var work gomod
	err := decode(g.tool(ctx, "work", "edit", "-json", g.work), &work)
	g.modInfo.Replace = work.Replace
	return err
}

// readUserFiles reads the files that users add, by module.
func (g *goroot) readUserFiles(root string) error {
	if _, err := os.Stat(root); err != nil {
		return nil //nolint:nilerr // nearly nobody has any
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
			return fmt.Errorf("compile: %s/%s is for no module that go.mod requires", userFilesDir, below)
		}
		if g.userFiles[module] == nil {
			g.userFiles[module] = map[string][]byte{}
		}
		g.userFiles[module][strings.TrimPrefix(below, module+"/")], err = os.ReadFile(name)
		return err
	})
}

// readOverlays takes the files of other modules out of the overlays in the arguments, for Go replaces none in its module
// cache. They are added like those of userFilesDir.
func (g *goroot) readOverlays(cache string, arguments []string) ([]string, error) {
	lists, others := cutFlag("overlay", arguments)
	if len(lists) == 0 {
		return arguments, nil
	}
	replace, err := replacements(g.dir, lists)
	if err != nil {
		return nil, err
	}
	for name, by := range replace {
		if _, cached := within(g.modCache, name); !cached {
			continue
		}
		text, err := os.ReadFile(by)
		if err != nil {
			return nil, fmt.Errorf("compile: -overlay: %w", err)
		}
		g.add(name, text)
		delete(replace, name)
	}
	list, err := writeOverlay(cache, "given", replace)
	return append([]string{"-overlay", list}, others...), err
}

// add has a file of another module be another one in the copy of that module; false: it is no such file.
func (g *goroot) add(name string, text []byte) bool {
	module, folder := g.locateDir(filepath.Dir(name))
	if module == "" {
		return false
	}
	if g.userFiles[module] == nil {
		g.userFiles[module] = map[string][]byte{}
	}
	g.userFiles[module][path.Join(folder, filepath.Base(name))] = text
	return true
}

// moduleFlags have the go command take the copies of modules. They are nil if the build needs none.
// The go.mod, go.sum and go.work of the user stay as they are.
func (g *goroot) moduleFlags(ctx context.Context, cache string, ported map[string][]string) ([]string, error) {
	required, err := g.copyModules(ctx, cache, ported)
	if err != nil || len(g.copies) == 0 {
		return nil, err
	}
	folders, files := map[string]string{}, map[string]string{}
	if g.vendor != "" {
		if err := g.unvendor(cache, folders, files, required); err != nil {
			return nil, err
		}
	}
	for dir, module := range g.copies {
		folders[module] = dir
	}
	var edits []string
	for _, r := range g.modInfo.Replace {
		if folders[r.Old.Path] != "" && r.Old.Version != "" { // one for a version would win
			edits = append(edits, "-dropreplace="+r.Old.Path+"@"+r.Old.Version)
		}
	}
	for _, module := range slices.Sorted(maps.Keys(folders)) {
		edits = append(edits, "-replace="+module+"="+folders[module])
	}
	flags := []string{"-mod=readonly"}
	if g.work != "" { // a workspace takes no -modfile
		files[g.work], err = g.editedCopy(ctx, cache, "work", g.work, edits)
	} else {
		for _, module := range slices.Sorted(maps.Keys(required)) {
			edits = append(edits, "-require="+module+"@"+required[module])
		}
		if g.modInfo.Go == "" { // the go command would write its own version, and change the language with that
			edits = append(edits, "-go=1.16")
		}
		flags = []string{"-mod=mod", "-modfile", ""}
		flags[2], err = g.editedCopy(ctx, cache, "mod", cmp.Or(g.modfile, g.Mod), edits)
	}
	if err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(cache, "modules", files)
	return append(flags, "-overlay", overlay), err
}

// editedCopy writes a go.mod with its go.sum, or a go.work, below dir, unless it is there. The kind is mod or work.
func (g *goroot) editedCopy(ctx context.Context, dir, kind, name string, edits []string) (string, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	sums, err := os.ReadFile(strings.TrimSuffix(name, ".mod") + ".sum")
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // without other modules there is none
		return "", err
	}
	base := filepath.Join(dir, digest(string(text), string(sums), edits))
	own := base + "." + kind
	if _, err := os.Stat(own); err == nil {
		return own, nil
	}
	fresh := fmt.Sprintf("%s.%x", own, rand.Uint64()) // another build may do the same now
	if err := errors.Join(writeAtomic(fresh, text), writeAtomic(base+".sum", sums)); err != nil {
		return "", err
	}
	if _, err := output(g.tool(ctx, slices.Concat([]string{kind, "edit"}, edits, []string{fresh})...)); err != nil {
		return "", err
	}
	return own, os.Rename(fresh, own)
}
