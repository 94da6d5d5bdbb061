package shell

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Padding is the filler character that lengthens keys and values. Capsules and traces abbreviate it.
const Padding = "~"

// CompressPadding replaces each long run of padding with ~{N}.
func CompressPadding(text string) string {
	before, _, found := strings.Cut(text, Padding+Padding+Padding+Padding)
	if !found {
		return text
	}
	rest := strings.TrimLeft(text[len(before):], Padding)
	return fmt.Sprintf("%s%s{%d}%s", before, Padding, len(text)-len(before)-len(rest), CompressPadding(rest))
}

// EscapeUnprintable abbreviates runs of padding in text, and escapes unprintable bytes.
func EscapeUnprintable(text string) string {
	var b strings.Builder
	for text = CompressPadding(text); text != ""; {
		c, size := utf8.DecodeRuneInString(text)
		if c == utf8.RuneError && size == 1 || c < ' ' && c != '\n' && c != '\t' {
			fmt.Fprintf(&b, "%%%02X", text[0])
		} else {
			b.WriteRune(c)
		}
		text = text[size:]
	}
	return b.String()
}
