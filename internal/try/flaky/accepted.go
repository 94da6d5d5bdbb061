package flaky

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
)

const acceptedHeader = `# Findings of "try test" that do not affect its exit code. Each line has a package, a test or subtest, a kind of
# finding and the failing assertion.`

// The kinds of findings.
const (
	kindFlaky   = "flaky"
	kindBroken  = "broken"
	kindRace    = "race"
	kindBlocked = "blocked"
	// kindUnsimulated is for a package that the simulator cannot build or start. Its line names TestMain.
	kindUnsimulated = "unsimulated"
)

var findingKinds = []string{kindFlaky, kindBroken, kindRace, kindBlocked, kindUnsimulated}

// acceptedFindings is the file of -accepted.
type acceptedFindings struct {
	text    []string // all lines, including comments
	added   []string // by -accept
	entries []acceptedEntry
}

// acceptedEntry is a line of that file.
type acceptedEntry struct {
	pkg, test, kind string
	assertion       string
	anyAssertion    bool // the line has none, and so covers the test with all its subtests
}

func (e *acceptedEntry) String() string {
	line := e.pkg + " " + escapeName(e.test) + " " + e.kind
	switch {
	case e.anyAssertion:
		return line
	case strconv.CanBackquote(e.assertion):
		return line + " `" + e.assertion + "`"
	}
	return line + " " + strconv.Quote(e.assertion)
}

// duplicateNumber matches the number that package testing gives to a subtest with an empty or duplicate name.
var duplicateNumber = regexp.MustCompile(`(/)#\d\d+(/|$)|()#0\d(/|$)`)

// withoutNumbers removes those numbers from a name, because they change when a row is added to a table.
func withoutNumbers(name string) string {
	for duplicateNumber.MatchString(name) {
		name = duplicateNumber.ReplaceAllString(name, "$1$2$4")
	}
	return name
}

// matchesName reports whether a pattern is the given name. A final "/*" stands for any subtest.
func matchesName(pattern, name string) bool {
	parent, isWildcard := strings.CutSuffix(pattern, "/*")
	return pattern == name || isWildcard && strings.HasPrefix(name, parent+"/")
}

// covers reports whether the entry is about a failure, regardless of the kind.
func (e *acceptedEntry) covers(pkg string, f *failure) bool {
	name := withoutNumbers(f.Test)
	if e.anyAssertion {
		return e.pkg == pkg && (isPartOf(name, e.test) || matchesName(e.test, name))
	}
	// The context of an assertion is part of its identity only where it is needed and known.
	return e.pkg == pkg && matchesName(e.test, name) &&
		(e.assertion == f.Assertion || strings.HasSuffix(f.Assertion, codeSeparator+e.assertion) || strings.HasSuffix(e.assertion, codeSeparator+f.Assertion))
}

// accepts reports whether a failure of a test is in the file.
func (a *acceptedFindings) accepts(pkg string, t *testReport, f *failure) bool {
	return slices.ContainsFunc(a.entries, func(e acceptedEntry) bool {
		switch {
		case !e.covers(pkg, f):
			return false
		case e.kind == kindFlaky && f.Kind == kindBroken: // one native failure does not distinguish a broken test from a flaky one
			return f.Reason != "" && t.NotRepeated != ""
		case e.kind == f.Kind:
			return true
		}
		// An entry for a whole test names only its most severe finding, behind which there may be others.
		return e.anyAssertion && f.Kind != kindRace && slices.ContainsFunc(t.Failures, func(other *failure) bool {
			return other.Kind == e.kind && (e.kind == kindRace || f.Kind != kindBroken)
		})
	})
}

// mark marks the accepted failures of a test. If add is set, it accepts the new ones too.
func (a *acceptedFindings) mark(pkg string, t *testReport, add bool) {
	subtests := map[string][]string{} // by kind and assertion
	for _, f := range t.Failures {
		subtests[f.Kind+f.Assertion] = append(subtests[f.Kind+f.Assertion], f.Test)
	}
	t.Accepted = t.Failures != nil
	for _, f := range t.Failures {
		if f.Accepted = a.accepts(pkg, t, f); !f.Accepted && add {
			e := acceptedEntry{pkg: pkg, test: withoutNumbers(f.Test), kind: f.Kind, assertion: f.Assertion}
			if names := subtests[f.Kind+f.Assertion]; len(names) > gotest.MaxSubtests && f.Test != t.Test {
				e.test = withoutNumbers(commonParent(t.Test, names)) + "/*"
			}
			a.added, f.Accepted = append(a.added, e.String()), true
		}
		t.Accepted = t.Accepted && f.Accepted
	}
}

// markPackage is like mark, for a package that the simulator cannot run.
func (a *acceptedFindings) markPackage(p *packageReport, add bool) {
	e := acceptedEntry{pkg: p.Package, test: "TestMain", kind: kindUnsimulated, anyAssertion: true}
	if p.Accepted = p.NotSimulated && slices.Contains(a.entries, e); p.NotSimulated && !p.Accepted && add {
		a.added, p.Accepted = append(a.added, e.String()), true
	}
}

// commonParent returns the innermost part of a test that has all the named subtests.
func commonParent(test string, names []string) string {
	parent := names[0]
	for parent != test && slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, parent+"/") }) {
		parent = parent[:strings.LastIndexByte(parent, '/')]
	}
	return parent
}

// readAccepted reads a file of accepted findings. If optional is set, the file need not exist.
func readAccepted(name string, optional bool) (a acceptedFindings, err error) {
	a.text, err = readRecords(name, optional, func(fields []string, _ string) (err error) {
		if len(fields) < 3 || len(fields) > 4 || !slices.Contains(findingKinds, strings.ToLower(fields[2])) {
			return fmt.Errorf("want a package, a test, one of %s, and optionally an assertion in quotes", strings.Join(findingKinds, ", "))
		}
		e := acceptedEntry{pkg: fields[0], kind: strings.ToLower(fields[2]), anyAssertion: len(fields) == 3}
		if e.test, err = url.PathUnescape(fields[1]); err != nil {
			return errors.New("want %25 for a percent sign in the name of a test")
		}
		if e.test = withoutNumbers(e.test); !e.anyAssertion {
			if e.assertion, err = strconv.Unquote(fields[3]); err != nil {
				return errors.New("want the assertion in quotes, as a string of Go")
			}
		}
		a.entries = append(a.entries, e)
		return nil
	})
	if a.text == nil {
		a.text = []string{acceptedHeader}
	}
	return a, err
}

// readRecords returns the lines of a file in UTF-8 or UTF-16, and calls parse with the fields and the comment of each.
func readRecords(name string, optional bool, parse func(fields []string, comment string) error) (text []string, err error) {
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
		if fields, comment := splitRecord(line); fields != nil {
			if err := parse(fields, comment); err != nil {
				return nil, fmt.Errorf("%s:%d: %w; got %q", name, len(text), err, strings.TrimSpace(line))
			}
		}
	}
	return text, nil
}

// splitRecord splits a line at white space. A string of Go is one field, with its quotes. # starts a comment.
func splitRecord(line string) (fields []string, comment string) {
	for line = strings.TrimSpace(line); line != "" && line[0] != '#'; {
		field, err := strconv.QuotedPrefix(line)
		if err != nil {
			field, _, _ = strings.Cut(strings.Fields(line)[0], "#")
		}
		fields, line = append(fields, field), strings.TrimSpace(line[len(field):])
	}
	return fields, strings.TrimSpace(strings.TrimPrefix(line, "#"))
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
