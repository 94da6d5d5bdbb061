package planted

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// Bug is a planted bug: a deliberate edit of the source, and the means by which it is detected.
type Bug struct {
	Name     string // the file name without its extension
	File     string
	Sentence string // description of the bug
	Rule     string // the rule of SPEC.md that the bug breaks, from a line "rule SECTION: TEXT"; may be ""
	Scenario string // the scenario that finds it; "standard" unless the file has a line "scenario NAME"
	// Script is the path, from the module root, of a scripted test with expected output that detects a bug which no
	// simulation scenario triggers. It comes from a line "script PATH" in the bug's file.
	Script string
	// Test is the unit test that detects a bug in code that scripted tests cannot reach. It comes from a line "test
	// PACKAGE NAME" in the bug's file.
	Test string
	// AlsoTest is a unit test that must detect the bug too, besides its capsule or script. It comes from a line "also
	// PACKAGE NAME".
	AlsoTest string
	// Sweep is the number of seeds needed to detect a bug that breaks no invariant and only doubles the work that the
	// nodes do, such as their number of messages. It comes from a line "sweep SEEDS".
	Sweep uint64
	// Configuration is true if the bug is in the configuration layer, which assigns keys to nodes. It comes from a line
	// "layer configuration".
	Configuration bool
}

// Capsule returns the path of the bug's capsule, the saved file that reproduces a simulated run in which the bug causes
// a failure.
func (b *Bug) Capsule() string { return strings.TrimSuffix(b.File, ".txt") + ".capsule" }

// constantPrefix starts the names of the edit files that change a constant instead of planting a bug.
const constantPrefix = "constant-"

// List reads the planted bugs in a directory. It also returns the paths of the edit files there that change a constant
// instead of planting a bug.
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

// Read parses the header of a bug file.
func Read(file string) (Bug, error) {
	header, _, err := readEdit(file)
	if err != nil {
		return Bug{}, err
	}
	bug := Bug{
		Name:     strings.TrimSuffix(filepath.Base(file), ".txt"),
		File:     file,
		Sentence: strings.TrimSpace(header[0]),
		Scenario: "standard",
	}
	for _, line := range header[1:] {
		switch word, value, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "rule":
			bug.Rule = value
		case word == "scenario":
			bug.Scenario = value
		case word == "script":
			bug.Script = value
		case word == "test":
			bug.Test = value
		case word == "also":
			bug.AlsoTest = value
		case word == "sweep":
			if bug.Sweep, err = strconv.ParseUint(value, 10, 64); err != nil {
				return bug, fmt.Errorf(`planted: %s: the header line "sweep" needs a number of seeds, got %q`, file, value)
			}
		case word == "layer" && value == "configuration":
			bug.Configuration = true
		default:
			return bug, fmt.Errorf("planted: %s: unknown header line %q (known: rule, scenario, script, test, also, sweep, layer configuration)", file, line)
		}
	}
	return bug, nil
}

// DedicatedTest returns the script or unit test that the bug's file names for detecting the bug. ok is false if the
// file names none, so that random simulation must find the bug.
func (b *Bug) DedicatedTest() (what string, ok bool) {
	switch {
	case b.Script != "":
		return "script " + strings.TrimPrefix(b.Script, "core/"), true
	case b.Test != "":
		return "test " + strings.TrimPrefix(b.Test, "core/"), true
	}
	return "", false
}
