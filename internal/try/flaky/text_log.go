package flaky

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/ginkgo"
)

// unknownPackage holds the tests of a log that does not name their package.
const unknownPackage = "?"

// textLog reads the text output of gotestsum and go test, with or without -v. The name of a package follows its
// tests, and any line can be missing from an excerpt.
type textLog struct {
	log    testLog
	prefix *regexp.Regexp // the prefix of the latest status line
	now    time.Time      // the latest timestamp

	section
}

// section is the state within the output of one package.
type section struct {
	tests   *packageLog
	pkg     string          // if it is known in advance
	current string          // the test that is printing
	verbose bool            // tests announce themselves, and their output precedes their result
	headers []header        // the enclosing lines "--- FAIL"
	margin  int             // the indentation of the status lines of top-level tests
	failed  bool            // it has a line "FAIL"
	results []event         // they are added last, because the output of a test can follow its result
	ended   map[string]bool // the tests in results
	leading []string        // the lines before its first result, if they belong to no test
	loose   []string        // the lines since the latest status line
	races   []string        // reports that belong to no test yet
	inRace  bool
	crash   []string
}

func newSection() section { return section{tests: newPackageLog(), ended: map[string]bool{}} }

// maxPrefixLength limits the text before a status line that is taken as the prefix of all lines.
const maxPrefixLength = 300

type header struct {
	test   string
	indent int
}

var (
	// ciPrefix matches the line prefixes of GitHub Actions, its command line, Jenkins, Docker and Markdown.
	ciPrefix = regexp.MustCompile(`^\x{FEFF}?(?:> ?)*(?:[^\t]+\t[^\t]+\t\x{FEFF}?)??(?:\[?(\d{4}-\d\d-\d\dT[\d:.]+Z)\]? ?)(?:##\[(?:error|group|warning)\])?|` +
		`^\x{FEFF}?(?:#\d+ \d+\.\d+ |(?:> ?)+|##\[error\]|Error: (\s*\S+\.go:\d+:))|^\x{FEFF}`)
	progressLine = regexp.MustCompile(`^(.*?)=== (RUN|PAUSE|CONT|NAME)(?:\s+(\S+))?\s*$`)
	resultLine   = regexp.MustCompile(`^(.*?)--- (FAIL|PASS|SKIP): (\S+)(?: \(([\d.]+) ?s(?:econds)?\))?`)
	failedLine   = regexp.MustCompile(`^\s*FAIL\s+(\S+)(?:\s+(?:[\d.]+s|(\[(?:build|setup) failed\])).*)?$`)
	passedLine   = regexp.MustCompile(`^\s*ok\s+(\S+)\s+(?:[\d.]+s|\(cached\))`)
	// gotestsum has a heading for each test in its summary, and in some formats a line after each test.
	summaryLine    = regexp.MustCompile(`^(.*?)=== (FAIL|SKIP): (\S+) +([^\s(]\S*)? *(?:\(re-run \d+\) )?\((?:([\d.]+)s|unknown)\)`)
	testNameLine   = regexp.MustCompile(`^\s*(FAIL|PASS|SKIP) (?:(\S+?)\.)??((?:Test|Example|Fuzz)\S*) (?:\(re-run \d+\) )?\(([\d.]+)s\)`)
	endLine        = regexp.MustCompile(`^\s*(?:=== (?:Failed|Skipped|Errors)|DONE \d+ .*)$`)
	runningTest    = regexp.MustCompile(`^\s+((?:Test|Example|Fuzz)\S*) \([\dhms.]+\)$`)
	testInStack    = regexp.MustCompile(`(?m)^\s*(?:created by )?[\w/.%~-]+?\.(Test\w*)(?:[.( ]|$)`)
	testifyTest    = regexp.MustCompile(`(?m)^\s*Test:\s+(Test\S*)`)
	numbersInLines = regexp.MustCompile(`\d+`)
)

func newTextLog() *textLog {
	return &textLog{log: testLog{}, section: newSection()}
}

// findStatus matches a status line that may have a prefix. A message that quotes one does not count.
func findStatus(status *regexp.Regexp, line string) []string {
	if !strings.Contains(line, "--- ") && !strings.Contains(line, "=== ") || logEntry.MatchString(line) {
		return nil
	}
	return status.FindStringSubmatch(line)
}

// clean removes colors, and the prefixes of CI systems.
func (l *textLog) clean(line string) string {
	line = strings.ReplaceAll(withoutColors(line), "\u00a0", " ")
	if m := ciPrefix.FindStringSubmatch(line); m != nil {
		if at, err := time.Parse(time.RFC3339Nano, m[1]); err == nil {
			l.now = at
		}
		line = m[2] + line[len(m[0]):]
	}
	for _, status := range []*regexp.Regexp{progressLine, resultLine, summaryLine} {
		if m := findStatus(status, line); m != nil && strings.TrimSpace(m[1]) != "" && len(m[1]) <= maxPrefixLength && (l.prefix == nil || !l.prefix.MatchString(line)) {
			l.prefix, _ = regexp.Compile("^" + numbersInLines.ReplaceAllString(regexp.QuoteMeta(strings.TrimRight(m[1], " \t")), `\d+`) + `[ \t]?`) // nil for invalid UTF-8
		}
	}
	if l.prefix != nil {
		line = l.prefix.ReplaceAllString(line, "")
	}
	return strings.TrimRight(line, " ")
}

// addLine parses the next line.
func (l *textLog) addLine(line string) {
	if line = l.clean(line); strings.HasPrefix(strings.TrimSpace(line), "```") {
		return
	}
	if m := findStatus(progressLine, line); m != nil {
		l.endCrash()
		if l.margin = indentation(line); l.ended[m[3]] { // with -count
			l.addResults()
		}
		if l.current, l.verbose, l.headers, l.loose = m[3], true, nil, nil; m[2] != "NAME" {
			l.tests.add(&event{Action: strings.ToLower(m[2]), Test: m[3]})
		}
	} else if m := findStatus(resultLine, line); m != nil {
		l.addResult(m[2], m[3], m[4], indentation(line))
	} else if m := findStatus(summaryLine, line); m != nil {
		l.endPackage("", "")
		l.pkg = m[3]
		l.addResult(m[2], m[4], m[5], -1)
	} else if m := testNameLine.FindStringSubmatch(line); m != nil {
		l.addResult(m[1], m[3], m[4], -1)
		l.endPackage(cmp.Or(m[2], "."), "")
	} else if m := failedLine.FindStringSubmatch(line); m != nil {
		l.tests.buildFailed = m[2] != ""
		l.endPackage(m[1], actionFail)
	} else if m := passedLine.FindStringSubmatch(line); m != nil {
		if l.failed { // the excerpt omits the name of the package that has failed
			l.endPackage("", "")
		}
		l.endPackage(m[1], actionPass)
	} else if endLine.MatchString(line) {
		l.endPackage("", "")
	} else {
		l.addOutput(line)
	}
}

// addResult handles the result of a test.
func (l *textLog) addResult(result, test, seconds string, indent int) {
	if result != "FAIL" && test == l.current { // it has only printed the text of a crash
		l.crash = nil
	}
	if l.endCrash(); l.current == "" && l.results == nil && slices.ContainsFunc(l.loose, isTestEntry) {
		l.leading = l.loose
	}
	if test == topLevel(test) {
		l.margin = max(0, indent)
	}
	e := event{Time: l.now, Action: strings.ToLower(result), Test: test}
	if elapsed, err := strconv.ParseFloat(seconds, 64); err == nil {
		e.Elapsed = &elapsed
	}
	if l.ended[test] {
		l.addResults()
	}
	if l.tests.tests[test] == nil { // this gives it its place in the order
		l.tests.add(&event{Action: "cont", Test: test})
	}
	if !l.verbose && slices.ContainsFunc(l.loose, ginkgo.FailureStart.MatchString) { // Ginkgo prints before the test fails
		l.print(test, l.loose...)
	}
	l.headers = append(slices.DeleteFunc(l.headers, func(h header) bool { return !isPartOf(test, h.test) }), header{test, indent})
	l.results, l.ended[test], l.current, l.loose = append(l.results, e), true, test, nil
}

func (l *textLog) addResults() {
	for i := range l.results {
		l.tests.add(&l.results[i])
	}
	l.results, l.ended = nil, map[string]bool{}
}

// isTestEntry reports whether a line is part of a message that a test has logged.
func isTestEntry(line string) bool {
	return strings.Contains(line, "_test.go:") && logEntry.MatchString(line) || strings.Contains(line, "Error Trace:")
}

// assignLeadingLines handles an excerpt of go test -v that begins after "=== RUN". Its first lines belong to the test
// that testify names, or else to the first one that has failed, unless that has output of its own.
func (l *textLog) assignLeadingLines() {
	owner := ""
	for _, e := range l.results {
		if e.Action == actionFail && (owner == "" || isPartOf(e.Test, owner)) {
			owner = e.Test
		}
	}
	if m := testifyTest.FindStringSubmatch(strings.Join(l.leading, "\n")); m != nil && l.ended[m[1]] {
		owner = m[1]
	}
	if t := l.tests.tests[owner]; t != nil && owner != "" && !slices.ContainsFunc(t.output, isTestEntry) {
		l.print(owner, l.leading...)
	}
}

func (l *textLog) print(test string, lines ...string) {
	for _, line := range lines {
		l.tests.add(&event{Action: actionOutput, Test: test, Output: line + "\n"})
	}
}

// addOutput handles a line that is not a status line.
func (l *textLog) addOutput(line string) {
	switch trimmed := strings.TrimSpace(line); {
	case l.crash != nil:
		l.crash = append(l.crash[:min(len(l.crash), maxKeptLines)], line)
	case isCrash(trimmed) && (indentation(line) <= l.margin || strings.Contains(line, "[recovered") || isTimeout(trimmed) || l.current == ""):
		l.crash = []string{trimmed}
	case l.inRace || trimmed == raceStart:
		l.races, l.inRace = append(l.races[:min(len(l.races), maxKeptLines)], line), trimmed != raceEnd
	case trimmed == "FAIL" || trimmed == "PASS":
		l.current, l.headers, l.failed = "", nil, trimmed == "FAIL"
	case strings.HasPrefix(trimmed, "-test.shuffle "):
		l.print("", trimmed)
	default:
		for n := len(l.headers); n > 1 && logEntry.MatchString(line) && indentation(line) <= l.headers[n-1].indent && l.headers[n-2].indent < l.headers[n-1].indent; n-- {
			l.headers, l.current = l.headers[:n-1], l.headers[n-2].test
		}
		if isRace(trimmed) {
			l.print(l.current, l.races...)
			l.races = nil
		}
		if n := len(l.headers); n > 0 && !l.verbose {
			line = line[min(indentation(line), max(0, l.headers[n-1].indent)):]
		}
		l.loose = append(l.loose[max(0, len(l.loose)-maxKeptLines):], line)
		l.print(l.current, line)
	}
}

// endCrash gives a crash to the tests that have caused it.
func (l *textLog) endCrash() {
	if l.crash == nil {
		return
	}
	var running []string
	for _, line := range l.crash[:min(len(l.crash), maxLoggedLines)] {
		if m := runningTest.FindStringSubmatch(line); m != nil && isTimeout(l.crash[0]) {
			running = append(slices.DeleteFunc(running, func(parent string) bool { return isPartOf(m[1], parent) }), m[1])
		}
	}
	named := testsInStacks(l.crash)
	switch {
	case running != nil:
	case l.current != "" && (strings.Contains(l.crash[0], "[recovered") || slices.Contains(named, topLevel(l.current)) || named == nil && (l.verbose || l.pkg != "")):
		running = []string{l.current}
	case isTimeout(l.crash[0]) && named != nil:
		running = named
	default:
		running = append(named, "")[:1]
	}
	for _, test := range running {
		l.fail(test, l.crash)
	}
	l.crash, l.current = nil, ""
}

// fail records a failure that has no line "--- FAIL".
func (l *textLog) fail(test string, output []string) {
	l.print(test, output...)
	l.results = slices.DeleteFunc(l.results, func(e event) bool { return e.Test == test && e.Action != actionFail })
	l.results, l.ended[test] = append(l.results, event{Time: l.now, Action: actionFail, Test: test}), true
}

// testsInStacks returns the top-level tests that stacks name, except those that only wait to run in parallel.
func testsInStacks(lines []string) (tests []string) {
	for _, stack := range stackStart.Split(strings.Join(lines, "\n"), -1) {
		for _, m := range testInStack.FindAllStringSubmatch(stack, -1) {
			if m[1] != "TestMain" && !strings.Contains(stack, "testing.(*T).Parallel(") {
				tests = append(tests, m[1])
			}
		}
	}
	return withoutDuplicates(tests)
}

// endPackage adds the tests so far to the log. The name and the result of the package may be empty.
func (l *textLog) endPackage(name, result string) {
	l.assignLeadingLines()
	if l.endCrash(); l.races != nil {
		l.fail(append(testsInStacks(l.races), "")[0], l.races)
	}
	for _, e := range l.results { // an excerpt may have only the subtest
		if top := topLevel(e.Test); e.Action == actionFail && !l.ended[top] {
			l.results, l.ended[top] = append(l.results, event{Action: actionFail, Test: top}), true
		}
	}
	if l.addResults(); result != "" {
		l.tests.add(&event{Action: result})
	}
	wasKilled := result == actionFail && l.tests.crash() == nil
	for _, t := range l.tests.tests {
		if t.action == actionRun && !wasKilled { // its result is missing from an excerpt
			t.action = actionPause
		}
	}
	if result != "" || l.tests.failed() {
		l.log.of(cmp.Or(name, l.pkg, unknownPackage)).merge(l.tests, func(string) bool { return true })
	}
	l.section = newSection()
}

// end returns the log. If it has no result at all, it is taken as the output of a failed test.
func (l *textLog) end() testLog {
	if output := strings.Join(l.loose, "\n"); len(l.log) == 0 && l.results == nil && l.crash == nil && l.races == nil {
		if m := testifyTest.FindStringSubmatch(output); m != nil && l.current == "" {
			l.fail(m[1], l.loose)
		} else if slices.ContainsFunc(l.loose, isTestEntry) || slices.ContainsFunc(l.loose, ginkgo.FailureEnd.MatchString) {
			l.fail(l.current, nil)
		}
	}
	l.endPackage("", "")
	return l.log
}

// merge copies the wanted tests of another log. The first failure of a test stands.
func (p *packageLog) merge(other *packageLog, wanted func(test string) bool) {
	offset := len(p.tests)
	for name, t := range other.tests {
		if old := p.tests[name]; wanted(topLevel(name)) && (old == nil || old.action != actionFail || t.action == actionFail && old.output == nil && t.output != nil) {
			merged := *t
			merged.index += offset
			p.tests[name] = &merged
		}
	}
	p.shuffle, p.buildFailed = cmp.Or(p.shuffle, other.shuffle), p.buildFailed || other.buildFailed
}
