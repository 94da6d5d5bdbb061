package words

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// IsControl reports whether r can break a line, control a terminal, or reorder the text around it.
func IsControl(r rune) bool {
	if r < utf8.RuneSelf {
		return unicode.IsControl(r)
	}
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

// EscapeJSONControls returns equivalent JSON text that is safe to print on a terminal. JSON itself requires escapes
// only below U+0020. White space is kept, and invalid UTF-8 becomes U+FFFD. The result may be text itself.
func EscapeJSONControls(text []byte) []byte {
	needsEscape := func(r rune) bool { return IsControl(r) && r != '\n' && r != '\r' && r != '\t' }
	if utf8.Valid(text) && !bytes.ContainsFunc(text, needsEscape) {
		return text
	}
	escaped := make([]byte, 0, len(text)+len(`\u0000`))
	for _, r := range string(text) {
		if needsEscape(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	return escaped
}

// JSONEscaper applies [EscapeJSONControls] to each write. A write must not end within a character.
type JSONEscaper struct{ To io.Writer }

func (e JSONEscaper) Write(text []byte) (int, error) {
	if _, err := e.To.Write(EscapeJSONControls(text)); err != nil {
		return 0, err
	}
	return len(text), nil
}
