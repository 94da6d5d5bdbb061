package fallback

import (
	"regexp"
	"strings"
)

// UniqueNumberChoices returns the values to try for a numeric field if no text of the request can hold the unique
// value. It returns nil if the field has an upper bound, which is 0 otherwise.
func UniqueNumberChoices(upperBound int) []string {
	if upperBound != 0 {
		return nil
	}
	return []string{"$number", "10"}
}

// PathCanHoldValue reports whether the last parameter of a route's path may be the value that it writes, as in
// POST /tags/{name}. fields is the number of fields in its body.
func PathCanHoldValue(pattern string, fields int) bool {
	return strings.HasSuffix(pattern, "}") && fields == 0
}

// UnknownBodyField is the name of the field that holds the unique value if the fields of a body are unknown.
const UnknownBodyField = "value"

// ReadPathOfWrite returns the path at which the value of a write may be readable even if no such route was found, or
// "" if there is none.
func ReadPathOfWrite(path string) string {
	if strings.Contains(path, "$value") {
		return ""
	}
	path, _, _ = strings.Cut(path, "?")
	return path
}

var unknownFieldResponse = regexp.MustCompile(`(?i)unknown (key|field)|unexpected (field|property)`)

// RejectsFieldAsUnknown reports whether an error response rejects the fields that it names as unknown.
func RejectsFieldAsUnknown(body string) bool { return unknownFieldResponse.MatchString(body) }
