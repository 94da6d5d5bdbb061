package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"
)

// maxNesting is the maximum nesting depth of JSON arrays and objects within one field of a request body. It exceeds
// maxValueDepth, because earlier releases have stored such values, which conditions and exports can still contain.
const maxNesting = 10_000

// maxPairwiseNames is the largest JSON object, in members, whose duplicate names are found by comparing every pair. For
// larger objects a hash set is cheaper.
const maxPairwiseNames = 16

var errNesting = fmt.Errorf("nested deeper than %d levels", maxNesting)

// byteOrderMark is the UTF-8 byte order mark, which some editors write at the start of a file.
var byteOrderMark = []byte("\ufeff")

// jsonScanner is a strict RFC 8259 JSON scanner that also rejects duplicate member names and invalid UTF-8. It accepts
// a lone surrogate in a \u escape, as the grammar does: some clients send one, and they get the same escape back.
//
// It does not recurse: 20 KB of brackets would grow the stack of a connection's goroutine to megabytes.
type jsonScanner struct {
	text   []byte
	at     int
	spaced bool            // white space between tokens was seen
	depth  int             // the greatest length of open within the current member
	open   []openContainer // the arrays and objects being scanned, outermost first
	names  []memberName    // the first maxPairwiseNames names of each open object
	raw    []byte          // the last member name, between its quotes

	decoded, other []byte // buffers for comparing names with escapes
}

// openContainer is an array or an object whose end has not been scanned yet.
type openContainer struct {
	end   byte       // its closing bracket or brace
	names int32      // index in jsonScanner.names of the object's first name
	many  *offsetSet // all of the object's names, once there are more than maxPairwiseNames
}

// memberName identifies the name of a JSON object member, for duplicate detection. It holds the offset of the name's
// opening quote and the hash of the decoded name.
type memberName struct{ offset, hash uint32 }

var scannerPool = sync.Pool{New: func() any { return new(jsonScanner) }}

func (s *jsonScanner) release() {
	if cap(s.open)+cap(s.names)+cap(s.decoded)+cap(s.other) <= 1<<10 {
		clear(s.open)
		*s = jsonScanner{open: s.open[:0], names: s.names[:0], decoded: s.decoded, other: s.other}
		scannerPool.Put(s)
	}
}

// appendWithDoubledCapacity is like append, but doubles the capacity when it grows the slice. append grows large slices
// by only a quarter, which leaves four times their final size as garbage.
func appendWithDoubledCapacity[T any](list []T, item T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, len(list)+1)
	}
	return append(list, item)
}

// captureJSONMember returns a callback for scanJSONObject that looks for the object member named wanted and stores its
// value in *found.
func captureJSONMember(wanted string, found *jsonSpan) func(name []byte, value jsonSpan) {
	return func(name []byte, value jsonSpan) {
		if string(name) == wanted {
			*found = value
		}
	}
}

// scanJSONObject scans text as one JSON object and calls visit for each member as it goes. It may return an error after
// some members have been visited.
func scanJSONObject(text []byte, visit func(name []byte, value jsonSpan)) error {
	if isUTF16(text) {
		return errors.New("it is encoded as UTF-16; send UTF-8")
	}
	s := scannerPool.Get().(*jsonScanner)
	defer s.release()
	if s.text = text; bytes.HasPrefix(text, byteOrderMark) {
		s.at = len(byteOrderMark)
	}
	s.skipSpace()
	if !s.acceptByte('{') {
		if len(s.text) > s.at && s.scanValue() == nil {
			return errors.New("an object is expected")
		}
		return s.syntaxError()
	}
	if err := s.scanMembers(visit); err != nil {
		return err
	}
	s.skipSpace()
	if s.at != len(s.text) {
		return fmt.Errorf("data after the object, at byte %d", s.at)
	}
	return nil
}

// isUTF16 reports whether text begins with a UTF-16 byte order mark or a UTF-16 encoded ASCII character.
func isUTF16(text []byte) bool {
	if len(text) < 2 {
		return false
	}
	a, b := text[0], text[1]
	return a == 0xFF && b == 0xFE || a == 0xFE && b == 0xFF || (a == 0) != (b == 0)
}

func (s *jsonScanner) syntaxError() error {
	if s.at >= len(s.text) {
		return errors.New("unexpected end of input")
	}
	return fmt.Errorf("unexpected character at byte %d", s.at)
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

func (s *jsonScanner) skipSpace() {
	for s.at < len(s.text) && isSpace(s.text[s.at]) {
		s.at++
		s.spaced = true
	}
}

func (s *jsonScanner) acceptByte(c byte) bool {
	if s.at < len(s.text) && s.text[s.at] == c {
		s.at++
		return true
	}
	return false
}

// acceptComma scans a comma and any white space after it, and reports whether there was one.
func (s *jsonScanner) acceptComma() bool {
	if !s.acceptByte(',') {
		return false
	}
	s.skipSpace()
	return true
}

// scanMembers scans the members of the outermost object, starting after its opening brace, and calls visit for each.
func (s *jsonScanner) scanMembers(visit func(name []byte, value jsonSpan)) error {
	s.open = append(s.open, openContainer{end: '}'})
	for first := true; ; first = false {
		if more, err := s.nextElement(first); err != nil || !more {
			return err
		}
		name, start := s.raw, s.at
		s.spaced = false
		s.depth = 1
		if err := s.scanValue(); err != nil {
			return err
		}
		visit(unquoteJSON(name), jsonSpan{text: s.text[start:s.at:s.at], spaced: s.spaced, depth: s.depth - 1})
	}
}

// scanValue scans the value at the current position.
func (s *jsonScanner) scanValue() error {
	for outside := len(s.open); ; {
		depth := len(s.open)
		if err := s.scanToken(); err != nil {
			return err
		}
		for first, more := len(s.open) > depth, false; !more; first = false {
			if len(s.open) == outside {
				return nil
			}
			var err error
			if more, err = s.nextElement(first); err != nil {
				return err
			}
		}
	}
}

// scanToken scans a string, a number, a literal, or the opening bracket of an array or object.
func (s *jsonScanner) scanToken() error {
	if s.at >= len(s.text) {
		return s.syntaxError()
	}
	switch c := s.text[s.at]; {
	case c == '{':
		return s.enterContainer('}')
	case c == '[':
		return s.enterContainer(']')
	case c == '"':
		_, err := s.scanString()
		return err
	case c == '-' || c >= '0' && c <= '9':
		return s.scanNumber()
	case c == 't':
		return s.scanLiteral("true")
	case c == 'f':
		return s.scanLiteral("false")
	case c == 'n':
		return s.scanLiteral("null")
	default:
		return s.syntaxError()
	}
}

func (s *jsonScanner) enterContainer(end byte) error {
	if s.at++; len(s.open) > maxNesting { // the outermost object does not count
		return errNesting
	}
	s.open = appendWithDoubledCapacity(s.open, openContainer{end: end, names: int32(len(s.names))})
	s.depth = max(s.depth, len(s.open))
	return nil
}

// nextElement moves to the next value of the innermost open array or object. If there is none, it consumes the closing
// bracket and returns false.
func (s *jsonScanner) nextElement(first bool) (more bool, err error) {
	c := &s.open[len(s.open)-1]
	switch s.skipSpace(); {
	case s.acceptByte(c.end):
		s.names, s.open, c.many = s.names[:c.names], s.open[:len(s.open)-1], nil
		return false, nil
	case !first && !s.acceptComma():
		return false, s.syntaxError()
	case c.end == '}':
		return true, s.scanMemberName(c)
	default:
		return true, nil
	}
}

func (s *jsonScanner) scanLiteral(word string) error {
	for i := range len(word) {
		if !s.acceptByte(word[i]) {
			return s.syntaxError()
		}
	}
	return nil
}

// scanMemberName scans a member name and its colon. It returns an error if the object already has a member with that
// name.
func (s *jsonScanner) scanMemberName(object *openContainer) (err error) {
	start := s.at
	if start >= len(s.text) || s.text[start] != '"' {
		return s.syntaxError()
	}
	if s.raw, err = s.scanString(); err != nil {
		return err
	}
	if !s.addName(object, uint32(start), decodeName(&s.decoded, s.raw)) {
		return fmt.Errorf("duplicate member at byte %d", start)
	}
	s.skipSpace()
	if !s.acceptByte(':') {
		return s.syntaxError()
	}
	s.skipSpace()
	return nil
}

// addName adds a member name to those seen in a JSON object. It returns false if the name is a duplicate.
func (s *jsonScanner) addName(object *openContainer, offset uint32, name []byte) bool {
	hash := hashText(name)
	same := func(other uint32) bool { return bytes.Equal(s.nameAt(other), name) }
	rehash := func(other uint32) uint32 { return hashText(s.nameAt(other)) }
	if object.many == nil {
		few := s.names[object.names:]
		if len(few) < maxPairwiseNames {
			s.names = appendWithDoubledCapacity(s.names, memberName{offset, hash})
			return !slices.ContainsFunc(few, func(n memberName) bool { return n.hash == hash && same(n.offset) })
		}
		object.many, s.names = new(offsetSet), s.names[:object.names]
		for _, n := range few {
			object.many.add(n.offset, n.hash, func(uint32) bool { return false }, rehash)
		}
	}
	return object.many.add(offset, hash, same, rehash)
}

// nameAt returns the decoded member name whose opening quote is at offset. The result is valid until the next call.
func (s *jsonScanner) nameAt(offset uint32) []byte {
	return decodeName(&s.other, s.text[offset+1:closingQuote(s.text, int(offset))])
}

// decodeName is like unquoteJSON, but decodes into the reusable buffer *buf.
func decodeName(buf *[]byte, raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw
	}
	*buf = appendUnquoted(slices.Grow((*buf)[:0], len(raw)), raw)
	return *buf
}

func (s *jsonScanner) acceptDigits() bool {
	start := s.at
	for s.at < len(s.text) && s.text[s.at] >= '0' && s.text[s.at] <= '9' {
		s.at++
	}
	return s.at > start
}

func (s *jsonScanner) scanNumber() error {
	s.acceptByte('-')
	if !s.acceptByte('0') && !s.acceptDigits() {
		return s.syntaxError()
	}
	if s.acceptByte('.') && !s.acceptDigits() {
		return s.syntaxError()
	}
	if s.acceptByte('e') || s.acceptByte('E') {
		if !s.acceptByte('+') {
			s.acceptByte('-')
		}
		if !s.acceptDigits() {
			return s.syntaxError()
		}
	}
	return nil
}

// plainPrefixLength returns the number of ASCII characters at the start of text that stand for themselves in a string.
func plainPrefixLength(text []byte) int {
	for i, c := range text {
		if c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' {
			return i
		}
	}
	return len(text)
}

// scanString scans a string that begins at its opening quote and returns its raw contents.
func (s *jsonScanner) scanString() ([]byte, error) {
	s.at++
	start := s.at
	for s.at < len(s.text) {
		switch c := s.text[s.at]; {
		case c == '"':
			s.at++
			return s.text[start : s.at-1], nil
		case c == '\\':
			if err := s.scanEscape(); err != nil {
				return nil, err
			}
		case c < ' ':
			return nil, s.syntaxError()
		case c < utf8.RuneSelf:
			s.at += plainPrefixLength(s.text[s.at:])
		default:
			r, size := utf8.DecodeRune(s.text[s.at:])
			if r == utf8.RuneError && size == 1 {
				return nil, fmt.Errorf("invalid UTF-8 at byte %d", s.at)
			}
			s.at += size
		}
	}
	return nil, s.syntaxError()
}

func (s *jsonScanner) scanEscape() error {
	s.at++
	if s.at >= len(s.text) {
		return s.syntaxError()
	}
	if s.text[s.at] == 'u' {
		s.at++
		for range 4 {
			if s.at >= len(s.text) || !isHex(s.text[s.at]) {
				return s.syntaxError()
			}
			s.at++
		}
		return nil
	}
	if bytes.IndexByte([]byte(`"\/bfnrt`), s.text[s.at]) < 0 {
		return s.syntaxError()
	}
	s.at++
	return nil
}

func isHex(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'a' && c <= 'f' || c >= 'A' && c <= 'F'
}
