package flaky

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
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
	added   []string // by -accept
	entries []string // the findings in the file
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

// accepts reports whether a finding is accepted. If add is set, it accepts a new one too.
func (a *acceptedFindings) accepts(pkg string, t *testReport, add bool) bool {
	entry := pkg + " " + t.Test + " " + t.findingKind()
	if t.findingKind() == "broken" && t.Reason != "" && t.NotRepeated != "" && slices.Contains(a.entries, pkg+" "+t.Test+" flaky") {
		return true // its one native failure does not distinguish a broken test from a flaky one
	}
	if add && !slices.Contains(a.entries, entry) {
		a.added = append(a.added, entry)
	}
	return add || slices.Contains(a.entries, entry)
}

// readAccepted reads a file of accepted findings. If optional is set, the file need not exist.
func readAccepted(name string, optional bool) (a acceptedFindings, err error) {
	a.text, err = readRecords(name, optional, func(fields []string) error {
		if len(fields) != 3 || !slices.Contains(findingKinds, strings.ToLower(fields[2])) {
			return fmt.Errorf("want a package, a test, and one of %s", strings.Join(findingKinds, ", "))
		}
		a.entries = append(a.entries, fields[0]+" "+fields[1]+" "+strings.ToLower(fields[2]))
		return nil
	})
	if a.text == nil {
		a.text = []string{acceptedHeader}
	}
	return a, err
}

// readRecords returns the lines of a file in UTF-8 or UTF-16, and calls parse with the fields of each. # starts a comment.
func readRecords(name string, optional bool, parse func(fields []string) error) (text []string, err error) {
	data, err := os.ReadFile(name)
	if err != nil && !(optional && errors.Is(err, fs.ErrNotExist)) {
		return nil, err
	}
	decoded, err := pasted.DecodeText(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for line := range strings.Lines(decoded) {
		text = append(text, strings.TrimSuffix(line, "\n"))
		if record, _, _ := strings.Cut(text[len(text)-1], "#"); strings.TrimSpace(record) != "" {
			if err := parse(strings.Fields(record)); err != nil {
				return nil, fmt.Errorf("%s:%d: %w; got %q", name, len(text), err, record)
			}
		}
	}
	return text, nil
}

// writeAccepted implements -accept.
func (c *command) writeAccepted() error {
	added := slices.Compact(slices.Sorted(slices.Values(c.accepted.added)))
	if len(added) == 0 {
		return nil
	}
	if err := output.ReplaceFile(c.acceptedFile, strings.Join(slices.Concat(c.accepted.text, added), "\n")+"\n", c.Secrets); err != nil {
		return fmt.Errorf("-accept: %w", err)
	}
	c.printf("added %s to %s\n", words.Counted(len(added), "finding"), c.acceptedFile)
	return nil
}
