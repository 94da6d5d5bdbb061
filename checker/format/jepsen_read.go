package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// eventParser reads Jepsen's events as maps of EDN or as objects of JSON: one after the other, or
// in a sequence.
type eventParser struct {
	*scanner
	*jepsen
	closer byte // of the sequence that is open, or 0
}

func (p *eventParser) step() error {
	if err := p.event(); err != nil {
		return p.end(err)
	}
	return nil
}

func (p *eventParser) event() error {
	c, err := p.peek()
	switch {
	case errors.Is(err, io.EOF) && p.closer != 0:
		return atLine(p.line, truncatedIn(fmt.Sprintf("the events: %c must follow", p.closer)))
	case err != nil:
		return err
	case p.closer != 0 && c == p.closer:
		p.closer = 0
	case p.closer == 0 && c == '[':
		p.closer = ']'
	case p.closer == 0 && c == '(':
		p.closer = ')'
	case c == '{', c == '#' && !p.json:
		return p.record()
	case c != ',':
		return p.unexpected("{, which begins an event")
	}
	p.skip()
	return nil
}

func (p *eventParser) record() error {
	v, err := p.scanner.record()
	switch {
	case err != nil, v.isNil(): // #_ has discarded it
		return err
	case v.shape != mapping:
		return atLine(v.line, fmt.Errorf("%s is not an event such as {:type :ok, :f :read, :value 1, :process 0}", v))
	}
	e := event{
		line: v.line, kind: v.field("type"), f: v.field("f"), value: v.field("value"), key: v.field("key"),
		process: v.field("process"), time: v.field("time"), unmet: v.field("error").is("unmet"),
	}
	return atLine(v.line, p.add(&e))
}

// logParser reads Jepsen's events as lines: a process, a type, a function, a value and perhaps an
// error. In a log they follow the name of a logger, and lines of other loggers are left out.
type logParser struct {
	in *input
	*jepsen
	table bool // the last event had nothing before it

	rest    input // of the line
	scanner scanner
}

// logLine is a line with an event.
type logLine struct {
	logged           bool // something stands before the process
	process, kind, f []byte
	rest             []byte
}

// cutLogLine finds the event in a line.
func cutLogLine(line []byte) (l logLine, ok bool) {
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
		if kind := (value{shape: keyword, text: l.kind}); len(l.f) > 1 && l.f[0] == ':' &&
			(kind.is(":invoke") || kind.is(":ok") || kind.is(":fail") || kind.is(":info")) {
			return l, !l.logged || bytes.Contains(line[:start], []byte("jepsen"))
		}
	}
	return l, false
}

// cutField splits text at the first run of spaces and tabs.
func cutField(text []byte) (field, rest []byte) {
	end := bytes.IndexAny(text, " \t")
	if end < 0 {
		return text, nil
	}
	return text[:end], skipSpace(text[end:])
}

// looksLikeEvent reports whether the logger for events has written a line, and begun with a process.
func looksLikeEvent(line []byte) bool {
	for _, logger := range []string{"jepsen.util", "jepsen.print"} {
		if _, message, found := bytes.Cut(line, []byte(logger)); found {
			process, _ := cutField(bytes.TrimLeft(message, " \t:-"))
			return isDigits(process)
		}
	}
	return false
}

func (p *logParser) step() error {
	line, err := p.in.nextLine()
	if err == nil {
		err = p.in.lineError(p.line(bytes.TrimSpace(line)))
	}
	if err != nil {
		return p.end(err)
	}
	return nil
}

func (p *logParser) line(line []byte) error {
	l, ok := cutLogLine(line)
	switch {
	case isComment(line):
		return nil
	case p.in.unterminated && p.out.allowTruncated:
		return errUnterminated
	case !ok && !p.table && !looksLikeEvent(line):
		p.out.count("line", "of the log without an event ignored")
		return nil
	case !ok, len(l.rest) == 0:
		return fmt.Errorf("%.100q is not PROCESS :TYPE :FUNCTION VALUE, as in 0 :ok :read 3", line)
	case p.in.unterminated:
		p.out.warnUnterminated(p.in.line)
	}
	p.table = !l.logged
	e := event{
		line: p.in.line, process: &value{shape: atom, text: bytes.TrimPrefix(l.process, []byte(":"))},
		kind: &value{shape: keyword, text: l.kind[1:]}, f: &value{shape: keyword, text: l.f[1:]},
	}
	if e.process.is("nemesis") { // its value may be anything
		return p.add(&e)
	}
	// The space ends an atom.
	p.rest = input{buffer: append(append(p.rest.buffer[:0], l.rest...), ' '), err: io.EOF}
	p.rest.rest, p.scanner.source, p.scanner.line = p.rest.buffer, &p.rest, p.in.line
	var err error
	if e.value, err = p.scanner.record(); err != nil {
		return fmt.Errorf("%.100q is not a valid EDN value", l.rest)
	}
	// A cas that fails for another reason has an error, behind its value or in place of it.
	e.unmet = e.kind.is("fail") && e.f.is("cas") && e.value.isSequence() && len(skipSpace(p.rest.rest)) == 0
	if e.unmet {
		p.out.count("failed cas operation", "without an error, taken to have found another value")
	}
	return p.add(&e)
}
