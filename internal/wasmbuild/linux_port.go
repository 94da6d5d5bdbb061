//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"errors"
	"fmt"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// portVersion is part of the cache key of the patched copies of modules. Increment it whenever a change to this package
// alters the content of those copies.
const portVersion = 4

// buildLine matches a build constraint line. platformTag matches the platform tags in it, which are swapped to make a
// Linux file build for WebAssembly.
var buildLine = regexp.MustCompile(`(?m)^\x{FEFF}?//(go:build| ?\+build) .*$`)

var platformTag = regexp.MustCompile(`\b(linux|unix|amd64|wasip1|wasm)\b`)

// wasmFileName matches the names of files that are built only for WebAssembly.
var wasmFileName = regexp.MustCompile(`_(wasip1|wasm)(_test)?\.go$`)

// portedFileSuffix matches the end of the name that a Linux file gets in a WebAssembly build.
var portedFileSuffix = regexp.MustCompile(`_world((_test)?\.go)$`)

// nameBeforePorting returns the original name of a file that linuxFileReplacements renamed.
func nameBeforePorting(name string) string { return portedFileSuffix.ReplaceAllString(name, "$1") }

// rewriteToLinuxFiles rewrites the package in dir so that a WebAssembly build uses the source files that a Linux build
// would use.
func rewriteToLinuxFiles(dir string) error {
	files, err := linuxFileReplacements(dir, false)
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

// linuxFileReplacements returns the file changes that make a WebAssembly build of the package in dir use its Linux
// source files. The result maps file names to new contents, or to nil for files to remove. Unless the package has amd64
// assembly, its amd64 files are used too, because types have the same sizes on amd64 and WebAssembly. The user's build
// tags select among the files as on Linux.
func linuxFileReplacements(dir string, tests bool, tags ...string) (map[string][]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	here := platformFileMatcher(dir, "wasip1", "wasm", tags...)
	there, portable := platformFileMatcher(dir, "linux", "amd64", tags...), platformFileMatcher(dir, "linux", "wasm", tags...)
	swappedTags := map[string]string{"linux": "wasip1", "unix": "wasip1", "amd64": "wasm", "wasip1": "linux", "wasm": "amd64"}
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return filepath.Ext(e.Name()) == ".s" && there(e.Name()) && !portable(e.Name())
	}) {
		there = portable
		swappedTags["amd64"], swappedTags["wasm"] = "amd64", "wasm"
	}
	files := map[string][]byte{}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		test := strings.HasSuffix(name, "_test.go")
		if filepath.Ext(name) != ".go" || test && !tests || here(e.Name()) == there(e.Name()) {
			continue
		}
		files[name] = nil
		if !wasmFileName.MatchString(name) {
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			start := packageClauseOffset(text)
			header := buildLine.ReplaceAllFunc(text[:start], func(line []byte) []byte {
				return platformTag.ReplaceAllFunc(line, func(tag []byte) []byte { return []byte(swappedTags[string(tag)]) })
			})
			// Rename the file so that its suffix no longer implies a platform.
			end := ".go"
			if test {
				end = "_test.go"
			}
			files[strings.TrimSuffix(name, end)+"_world"+end] = slices.Concat(header, text[start:])
		}
	}
	return files, nil
}

// useLinuxFilesForMainModulePackage adds overlay entries that build a package of the user's own module from its Linux
// source files. It reports whether it added any.
func (g *buildEnv) useLinuxFilesForMainModulePackage(cache, dir string) (bool, error) {
	files, err := linuxFileReplacements(dir, g.tests, g.tags...)
	if err != nil {
		return false, nil //nolint:nilerr // go build reports the error
	}
	for name := range files {
		if _, replaced := g.userOverlay[name]; replaced { // the user has ported the package
			return false, nil
		}
	}
	more := false
	for name, text := range files {
		if _, known := g.ported[name]; known {
			continue
		}
		more, g.ported[name] = true, ""
		if text != nil {
			if g.tests {
				text = withFileName(text, nameBeforePorting(name))
			}
			if err := g.addPortedFile(cache, name, text); err != nil {
				return false, err
			}
		}
	}
	return more, nil
}

// addPortedFile adds an overlay entry that gives a file of the main module new content.
func (g *buildEnv) addPortedFile(cache, name string, text []byte) error {
	g.ported[name] = filepath.Join(cache, "ported-"+hashForFileName(name, string(text))+".go")
	return writeFileIfMissing(g.ported[name], text)
}

// packageClauseOffset returns the offset of the package keyword in source, or the length of source if it has none.
func packageClauseOffset(source []byte) int {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.PackageClauseOnly)
	if err != nil {
		return len(source)
	}
	return int(file.Package - file.FileStart)
}

// withFileName adds a line directive to source, so that test failures and stack traces show the given file name.
func withFileName(source []byte, name string) []byte {
	start := packageClauseOffset(source)
	line := 1 + bytes.Count(source[:start], []byte("\n"))
	return slices.Concat(source[:start], fmt.Appendf(nil, "/*line %s:%d:1*/", name, line), source[start:])
}

// removeAssembly removes a package's assembly files, and the Go files that declare their functions.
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

// platformFileMatcher returns a function that reports whether a file in dir is built for the given platform.
func platformFileMatcher(dir, system, arch string, tags ...string) func(name string) bool {
	on := build.Default
	on.GOOS, on.GOARCH, on.CgoEnabled, on.BuildTags = system, arch, false, tags
	return func(name string) bool {
		match, err := on.MatchFile(dir, name)
		return match && err == nil
	}
}

// useLinuxFilesWhereWasmHasNone rewrites each package below root that has no files for WebAssembly to use its Linux
// files, since the package could not be imported otherwise.
func useLinuxFilesWhereWasmHasNone(root string) error {
	return fs.WalkDir(os.DirFS(root), ".", func(below string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		dir := filepath.Join(root, filepath.FromSlash(below))
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		here := platformFileMatcher(dir, "wasip1", "wasm")
		if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" && here(e.Name()) }) {
			return nil
		}
		return rewriteToLinuxFiles(dir)
	})
}
