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

func bound(of any) (n float64, given bool) {
	number, _ := of.(json.Number)
	n, err := number.Float64()
	return n, err == nil
}

// sampleNumber returns 1, or the nearest number that the schema allows. unit is 1 for an integer, and otherwise 0.
func sampleNumber(schema object, unit float64) json.Number {
	if multiple, _ := bound(schema["multipleOf"]); multiple > unit {
		unit = multiple
	}
	low, lowOpen := limit(schema["minimum"], schema["exclusiveMinimum"], math.Inf(-1))
	high, highOpen := limit(schema["maximum"], schema["exclusiveMaximum"], math.Inf(1))
	n := 1.0
	for _, candidate := range []float64{1, low, low + 1, high, high - 1, (low + high) / 2} {
		if unit > 0 {
			candidate = math.Ceil(candidate/unit) * unit
		}
		if (candidate > low || candidate == low && !lowOpen) && (candidate < high || candidate == high && !highOpen) && !math.IsInf(candidate, 0) {
			n = candidate
			break
		}
	}
	return json.Number(strconv.FormatFloat(n, 'f', -1, 64))
}

// limit returns a bound and whether it is exclusive. Since OpenAPI 3.1 the exclusive keyword holds a number; before,
// it was a boolean that modified the inclusive keyword.
func limit(inclusive, exclusive any, none float64) (n float64, open bool) {
	if n, given := bound(exclusive); given {
		return n, true
	}
	if n, given := bound(inclusive); given {
		return n, exclusive == true
	}
	return none, false
}

// anyText is the value for a string without constraints.
const anyText = "text"

// formats holds a valid example for each string format.
var formats = map[string]string{
	"date-time": "2026-01-02T15:04:05Z", "date": "2026-01-02", "time": "15:04:05Z", "duration": "PT1H",
	"email": "a@example.com", "idn-email": "a@example.com", "hostname": "example.com", "ipv4": "192.0.2.1", "ipv6": "2001:db8::1",
	"uri": "http://example.com/", "url": "http://example.com/", "iri": "http://example.com/", "uri-reference": "/text",
	"uuid": "00000000-0000-4000-8000-000000000001", "uuid4": "00000000-0000-4000-8000-000000000001",
	"byte": "dGV4dA==", "base64": "dGV4dA==", "password": "Secret-word-1", "int32": "1", "int64": "1", "uint64": "1", "decimal": "1",
}

// formatByName infers the format from the name of a field whose schema has none, as is common in schemas that swag
// generates.
var formatByName = regexp.MustCompile(`(?i:(email|password|url|uuid))$|(?:_at|[a-z]At)$`)

func sampleText(schema object, name string) string {
	text := cmp.Or(formats[asText(schema["format"])], formats[asText(schema["contentEncoding"])])
	if found := formatByName.FindStringSubmatch(name); text == "" && found != nil {
		text = formats[cmp.Or(strings.ToLower(found[1]), "date-time")]
	}
	text = cmp.Or(text, anyText)
	minLen, _ := bound(schema["minLength"])
	minLen = min(max(minLen, 0), maxLength)
	text += strings.Repeat("x", max(int(minLen)-len(text), 0))
	if maxLen, given := bound(schema["maxLength"]); given && maxLen >= 0 && maxLen < float64(len(text)) {
		text = text[:int(maxLen)]
	}
	pattern := asText(schema["pattern"])
	if matches, err := regexp.MatchString(pattern, text); matches || err != nil { // Go lacks some of the syntax of JavaScript
		return text
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	for more := 1; err == nil; more *= 2 {
		if text = matching(tree, more); utf8.RuneCountInString(text) >= int(minLen) || more > maxLength {
			break
		}
	}
	return text
}

// matching returns a string that matches e. Repetitions are expanded the given number of times, within their bounds.
func matching(e *syntax.Regexp, times int) string {
	switch e.Op {
	case syntax.OpLiteral:
		return string(e.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return "a"
	case syntax.OpCharClass:
		return letterOf(e.Rune)
	case syntax.OpCapture, syntax.OpAlternate:
		return matching(e.Sub[0], times)
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		part := matching(e.Sub[0], 1)
		if e.Op == syntax.OpRepeat {
			if times = max(times, e.Min); e.Max >= 0 {
				times = min(times, e.Max)
			}
		}
		return strings.Repeat(part, min(times, maxLength/max(len(part), 1)))
	case syntax.OpConcat:
		var b strings.Builder
		for _, part := range e.Sub {
			b.WriteString(matching(part, times))
		}
		return b.String()
	default: // an anchor, or an optional part
		return ""
	}
}

// letterOf returns a character from ranges, which holds inclusive pairs of bounds. It prefers an ASCII letter or
// digit.
func letterOf(ranges []rune) string {
	for _, letter := range "aA1" {
		for i := 0; i < len(ranges); i += 2 {
			if ranges[i] <= letter && letter <= ranges[i+1] {
				return string(letter)
			}
		}
	}
	return string(ranges[:min(len(ranges), 1)])
}
