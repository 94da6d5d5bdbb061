//go:build !js && !wasip1

package compile

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// std holds the files that are added to the standard library. They end in .txt, for
// they are no part of this module.
//
//go:embed std
var std embed.FS

// additions are the files of std, by where they go below GOROOT/src.
var additions = map[string]string{
	"net/world_wasip1.go":                "std/net.go.txt",
	"os/world_wasip1.go":                 "std/os.go.txt",
	"os/signal/world_wasip1.go":          "std/signal.go.txt",
	"internal/poll/world_wasip1.go":      "std/poll.go.txt",
	"syscall/world_wasip1.go":            "std/syscall.go.txt",
	"syscall/world_errors_wasip1.go":     "std/errors.go.txt",
	"syscall/world_attributes_wasip1.go": "std/attributes.go.txt",
	"syscall/world_linux_wasip1.go":      "std/linux.go.txt",
	"syscall/world_calls_wasip1.go":      "std/calls.go.txt",
	"runtime/world_wasip1.go":            "std/runtime.go.txt",
	"testing/world_wasip1.go":            "std/testing.go.txt",
}

// goroot is an installed Go: where it is, which version it has, and the go.mod that it finds.
type goroot struct {
	Root, Version, Mod string
	dir                string // where the go command runs
	modfile            string // what -modfile puts in the place of Mod; "": it is not given
	work               string // its go.work; "": none
	modCache           string // where it keeps modules
	tests              bool   // it builds the tests of a package
	compiler           string // what runs its tools for -race; "": it is not given
	stdOverlay         string // the overlay of the standard library; "": it is not written yet
	syscalls           *source

	modInfo   gomod
	vendor    string                       // the folder of vendored modules; "": the build takes none from there
	used      map[string]*module           // modules that the program has packages of, as go build finds them
	copies    map[string]string            // modules that the build has copies of, by where those are
	ported    map[string]string            // files of the module that is built, by those that they replace, where it is built as for Linux; "": none
	userFiles map[string]map[string][]byte // files that users add, by module
	renamed   map[string]string            // modules that go.mod replaces by others, by those

	unreachable map[moduleVersion]error // modules that could not be downloaded
}

// absolute is a path as the go command understands it.
func absolute(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

// within is the path of a file below a directory, with slashes; false: it is elsewhere.
func within(dir, name string) (string, bool) {
	below, err := filepath.Rel(dir, name)
	return filepath.ToSlash(below), dir != "" && err == nil && filepath.IsLocal(below)
}

// source is the path of a file or folder of the standard library.
func (g *goroot) source(below string) string {
	return filepath.Join(g.Root, "src", filepath.FromSlash(below))
}

// linkOutOfModCache gives a Go that was downloaded as a module another name, in dir: no file of a module can be replaced.
func (g *goroot) linkOutOfModCache(dir string) error {
	if _, downloaded := within(g.modCache, g.Root); !downloaded {
		return nil
	}
	link := filepath.Join(dir, "goroot-"+g.Version)
	if to, err := os.Readlink(link); err != nil || to != g.Root {
		fresh := fmt.Sprintf("%s-%x", link, rand.Uint64()) // another build may do the same now
		err := errors.Join(os.MkdirAll(dir, 0o755), os.Symlink(g.Root, fresh), os.Rename(fresh, link))
		if err != nil {
			return fmt.Errorf("compile: %s was downloaded as a module, whose files cannot be replaced, and cannot have another name; install it: %w", g.Version, err)
		}
	}
	g.Root = link
	return nil
}

// overlay is the changed standard library of a Go: the contents of files by their path.
func (g *goroot) overlay() (map[string][]byte, error) {
	files := map[string][]byte{}
	if err := g.change(files, changes); err != nil {
		return nil, err
	}
	for to, from := range additions {
		source, err := std.ReadFile(from)
		if err != nil {
			return nil, err
		}
		files[g.source(to)] = source
	}
	if g.compiler != "" {
		if err := g.overlayRace(files); err != nil {
			return nil, err
		}
	}
	names, syscalls, err := linuxStubs(g.source("syscall"), files, nil)
	if err != nil {
		return nil, fmt.Errorf("compile: package syscall of %s: %w", g.Version, err)
	}
	files[g.source("syscall/world_names_wasip1.go")], g.syscalls = names, syscalls
	return files, nil
}

// change adds changed files of the standard library to others, or changes those.
func (g *goroot) change(files map[string][]byte, changes []change) error {
	for _, c := range changes {
		name := g.source(c.file)
		if files[name] == nil {
			source, err := os.ReadFile(name)
			if err != nil {
				return fmt.Errorf("compile: %s lacks a file that is changed so that %s: %w", g.Version, c.why, err)
			}
			files[name] = source
		}
		changed, err := c.apply(files[name])
		if err != nil {
			return fmt.Errorf("compile: %s: %w\nUse a version of Go that this module supports, or adapt netsim/program/compile", g.Version, err)
		}
		files[name] = changed
	}
	return nil
}

// write writes the overlay into a directory of its own below dir, and returns the
// file that go build -overlay reads. The directory is named after the contents, so the
// build cache knows an overlay again.
func (g *goroot) write(dir string) (string, error) {
	files, err := g.overlay()
	if err != nil {
		return "", err
	}
	all, err := json.Marshal(files)
	if err != nil {
		return "", err
	}
	hash := fnv.New64a()
	_, _ = hash.Write(all) // a hash never fails
	dir = filepath.Join(dir, fmt.Sprintf("%s-%x", g.Version, hash.Sum64()))
	list := filepath.Join(dir, "overlay.json")
	if _, err := os.Stat(list); err == nil {
		return list, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, source := range files {
		below, err := filepath.Rel(g.source(""), name)
		if err != nil {
			return "", err
		}
		replace[name] = filepath.Join(dir, filepath.FromSlash(flattenPath(below)))
		if err := writeAtomic(replace[name], source); err != nil {
			return "", err
		}
	}
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	return list, writeAtomic(list, text)
}

// mergeOverlays makes one overlay of several, which must not replace the same file.
func mergeOverlays(dir string, lists []string) (string, error) {
	if len(lists) == 1 {
		return lists[0], nil
	}
	replace, err := replacements("", lists)
	if err != nil {
		return "", err
	}
	return writeOverlay(dir, "joined", replace)
}

// writeOverlay writes an overlay, which has a name by its content, and returns its path.
func writeOverlay(dir, kind string, replace map[string]string) (string, error) {
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	hash := fnv.New64a()
	_, _ = hash.Write(text) // a hash never fails
	list := filepath.Join(dir, fmt.Sprintf("%s-%x.json", kind, hash.Sum64()))
	return list, writeOnce(list, text)
}

// replacements are the files of overlays, by those that they replace. Relative paths begin at dir.
func replacements(dir string, lists []string) (map[string]string, error) {
	replace := map[string]string{}
	for _, list := range lists {
		text, err := os.ReadFile(absolute(dir, list))
		if err != nil {
			return nil, fmt.Errorf("compile: -overlay: %w", err)
		}
		var overlay struct{ Replace map[string]string }
		if err := json.Unmarshal(text, &overlay); err != nil {
			return nil, fmt.Errorf("compile: -overlay: %s: %w", list, err)
		}
		for name, by := range overlay.Replace {
			if name = absolute(dir, name); by != "" {
				by = absolute(dir, by)
			}
			if _, twice := replace[name]; twice {
				return nil, fmt.Errorf("compile: -overlay: %s replaces %s, which another overlay, or the simulation, replaces, too", list, name)
			}
			replace[name] = by
		}
	}
	return replace, nil
}

// flattenPath makes one name of a path: net/fd.go is net-fd.go.
func flattenPath(path string) string { return strings.ReplaceAll(filepath.ToSlash(path), "/", "-") }

// writeOnce writes a file that is named after its contents.
func writeOnce(name string, data []byte) error {
	if _, err := os.Stat(name); err == nil {
		return nil
	}
	return writeAtomic(name, data)
}

// writeAtomic writes a file at once, for another build may read it now.
func writeAtomic(name string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), "new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	return err
}
