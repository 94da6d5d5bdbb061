package planted

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Bug is a planted bug: a change, and where it shows.
type Bug struct {
	Name     string // of its file, without the ending
	File     string
	Sentence string // what is wrong
	Rule     string // that it breaks, and where SPEC.md has it: a line "rule SECTION: TEXT"; "" for most of the data plane
	Scenario string // that finds it; "standard" unless the file has a line "scenario NAME"
	// Script is the golden script, below the root, that finds what no scenario reaches: a line "script PATH".
	Script string
	// Test is the test that does, of a layer below the scripts: a line "test PACKAGE NAME".
	Test string
	// Sweep is how many seeds of the scenario show a bug that breaks no rule, and only doubles an effort: a line "sweep SEEDS".
	Sweep uint64
	// Configuration tells whether the bug is in the layer that decides who owns what: a line "layer configuration".
	Configuration bool
}

// Capsule is the file of the stored capsule that shows the bug.
func (b *Bug) Capsule() string { return strings.TrimSuffix(b.File, ".txt") + ".capsule" }

// constantPrefix begins the names of changes that are no bugs.
const constantPrefix = "constant-"

// List reads the changes in a folder.
func List(dir string) (bugs []Bug, constants []string, err error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	if err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		if strings.HasPrefix(filepath.Base(name), constantPrefix) {
			constants = append(constants, name)
			continue
		}
		bug, err := Read(name)
		if err != nil {
			return nil, nil, err
		}
		bugs = append(bugs, bug)
	}
	return bugs, constants, nil
}

// Read reads what the head of a change says.
func Read(file string) (Bug, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return Bug{}, err
	}
	head, _, _ := strings.Cut(string(text), "\nfile ")
	sentence, rest, _ := strings.Cut(head, "\n")
	bug := Bug{Name: strings.TrimSuffix(filepath.Base(file), ".txt"), File: file, Sentence: sentence, Scenario: "standard"}
	for line := range strings.Lines(rest) {
		switch word, value, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "rule":
			bug.Rule = value
		case word == "scenario":
			bug.Scenario = value
		case word == "script":
			bug.Script = value
		case word == "test":
			bug.Test = value
		case word == "sweep":
			if bug.Sweep, err = strconv.ParseUint(value, 10, 64); err != nil {
				return bug, fmt.Errorf("planted: %s: %q is no number of seeds", file, value)
			}
		case word == "layer" && value == "configuration":
			bug.Configuration = true
		default:
			return bug, fmt.Errorf("planted: %s: %q is unknown; known are rule, scenario, script, test, sweep and layer configuration", file, line)
		}
	}
	return bug, nil
}

// Aimed tells whether the bug is looked for by a script or a test, and by which.
func (b *Bug) Aimed() (what string, ok bool) {
	switch {
	case b.Script != "":
		return "script " + strings.TrimPrefix(b.Script, "core/"), true
	case b.Test != "":
		return "test " + strings.TrimPrefix(b.Test, "core/"), true
	}
	return "", false
}
