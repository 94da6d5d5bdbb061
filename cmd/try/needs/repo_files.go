package needs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
)

// fileList lists the non-Go files of a repository. Its paths are slash-separated and relative to the working directory.
type fileList struct{ paths []string }

// Limits on the number of directory entries that are scanned and on the size of a file that is read. They keep the
// analysis of a large repository fast.
const (
	maxEntries  = 50_000
	maxFileSize = 16 << 20
)

// ignoredDirs lists the directories that are skipped when searching the repository for configuration and schema files.
var ignoredDirs = []string{".git", ".github", ".circleci", ".cache", ".venv", ".next", "node_modules", "vendor", "testdata", "third_party"}

// listFiles lists the files of the module at root. If the repository root is at most two levels up, it adds the rest of
// the repository, except for other modules. Files near the working directory come first.
func listFiles(root string) *fileList {
	t, left := &fileList{}, maxEntries
	add := func(top string) {
		_ = filepath.WalkDir(top, func(name string, d fs.DirEntry, err error) error { // skip unreadable entries
			name = filepath.ToSlash(name)
			if left--; left < 0 {
				return filepath.SkipAll
			}
			switch {
			case err != nil || name == top:
			case d.IsDir() && (slices.Contains(ignoredDirs, d.Name()) || pathExists(name+"/go.mod") || pathExists(name+"/package.json") && !pathExists(name+"/prisma")):
				return filepath.SkipDir
			case !d.IsDir() && path.Ext(name) != ".go":
				if strings.HasPrefix(name, "../") {
					name = path.Join(relativePath(absolutePath(path.Dir(name))), d.Name())
				}
				t.paths = append(t.paths, name)
			}
			return nil
		})
	}
	add(root)
	for _, up := range []string{".", "..", "../.."} {
		if top := path.Join(root, up); pathExists(top + "/.git") {
			if top != root {
				add(top)
			}
			break
		}
	}
	slices.SortStableFunc(t.paths, func(a, b string) int { return distanceFromWorkingDir(a) - distanceFromWorkingDir(b) })
	return t
}

func absolutePath(name string) string {
	abs, _ := filepath.Abs(name) // fails only without a working directory, and then go list has already failed
	return abs
}

// distanceFromWorkingDir measures how far a relative path is from the working directory. Going up a level counts three
// times as much as going down.
func distanceFromWorkingDir(name string) int {
	return strings.Count(name, "/") + 2*strings.Count(name, "../")
}

// filterByBaseName returns the paths whose base name, in lower case, satisfies match.
func (t *fileList) filterByBaseName(match func(base string) bool) []string {
	var found []string
	for _, p := range t.paths {
		if match(strings.ToLower(path.Base(p))) {
			found = append(found, p)
		}
	}
	return found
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
	var order binary.ByteOrder
	switch {
	case len(b) < 2:
	case bytes.HasPrefix(b, []byte{0xff, 0xfe}) || b[0] != 0 && b[1] == 0:
		order = binary.LittleEndian
	case bytes.HasPrefix(b, []byte{0xfe, 0xff}) || b[0] == 0 && b[1] != 0:
		order = binary.BigEndian
	}
	text := string(b)
	if order != nil {
		units := make([]uint16, len(b)/2)
		for i := range units {
			units[i] = order.Uint16(b[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	if strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s is not a text file", name)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(text, "\ufeff")), nil
}
