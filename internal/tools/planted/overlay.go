// Package planted builds the source tree with a deliberate edit, without modifying the tree. An edit is either a bug
// that the simulator must find, or a changed constant that must alter the digests (hashes of all events) of simulated
// runs.
//
// An edit is a text file with a description, followed by one or more replacements. A replacement consists of "file"
// and a path from the module root, "old" and a text that occurs exactly once in that file, and "new" and the text
// that replaces it. Replacements in the same file apply in order.
package planted

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Overlay writes to dir the files needed to build the tree at root with the edit in editFile, and returns the
// argument for the go command's -overlay flag. It returns an error if the edit no longer matches the source.
func Overlay(root, editFile, dir string) (string, error) {
	changed, err := applyEditFile(root, editFile)
	if err != nil {
		return "", err
	}
	return WriteOverlay(changed, dir)
}

// EditLocation returns the source file, relative to root, and the line number that the first replacement in editFile
// changes.
func EditLocation(root, editFile string) (file string, line int, err error) {
	text, err := os.ReadFile(editFile)
	if err != nil {
		return "", 0, err
	}
	_, block, _ := strings.Cut(string(text), "\nfile ")
	file, rest, _ := strings.Cut(block, "\nold\n")
	old, _, _ := strings.Cut(rest, "new\n")
	source, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return "", 0, err
	}
	before, _, found := strings.Cut(string(source), old)
	if !found {
		return "", 0, fmt.Errorf("planted: the text that the edit file %s replaces does not occur in %s", editFile, file)
	}
	return file, strings.Count(before, "\n") + 1, nil
}

// applyEditFile applies an edit and returns the new contents of the files, by absolute path.
func applyEditFile(root, editFile string) (map[string]string, error) {
	text, err := os.ReadFile(editFile)
	if err != nil {
		return nil, err
	}
	_, blocks, found := strings.Cut(string(text), "\nfile ")
	if !found {
		return nil, fmt.Errorf("planted: %s names no file to change", editFile)
	}
	changed := make(map[string]string)
	for block := range strings.SplitSeq(blocks, "\nfile ") {
		if err := applyReplacement(root, editFile, block, changed); err != nil {
			return nil, err
		}
	}
	return changed, nil
}

// applyReplacement applies block, one replacement from editFile, to the source text in changed, which includes the
// earlier replacements.
func applyReplacement(root, editFile, block string, changed map[string]string) error {
	name, rest, ok1 := strings.Cut(block, "\nold\n")
	old, replacement, ok2 := strings.Cut(rest, "new\n")
	if !ok1 || !ok2 || old == "" {
		return fmt.Errorf(`planted: %s: each replacement needs a line "file", a line "old" and a line "new", each followed by its text`, editFile)
	}
	target, err := filepath.Abs(filepath.Join(root, name))
	if err != nil {
		return err
	}
	text, again := changed[target]
	if !again {
		read, err := os.ReadFile(target)
		if err != nil {
			return err
		}
		text = string(read)
	}
	if n := strings.Count(text, old); n != 1 {
		return fmt.Errorf("planted: the text that the edit file %s replaces occurs %d times in %s, want once; update the bug to match the code", editFile, n, target)
	}
	if !strings.HasSuffix(replacement, "\n") && strings.HasSuffix(old, "\n") && replacement != "" {
		replacement += "\n" // this newline was consumed as part of the separator before the next replacement
	}
	changed[target] = strings.Replace(text, old, replacement, 1)
	return nil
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
