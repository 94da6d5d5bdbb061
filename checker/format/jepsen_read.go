package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// jepsenEventParser reads Jepsen events that are EDN maps or JSON objects, either one after the other or enclosed in a
// sequence.
type jepsenEventParser struct {
	*valueScanner
	*jepsenConverter
	closer byte // the closing bracket of the open sequence, or 0
}

func (p *jepsenEventParser) parseNext() error {
	if err := p.readNextToken(); err != nil {
		return p.endInput(err)
	}
	return nil
}

func (p *jepsenEventParser) readNextToken() error {
	c, err := p.peek()
	switch {
	case errors.Is(err, io.EOF) && p.closer != 0:
		return withLineNumber(p.line, truncationError(fmt.Sprintf("the events: %c must follow", p.closer)))
	case err != nil:
		return err
	case p.closer != 0 && c == p.closer:
		p.closer = 0
	case p.closer == 0 && c == '[':
		p.closer = ']'
	case p.closer == 0 && c == '(':
		p.closer = ')'
	case c == '{', c == '#' && !p.json:
		return p.readEvent()
	case c != ',':
		return p.syntaxError("{, which begins an event")
	}
	p.skipByte()
	return nil
}

func (p *jepsenEventParser) readEvent() error {
	v, err := p.valueScanner.readRecord()
	switch {
	case err != nil, v.isNil(): // #_ has discarded it
		return err
	case v.shape != mapping:
		return withLineNumber(v.line, fmt.Errorf("invalid Jepsen event %s: "+
			"expected a map such as {:type :ok, :f :read, :value 1, :process 0}", v))
	}
	e := jepsenEvent{
		line: v.line, kind: v.field("type"), f: v.field("f"), value: v.field("value"), key: v.field("key"),
		process: v.field("process"), time: v.field("time"), unmet: v.field("error").isWord("unmet"),
	}
	return withLineNumber(v.line, p.addEvent(&e))
}

// jepsenLogParser reads Jepsen's events as lines: a process, a type, a function, a value and perhaps an
// error. In a log they follow the name of a logger, and lines of other loggers are left out.
type jepsenLogParser struct {
	in *inputBuffer
	*jepsenConverter
	logged bool // all events so far had a logger prefix, so those in a report are quotations
	table  bool // some event had none
	prose  bool // an error or a report has begun, and may continue on the next line

	rest    inputBuffer // of the line
	scanner valueScanner
}

// jepsenLogLine holds the fields of a log line that contains a Jepsen event.
type jepsenLogLine struct {
	logged           bool // a logger prefix precedes the process
	process, kind, f []byte
	rest             []byte
}

// parseJepsenLogLine splits a log line into the fields of a Jepsen event, and reports whether it contains one.
func parseJepsenLogLine(line []byte) (l jepsenLogLine, ok bool) {
	rest := line
	for n := 0; n < 16 && len(rest) > 0; n++ {
		var field []byte
		start := len(line) - len(rest)
		field, rest = cutField(rest)
		if !isDigits(field) && string(field) != ":nemesis" {
			continue
		}
		l.process, l.logged = field, start > 0 && !isDigits(bytes.TrimSpace(line[:start]))
		l.kind, l.rest = cutField(rest)
		l.f, l.rest = cutField(l.rest)
		if len(l.f) > 1 && l.f[0] == ':' && isEventType(l.kind) {
			return l, !l.logged || bytes.Contains(line[:start], []byte("jepsen"))
		}
	}
	return l, false
}

func isEventType(field []byte) bool {
	kind := parsedValue{shape: keyword, text: field}
	return kind.isWord(":invoke") || kind.isWord(":ok") || kind.isWord(":fail") || kind.isWord(":info")
}

// cutField splits text at the first run of spaces and tabs.
func cutField(text []byte) (field, rest []byte) {
	end := bytes.IndexAny(text, " \t")
	if end < 0 {
		return text, nil
	}
	return text[:end], skipSpace(text[end:])
}

// looksLikeJepsenEvent reports whether line comes from one of Jepsen's event loggers and its message starts with a
// process number.
func looksLikeJepsenEvent(line []byte) bool {
	for _, logger := range []string{"jepsen.util", "jepsen.print"} {
		if _, message, found := bytes.Cut(line, []byte(logger)); found {
			process, _ := cutField(bytes.TrimLeft(message, " \t:-"))
			return isDigits(process)
		}
	}
	return false
}

// expectsEvent reports whether a line that is not an event is a damaged one, rather than other output.
func (p *jepsenLogParser) expectsEvent(line []byte) bool {
	if !p.table {
		return looksLikeJepsenEvent(line)
	}
	for _, report := range []string{"{:", "Everything looks good", "Analysis invalid"} {
		if bytes.HasPrefix(line, []byte(report)) {
			return false
		}
	}
	process, rest := cutField(line)
	kind, rest := cutField(rest)
	if isDigits(process) {
		return !p.prose || len(kind) == 0 || kind[0] == ':' || bytes.HasPrefix(rest, []byte(":"))
	}
	return !p.prose || isEventType(kind) && !bytes.Contains(process, []byte(":"))
}

func (p *jepsenLogParser) parseNext() error {
	line, err := p.in.nextLine()
	if err == nil {
		err = p.in.lineError(p.parseLine(bytes.TrimSpace(line)))
	}
	if err != nil {
		return p.endInput(err)
	}
	return nil
}

func (p *jepsenLogParser) parseLine(line []byte) error {
	l, ok := parseJepsenLogLine(line)
	switch {
	case isComment(line):
		return nil
	case p.in.unterminated && p.out.allowTruncated:
		return errUnterminated
	case ok && p.logged && p.prose && !l.logged:
		p.out.addCountedWarning("event", "without a logger's name ignored, as part of a report")
		return nil
	case !ok && !p.expectsEvent(line):
		p.prose = true
		p.out.addCountedWarning("line", "of the log without an event ignored")
		return nil
	case !ok, len(l.rest) == 0:
		return fmt.Errorf("invalid Jepsen log line %.100q: expected 'PROCESS :TYPE :FUNCTION VALUE', "+
			"such as '0 :ok :read 3'", line)
	case p.in.unterminated:
		p.out.warnMissingFinalNewline(p.in.line)
	}
	p.table = p.table || !l.logged
	p.logged, p.prose = !p.table, true
	e := jepsenEvent{
		line: p.in.line, process: &parsedValue{shape: atom, text: bytes.TrimPrefix(l.process, []byte(":"))},
		kind: &parsedValue{shape: keyword, text: l.kind[1:]}, f: &parsedValue{shape: keyword, text: l.f[1:]},
	}
	if e.process.isWord("nemesis") { // its value may be anything
		return p.addEvent(&e)
	}
	// The added space terminates a final number or keyword, which the scanner would otherwise treat as truncated.
	p.rest = inputBuffer{buffer: append(append(p.rest.buffer[:0], l.rest...), ' '), err: io.EOF}
	p.rest.rest, p.scanner.source, p.scanner.line = p.rest.buffer, &p.rest, p.in.line
	var err error
	if e.value, err = p.scanner.readRecord(); err != nil {
		return fmt.Errorf("the value of the Jepsen event, %.100q, is not valid EDN", l.rest)
	}
	problem := bytes.TrimSpace(p.rest.rest)
	e.unmet, p.prose = bytes.EqualFold(problem, []byte(":unmet")), len(problem) > 0
	if e.kind.isWord("fail") && e.f.isWord("cas") && e.value.isSequence() && len(problem) == 0 {
		p.out.addCountedWarning("failed cas operation", "without an error ignored; add :unmet if it found another value")
	}
	return p.addEvent(&e)
}
