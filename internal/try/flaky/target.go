package flaky

import (
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// logResult relates the log of -from to the results of the search.
type logResult string

const (
	reproduced    logResult = "reproduced"
	similar       logResult = "similar" // a failure has only its position or only its message
	gone          logResult = "gone"    // it was reproduced before the code changed, and no longer is
	notReproduced logResult = "not reproduced"
	notLogged     logResult = "not logged" // for a failure that is not in the log
)

// target is a failure in the log of -from.
type target struct {
	Test    string    `json:"test"`           // "" if the log does not name it
	Also    []string  `json:"also,omitempty"` // other subtests with the same failure
	Message string    `json:"message,omitempty"`
	Result  logResult `json:"result"`
	Search  []string  `json:"search,omitempty"` // how hard the search looked, unless it has found the failure

	*loggedFailure `json:"-"`
	sources        *sourceTree
	earlier        *reproduction // of other code than the current, or nil
}

// likeness compares a failure of the named test with the target. ran lists the tests of its run.
func (t *target) likeness(name string, s *symptom, ran []gotest.TestResult) (best gotest.Likeness) {
	if t.earlier != nil && t.earlier.Places != nil {
		best = t.likenessAfterEdit(s)
	} else {
		best = t.likenessToLog(s)
	}
	if s.kind != assertion && s.places != nil && t.main.places != nil { // Go reports it under whichever test is running
		return best
	}
	return min(best, t.likenessOfName(name, s.kind, ran))
}

// likenessOfName returns the highest likeness that a failure of the named test can have.
func (t *target) likenessOfName(name string, kind symptomKind, ran []gotest.TestResult) (best gotest.Likeness) {
	for _, logged := range append([]string{t.Test}, t.Also...) {
		switch {
		case logged == "", isPartOf(name, logged), kind == hang && isPartOf(logged, name):
			return gotest.SameText
		case topLevel(name) != topLevel(logged) || name == topLevel(name):
		case slices.ContainsFunc(ran, func(r gotest.TestResult) bool { return r.Name == logged }):
		case hasGeneratedName(logged, name):
			return gotest.SameText
		default: // the subtest has been renamed, or its name is random
			best = gotest.Similar
		}
	}
	return best
}

// hasGeneratedName reports whether two names differ only in words with digits.
func hasGeneratedName(one, other string) bool {
	split := strings.NewReplacer("/", " ").Replace
	return slices.Equal(wordsOf(split(one)), wordsOf(split(other)))
}

// likenessToLog compares a symptom with each logged one. Those after the main one may be its consequences.
func (t *target) likenessToLog(s *symptom) (best gotest.Likeness) {
	if t.main.kind == unknown {
		return t.likenessToOutput(s)
	}
	for _, logged := range t.symptoms {
		likeness := gotest.Unlike
		switch {
		case logged.kind != s.kind:
		case s.kind == assertion:
			likeness = t.compareAssertions(logged, s)
		default:
			likeness = t.compareStacks(logged, s)
		}
		if logged != t.main && t.main.isCertain() {
			likeness = min(likeness, gotest.SameAssertion)
		}
		best = max(best, likeness)
	}
	return best
}

// likenessToOutput compares a symptom with a target that has no position. Any failure of its test may be the one.
func (t *target) likenessToOutput(s *symptom) gotest.Likeness {
	_, rest, _ := strings.Cut(s.text, "\n") // the simulator's own line about the exit status
	switch found := wordsOf(rest); {
	case t.Test != "":
		return max(compareMessages(t.main.text, s.text), gotest.SameAssertion)
	case s.kind == unknown && len(found) > 0 && shareOf(found, wordsOf(t.main.text)) >= 0.75:
		return gotest.SameWords
	}
	return gotest.Unlike
}

// compareAssertions compares a logged entry with a failed assertion.
func (t *target) compareAssertions(logged, s *symptom) gotest.Likeness {
	if logged.places == nil || s.places == nil {
		return gotest.Unlike
	}
	a, b, byMessage := logged.places[0], s.places[0], compareMessages(logged.text, s.text)
	file := t.sources.file(a.file)
	switch {
	case baseName(a.file) != baseName(b.file):
		if file == nil && strings.HasSuffix(a.file, "_test.go") || file != nil && logged.evidence == cannotPrint { // it has moved
			return unlessSimilar(byMessage)
		}
		return gotest.Unlike
	case file == nil: // the line depends on the version of another module
		return unlessSimilar(byMessage)
	case isSameStatement(file, a.line, b.line) && logged.evidence != cannotPrint && hasOtherCaller(logged, s):
		return gotest.Unlike
	case isSameStatement(file, a.line, b.line) && logged.evidence != cannotPrint:
		return byMessage
	case logged.evidence == cannotPrint && byMessage == gotest.SameWords && a.line != b.line: // another assertion may have the same words
		return gotest.SameAssertion
	case logged.evidence == cannotPrint:
		return unlessSimilar(byMessage)
	case logged.evidence == mayPrint && byMessage >= gotest.SameWords:
		return gotest.Similar
	}
	return gotest.Unlike
}

// hasOtherCaller reports whether the traces of testify show that the same assertion was reached from different lines.
func hasOtherCaller(a, b *symptom) bool {
	outermost := func(s *symptom) (at position) {
		for _, frame := range s.stack {
			if strings.HasSuffix(frame.file, "_test.go") {
				at = position{file: baseName(frame.file), line: frame.line}
			}
		}
		return at
	}
	return len(a.stack) > 1 && len(b.stack) > 1 && a.stack[0].line == b.stack[0].line && baseName(a.stack[0].file) == outermost(a).file && outermost(a) != outermost(b)
}

func baseName(file string) string { return path.Base(strings.ReplaceAll(file, `\`, "/")) }

func isSameStatement(file *sourceFile, a, b int) bool {
	return a == b || file.statementAt(a) != nil && file.statementAt(a) == file.statementAt(b)
}

// unlessSimilar is for a failure at another position than the logged one, which only a like message can make the same.
func unlessSimilar(l gotest.Likeness) gotest.Likeness {
	if l == gotest.Similar {
		return gotest.Unlike
	}
	return l
}

// compareStacks compares two crashes, hangs or races. The lines in the log may have moved within their functions.
func (t *target) compareStacks(logged, s *symptom) gotest.Likeness {
	limit := gotest.SameText
	if s.kind == crash {
		limit = compareMessages(logged.text, s.text)
	}
	if logged.places == nil || s.places == nil { // an excerpt, or a livelock
		return min(unlessSimilar(limit), gotest.SameAssertion)
	}
	worst, best := gotest.SameText, gotest.Unlike
	for _, a := range logged.places {
		likeness := gotest.Unlike
		for _, b := range s.places {
			likeness = max(likeness, t.compareFrames(a, b))
		}
		worst, best = min(worst, likeness), max(best, likeness)
	}
	if s.kind == race { // both accesses count
		return max(worst, min(best, gotest.Similar))
	}
	if s.kind == crash && limit == gotest.Similar && best < gotest.SameText {
		return gotest.Unlike
	}
	return min(best, limit)
}

// compareFrames compares a frame of a logged stack with a current position.
func (t *target) compareFrames(logged, at position) gotest.Likeness {
	file := t.sources.file(logged.file)
	if file == nil || file != t.sources.file(at.file) {
		return gotest.Unlike
	}
	function := file.functionAt(at.line)
	isLogged := function != nil && slices.Contains(strings.FieldsFunc(logged.function, func(r rune) bool { return r == '.' || r == '[' }), function.Name.Name)
	switch {
	case isSameStatement(file, logged.line, at.line) && (isLogged || function == nil):
		return gotest.SameText
	case !isLogged:
		return gotest.Unlike
	case file.functionAt(logged.line) != function || file.statementAt(logged.line) == nil: // the file has been edited
		return gotest.SameWords
	}
	return gotest.Similar
}

// likenessAfterEdit compares a symptom with the earlier reproduction, whose lines are known in the current source.
func (t *target) likenessAfterEdit(s *symptom) gotest.Likeness {
	if s.kind != t.earlier.Kind || s.places == nil {
		return gotest.Unlike
	}
	byMessage := gotest.SameText
	if s.kind == assertion || s.kind == crash {
		byMessage = gotest.Similar
		for _, logged := range append([]*symptom{t.main}, t.symptoms...) {
			byMessage = max(byMessage, compareMessages(logged.text, s.text))
		}
	}
	likeness := gotest.SameText
	for _, old := range t.earlier.Places {
		isThere := slices.ContainsFunc(s.places, func(at position) bool { return old.contains(t.sources.file(at.file), at.line) })
		isNew := !slices.ContainsFunc(s.places, func(at position) bool { return old.hadLine(t.sources.file(at.file), at.line) })
		switch {
		case isThere && (old.edited || t.main.kind == unknown):
			likeness = min(likeness, max(byMessage, gotest.SameAssertion))
		case isThere:
			likeness = min(likeness, byMessage)
		case old.edited && isNew && (s.kind == assertion || s.kind == crash): // it has moved elsewhere
			likeness = min(likeness, unlessSimilar(byMessage))
		default:
			return gotest.Unlike
		}
	}
	return likeness
}

// compareMessages returns the likeness of two failures at the same position.
func compareMessages(logged, found string) gotest.Likeness {
	a, b := wordsOf(logged), wordsOf(found)
	switch {
	case slices.Equal(strings.Fields(logged), strings.Fields(found)):
		return gotest.SameText
	case shareOf(a, b) == 1 && shareOf(b, a) == 1:
		return gotest.SameWords
	case shareOf(a, b) >= 0.75: // an excerpt may be truncated
		return gotest.SameAssertion
	}
	return gotest.Similar
}

// shareOf returns the fraction of the distinct words that are among the others. It is 1 if there are no words.
func shareOf(words, others []string) float64 {
	words, others = slices.Compact(slices.Sorted(slices.Values(words))), slices.Sorted(slices.Values(others))
	missing := 0
	for _, word := range words {
		if _, found := slices.BinarySearch(others, word); !found {
			missing++
		}
	}
	return 1 - float64(missing)/float64(max(1, len(words)))
}
