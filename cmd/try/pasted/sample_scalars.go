package pasted

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// numberOr returns v as a number, or fallback if it is none.
func numberOr(v any, fallback float64) float64 {
	if n, err := strconv.ParseFloat(asStringOrJSON(v), 64); err == nil && !math.IsNaN(n) {
		return n
	}
	return fallback
}

// sampleNumber returns a number within the bounds of the schema, preferably 1. It keeps the distance step from an
// exclusive bound, which is a number in OpenAPI 3.1, and a boolean that modifies minimum or maximum in earlier versions.
func sampleNumber(schema jsonObject, step float64) float64 {
	bound := func(inclusive, exclusive string, sign float64) float64 {
		n := numberOr(schema[exclusive], numberOr(schema[inclusive], -sign*math.MaxInt64))
		if schema[exclusive] != nil && schema[exclusive] != false {
			n += sign * step
		}
		return n
	}
	return min(max(1, bound("minimum", "exclusiveMinimum", 1)), bound("maximum", "exclusiveMaximum", -1))
}

// defaultText is the example value for a string whose JSON schema has no constraints.
const defaultText = "text"

// examplesByFormat holds a valid example for each string format.
var examplesByFormat = map[string]string{
	"date-time": "2026-01-02T15:04:05Z", "date": "2026-01-02", "time": "15:04:05Z", "duration": "PT1H",
	"email": "a@example.com", "idn-email": "a@example.com", "hostname": "example.com", "ipv4": "192.0.2.1", "ipv6": "2001:db8::1",
	"uri": "http://example.com/", "url": "http://example.com/", "iri": "http://example.com/", "uri-reference": "/text",
	"uuid": "00000000-0000-4000-8000-000000000001", "uuid4": "00000000-0000-4000-8000-000000000001",
	"byte": "dGV4dA==", "base64": "dGV4dA==", "password": "Secret-word-1", "int32": "1", "int64": "1", "uint64": "1", "decimal": "1",
}

// formatByName matches field names that imply a string format, such as email or created_at. It is used for schemas
// without a format, which the swag tool often generates.
var formatByName = regexp.MustCompile(`(?i:(email|password|url|uuid))$|(?:_at|[a-z]At)$`)

func sampleString(schema jsonObject, name string) string {
	text := cmp.Or(examplesByFormat[asStringOrJSON(schema["format"])], examplesByFormat[asStringOrJSON(schema["contentEncoding"])])
	if found := formatByName.FindStringSubmatch(name); text == "" && found != nil {
		text = examplesByFormat[cmp.Or(strings.ToLower(found[1]), "date-time")]
	}
	text = cmp.Or(text, defaultText)
	length := min(max(float64(len(text)), numberOr(schema["minLength"], 0)), numberOr(schema["maxLength"], maxLength), maxLength)
	return (text + strings.Repeat("x", maxLength))[:int(max(0, length))]
}
