// Package planted builds the source tree with a deliberate edit, without modifying the tree. An edit is either a bug
// that the simulator must find, or a changed constant that must alter the digests (hashes of all events) of simulated
// runs.
//
// An edit is a text file with a header, followed by one or more replacements, which apply in order. A replacement
// consists of a line "old", a text that occurs exactly once in the store's code, a line "new", and the text that
// replaces it. An edit names no source file, so that code can move between files and packages.
package planted

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// replacement is one change of the source text.
type replacement struct{ old, new string }

// readEdit parses an edit file. It returns the lines of the header, and at least one replacement.
func readEdit(file string) (header []string, replacements []replacement, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	lines := slices.Collect(strings.Lines(string(text)))
	header, lines, found := cutAtLine(lines, "old")
	if !found || len(header) == 0 {
		return nil, nil, fmt.Errorf(`planted: %s needs a description, and then a line "old" with the text to replace`, file)
	}
	for found {
		var block []string
		block, lines, found = cutAtLine(lines, "old")
		before, after, hasNew := cutAtLine(block, "new")
		if !hasNew || len(before) == 0 {
			return nil, nil, fmt.Errorf(`planted: %s: each line "old" must be followed by a text and a line "new"`, file)
		}
		replacements = append(replacements, replacement{old: strings.Join(before, ""), new: strings.Join(after, "")})
	}
	return header, replacements, nil
}

// cutAtLine slices lines around the first one that consists of keyword.
func cutAtLine(lines []string, keyword string) (before, after []string, found bool) {
	i := slices.Index(lines, keyword+"\n")
	if i < 0 {
		return lines, nil, false
	}
	return lines[:i], lines[i+1:], true
}
