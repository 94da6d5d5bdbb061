package flaky

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/sequitur-kv/sequitur/internal/base/ginkgo"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

type symptomKind int

const (
	assertion symptomKind = iota // or any other entry in the log of a test
	crash
	hang
	race
	unknown // output without a position
)

// symptom is how a failure shows, either in a log or in a simulated run.
type symptom struct {
	kind    symptomKind
	printed string // as the test printed it
	text    string // the message, without positions and stacks
	// places locates the assertion, the panic, the two accesses of a race, or the blocked tests.
	places []position
	caller position   // the test's own line, if it is known and differs
	stack  []position // all known positions in the module

	evidence   evidence // for an assertion in a log; see sourceFile.locate
	loggedLine int      // its line before that
}

type position struct {
	file     string
	line     int
	function string // only in a stack
}

// loggedFailure is a test or subtest that has failed in a log.
type loggedFailure struct {
	test     string // "" if unknown
	output   string
	message  string        // the part of output that a report shows
	symptoms []*symptom    // the log does not say which entries are errors
	main     *symptom      // the first that probably is one; never nil
	took     time.Duration // by its top-level test; negative if unknown
	began    time.Time     // zero if unknown
}

var (
	colorCode     = regexp.MustCompile(`(?:\x1b|\^\[|␛|\x{FFFD})\[[0-9;]*[A-Za-z]`)
	bareColorCode = regexp.MustCompile(`\[[0-9;]+m`)
	positionText  = regexp.MustCompile(`((?:[A-Za-z]:)?[^\s:]+\.go):(\d+)`)
	logEntry      = regexp.MustCompile(`^(\s*)(?:Test\S*: )?((?:[A-Za-z]:)?[^\s:]+\.go:\d+):(?:\s(.*))?$`)
	testifyField  = regexp.MustCompile(`^\s*(Error Trace|Error|Test|Messages|expected|actual) *:`)
	testifyPlace  = regexp.MustCompile(`^\s*(?:Error Trace:\s*)?(\S+\.(?:go|s):\d+)\s*$`)
	frameText     = regexp.MustCompile(`(?m)^\s*(?:created by )?(\S+?)(?:\([^()]*\))?(?: in goroutine \d+)?\n\s*((?:[A-Za-z]:)?[^\n:]+\.go):(\d+)`)
	stackStart    = regexp.MustCompile(`(?m)^\s*(?:goroutine \d+ .*\[.*\]:|(?:Previous |Atomic |Previous atomic )?(?:[Rr]ead|[Ww]rite) (?:of size \d+ )?at .*:|Goroutine \d+ .*created at:)`)
	absolutePath  = regexp.MustCompile(`(?:[A-Za-z]:)?(?:[/\\][\w.@~-]+){2,}`)
	recoveredNote = regexp.MustCompile(` \[recovered.*\]$`)
)

const raceStart, raceEnd = "WARNING: DATA RACE", "=================="

// withoutColors removes color codes. Those that have lost their escape character count only if one resets the color,
// because they resemble a list of durations.
func withoutColors(text string) string {
	if !strings.Contains(text, "[") {
		return text
	}
	if text = colorCode.ReplaceAllString(text, ""); strings.Contains(text, "[0m") {
		return bareColorCode.ReplaceAllString(text, "")
	}
	return text
}

func parsePosition(text string) position {
	m := positionText.FindStringSubmatch(text)
	if m == nil {
		return position{}
	}
	line, _ := strconv.Atoi(m[2]) // an overflow gives a line that does not exist
	return position{file: m[1], line: line}
}

// wordsOf returns the words of a message that are the same in every run, which excludes numbers and paths.
func wordsOf(text string) []string {
	all := strings.FieldsFunc(absolutePath.ReplaceAllString(text, " "), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return slices.DeleteFunc(all, func(word string) bool { return strings.ContainsFunc(word, unicode.IsDigit) })
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// parseSymptoms returns the entries, the data races and the crash in the output of a test.
func (t *sourceTree) parseSymptoms(output string) (all []*symptom) {
	lines := strings.Split(withoutColors(output), "\n")
	for i := 0; i < len(lines); i++ {
		// take consumes the current line, and those after it that belong to it.
		take := func(belongs func(line string) bool) []string {
			from := i
			for i+1 < len(lines) && belongs(lines[i+1]) {
				i++
			}
			return lines[from : i+1]
		}
		switch line := lines[i]; {
		case isCrash(line):
			return append(all, t.parseCrash(strings.Join(lines[i:], "\n")))
		case strings.TrimSpace(line) == raceStart:
			all = append(all, t.parseRace(strings.Join(take(func(next string) bool { return strings.TrimSpace(next) != raceEnd }), "\n")))
		case ginkgo.FailureStart.MatchString(line) && !strings.Contains(line, " @ "):
			text := take(func(next string) bool {
				return !ginkgo.FailureEnd.MatchString(next) && !ginkgo.FailureStart.MatchString(next)
			})
			if i+1 < len(lines) && ginkgo.FailureEnd.MatchString(lines[i+1]) {
				all = append(all, parseEntry(append([]string{ginkgo.FailureEnd.FindStringSubmatch(lines[i+1])[1] + ": " + strings.TrimSpace(text[0])}, text[1:]...)))
			}
		case logEntry.MatchString(line), strings.Contains(line, "Error Trace:"):
			inTestify := !logEntry.MatchString(line)
			isOpen := inTestify // between "Error Trace:" and "Test:", where a paste may have lost the indentation
			entry := take(func(next string) bool {
				if m := testifyField.FindStringSubmatch(next); m != nil {
					isOpen = m[1] == "Error Trace" || isOpen && m[1] != "Test"
				} else if isOpen && next != "" && !logEntry.MatchString(next) && !isCrash(next) {
					return true
				}
				return indentation(next) > indentation(line) && (inTestify || !logEntry.MatchString(next) || indentation(next) > indentation(line)+2) ||
					testifyField.MatchString(next) && !(inTestify && strings.Contains(next, "Error Trace:"))
			})
			if s := parseEntry(entry); !isRace(s.printed) {
				all = append(all, s)
			}
		}
	}
	return all
}

// parseEntry parses the lines of one call of t.Log or t.Error.
func parseEntry(lines []string) *symptom {
	s := &symptom{printed: strings.TrimSpace(strings.Join(lines, "\n"))}
	var text []string
	inTrace := false
	for i, line := range lines {
		if m := logEntry.FindStringSubmatch(line); m != nil && i == 0 {
			s.places, line = []position{parsePosition(m[2])}, m[3]
		}
		if m := testifyPlace.FindStringSubmatch(line); m != nil && (inTrace || strings.Contains(line, "Error Trace:")) {
			if inTrace = true; positionText.MatchString(m[1]) {
				s.stack = append(s.stack, parsePosition(m[1]))
			}
		} else if line, inTrace = strings.TrimSpace(line), false; line != "" && !strings.HasPrefix(line, "Test:") {
			text = append(text, line)
		}
	}
	if s.text = strings.Join(text, "\n"); len(s.stack) > 0 && (s.places == nil || !strings.HasSuffix(s.places[0].file, "_test.go")) {
		s.places = s.stack[:1:1]
	}
	return s
}

// stacksIn returns the text of each stack in a crash or race report, and its frames in the module.
func (t *sourceTree) stacksIn(report string) (texts []string, frames [][]position) {
	texts = stackStart.Split(report, -1)[1:]
	for _, text := range texts {
		var stack []position
		for _, m := range frameText.FindAllStringSubmatch(text, -1) {
			if function := strings.ReplaceAll(m[1], "%2e", "."); t.isInModule(function) && t.file(m[2]) != nil {
				line, _ := strconv.Atoi(m[3]) // an overflow gives a line that does not exist
				stack = append(stack, position{m[2], line, function})
			}
		}
		frames = append(frames, stack)
	}
	return texts, frames
}

// isInModule reports whether a function, given by its full name, belongs to the module.
func (t *sourceTree) isInModule(function string) bool {
	return slices.ContainsFunc([]string{t.pkg.Module + ".", t.pkg.Module + "/", t.pkg.Module + "_test.", "main.", "command-line-arguments"},
		func(prefix string) bool { return strings.HasPrefix(function, prefix) })
}

func (t *sourceTree) parseCrash(report string) *symptom {
	first, _, _ := strings.Cut(report, "\n")
	s := &symptom{kind: crash, printed: report, text: recoveredNote.ReplaceAllString(first, "")}
	if isTimeout(first) || strings.HasPrefix(first, "fatal error: all goroutines are asleep") {
		s.kind = hang
	}
	texts, stacks := t.stacksIn(report)
	for i, stack := range stacks {
		runsTest := strings.Contains(texts[i], "testing.tRunner(") && !strings.Contains(texts[i], "testing.(*T).Run(") && !strings.Contains(texts[i], "testing.(*T).Parallel(")
		if len(stack) > 0 && (s.kind == crash && i == 0 || s.kind == hang && runsTest) {
			s.places = append(s.places, stack[0])
		}
		s.stack = append(s.stack, stack...)
	}
	return s
}

func (t *sourceTree) parseRace(report string) *symptom {
	s := &symptom{kind: race, printed: report, text: raceStart}
	_, stacks := t.stacksIn(report)
	for i, stack := range stacks {
		if s.stack = append(s.stack, stack...); i < 2 && len(stack) > 0 {
			s.places = append(s.places, stack[0])
		}
	}
	return s
}

// symptomOf returns the symptom of a simulated failure.
func (t *sourceTree) symptomOf(o *gotest.Outcome) *symptom {
	first, _, _ := strings.Cut(o.Message, "\n")
	s := &symptom{kind: unknown, printed: o.Message, text: o.Message}
	switch text := strings.TrimPrefix(first, o.Place+": "); {
	case o.Race:
		return t.parseRace(o.Message)
	case o.Verdict == gotest.Hangs:
		s.kind, s.text = hang, first
		for _, g := range o.Blocked {
			if !g.Idle && o.Over {
				s.places = append(s.places, parsePosition(g.Stack[0].Place))
			}
			s.stack = append(s.stack, parsePosition(g.Stack[0].Place))
		}
	case isCrash(text) && !strings.Contains(o.Message, "Error Trace:"):
		s.kind, s.text = crash, recoveredNote.ReplaceAllString(text, "")
	case o.Place != "":
		s = parseEntry(strings.Split(withoutColors(o.Message), "\n"))
	}
	if s.caller = parsePosition(o.Caller); o.Place != "" && s.places == nil {
		s.places = []position{parsePosition(o.Place)}
	}
	return s
}

// isCertain reports whether a symptom is known to be a failure, rather than a call of t.Log.
func (s *symptom) isCertain() bool {
	return s.kind != assertion && s.kind != unknown || s.evidence == printsError || len(s.stack) > 0 || ginkgo.FailureStart.MatchString(s.text)
}

// failuresIn returns the failures of a top-level test in a log, in its order. The test "" is the package as a whole.
func (t *sourceTree) failuresIn(log *packageLog, test string) (all []*loggedFailure) {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(log.tests)), func(name string) bool {
		return topLevel(name) != test || log.result(name) != actionFail
	})
	slices.SortFunc(names, func(a, b string) int { return log.tests[a].index - log.tests[b].index })
	var silent []*loggedFailure
	for _, name := range names {
		isLeaf := !slices.ContainsFunc(names, func(other string) bool { return other != name && isPartOf(other, name) })
		for _, f := range t.parseFailures(log, name, isLeaf) {
			if f.main.kind == unknown && isLeaf {
				silent = append(silent, f)
			} else if isLeaf || f.main.isCertain() {
				all = append(all, f)
			}
		}
	}
	// A subtest has no output of its own if it has crashed, or has failed through the testing.T of its parent.
	return append(all, slices.DeleteFunc(silent, func(leaf *loggedFailure) bool {
		i := slices.IndexFunc(all, func(f *loggedFailure) bool { return f.test != leaf.test && isPartOf(leaf.test, f.test) })
		if i >= 0 && all[i].main.kind != assertion {
			all[i].test = leaf.test
		}
		return i >= 0
	})...)
}

// parseFailures returns the failure of one test or subtest. A data race is a failure of its own.
func (t *sourceTree) parseFailures(log *packageLog, name string, isLeaf bool) (all []*loggedFailure) {
	test, top := log.tests[name], cmp.Or(log.tests[topLevel(name)], &loggedTest{})
	output := test.output
	if test.action == actionRun && isLeaf && (len(output) == 0 || !isCrash(output[0])) { // the process ended while it ran
		output = slices.Concat(output, log.crash())
	}
	common := loggedFailure{test: name, output: strings.Join(slices.Concat(test.before, output), "\n"), took: -1}
	if common.message = strings.TrimSpace(strings.Join(shortened(output), "\n")); top.timed && name != "" {
		common.took = top.elapsed
	}
	if !top.ended.IsZero() {
		common.began = top.ended.Add(-top.elapsed)
	}
	other, races := common, common
	for _, s := range t.parseSymptoms(common.output) {
		if t.locate(s); s.kind == race {
			races.symptoms = append(races.symptoms, s)
		} else if s.evidence != printsLog {
			other.symptoms = append(other.symptoms, s)
		}
	}
	if races.symptoms != nil {
		races.main, all = races.symptoms[0], append(all, &races)
	}
	if other.main = mainSymptom(other.symptoms); other.main == nil {
		other.main = &symptom{kind: unknown, printed: common.message, text: common.message}
	}
	if all == nil || other.main.isCertain() {
		all = append(all, &other)
	}
	return all
}

// mainSymptom returns the symptom that most likely is the first failure of a test, or nil.
func mainSymptom(all []*symptom) *symptom {
	for _, isLikely := range []func(*symptom) bool{
		(*symptom).isCertain,
		func(s *symptom) bool { return s.places != nil && strings.HasSuffix(s.places[0].file, "_test.go") },
		func(s *symptom) bool { return s == all[len(all)-1] },
	} {
		if i := slices.IndexFunc(all, isLikely); i >= 0 {
			return all[i]
		}
	}
	return nil
}

// crash returns the lines of the panic or fatal error that has ended the process, if any.
func (p *packageLog) crash() []string {
	for _, name := range slices.Sorted(maps.Keys(p.tests)) {
		if output := p.tests[name].output; len(output) > 0 && isCrash(output[0]) {
			return output
		}
	}
	return nil
}
