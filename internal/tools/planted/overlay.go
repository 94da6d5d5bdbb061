package planted

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Overlay calls [Source.Overlay] for the tree at root.
func Overlay(root, editFile, dir string) (string, error) {
	source, err := ReadSource(root)
	if err != nil {
		return "", err
	}
	return source.Overlay(editFile, dir)
}

// Overlay writes to dir the files needed to build the tree with the edit in editFile, and returns the argument for the
// go command's -overlay flag. It returns an error if the edit no longer matches the source.
func (s *Source) Overlay(editFile, dir string) (string, error) {
	changed, err := s.apply(editFile)
	if err != nil {
		return "", err
	}
	return WriteOverlay(changed, dir)
}

// WriteOverlay writes replacement files and their overlay list to dir, and returns the path of the list.
func WriteOverlay(texts map[string]string, dir string) (string, error) {
	replace := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		copied := filepath.Join(dir, fmt.Sprintf("changed%d.go", len(replace)))
		if err := os.WriteFile(copied, []byte(texts[name]), 0o600); err != nil {
			return "", err
		}
		replace[name] = copied
	}
	data, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o600)
}
