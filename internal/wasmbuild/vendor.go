//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// vendoredModule is a module listed in vendor/modules.txt.
type vendoredModule struct {
	listedModule
	hasPackages bool // the vendor directory has some of its packages
}

// readVendoredModules reads vendor/modules.txt.
func (g *buildEnv) readVendoredModules() ([]vendoredModule, error) {
	text, err := os.ReadFile(filepath.Join(g.vendor, "modules.txt"))
	if err != nil {
		return nil, fmt.Errorf("compile: %w", err)
	}
	var all []vendoredModule
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(strings.ReplaceAll(line, ";", " ")); {
		case len(words) >= 3 && words[0] == "#" && words[2] != "=>":
			all = append(all, vendoredModule{listedModule: listedModule{Path: words[1], Version: words[2]}})
		case len(all) == 0:
		case len(words) == 1:
			all[len(all)-1].hasPackages = true
		case len(words) >= 3 && words[0] == "##":
			if i := slices.Index(words[:len(words)-1], "go"); i >= 0 {
				all[len(all)-1].GoVersion = words[i+1]
			}
		}
	}
	return all, nil
}

// replaceVendoredModules lets a vendored program build without vendor mode, in which the go command would reject a
// patched copy of a module. For each vendored module, it adds a replace directive that points to the module's directory
// in vendor, and an overlay entry that gives that directory a go.mod. The go command thus still compiles the vendored
// files, and downloads nothing.
func (g *buildEnv) replaceVendoredModules(cache string, folders, files, required map[string]string) error {
	all, err := g.readVendoredModules()
	if err != nil {
		return err
	}
	for i := range all {
		m := &all[i]
		folders[m.Path] = filepath.Join(g.vendor, filepath.FromSlash(m.Path))
		if !m.hasPackages { // its go.mod would hide packages of another module
			folders[m.Path] = filepath.Join(g.vendor, "_empty", hashForFileName(m.Path))
		}
		required[m.Path] = cmp.Or(required[m.Path], m.Version)
		text := minimalGoMod(m.Path, m.GoVersion)
		name := filepath.Join(cache, "vendored-"+hashForFileName(string(text))+".mod")
		if err := writeFileIfMissing(name, text); err != nil {
			return err
		}
		files[filepath.Join(folders[m.Path], "go.mod")] = name
	}
	return nil
}

// nestedModuleDirs returns the subdirectories of the vendored module m that belong to other modules.
func (g *buildEnv) nestedModuleDirs(m *listedModule) (folders []string, err error) {
	if _, vendored := relativePathInside(g.vendor, m.Dir); !vendored {
		return nil, nil
	}
	all, err := g.readVendoredModules()
	for i := range all {
		if below, found := strings.CutPrefix(all[i].Path, m.Path+"/"); found && all[i].hasPackages {
			folders = append(folders, below)
		}
	}
	return folders, err
}

// minimalGoMod returns the content of a go.mod without requirements. language is the version for its go directive, and
// may be empty.
func minimalGoMod(path, language string) []byte {
	if language == "" {
		return []byte("module " + path + "\n")
	}
	return []byte("module " + path + "\n\ngo " + language + "\n")
}
