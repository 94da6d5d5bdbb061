package pasted

import (
	"cmp"
	"encoding/json"
	"math"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"
)

func asNumber(v any) (n float64, ok bool) {
	number, _ := v.(json.Number)
	n, err := number.Float64()
	return n, err == nil
}

// sampleNumber returns a number that the schema allows, preferably 1. unit is 1 if the number must be an integer, and 0
// otherwise.
func sampleNumber(schema jsonObject, unit float64) json.Number {
	multiple, _ := asNumber(schema["multipleOf"])
	unit = max(unit, multiple)
	low, lowOpen := numericBound(schema["minimum"], schema["exclusiveMinimum"], math.Inf(-1))
	high, highOpen := numericBound(schema["maximum"], schema["exclusiveMaximum"], math.Inf(1))
	for _, candidate := range []float64{1, low, low + 1, high, high - 1, (low + high) / 2} {
		if unit > 0 {
			candidate = math.Ceil(candidate/unit) * unit
		}
		if (candidate > low || candidate == low && !lowOpen) && (candidate < high || candidate == high && !highOpen) && !math.IsInf(candidate, 0) {
			return json.Number(strconv.FormatFloat(candidate, 'f', -1, 64))
		}
	}
	return "1"
}

// numericBound returns the minimum or maximum of a numeric schema, and whether that bound is exclusive. In OpenAPI 3.1,
// exclusiveMinimum and exclusiveMaximum are numbers; in earlier versions they are booleans that modify minimum and
// maximum.
func numericBound(inclusive, exclusive any, unbounded float64) (n float64, isExclusive bool) {
	if n, given := asNumber(exclusive); given {
		return n, true
	}
	if n, given := asNumber(inclusive); given {
		return n, exclusive == true
	}
	return unbounded, false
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
	minLen, _ := asNumber(schema["minLength"])
	minLen = min(max(minLen, 0), maxLength)
	text += strings.Repeat("x", max(int(minLen)-len(text), 0))
	if maxLen, given := asNumber(schema["maxLength"]); given && maxLen >= 0 && maxLen < float64(len(text)) {
		text = text[:int(maxLen)]
	}
	pattern := asStringOrJSON(schema["pattern"])
	if matches, err := regexp.MatchString(pattern, text); matches || err != nil { // Go lacks some of the syntax of JavaScript
		return text
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	for more := 1; err == nil; more *= 2 {
		if text = sampleStringMatchingRegexp(tree, more); utf8.RuneCountInString(text) >= int(minLen) || more > maxLength {
			break
		}
	}
	return text
}

// sampleStringMatchingRegexp returns a string that matches the regular expression e. Repetitions are expanded the given
// number of times, within their bounds.
func sampleStringMatchingRegexp(e *syntax.Regexp, times int) string {
	switch e.Op {
	case syntax.OpLiteral:
		return string(e.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return "a"
	case syntax.OpCharClass:
		return cmp.Or(regexp.MustCompile(e.String()).FindString("aA1"), string(e.Rune[:min(len(e.Rune), 1)])) // prefer a letter or digit
	case syntax.OpCapture, syntax.OpAlternate:
		return sampleStringMatchingRegexp(e.Sub[0], times)
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		part := sampleStringMatchingRegexp(e.Sub[0], 1)
		if e.Op == syntax.OpRepeat {
			if times = max(times, e.Min); e.Max >= 0 {
				times = min(times, e.Max)
			}
		}
		return strings.Repeat(part, min(times, maxLength/max(len(part), 1)))
	case syntax.OpConcat:
		var b strings.Builder
		for _, part := range e.Sub {
			b.WriteString(sampleStringMatchingRegexp(part, times))
		}
		return b.String()
	default: // an anchor, or an optional part
		return ""
	}
}
