package judgecmd

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// terms matches the Go API names in a checker message, and quoted history data, which must stay unchanged.
var terms = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|^checker: |Limits\.\w+|History\.Exact`)

// translate rewrites a checker message to name flags instead of Go fields. The message already identifies operations
// by line.
func translate(message string) string {
	flags := map[string]string{
		"checker: ": "", "Limits.Bytes": "--memory", "Limits.Steps": "--steps", "History.Exact": "--exact",
	}
	return terms.ReplaceAllStringFunc(message, func(term string) string {
		if flag, known := flags[term]; known {
			return flag
		}
		return term
	})
}

// printable quotes text if it contains characters that could control a terminal or begin a new line.
func printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) || r == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}
