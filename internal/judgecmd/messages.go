package judgecmd

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// apiNamePattern matches the Go API names in a checker message, and quoted history data, which must stay unchanged.
var apiNamePattern = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|^checker: |Limits\.\w+|History\.Exact`)

// replaceAPINamesWithFlags rewrites a checker message to name flags instead of Go fields. The message already
// identifies operations by line.
func replaceAPINamesWithFlags(message string) string {
	flags := map[string]string{
		"checker: ": "", "Limits.Bytes": "--memory", "Limits.Steps": "--steps", "History.Exact": "--exact",
	}
	return apiNamePattern.ReplaceAllStringFunc(message, func(term string) string {
		if flag, known := flags[term]; known {
			return flag
		}
		return term
	})
}

// quoteIfUnprintable quotes text if it contains characters that could control a terminal or begin a new line.
func quoteIfUnprintable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) || r == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}
