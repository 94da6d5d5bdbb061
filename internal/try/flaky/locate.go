package flaky

import (
	"cmp"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// evidence classifies a statement as the possible origin of a logged message.
type evidence int

const (
	cannotPrint evidence = iota // or it is not recognized, so that only the message counts
	mayPrint                    // it calls a helper, or prints only values
	printsLog                   // it has the words of the message, and does not fail the test
	printsError                 // it has the words of the message, and fails the test
)

var (
	printingMethod = regexp.MustCompile(`^(Log|Error|Fatal|Skip)f?$`)
	// helperCall matches code that passes a testing.T, or has the name of a check.
	helperCall = regexp.MustCompile(`[(,] ?(t|tb|tt|b|c)[,)]|\.T\(\)|\{…\}|(?i:assert|require|expect|must|check|verify|wait|eventually|consistently|should|equal|fail|err)[\w.]*\(`)
	formatVerb = regexp.MustCompile(`%[-+# 0-9.*\[\]]*[a-zA-Z%]`)
)

// evidenceFor compares a statement, which may be nil, with a message.
func (s *statement) evidenceFor(message string) evidence {
	if s == nil {
		return cannotPrint
	}
	method := s.printingMethod()
	if method == "" {
		if helperCall.MatchString(s.code) && !strings.HasPrefix(s.code, "require.") { // testify adds a trace
			return mayPrint
		}
		return cannotPrint
	}
	isLog, literals := !strings.HasPrefix(method, "Error") && !strings.HasPrefix(method, "Fatal"), 0
	message = strings.Join(strings.Fields(message), " ")
	if !strings.HasPrefix(message, s.leadingText()) {
		return cannotPrint
	}
	for _, arg := range s.call.Args {
		if literal, ok := arg.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value) // the file has been parsed
			for _, part := range formatVerb.Split(text, -1) {
				if part = strings.Join(strings.Fields(part), " "); !strings.Contains(message, part) {
					return cannotPrint
				}
				literals += len(wordsOf(part))
			}
		}
	}
	switch {
	case literals == 0:
		return mayPrint
	case isLog:
		return printsLog
	}
	return printsError
}

// printingMethod returns the name of the method that a statement calls, if it is one like t.Errorf, or else "".
func (s *statement) printingMethod() string {
	if method, ok := cmp.Or(s.call, &ast.CallExpr{}).Fun.(*ast.SelectorExpr); ok && printingMethod.MatchString(method.Sel.Name) {
		return method.Sel.Name
	}
	return ""
}

// format returns the first argument of a call if it is a string literal, or else "".
func (s *statement) format() (text string) {
	if len(s.call.Args) > 0 {
		if literal, ok := s.call.Args[0].(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, _ = strconv.Unquote(literal.Value) // the file has been parsed
		}
	}
	return text
}

// constantWords returns the number of words in the format of a call.
func (s *statement) constantWords() int {
	return len(wordsOf(formatVerb.ReplaceAllString(s.format(), " ")))
}

// leadingText returns the constant text with which a call begins its message.
func (s *statement) leadingText() string {
	return strings.Join(strings.Fields(formatVerb.Split(s.format()+" ", 2)[0]), " ")
}

// isInHelper reports whether a line follows a call of t.Helper, so that a log has the line of the caller instead.
func (f *sourceFile) isInHelper(line int) bool {
	return slices.ContainsFunc(f.statements, func(s statement) bool {
		return s.from < line && strings.HasSuffix(s.code, ".Helper()") && f.functionAt(s.from) == f.functionAt(line)
	})
}

// locate returns the line that has printed a message, which a log attributes to the given line. If the file has been
// edited since, that is the nearest statement with the words of the message, unless a helper has more of them.
func (f *sourceFile) locate(line int, message string) (int, evidence) {
	best := f.statementAt(line).evidenceFor(message)
	if best > mayPrint {
		return line, best
	}
	// A statement that can print anything yields only to an error with several words of the message.
	isPossible := best == mayPrint
	fits := func(s *statement) bool {
		e := s.evidenceFor(message)
		return !isPossible && e >= printsLog || e == printsError && s.leadingText() != "" && s.constantWords() > 1
	}
	inHelper := 0 // the most words that a fitting statement in a helper has
	for i := range f.statements {
		if s := &f.statements[i]; fits(s) && f.isInHelper(s.from) {
			inHelper = max(inHelper, s.constantWords())
		}
	}
	if isPossible && inHelper > 0 && f.statementAt(line).printingMethod() != "" { // the helper's caller was on this line
		best = cannotPrint
	}
	found, distance := line, len(f.text)
	for i := range f.statements {
		s := &f.statements[i]
		if d := max(s.from-line, line-s.from); d < distance && fits(s) && s.constantWords() >= inHelper && !f.isInHelper(s.from) {
			found, best, distance = s.from, s.evidenceFor(message), d
		}
	}
	return found, best
}

var (
	testifyCall = regexp.MustCompile(`\.(Not|No)?(Equal|Exactly|Same|Nil|Empty|Len|True|False|Contains|Subset|ElementsMatch|Error|Panics|Eventually|Never|` +
		`Condition|Greater|Less|Positive|Negative|Zero|In[A-Z]|Within|Regexp|JSONEq|YAMLEq|Is[A-Z]|Implements|Fail|File|Dir|HTTP|Assert)\w*\(`)
	// testifyFunctions maps the common messages of testify to the functions that print them.
	testifyFunctions = map[string]string{
		"Not equal:": "Eq|Exactly", "Received unexpected error:": "NoError", "An error is expected": "Error", "Should be true": "True",
		"Should be false": "False", "Expected nil, but": "Nil", "Expected value not to be nil": "NotNil", "Should be empty": "Empty",
	}
)

// fitsTestify reports whether a statement, which may be nil, can be the call of testify that has printed a message.
func (s *statement) fitsTestify(message string) bool {
	if s == nil {
		return false
	}
	call := strings.Join(testifyCall.FindAllString(s.code, -1), " ")
	_, message, _ = strings.Cut(message, "Error:")
	for start, functions := range testifyFunctions {
		if strings.HasPrefix(strings.TrimSpace(message), start) {
			return slices.ContainsFunc(strings.Split(functions, "|"), func(name string) bool { return strings.Contains(call, name) })
		}
	}
	return call != ""
}

// locate updates the position of a logged entry, whose file may have been edited since.
func (t *sourceTree) locate(s *symptom) {
	if s.kind != assertion || s.places == nil {
		return
	}
	at := s.places[0]
	switch s.loggedLine = at.line; {
	case t.file(at.file) == nil:
	case len(s.stack) == 0:
		at.line, s.evidence = t.file(at.file).locate(at.line, s.text)
	case t.file(s.stack[0].file) == nil || t.file(s.stack[0].file).statementAt(s.stack[0].line).fitsTestify(s.text):
		s.evidence = mayPrint
	}
	s.places = []position{at}
}
