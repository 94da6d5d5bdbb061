package needs

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/internal/source"
	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
)

// fileList lists the non-Go files of a repository. Its paths are slash-separated and relative to the working directory.
type fileList []string

// Limits on the number of directory entries that are scanned and on the size of a file that is read. They keep the
// analysis of a large repository fast.
const (
	maxEntries  = 50_000
	maxFileSize = 16 << 20
)

// ignoredDirs lists the directories that are skipped when searching the repository for configuration and schema files.
var ignoredDirs = []string{".git", ".github", ".circleci", ".cache", ".venv", ".next", "node_modules", "vendor", "testdata", "third_party"}

// listFiles lists the files of the module at root. Files near the working directory come first.
func listFiles(root string) (files fileList) {
	left := maxEntries
	_ = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error { // skip unreadable entries
		switch left--; {
		case left < 0:
			return filepath.SkipAll
		case err != nil || name == root:
		case d.IsDir() && (slices.Contains(ignoredDirs, d.Name()) || pathExists(name+"/go.mod") || pathExists(name+"/package.json") && !pathExists(name+"/prisma")):
			return filepath.SkipDir
		case !d.IsDir() && path.Ext(name) != ".go":
			files = append(files, source.Relative(name))
		}
		return nil
	})
	slices.SortStableFunc(files, func(a, b string) int { return distanceFromWorkingDir(a) - distanceFromWorkingDir(b) })
	return files
}

// distanceFromWorkingDir measures how far a relative path is from the working directory. Going up a level counts three
// times as much as going down.
func distanceFromWorkingDir(name string) int {
	return strings.Count(name, "/") + 2*strings.Count(name, "../")
}

// filterByBaseName returns the paths whose base name, in lower case, satisfies match.
func (files fileList) filterByBaseName(match func(base string) bool) []string {
	return slices.DeleteFunc(slices.Clone(files), func(p string) bool { return !match(strings.ToLower(path.Base(p))) })
}

func pathExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// readText reads a file in UTF-8 or UTF-16, and returns UTF-8 with line feeds and without a byte order mark.
func readText(name string) (string, error) {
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
	text, err := pasted.DecodeText(b)
	if err != nil || strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s is not a text file", name)
	}
	return text, nil
}
