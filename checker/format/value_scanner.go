package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// Limits on the nesting depth and the number of values in one top-level EDN or JSON value.
const (
	maxDepth = 200
	maxItems = 4 << 20
)

// valueScanner parses EDN or JSON values. It never reads past the closing bracket of a value.
type valueScanner struct {
	source  *inputBuffer
	json    bool
	line    int
	afterCR bool

	// These buffers hold the text and the nested values of the current top-level value, and are reused for the next
	// one.
	texts []byte
	items []parsedValue // of the collections that are closed
	stack []parsedValue // of those that are open
}

func newValueScanner(in *inputBuffer, json bool) *valueScanner {
	return &valueScanner{source: in, json: json, line: 1}
}

// peek skips white space and comments, and returns the next byte without consuming it, or io.EOF.
func (s *valueScanner) peek() (byte, error) {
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
		case c == byteOrderMark[0] && in.ensureBytes(3) && string(in.rest[:3]) == byteOrderMark:
			in.rest = in.rest[2:]
		default:
			return c, nil
		}
	}
	if in.reachedEOF() {
		return 0, io.EOF
	}
	return 0, withLineNumber(s.line, in.err)
}

// peekOrTruncationError is like peek, but treats the end of input as truncation within the named element.
func (s *valueScanner) peekOrTruncationError(what string) (byte, error) {
	c, err := s.peek()
	if err != nil && errors.Is(err, io.EOF) {
		err = withLineNumber(s.line, truncationError(what))
	}
	return c, err
}

// skipByte consumes the byte that peek returned.
func (s *valueScanner) skipByte() { s.source.rest = s.source.rest[1:] }

// expectByte consumes the next byte, which must be c. The argument within names the enclosing element, for errors.
func (s *valueScanner) expectByte(c byte, within string) error {
	found, err := s.peekOrTruncationError(within)
	if err != nil {
		return err
	}
	if found != c {
		return s.syntaxError(string(c) + " in " + within)
	}
	s.skipByte()
	return nil
}

// syntaxError returns a syntax error at the current position.
func (s *valueScanner) syntaxError(expected string) error {
	found := s.source.rest
	if end := indexLineEnd(found); end >= 0 {
		found = found[:end]
	}
	return withLineNumber(s.line, fmt.Errorf("expected %s, found %.30q", expected, found))
}

// readRecord reads the next top-level value, which invalidates all earlier ones.
func (s *valueScanner) readRecord() (*parsedValue, error) {
	s.texts, s.items, s.stack = s.texts[:0], s.items[:0], s.stack[:0]
	line := s.line
	err := s.readValue(0)
	if placed := (*Error)(nil); errors.As(err, &placed) && placed.Line > line {
		placed.Err = fmt.Errorf("%w; the record begins in line %d", placed.Err, line)
	}
	if err != nil {
		return nil, err
	}
	return &s.stack[0], nil
}

// readValue parses the next EDN or JSON value and pushes it onto s.stack.
func (s *valueScanner) readValue(depth int) error {
	c, err := s.peekOrTruncationError("a record")
	switch {
	case err != nil:
		return err
	case depth > maxDepth:
		return withLineNumber(s.line, fmt.Errorf("the record is nested more than %d levels deep", maxDepth))
	case len(s.items)+len(s.stack) > maxItems:
		return withLineNumber(s.line, fmt.Errorf("the record has more than %d values; a bracket may be missing",
			maxItems))
	case c == '"':
		return s.readString()
	case c == '[':
		return s.readCollection(sequence, ']', depth)
	case c == '{':
		return s.readCollection(mapping, '}', depth)
	case c == '(' && !s.json:
		return s.readCollection(sequence, ')', depth)
	case c == '#' && !s.json:
		return s.readEDNDispatchForm(depth)
	}
	return s.readUnquotedToken()
}

// readEDNDispatchForm reads an EDN form that begins with #. Tags are ignored.
func (s *valueScanner) readEDNDispatchForm(depth int) error {
	if !s.source.ensureBytes(2) {
		return withLineNumber(s.line, s.source.unexpectedEndError("a record"))
	}
	switch s.source.rest[1] {
	case '{':
		s.skipByte()
		return s.readCollection(set, '}', depth)
	case '#', '\'': // ##Inf, and a variable of Clojure
		return s.readUnquotedToken()
	case '_':
		return s.skipDiscardedValue(depth)
	}
	if err := s.readUnquotedToken(); err != nil {
		return err
	}
	s.stack = s.stack[:len(s.stack)-1]
	before := len(s.stack)
	for len(s.stack) == before {
		if err := s.readValue(depth + 1); err != nil {
			return err
		}
	}
	return nil
}

// skipDiscardedValue skips EDN's discard marker #_ and the value after it. At the top level it pushes nil instead,
// since a record must have a value.
func (s *valueScanner) skipDiscardedValue(depth int) error {
	s.source.rest = s.source.rest[2:]
	before := len(s.stack)
	for len(s.stack) == before {
		if err := s.readValue(depth + 1); err != nil {
			return err
		}
	}
	if s.stack = s.stack[:before]; depth == 0 {
		s.stack = append(s.stack, parsedValue{line: s.line})
	}
	return nil
}

func (s *valueScanner) readCollection(shape valueKind, closer byte, depth int) error {
	line, start := s.line, len(s.stack)
	s.skipByte()
	for {
		c, err := s.peekOrTruncationError("a record")
		if err != nil {
			return err
		}
		count := len(s.stack) - start
		if c == closer {
			if shape == mapping && count%2 == 1 {
				return s.syntaxError("a value for " + s.stack[len(s.stack)-1].String())
			}
			break
		}
		if s.json && count > 0 {
			separator := byte(',')
			if shape == mapping && count%2 == 1 {
				separator = ':'
			}
			if err := s.expectByte(separator, "JSON"); err != nil {
				return err
			}
		}
		if err := s.readValue(depth + 1); err != nil {
			return err
		}
	}
	s.skipByte()
	first := len(s.items)
	s.items = append(s.items, s.stack[start:]...)
	s.stack = append(s.stack[:start], parsedValue{shape: shape, line: line, items: s.items[first:]})
	return nil
}

// endsUnquotedToken reports whether c terminates an unquoted token, such as a number or a keyword.
func (s *valueScanner) endsUnquotedToken(c byte) bool {
	switch c {
	case ',', '[', ']', '{', '}', '(', ')', '"', ';':
		return true
	}
	return c <= ' ' || c == ':' && s.json
}

func (s *valueScanner) readUnquotedToken() error {
	in, n := s.source, 0
	if in.rest[0] == '\\' && !s.json && in.ensureBytes(2) && in.rest[1] > ' ' { // a character, such as \]
		n = 2
	}
	for (n < len(in.rest) || in.fill()) && !s.endsUnquotedToken(in.rest[n]) {
		if n++; len(s.texts)+n > lines.MaxLength {
			return withLineNumber(s.line, errTooLong)
		}
	}
	if n == 0 {
		return s.syntaxError("a value")
	}
	if n == len(in.rest) { // every record ends with a bracket
		return withLineNumber(s.line, in.unexpectedEndError("a record"))
	}
	v, text := parsedValue{shape: atom, line: s.line}, in.rest[:n]
	switch {
	case s.json && string(text) == "null", !s.json && string(text) == "nil":
		v.shape, text = null, nil
	case s.json && string(text) != "true" && string(text) != "false" && !isJSONNumber(text):
		return s.syntaxError("a JSON value")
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
