// Package mark defines the marks with which a scenario file refines the request templates of netsim/program/web. The
// placeholders of those templates have no escape syntax, and adding one would change existing templates. Each mark is
// therefore a pair of Unicode noncharacters, which are reserved for a program's internal use.
package mark

import (
	"regexp"
	"strings"
)

const prefix = "\ufdef"

// Dollar stands for a dollar sign that does not begin a placeholder.
const Dollar = prefix + "\ufdd0"

// These marks directly follow a placeholder.
const (
	End     = prefix + "\ufdd1" // separates it from a word
	InJSON  = prefix + "\ufdd2" // its value is escaped for a JSON string
	InQuery = prefix + "\ufdd3" // its value is escaped for a query or a form
	Another = prefix + "\ufdd4" // after $newid: the UUID differs from the others in the request
)

var plain = strings.NewReplacer(Dollar, "$", End, "", InJSON, "", InQuery, "", Another, "")

var ambiguousDollar = regexp.MustCompile(`\$([A-Za-z]|$)`)

// Literal returns a template that stands for text, and has no placeholders.
func Literal(text string) string { return ambiguousDollar.ReplaceAllString(text, Dollar+"$1") }

// In reports whether text may contain a mark.
func In(text string) bool { return strings.Contains(text, prefix) }

// Plain returns text without marks, and with its dollar signs restored.
func Plain(text string) string {
	if !In(text) {
		return text
	}
	return plain.Replace(text)
}
