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

// rawByte is the base of the escapes for bytes that are not valid UTF-8: byte b is written as the code point rawByte+b,
// from \udc80 to \udcff, as in Python.
const rawByte = 0xdc00

// readString parses a quoted string and pushes it onto s.stack.
func (s *valueScanner) readString() error {
	in, start, line := s.source, len(s.texts), s.line
	s.skipByte()
	for {
		if !in.ensureBytes(1) {
			return withLineNumber(s.line, in.unexpectedEndError("a string"))
		}
		switch c := in.rest[0]; {
		case len(s.texts) > lines.MaxLength:
			return withLineNumber(line, errTooLong)
		case c == '"':
			s.skipByte()
			s.stack = append(s.stack, parsedValue{shape: quoted, line: line, text: s.texts[start:]})
			return nil
		case c == '\\':
			if err := s.readEscape(); err != nil {
				return err
			}
		case s.json && (c == '\n' || c == '\r'):
			return withLineNumber(s.line, fmt.Errorf("the string that begins with %.30q has no closing quote",
				s.texts[start:]))
		default:
			if c == '\r' || c == '\n' && !bytes.HasSuffix(s.texts[start:], []byte("\r")) {
				s.line++
			}
			s.texts = append(s.texts, c)
			s.skipByte()
		}
	}
}

// readEscape reads a backslash escape.
func (s *valueScanner) readEscape() error {
	in := s.source
	if !in.ensureBytes(2) || in.rest[1] == 'u' && !in.ensureBytes(6) {
		return withLineNumber(s.line, in.unexpectedEndError("a string"))
	}
	if c := in.rest[1]; c != 'u' {
		if i := strings.IndexByte(`"\/bfnrt`, c); i >= 0 {
			c = "\"\\/\b\f\n\r\t"[i]
		} else if s.json { // EDN has patterns such as #"\d"
			return s.syntaxError("a JSON escape")
		}
		s.texts, in.rest = append(s.texts, c), in.rest[2:]
		return nil
	}
	r, ok := parseUTF16Escape(in.rest)
	if !ok {
		return s.syntaxError(`four hexadecimal digits after \u`)
	}
	in.rest = in.rest[6:]
	if r >= 0xd800 && r < rawByte && in.ensureBytes(2) && string(in.rest[:2]) == `\u` && in.ensureBytes(6) {
		if low, ok := parseUTF16Escape(in.rest); ok && utf16.DecodeRune(r, low) != utf8.RuneError {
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

// parseUTF16Escape parses the four hexadecimal digits of an escape such as \u00e9.
func parseUTF16Escape(escape []byte) (rune, bool) {
	n, err := strconv.ParseUint(string(escape[2:6]), 16, 16)
	return rune(n), err == nil
}

// quoteJSON returns text as a string literal that is valid in both JSON and EDN.
func quoteJSON(text string) string {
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
