package output

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fatih/color"
)

// A Style is a color for text, as the parameters of an SGR escape sequence.
type Style string

// The colors in which test results are printed.
const (
	Good   Style = "32"
	Unsure Style = "33"
	Bad    Style = "31;1"
)

// styleMarker delimits a Style that Paint has embedded in text, so that a Writer can replace the Style with a terminal
// escape sequence. It is random so that no input can forge it.
var styleMarker = rand.Text()

var colorSequence = regexp.MustCompile(`\x1b\[[\d;]*m`)

// Paint marks text that a Writer will print in this style, if standard output is a terminal with colors.
func (s Style) Paint(text string) string {
	if color.NoColor {
		return text
	}
	return styleMarker + string(s) + styleMarker + text + styleMarker + "0" + styleMarker
}

// withoutColors removes ANSI color sequences from a program's log output. Otherwise they would be escaped like other
// control characters, and make the log unreadable.
func withoutColors(text string) string { return colorSequence.ReplaceAllString(text, "") }

// isControl reports whether a character can move the cursor, start an escape sequence or reorder text.
func isControl(r rune) bool {
	return r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// workflowCommand matches "::" at the start of a line, after any white space. GitHub Actions runs such a line of the
// log as a command, as it does a line that contains "##[".
var workflowCommand = regexp.MustCompile(`(?m)^([\s\p{Z}\p{Cf}]*)::`)

// escapeText replaces control characters, invalid UTF-8 and the prefixes of GitHub Actions workflow commands with Go
// escape sequences.
func escapeText(text string) string {
	var b strings.Builder
	for text = strings.ReplaceAll(text, "\r\n", "\n"); text != ""; {
		r, size := utf8.DecodeRuneInString(text)
		if isControl(r) || r == utf8.RuneError && size == 1 {
			b.WriteString(strings.Trim(strconv.QuoteToASCII(text[:size]), `"`))
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return strings.ReplaceAll(workflowCommand.ReplaceAllString(b.String(), `$1\x3a:`), "##[", `#\x23[`)
}

// escapeJSON escapes control characters and workflow command prefixes in a quoted JSON string, without changing its
// value.
func escapeJSON(quoted string) string {
	var b strings.Builder
	for _, r := range quoted {
		if isControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return strings.ReplaceAll(b.String(), "##[", `#\u0023[`)
}
