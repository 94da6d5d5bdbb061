//go:build !js && !wasip1

package wasmbuild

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

// std holds the files that are added to the standard library. They end in .txt so that they are not compiled as part
// of this module.
//
//go:embed std
var std embed.FS

// stdlibAdditions maps paths below GOROOT/src to the embedded files that are added there.
var stdlibAdditions = map[string]string{
	"net/world_wasip1.go":                "std/net.go.txt",
	"net/world_unixsock_wasip1.go":       "std/unixsock.go.txt",
	"time/world_zone_wasip1.go":          "std/timezone.go.txt",
	"os/world_wasip1.go":                 "std/os.go.txt",
	"os/signal/world_wasip1.go":          "std/signal.go.txt",
	"internal/poll/world_wasip1.go":      "std/poll.go.txt",
	"syscall/world_wasip1.go":            "std/syscall.go.txt",
	"syscall/world_errors_wasip1.go":     "std/errors.go.txt",
	"syscall/world_effects_wasip1.go":    "std/effects.go.txt",
	"syscall/world_kill_wasip1.go":       "std/kill.go.txt",
	"syscall/world_inotify_wasip1.go":    "std/inotify.go.txt",
	"syscall/world_attributes_wasip1.go": "std/attributes.go.txt",
	"syscall/world_linux_wasip1.go":      "std/linux.go.txt",
	"syscall/world_calls_wasip1.go":      "std/calls.go.txt",
	"runtime/world_wasip1.go":            "std/runtime.go.txt",
	"runtime/world_tests_wasip1.go":      "std/runtime-tests.go.txt",
	"runtime/world_variation_wasip1.go":  "std/variation.go.txt",
	"internal/runtime/maps/world.go":     "std/maps.go.txt",
	"testing/world_wasip1.go":            "std/testing.go.txt",
}

// buildEnv holds the environment of one build: the Go installation, the user's module, and the changes made to its
// dependencies.
type buildEnv struct {
	Root, Version, Mod string
	dir                string // working directory of the go command
	modfile            string // value of -modfile, which replaces Mod; may be empty
	work               string // path of go.work; may be empty
	modCache           string // the module cache
	goFlags            string // GOFLAGS for the go command
	tests              bool   // building a test binary
	compiler           string // the -toolexec program for -race; empty without -race
	stdOverlay         string // overlay file of the standard library; empty until written
	syscalls           *parsedPackage
	tags               []string // the user's build tags

	modInfo     goModFile
	vendor      string                       // the vendor directory; empty if the build does not use one
	usedModules map[string]*listedModule     // modules that provide the program's packages
	copies      map[string]string            // directory of a patched copy → module path
	ported      map[string]string            // overlay for ported packages of the main module; an empty value deletes the file
	userFiles   map[string]map[string][]byte // files that the user adds, by module
	userOverlay map[string]string            // replacements of the user's -overlay flags
	renamed     map[string]string            // replacement module path → original path

	unreachable map[moduleVersion]error // modules that could not be downloaded
}

// absolutePath resolves name relative to dir, as the go command does.
func absolutePath(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

// relativePathInside returns the slash-separated path of name relative to dir, and whether name is inside dir.
func relativePathInside(dir, name string) (string, bool) {
	below, err := filepath.Rel(dir, name)
	return filepath.ToSlash(below), dir != "" && err == nil && filepath.IsLocal(below)
}

// stdlibPath returns the path of a file or directory in the standard library.
func (g *buildEnv) stdlibPath(below string) string {
	return filepath.Join(g.Root, "src", filepath.FromSlash(below))
}

// symlinkToolchainOutOfModCache makes g.Root a symbolic link in dir if the toolchain was downloaded as a module,
// because files in the module cache cannot be overlaid.
func (g *buildEnv) symlinkToolchainOutOfModCache(dir string) error {
	if _, downloaded := relativePathInside(g.modCache, g.Root); !downloaded {
		return nil
	}
	link := filepath.Join(dir, "goroot-"+g.Version)
	if to, err := os.Readlink(link); err != nil || to != g.Root {
		fresh := fmt.Sprintf("%s-%x", link, rand.Uint64()) // unique, since builds may run concurrently
		err := errors.Join(os.MkdirAll(dir, 0o755), os.Symlink(g.Root, fresh), os.Rename(fresh, link))
		if err != nil {
			return fmt.Errorf("compile: the toolchain %s is in the module cache, where go build cannot overlay its files, and creating a symbolic link to it failed; install this Go version outside the module cache: %w", g.Version, err)
		}
	}
	g.Root = link
	return nil
}

// stdlibOverlayFiles returns the changed and added files of the standard library, by path.
func (g *buildEnv) stdlibOverlayFiles() (map[string][]byte, error) {
	files := map[string][]byte{}
	if err := g.applyStdlibEdits(files, stdlibEdits); err != nil {
		return nil, err
	}
	for to, from := range stdlibAdditions {
		source, err := std.ReadFile(from)
		if err != nil {
			return nil, err
		}
		files[g.stdlibPath(to)] = source
	}
	if g.compiler != "" {
		if err := g.addRaceOverlay(files); err != nil {
			return nil, err
		}
	}
	if g.tests {
		if err := g.addTestOverlay(files); err != nil {
			return nil, err
		}
	}
	names, syscalls, err := generateLinuxStubs(g.stdlibPath("syscall"), files, nil)
	if err != nil {
		return nil, fmt.Errorf("compile: generating Linux stubs for package syscall of %s: %w", g.Version, err)
	}
	files[g.stdlibPath("syscall/world_names_wasip1.go")], g.syscalls = names, syscalls
	return files, nil
}

// applyStdlibEdits applies changes to files, first reading from the standard library any file that is not yet in the
// map.
func (g *buildEnv) applyStdlibEdits(files map[string][]byte, changes []fileEdit) error {
	for _, c := range changes {
		name := g.stdlibPath(c.file)
		if files[name] == nil {
			source, err := os.ReadFile(name)
			if err != nil {
				return fmt.Errorf("compile: the standard library of %s lacks a file that the simulator must patch so that %s: %w", g.Version, c.why, err)
			}
			files[name] = source
		}
		changed, err := c.apply(files[name])
		if err != nil {
			return fmt.Errorf("compile: %s: %w\nUse a version of Go that this module supports, or adapt internal/wasmbuild", g.Version, err)
		}
		files[name] = changed
	}
	return nil
}

// writeStdlibOverlay writes the patched files of the standard library to a subdirectory of dir, and returns the file to
// pass to go build -overlay. The subdirectory is named after its contents, so the build cache recognizes an unchanged
// overlay.
func (g *buildEnv) writeStdlibOverlay(dir string) (string, error) {
	files, err := g.stdlibOverlayFiles()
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
		below, err := filepath.Rel(g.stdlibPath(""), name)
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

// mergeOverlays merges overlay files into one. No two of them may replace the same file.
func mergeOverlays(dir string, lists []string) (string, error) {
	if len(lists) == 1 {
		return lists[0], nil
	}
	replace, err := readOverlayReplacements("", lists)
	if err != nil {
		return "", err
	}
	return writeOverlay(dir, "joined", replace)
}

// writeOverlay writes a content-addressed overlay file and returns its path.
func writeOverlay(dir, kind string, replace map[string]string) (string, error) {
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	hash := fnv.New64a()
	_, _ = hash.Write(text) // a hash never fails
	list := filepath.Join(dir, fmt.Sprintf("%s-%x.json", kind, hash.Sum64()))
	return list, writeFileIfMissing(list, text)
}

// readOverlayReplacements reads overlay files and returns a map from each replaced path to its replacement. Relative
// paths are resolved against dir.
func readOverlayReplacements(dir string, lists []string) (map[string]string, error) {
	replace := map[string]string{}
	for _, list := range lists {
		text, err := os.ReadFile(absolutePath(dir, list))
		if err != nil {
			return nil, fmt.Errorf("compile: -overlay: %w", err)
		}
		var overlay struct{ Replace map[string]string }
		if err := json.Unmarshal(text, &overlay); err != nil {
			return nil, fmt.Errorf("compile: -overlay: %s: %w", list, err)
		}
		for name, by := range overlay.Replace {
			if name = absolutePath(dir, name); by != "" {
				by = absolutePath(dir, by)
			}
			if _, twice := replace[name]; twice {
				return nil, fmt.Errorf("compile: -overlay: %s replaces %s, which another overlay or the simulator already replaces", list, name)
			}
			replace[name] = by
		}
	}
	return replace, nil
}

// flattenPath turns a path into a file name: net/fd.go becomes net-fd.go.
func flattenPath(path string) string { return strings.ReplaceAll(filepath.ToSlash(path), "/", "-") }

// writeFileIfMissing writes a content-addressed file unless it exists.
func writeFileIfMissing(name string, data []byte) error {
	if _, err := os.Stat(name); err == nil {
		return nil
	}
	return writeAtomic(name, data)
}

// writeAtomic writes a file atomically, because a concurrent build may be reading it.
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
