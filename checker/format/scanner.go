package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// The bounds of a record.
const (
	maxDepth = 200
	maxItems = 4 << 20
)

// scanner reads values of EDN or JSON. It never looks beyond the bracket that closes one.
type scanner struct {
	source  *input
	json    bool
	line    int
	afterCR bool

	// The memory of the current record.
	texts []byte
	items []value // of the collections that are closed
	stack []value // of those that are open
}

func newScanner(in *input, json bool) *scanner { return &scanner{source: in, json: json, line: 1} }

// peek goes to the next byte that is neither space nor comment, and returns it, or io.EOF.
func (s *scanner) peek() (byte, error) {
	in := s.source
	for comment := false; len(in.rest) > 0 || in.fill(); in.rest = in.rest[1:] {
		c := in.rest[0]
		if c == '\r' || c == '\n' && !s.afterCR {
			s.line++
		}
		switch s.afterCR = c == '\r'; {
		case c == '\r', c == '\n':
			comment = false
		case comment, c == ' ', c == '\t', c == '\f', c == ',' && !s.json:
		case c == ';' && !s.json:
			comment = true
		case c == byteOrderMark[0] && in.need(3) && string(in.rest[:3]) == byteOrderMark:
			in.rest = in.rest[2:]
		default:
			return c, nil
		}
	}
	if in.ended() {
		return 0, io.EOF
	}
	return 0, atLine(s.line, in.err)
}

// peekWithin is like peek, but treats the end of input as truncation within the named element.
func (s *scanner) peekWithin(what string) (byte, error) {
	c, err := s.peek()
	if err != nil && errors.Is(err, io.EOF) {
		err = atLine(s.line, truncatedIn(what))
	}
	return c, err
}

// skip takes the byte that peek has returned.
func (s *scanner) skip() { s.source.rest = s.source.rest[1:] }

// expect takes a certain byte.
func (s *scanner) expect(c byte, within string) error {
	found, err := s.peekWithin(within)
	if err != nil {
		return err
	}
	if found != c {
		return s.unexpected(string(c) + " in " + within)
	}
	s.skip()
	return nil
}

// unexpected returns a syntax error at the current position.
func (s *scanner) unexpected(expected string) error {
	found := s.source.rest
	if end := lineEnd(found); end >= 0 {
		found = found[:end]
	}
	return atLine(s.line, fmt.Errorf("expected %s, found %.30q", expected, found))
}

// record reads the next top-level value, which invalidates all earlier ones.
func (s *scanner) record() (*value, error) {
	s.texts, s.items, s.stack = s.texts[:0], s.items[:0], s.stack[:0]
	line := s.line
	err := s.value(0)
	if placed := (*Error)(nil); errors.As(err, &placed) && placed.Line > line {
		placed.Err = fmt.Errorf("%w; the record begins in line %d", placed.Err, line)
	}
	if err != nil {
		return nil, err
	}
	return &s.stack[0], nil
}

// value reads a value onto the stack.
func (s *scanner) value(depth int) error {
	c, err := s.peekWithin("a record")
	switch {
	case err != nil:
		return err
	case depth > maxDepth:
		return atLine(s.line, fmt.Errorf("the record is nested more than %d deep", maxDepth))
	case len(s.items)+len(s.stack) > maxItems:
		return atLine(s.line, fmt.Errorf("the record has more than %d values; a bracket may be missing", maxItems))
	case c == '"':
		return s.quoted()
	case c == '[':
		return s.collection(sequence, ']', depth)
	case c == '{':
		return s.collection(mapping, '}', depth)
	case c == '(' && !s.json:
		return s.collection(sequence, ')', depth)
	case c == '#' && !s.json:
		return s.dispatch(depth)
	}
	return s.atom()
}

// dispatch reads an EDN form that begins with #. Tags are ignored.
func (s *scanner) dispatch(depth int) error {
	if !s.source.need(2) {
		return atLine(s.line, s.source.missing("a record"))
	}
	switch s.source.rest[1] {
	case '{':
		s.skip()
		return s.collection(set, '}', depth)
	case '#', '\'': // ##Inf, and a variable of Clojure
		return s.atom()
	case '_':
		return s.discard(depth)
	}
	if err := s.atom(); err != nil {
		return err
	}
	s.stack = s.stack[:len(s.stack)-1]
	before := len(s.stack)
	for len(s.stack) == before {
		if err := s.value(depth + 1); err != nil {
			return err
		}
	}
	return nil
}

// discard reads #_ and a value. At the top it leaves nil, since a record has to have a value.
func (s *scanner) discard(depth int) error {
	s.source.rest = s.source.rest[2:]
	before := len(s.stack)
	for len(s.stack) == before {
		if err := s.value(depth + 1); err != nil {
			return err
		}
	}
	if s.stack = s.stack[:before]; depth == 0 {
		s.stack = append(s.stack, value{line: s.line})
	}
	return nil
}

func (s *scanner) collection(shape shape, closer byte, depth int) error {
	line, start := s.line, len(s.stack)
	s.skip()
	for {
		c, err := s.peekWithin("a record")
		if err != nil {
			return err
		}
		count := len(s.stack) - start
		if c == closer {
			if shape == mapping && count%2 == 1 {
				return s.unexpected("a value for " + s.stack[len(s.stack)-1].String())
			}
			break
		}
		if s.json && count > 0 {
			separator := byte(',')
			if shape == mapping && count%2 == 1 {
				separator = ':'
			}
			if err := s.expect(separator, "JSON"); err != nil {
				return err
			}
		}
		if err := s.value(depth + 1); err != nil {
			return err
		}
	}
	s.skip()
	first := len(s.items)
	s.items = append(s.items, s.stack[start:]...)
	s.stack = append(s.stack[:start], value{shape: shape, line: line, items: s.items[first:]})
	return nil
}

// endsAtom reports whether c terminates an atom.
func (s *scanner) endsAtom(c byte) bool {
	switch c {
	case ',', '[', ']', '{', '}', '(', ')', '"', ';':
		return true
	}
	return c <= ' ' || c == ':' && s.json
}

func (s *scanner) atom() error {
	in, n := s.source, 0
	if in.rest[0] == '\\' && !s.json && in.need(2) && in.rest[1] > ' ' { // a character, such as \]
		n = 2
	}
	for (n < len(in.rest) || in.fill()) && !s.endsAtom(in.rest[n]) {
		if n++; len(s.texts)+n > lines.MaxLength {
			return atLine(s.line, errTooLong)
		}
	}
	if n == 0 {
		return s.unexpected("a value")
	}
	if n == len(in.rest) { // every record ends with a bracket
		return atLine(s.line, in.missing("a record"))
	}
	v, text := value{shape: atom, line: s.line}, in.rest[:n]
	switch {
	case s.json && string(text) == "null", !s.json && string(text) == "nil":
		v.shape, text = null, nil
	case s.json && string(text) != "true" && string(text) != "false" && !isJSONNumber(text):
		return s.unexpected("a JSON value")
	case s.json:
		text = canonicalNumber(text)
	case text[0] == ':':
		v.shape, text = keyword, text[1:]
	case text[n-1] == 'N' && isDigits(bytes.TrimPrefix(text[:n-1], []byte("-"))):
		text = text[:n-1]
	}
	start := len(s.texts)
	s.texts = append(s.texts, text...)
	v.text, in.rest = s.texts[start:], in.rest[n:]
	s.stack = append(s.stack, v)
	return nil
}

func isJSONNumber(text []byte) bool {
	return isDigits(text) || text[len(text)-1]-'0' <= 9 && len(bytes.Trim(text, "0123456789+-.eE")) == 0
}
