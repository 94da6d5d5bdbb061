//go:build !js && !wasip1

package compile

import (
	"errors"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// portVersion is another one when a copy of a module is made in another way: copies are kept.
const portVersion = 3

// buildLine is a line that says for which builds a file is, and system what it calls those that differ here.
var buildLine = regexp.MustCompile(`(?m)^//(go:build| ?\+build) .*$`)

var platformTag = regexp.MustCompile(`\b(linux|unix|amd64|wasip1|wasm)\b`)

// port has a package consist of the files that it has on Linux.
func port(dir string) error {
	files, err := asOnLinux(dir, false)
	if err != nil {
		return err
	}
	for name, text := range files {
		if text == nil {
			err = errors.Join(err, os.Remove(name))
		} else {
			err = errors.Join(err, os.WriteFile(name, text, 0o644))
		}
	}
	return err
}

// asOnLinux returns what has to change in a folder, so that its package consists of the files that it has on Linux: contents by
// name, nil for files that go. Those for amd64 are among them, for types are as large there, unless some of them are in assembly.
// Tags that users give choose among them as there.
func asOnLinux(dir string, tests bool) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	here, there, portable := builtOn(dir, "wasip1", "wasm"), builtOn(dir, "linux", "amd64"), builtOn(dir, "linux", "wasm")
	calls := map[string]string{"linux": "wasip1", "unix": "wasip1", "amd64": "wasm", "wasip1": "linux", "wasm": "amd64"}
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return filepath.Ext(e.Name()) == ".s" && there(e.Name()) && !portable(e.Name())
	}) {
		there = portable
		calls["amd64"], calls["wasm"] = "amd64", "wasm"
	}
	files := map[string][]byte{}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		test := strings.HasSuffix(name, "_test.go")
		if filepath.Ext(name) != ".go" || test && !tests || here(e.Name()) == there(e.Name()) {
			continue
		}
		files[name] = nil
		if own := strings.HasSuffix(name, "_wasip1.go") || strings.HasSuffix(name, "_wasm.go"); !own {
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			text = buildLine.ReplaceAllFunc(text, func(line []byte) []byte {
				return platformTag.ReplaceAllFunc(line, func(tag []byte) []byte { return []byte(calls[string(tag)]) })
			})
			// The end of its name is no system any more.
			end := ".go"
			if test {
				end = "_test.go"
			}
			files[strings.TrimSuffix(name, end)+"_world"+end] = text
		}
	}
	return files, nil
}

// portMain has a package of the module that is built consist of the files that it has on Linux. It is false if that is how it is.
func (g *goroot) portMain(cache, dir string) (bool, error) {
	files, err := asOnLinux(dir, g.tests)
	if err != nil {
		return false, nil //nolint:nilerr // go build says what is wrong
	}
	more := false
	for name, text := range files {
		if _, known := g.ported[name]; known {
			continue
		}
		more, g.ported[name] = true, ""
		if text != nil {
			g.ported[name] = filepath.Join(cache, "ported-"+digest(name, string(text))+".go")
			if err := writeOnce(g.ported[name], text); err != nil {
				return false, err
			}
		}
	}
	return more, nil
}

// removeAssembly removes the assembly of a package, and the Go files that declare its functions.
func removeAssembly(dir string) error {
	assembly, err := filepath.Glob(filepath.Join(dir, "*.s"))
	if err != nil {
		return err
	}
	for _, name := range assembly {
		if err := os.Remove(name); err != nil {
			return err
		}
		if err := os.Remove(strings.TrimSuffix(name, ".s") + ".go"); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// builtOn tells of the files in a directory whether a build for a system takes them.
func builtOn(dir, system, arch string) func(name string) bool {
	on := build.Default
	on.GOOS, on.GOARCH, on.CgoEnabled = system, arch, false
	return func(name string) bool {
		match, err := on.MatchFile(dir, name)
		return match && err == nil
	}
}

// portEmpty ports each package below a folder that has no file for this system, for nothing can import it as it is.
func portEmpty(root string) error {
	return fs.WalkDir(os.DirFS(root), ".", func(below string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		dir := filepath.Join(root, filepath.FromSlash(below))
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		here := builtOn(dir, "wasip1", "wasm")
		if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" && here(e.Name()) }) {
			return nil
		}
		return port(dir)
	})
}
