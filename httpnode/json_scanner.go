package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"
)

// maxNesting bounds how deep arrays and objects may nest inside a member of a body.
const maxNesting = 10_000

// fewNames is the number of members of an object up to which duplicates are found by pairwise comparison. Above it, a
// hash set is cheaper.
const fewNames = 16

var errNesting = fmt.Errorf("nested deeper than %d levels", maxNesting)

// byteOrderMark is the UTF-8 byte order mark, which some editors write at the start of a file.
var byteOrderMark = []byte("\ufeff")

// scanner is a strict RFC 8259 JSON scanner that also rejects duplicate member names and invalid UTF-8. It accepts a
// lone surrogate in a \u escape, as the grammar does: some clients send one, and they get the same escape back.
//
// It does not recurse: 20 KB of brackets would grow the stack of a connection's goroutine to megabytes.
type scanner struct {
	text   []byte
	at     int
	spaced bool         // white space between tokens was seen
	open   []container  // outermost first
	names  []memberName // the first fewNames of each open object
	raw    []byte       // the last member name, between its quotes

	decoded, other []byte // buffers for comparing names with escapes
}

// container is an array or an object whose end has not been scanned yet.
type container struct {
	end   byte       // its closing bracket or brace
	names int32      // where its names begin in scanner.names
	many  *offsetSet // all its names, once there are more than fewNames
}

// memberName is the offset of a name's opening quote, and the hash of the decoded name.
type memberName struct{ offset, hash uint32 }

var scannerPool = sync.Pool{New: func() any { return new(scanner) }}

func (s *scanner) release() {
	if cap(s.open)+cap(s.names)+cap(s.decoded)+cap(s.other) <= 1<<10 {
		clear(s.open)
		*s = scanner{open: s.open[:0], names: s.names[:0], decoded: s.decoded, other: s.other}
		scannerPool.Put(s)
	}
}

// push is append with a capacity that doubles. Large slices otherwise grow by a quarter, which leaves four times their
// size as garbage.
func push[T any](list []T, item T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, len(list)+1)
	}
	return append(list, item)
}

// finder returns a visitor for scanObject that stores the value of the member wanted in found.
func finder(wanted string, found *span) func(name []byte, value span) {
	return func(name []byte, value span) {
		if string(name) == wanted {
			*found = value
		}
	}
}

// scanObject scans text as one JSON object and calls visit for each member as it goes. It may return an error after
// some members have been visited.
func scanObject(text []byte, visit func(name []byte, value span)) error {
	if isUTF16(text) {
		return errors.New("it is encoded as UTF-16; send UTF-8")
	}
	s := scannerPool.Get().(*scanner)
	defer s.release()
	if s.text = text; bytes.HasPrefix(text, byteOrderMark) {
		s.at = len(byteOrderMark)
	}
	s.space()
	if !s.next('{') {
		if len(s.text) > s.at && s.value() == nil {
			return errors.New("an object is expected")
		}
		return s.unexpected()
	}
	if err := s.members(visit); err != nil {
		return err
	}
	s.space()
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

func (s *scanner) unexpected() error {
	if s.at >= len(s.text) {
		return errors.New("it ends too early")
	}
	return fmt.Errorf("unexpected character at byte %d", s.at)
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

func (s *scanner) space() {
	for s.at < len(s.text) && isSpace(s.text[s.at]) {
		s.at++
		s.spaced = true
	}
}

func (s *scanner) next(c byte) bool {
	if s.at < len(s.text) && s.text[s.at] == c {
		s.at++
		return true
	}
	return false
}

// comma scans a comma and any white space after it, and reports whether there was one.
func (s *scanner) comma() bool {
	if !s.next(',') {
		return false
	}
	s.space()
	return true
}

// members scans the outermost object after its opening brace.
func (s *scanner) members(visit func(name []byte, value span)) error {
	s.open = append(s.open, container{end: '}'})
	for first := true; ; first = false {
		if more, err := s.advance(first); err != nil || !more {
			return err
		}
		name, start := s.raw, s.at
		s.spaced = false
		if err := s.value(); err != nil {
			return err
		}
		visit(unquote(name), span{text: s.text[start:s.at:s.at], spaced: s.spaced})
	}
}

// value scans the value at the current position.
func (s *scanner) value() error {
	for outside := len(s.open); ; {
		depth := len(s.open)
		if err := s.token(); err != nil {
			return err
		}
		for first, more := len(s.open) > depth, false; !more; first = false {
			if len(s.open) == outside {
				return nil
			}
			var err error
			if more, err = s.advance(first); err != nil {
				return err
			}
		}
	}
}

// token scans a scalar, or the opening of a container.
func (s *scanner) token() error {
	if s.at >= len(s.text) {
		return s.unexpected()
	}
	switch c := s.text[s.at]; {
	case c == '{':
		return s.enter('}')
	case c == '[':
		return s.enter(']')
	case c == '"':
		_, err := s.string()
		return err
	case c == '-' || c >= '0' && c <= '9':
		return s.number()
	case c == 't':
		return s.literal("true")
	case c == 'f':
		return s.literal("false")
	case c == 'n':
		return s.literal("null")
	default:
		return s.unexpected()
	}
}

func (s *scanner) enter(end byte) error {
	if s.at++; len(s.open) > maxNesting { // the outermost object does not count
		return errNesting
	}
	s.open = push(s.open, container{end: end, names: int32(len(s.names))})
	return nil
}

// advance moves to the next value of the innermost container. If there is none, it closes the container.
func (s *scanner) advance(first bool) (more bool, err error) {
	c := &s.open[len(s.open)-1]
	switch s.space(); {
	case s.next(c.end):
		s.names, s.open, c.many = s.names[:c.names], s.open[:len(s.open)-1], nil
		return false, nil
	case !first && !s.comma():
		return false, s.unexpected()
	case c.end == '}':
		return true, s.name(c)
	default:
		return true, nil
	}
}

func (s *scanner) literal(word string) error {
	for i := range len(word) {
		if !s.next(word[i]) {
			return s.unexpected()
		}
	}
	return nil
}

// name scans a member name with its colon, and rejects one that the object already has.
func (s *scanner) name(object *container) (err error) {
	start := s.at
	if start >= len(s.text) || s.text[start] != '"' {
		return s.unexpected()
	}
	if s.raw, err = s.string(); err != nil {
		return err
	}
	if !s.addName(object, uint32(start), decodeName(&s.decoded, s.raw)) {
		return fmt.Errorf("duplicate member at byte %d", start)
	}
	s.space()
	if !s.next(':') {
		return s.unexpected()
	}
	s.space()
	return nil
}

// addName records a name of an object and reports whether it is new.
func (s *scanner) addName(object *container, offset uint32, name []byte) bool {
	hash := hashText(name)
	same := func(other uint32) bool { return bytes.Equal(s.nameAt(other), name) }
	rehash := func(other uint32) uint32 { return hashText(s.nameAt(other)) }
	if object.many == nil {
		few := s.names[object.names:]
		if len(few) < fewNames {
			s.names = push(s.names, memberName{offset, hash})
			return !slices.ContainsFunc(few, func(n memberName) bool { return n.hash == hash && same(n.offset) })
		}
		object.many, s.names = new(offsetSet), s.names[:object.names]
		for _, n := range few {
			object.many.add(n.offset, n.hash, func(uint32) bool { return false }, rehash)
		}
	}
	return object.many.add(offset, hash, same, rehash)
}

// nameAt returns a name that was scanned before. The result is valid until the next call.
func (s *scanner) nameAt(offset uint32) []byte {
	return decodeName(&s.other, s.text[offset+1:closingQuote(s.text, int(offset))])
}

// decodeName is unquote with a reusable buffer.
func decodeName(buf *[]byte, raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw
	}
	*buf = appendUnquoted(slices.Grow((*buf)[:0], len(raw)), raw)
	return *buf
}

func (s *scanner) digits() bool {
	start := s.at
	for s.at < len(s.text) && s.text[s.at] >= '0' && s.text[s.at] <= '9' {
		s.at++
	}
	return s.at > start
}

func (s *scanner) number() error {
	s.next('-')
	if !s.next('0') && !s.digits() {
		return s.unexpected()
	}
	if s.next('.') && !s.digits() {
		return s.unexpected()
	}
	if s.next('e') || s.next('E') {
		if !s.next('+') {
			s.next('-')
		}
		if !s.digits() {
			return s.unexpected()
		}
	}
	return nil
}

// string scans a string that begins at its opening quote and returns its raw contents.
func (s *scanner) string() ([]byte, error) {
	s.at++
	start := s.at
	for s.at < len(s.text) {
		switch c := s.text[s.at]; {
		case c == '"':
			s.at++
			return s.text[start : s.at-1], nil
		case c == '\\':
			if err := s.escape(); err != nil {
				return nil, err
			}
		case c < ' ':
			return nil, s.unexpected()
		case c < utf8.RuneSelf:
			s.at++
		default:
			r, size := utf8.DecodeRune(s.text[s.at:])
			if r == utf8.RuneError && size == 1 {
				return nil, fmt.Errorf("invalid UTF-8 at byte %d", s.at)
			}
			s.at += size
		}
	}
	return nil, s.unexpected()
}

func (s *scanner) escape() error {
	s.at++
	if s.at >= len(s.text) {
		return s.unexpected()
	}
	if s.text[s.at] == 'u' {
		s.at++
		for range 4 {
			if s.at >= len(s.text) || !isHex(s.text[s.at]) {
				return s.unexpected()
			}
			s.at++
		}
		return nil
	}
	if bytes.IndexByte([]byte(`"\/bfnrt`), s.text[s.at]) < 0 {
		return s.unexpected()
	}
	s.at++
	return nil
}

func isHex(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'a' && c <= 'f' || c >= 'A' && c <= 'F'
}
