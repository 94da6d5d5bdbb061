//go:build !js && !wasip1

package compile

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// vendored is a module listed in vendor/modules.txt.
type vendored struct {
	module
	packages bool // the vendor directory has some of its packages
}

// readVendor reads vendor/modules.txt.
func (g *goroot) readVendor() ([]vendored, error) {
	text, err := os.ReadFile(filepath.Join(g.vendor, "modules.txt"))
	if err != nil {
		return nil, fmt.Errorf("compile: %w", err)
	}
	var all []vendored
	for line := range strings.Lines(string(text)) {
		switch words := strings.Fields(strings.ReplaceAll(line, ";", " ")); {
		case len(words) >= 3 && words[0] == "#" && words[2] != "=>":
			all = append(all, vendored{module: module{Path: words[1], Version: words[2]}})
		case len(all) == 0:
		case len(words) == 1:
			all[len(all)-1].packages = true
		case len(words) >= 3 && words[0] == "##":
			if i := slices.Index(words[:len(words)-1], "go"); i >= 0 {
				all[len(all)-1].GoVersion = words[i+1]
			}
		}
	}
	return all, nil
}

// unvendor replaces each vendored module with its directory in vendor, to which an overlay adds a go.mod. In vendor
// mode the go command would not accept a patched copy of a module. This way it still compiles the vendored files, and
// downloads nothing.
func (g *goroot) unvendor(cache string, folders, files, required map[string]string) error {
	all, err := g.readVendor()
	if err != nil {
		return err
	}
	for i := range all {
		m := &all[i]
		folders[m.Path] = filepath.Join(g.vendor, filepath.FromSlash(m.Path))
		if !m.packages { // its go.mod would hide packages of another module
			folders[m.Path] = filepath.Join(g.vendor, "_empty", digest(m.Path))
		}
		required[m.Path] = cmp.Or(required[m.Path], m.Version)
		text := bareMod(m.Path, m.GoVersion)
		name := filepath.Join(cache, "vendored-"+digest(string(text))+".mod")
		if err := writeOnce(name, text); err != nil {
			return err
		}
		files[filepath.Join(folders[m.Path], "go.mod")] = name
	}
	return nil
}

// nested returns the directories of other modules inside that of a vendored module.
func (g *goroot) nested(m *module) (folders []string, err error) {
	if _, vendored := within(g.vendor, m.Dir); !vendored {
		return nil, nil
	}
	all, err := g.readVendor()
	for i := range all {
		if below, found := strings.CutPrefix(all[i].Path, m.Path+"/"); found && all[i].packages {
			folders = append(folders, below)
		}
	}
	return folders, err
}

// bareMod returns a go.mod without requirements. language may be empty.
func bareMod(path, language string) []byte {
	if language == "" {
		return []byte("module " + path + "\n")
	}
	return []byte("module " + path + "\n\ngo " + language + "\n")
}
