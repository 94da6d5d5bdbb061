package project

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// FileList lists the non-Go files of a repository. Its paths are slash-separated and relative to the working directory.
type FileList []string

// Limits on the number of directory entries that are scanned and on the size of a file that is read. They keep the
// analysis of a large repository fast.
const (
	maxEntries  = 50_000
	maxFileSize = 16 << 20
)

// ignoredDirs lists the directories that are skipped when searching the repository for configuration and schema files.
var ignoredDirs = []string{".git", ".github", ".circleci", ".cache", ".venv", ".next", "node_modules", "vendor", "testdata", "third_party"}

// ListFiles lists the files below root, except in other modules. Files near the working directory come first.
func ListFiles(root string) (files FileList) {
	left := maxEntries
	_ = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error { // skip unreadable entries
		switch left--; {
		case left < 0:
			return filepath.SkipAll
		case err != nil || name == root:
		case d.IsDir() && (slices.Contains(ignoredDirs, d.Name()) || Exists(name+"/go.mod") || Exists(name+"/package.json") && !Exists(name+"/prisma")):
			return filepath.SkipDir
		case !d.IsDir() && path.Ext(name) != ".go":
			files = append(files, Relative(name))
		}
		return nil
	})
	files.SortByDistance()
	return files
}

// SortByDistance moves the files near the working directory to the front.
func (files FileList) SortByDistance() {
	slices.SortStableFunc(files, func(a, b string) int { return Distance(a) - Distance(b) })
}

// Relative returns a path relative to the working directory and with slashes, or "." if that is impossible.
func Relative(name string) string {
	here, _ := os.Getwd()
	name, _ = filepath.Abs(name)
	name, _ = filepath.Rel(here, name)
	return cmp.Or(filepath.ToSlash(name), ".")
}

// Distance measures how far a relative path is from the working directory. Going up a level counts three
// times as much as going down.
func Distance(name string) int {
	return strings.Count(name, "/") + 2*strings.Count(name, "../")
}

// FilterByBaseName returns the paths whose base name, in lower case, satisfies match.
func (files FileList) FilterByBaseName(match func(base string) bool) []string {
	return slices.DeleteFunc(slices.Clone(files), func(p string) bool { return !match(strings.ToLower(path.Base(p))) })
}

// Exists reports whether a file or directory exists.
func Exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// IsFile reports whether name is a regular file.
func IsFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// ReadText reads a file in UTF-8 or UTF-16, and returns UTF-8 with line feeds and without a byte order mark.
func ReadText(name string) (string, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", name)
	case info.Size() > maxFileSize:
		return "", fmt.Errorf("%s is larger than %d MiB", name, maxFileSize>>20)
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	in, err := lines.NewUTF8Reader(bufio.NewReader(bytes.NewReader(b)))
	if err == nil {
		b, _ = io.ReadAll(in) // the only possible error is an incomplete last character
	}
	if err != nil || bytes.IndexByte(b, 0) >= 0 {
		return "", fmt.Errorf("%s is not a text file", name)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimLeft(string(b), "\ufeff")), nil
}

// BaseWithoutExt returns the base name of a path without its extension.
func BaseWithoutExt(p string) string { return strings.TrimSuffix(path.Base(p), path.Ext(p)) }
