package output

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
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

// plain removes the ANSI color sequences of a program's log, and the marks of a request template. Either can occur in
// the middle of a secret, and would make the text unreadable.
func plain(text string) string { return mark.Plain(colorSequence.ReplaceAllString(text, "")) }

// control matches invalid UTF-8, and the characters that can move the cursor, start an escape sequence or reorder text.
var control = regexp.MustCompile(`[^\P{Cc}\n\t]|[\p{Zl}\p{Zp}\x{61c}\x{200e}\x{200f}\x{202a}-\x{202e}\x{2066}-\x{2069}\x{fffd}]`)

// workflowCommand matches "::" at the start of a line, after any white space. GitHub Actions runs such a line of the
// log as a command, as it does a line that contains "##[".
var workflowCommand = regexp.MustCompile(`(?m)^([\s\p{Z}\p{Cf}]*)::`)

// escapeText replaces control characters, invalid UTF-8 and the prefixes of GitHub Actions workflow commands with Go
// escape sequences.
func escapeText(text string) string {
	text = control.ReplaceAllStringFunc(strings.ReplaceAll(text, "\r\n", "\n"), func(c string) string { return strings.Trim(strconv.Quote(c), `"`) })
	return strings.ReplaceAll(workflowCommand.ReplaceAllString(text, `$1\x3a:`), "##[", `#\x23[`)
}

// escapeJSON escapes control characters and workflow command prefixes in a quoted JSON string, without changing its
// value.
func escapeJSON(quoted string) string {
	quoted = control.ReplaceAllStringFunc(quoted, func(c string) string { return fmt.Sprintf(`\u%04x`, []rune(c)[0]) })
	return strings.ReplaceAll(quoted, "##[", `#\u0023[`)
}
