package judgecmd

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// apiNamePattern matches the Go identifiers in an error message of package checker, which are replaced with flag names.
// It also matches quoted strings, so that data from the history can be skipped and left unchanged.
var apiNamePattern = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|^checker: |Limits\.\w+|History\.Exact`)

// replaceAPINamesWithFlags rewrites a message of package checker to name command-line flags instead of Go fields.
// References to operations need no rewriting, because they are already line numbers.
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
