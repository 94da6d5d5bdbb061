package format

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// rawByte plus a byte is the escape for an invalid UTF-8 byte, as in Python: \udc80 to \udcff.
const rawByte = 0xdc00

// quoted reads a string onto the stack.
func (s *scanner) quoted() error {
	in, start, line := s.source, len(s.texts), s.line
	s.skip()
	for {
		if !in.need(1) {
			return atLine(s.line, in.missing("a string"))
		}
		switch c := in.rest[0]; {
		case len(s.texts) > lines.MaxLength:
			return atLine(line, errTooLong)
		case c == '"':
			s.skip()
			s.stack = append(s.stack, value{shape: quoted, line: line, text: s.texts[start:]})
			return nil
		case c == '\\':
			if err := s.escape(); err != nil {
				return err
			}
		case s.json && (c == '\n' || c == '\r'):
			return atLine(s.line, fmt.Errorf("the quotes before %.30q are not closed", s.texts[start:]))
		default:
			if c == '\r' || c == '\n' && !bytes.HasSuffix(s.texts[start:], []byte("\r")) {
				s.line++
			}
			s.texts = append(s.texts, c)
			s.skip()
		}
	}
}

// escape reads a backslash escape.
func (s *scanner) escape() error {
	in := s.source
	if !in.need(2) || in.rest[1] == 'u' && !in.need(6) {
		return atLine(s.line, in.missing("a string"))
	}
	if c := in.rest[1]; c != 'u' {
		if i := strings.IndexByte(`"\/bfnrt`, c); i >= 0 {
			c = "\"\\/\b\f\n\r\t"[i]
		} else if s.json { // EDN has patterns such as #"\d"
			return s.unexpected("a JSON escape")
		}
		s.texts, in.rest = append(s.texts, c), in.rest[2:]
		return nil
	}
	r, ok := codeUnit(in.rest)
	if !ok {
		return s.unexpected(`four hexadecimal digits after \u`)
	}
	in.rest = in.rest[6:]
	if r >= 0xd800 && r < rawByte && in.need(2) && string(in.rest[:2]) == `\u` && in.need(6) {
		if low, ok := codeUnit(in.rest); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
			r, in.rest = utf16.DecodeRune(r, low), in.rest[6:]
		}
	}
	if r >= rawByte+0x80 && r <= rawByte+0xff {
		s.texts = append(s.texts, byte(r))
	} else {
		s.texts = utf8.AppendRune(s.texts, r)
	}
	return nil
}

// codeUnit reads the digits of \u0000.
func codeUnit(escape []byte) (rune, bool) {
	n, err := strconv.ParseUint(string(escape[2:6]), 16, 16)
	return rune(n), err == nil
}

// quote returns a text as a string of both JSON and EDN.
func quote(text string) string {
	b := []byte{'"'}
	for i, r := range text {
		switch {
		case r == '"', r == '\\':
			b = append(b, '\\', byte(r))
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			b = fmt.Appendf(b, `\u%04x`, rawByte+int(text[i]))
		case unicode.IsPrint(r) && r != utf8.RuneError:
			b = utf8.AppendRune(b, r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				b = fmt.Appendf(b, `\u%04x`, unit)
			}
		}
	}
	return string(append(b, '"'))
}
