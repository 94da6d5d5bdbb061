package flaky

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

const acceptedHeader = `# Findings of "try test" that do not affect its exit code. Each line has a package, a test and a kind of finding.`

// findingKinds are the results of findingKind.
var findingKinds = []string{"flaky", "broken", "race", "blocked"}

// acceptedFindings is the file of -accepted.
type acceptedFindings struct {
	text    []string // all lines, including comments
	entries map[string]bool
}

// findingKind classifies a finding. It is coarse, so that an entry survives edits of the code, but accepting a flaky
// test does not hide that it breaks or gets a data race.
func (t *testReport) findingKind() string {
	switch o := t.outcome(); {
	case o.Race && !t.broken, isRace(t.NativeMessage):
		return "race"
	case o.Verdict == gotest.Hangs && o.Over && !t.broken:
		return "blocked"
	case t.Status == statusFail:
		return "broken"
	}
	return "flaky"
}

func acceptedEntry(pkg string, t *testReport) string {
	return pkg + " " + t.Test + " " + t.findingKind()
}

func (a *acceptedFindings) has(pkg string, t *testReport) bool {
	return a.entries[acceptedEntry(pkg, t)]
}

// readAccepted reads a file of accepted findings. If optional is set, the file need not exist.
func readAccepted(name string, optional bool) (a acceptedFindings, err error) {
	a.entries = map[string]bool{}
	if a.text, err = readLines(name); optional && errors.Is(err, fs.ErrNotExist) {
		a.text, err = []string{acceptedHeader}, nil
	}
	for i, line := range a.text {
		entry, _, _ := strings.Cut(line, "#")
		switch fields := strings.Fields(entry); {
		case len(fields) == 3 && slices.Contains(findingKinds, strings.ToLower(fields[2])):
			a.entries[fields[0]+" "+fields[1]+" "+strings.ToLower(fields[2])] = true
		case len(fields) > 0:
			return a, fmt.Errorf("%s:%d: want a package, a test, and one of %s; got %q", name, i+1, strings.Join(findingKinds, ", "), line)
		}
	}
	return a, err
}

// readLines reads a text file in UTF-8 or UTF-16, with any line endings.
func readLines(name string) (text []string, err error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	scanner, err := lines.NewScanner(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for scanner.Scan() {
		text = append(text, strings.TrimPrefix(scanner.Text(), "\ufeff"))
	}
	return text, scanner.Err()
}

// writeAccepted implements -accept.
func (c *command) writeAccepted() error {
	var added []string
	for _, p := range c.report.Packages {
		for _, t := range p.Tests {
			if t.Accepted && !c.accepted.has(p.Package, t) {
				added = append(added, acceptedEntry(p.Package, t))
			}
		}
	}
	if len(added) == 0 {
		return nil
	}
	if err := output.ReplaceFile(c.acceptedFile, strings.Join(slices.Concat(c.accepted.text, added), "\n")+"\n", c.Secrets); err != nil {
		return fmt.Errorf("-accept: %w", err)
	}
	c.printf("added %s to %s\n", words.Counted(len(added), "finding"), c.acceptedFile)
	return nil
}
