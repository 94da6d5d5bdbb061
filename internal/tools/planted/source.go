package planted

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// storeDirs lists the directories in and below which an edit looks for its text.
var storeDirs = []string{
	"client",
	"cmd/kvnode",
	"core",
	"httpnode",
	"internal/auth",
	"internal/kvsim/shell",
	"internal/recording",
	"internal/recovery",
}

// Source is the Go code of the store in one source tree, without its tests.
type Source struct {
	root  string // absolute
	files []storeFile
}

type storeFile struct {
	path string // absolute
	text string
}

// ReadSource reads the store's code in the tree at root.
func ReadSource(root string) (*Source, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	s := &Source{root: root}
	for _, dir := range storeDirs {
		dir = filepath.Join(root, dir)
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // the directory may be missing in another commit
			continue
		}
		if err := filepath.WalkDir(dir, s.addFile); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// addFile is the [fs.WalkDirFunc] of ReadSource.
func (s *Source) addFile(path string, entry fs.DirEntry, err error) error {
	switch {
	case err != nil:
		return err
	case entry.Name() == "testdata" || entry.Name() == "node_modules":
		return filepath.SkipDir
	case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	s.files = append(s.files, storeFile{path: path, text: string(text)})
	return nil
}

// EditLocation returns the file, relative to the root of the tree, and the line number that the first replacement in
// editFile changes.
func (s *Source) EditLocation(editFile string) (file string, line int, err error) {
	_, replacements, err := readEdit(editFile)
	if err != nil {
		return "", 0, err
	}
	old := replacements[0].old
	found, err := s.find(editFile, old, nil)
	if err != nil {
		return "", 0, err
	}
	before, _, _ := strings.Cut(found.text, old)
	return s.relativePath(found), strings.Count(before, "\n") + 1, nil
}

// apply applies an edit, and returns the new contents of the files that it changes, by absolute path.
func (s *Source) apply(editFile string) (map[string]string, error) {
	_, replacements, err := readEdit(editFile)
	if err != nil {
		return nil, err
	}
	changed := make(map[string]string)
	for _, r := range replacements {
		found, err := s.find(editFile, r.old, changed)
		if err != nil {
			return nil, err
		}
		changed[found.path] = strings.Replace(found.text, r.old, r.new, 1)
	}
	return changed, nil
}

// find returns the file that contains the text old, or an error unless there is exactly one match. changed holds the
// files that earlier replacements have changed, by absolute path.
func (s *Source) find(editFile, old string, changed map[string]string) (storeFile, error) {
	var found storeFile
	var places []string
	for _, file := range s.files {
		if text, ok := changed[file.path]; ok {
			file.text = text
		}
		for range strings.Count(file.text, old) {
			found = file
			places = append(places, s.relativePath(file))
		}
	}
	switch len(places) {
	case 0:
		return storeFile{}, fmt.Errorf("planted: %s: this text occurs in no Go file of %s; update the edit to match the code:\n%s",
			editFile, strings.Join(storeDirs, ", "), old)
	case 1:
		return found, nil
	}
	return storeFile{}, fmt.Errorf("planted: %s: this text occurs %d times (%s), want once; add a neighboring line to it:\n%s",
		editFile, len(places), strings.Join(places, ", "), old)
}

func (s *Source) relativePath(file storeFile) string {
	return filepath.ToSlash(strings.TrimPrefix(file.path, s.root+string(filepath.Separator)))
}
