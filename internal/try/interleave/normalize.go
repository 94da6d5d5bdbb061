package interleave

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var (
	timestamp = regexp.MustCompile(`(\d{4}-\d\d-\d\d[T ]\d\d):\d\d:\d\d(\.\d+)?`)
	dataKey   = regexp.MustCompile(`^\d+$|^[0-9a-f-]{32,}$`) // an object key that is an ID rather than a field name
)

// normalize returns a JSON value with embedded JSON decoded, and with timestamps cut to the hour. A run takes seconds,
// so a lost "add 30 days" remains visible. An object whose keys are IDs becomes a list.
func normalize(value any) any {
	switch value := value.(type) {
	case string:
		var decoded any
		decoder := json.NewDecoder(strings.NewReader(value))
		if decoder.UseNumber(); json.Valid([]byte(value)) && decoder.Decode(&decoded) == nil {
			return normalize(decoded)
		}
		return timestamp.ReplaceAllString(strings.TrimSpace(value), "$1:*")
	case []any:
		for i := range value {
			value[i] = normalize(value[i])
		}
	case map[string]any:
		var entries []any
		for key := range value {
			if value[key] = normalize(value[key]); dataKey.MatchString(key) {
				entries = append(entries, map[string]any{"key": key, "value": value[key]})
			}
		}
		if len(entries) == len(value) {
			return entries
		}
	}
	return value
}

func normalizeResponse(m program.Message) any {
	return map[string]any{"status": web.Status(m), "body": normalize(m.Body)}
}

// volatileFields is a set of columns and JSON fields whose values depend on random numbers, the time or a sequence.
// All elements of a list have the same path.
type volatileFields map[string]bool

// Suffixes of the path of a volatile field.
const (
	keysSuffix    = "{}" // the field is an object whose keys are generated
	outlineSuffix = "~"  // even the outline of the field varies
)

// learn adds the fields that differ between a and b, which result from the same serial order with different noise.
func (v volatileFields) learn(path string, a, b any) {
	for known := -1; known < len(v); { // ignoring the keys of an object changes the paths within it
		known = len(v)
		inA, inB := map[string]bool{}, map[string]bool{}
		for pathAndValue, count := range v.countDifferences(path, a, b) {
			field := pathAndValue[0]
			inA[field], inB[field] = inA[field] || count > 0, inB[field] || count < 0
			if inA[field] && inB[field] || count != 0 && !strings.HasSuffix(field, keysSuffix) { // an optional member is not a generated key
				v[field] = true
			}
		}
	}
}

var separator = regexp.MustCompile(`[,;|\s]+`)

// outline returns what may be predictable about a generated scalar: the hour of a Unix time, or the number of items in
// a text. A lost "add 30 days" or "append an ID" changes it.
func outline(value any) string {
	const year = 365 * 24 * 3600
	n, err := strconv.ParseFloat(fmt.Sprint(value), 64)
	if err != nil {
		return strings.Repeat(",*", len(separator.FindAllString(fmt.Sprint(value), -1)))
	}
	for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
		if seconds := n / perSecond; math.Abs(seconds-float64(netsim.DefaultEpoch/1e9)) < 5*year {
			return time.Unix(int64(seconds), 0).UTC().Format("(2006-01-02T15)")
		}
	}
	return fmt.Sprint(value)
}

// withoutGeneratedKeys returns the members of an object as a list if its keys are generated, and otherwise value.
func (v volatileFields) withoutGeneratedKeys(path string, value any) any {
	if object, ok := value.(map[string]any); ok && v[path+keysSuffix] {
		return slices.Collect(maps.Values(object))
	}
	return value
}

// identifierName matches the path of a field whose name suggests that its number is not an amount.
var identifierName = regexp.MustCompile(`((?i:[._](ids?|key|code|token|pin|otp|nonce))|[a-z]I[dD]s?)(\[\])?$`)

// differingAmounts returns the names of the lists and numbers, except IDs and times, in which a and b differ.
func (v volatileFields) differingAmounts(a, b any) (names []string) {
	for field, count := range v.countDifferences("", a, b) {
		path, isOutline := strings.CutSuffix(field[0], outlineSuffix)
		if _, err := strconv.ParseFloat(field[1], 64); err == nil && count != 0 && isOutline && !identifierName.MatchString(path) {
			names = append(names, strings.ReplaceAll(strings.TrimPrefix(path, "."), "[]", ""))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// countDifferences returns how much more often each pair of a path and a value occurs in a than in b.
func (v volatileFields) countDifferences(path string, a, b any) map[[2]string]int {
	counts := map[[2]string]int{}
	v.countValues(counts, path, a, 1)
	v.countValues(counts, path, b, -1)
	return counts
}

// countValues adds delta to the count of each scalar, outline, key and list length in value.
func (v volatileFields) countValues(counts map[[2]string]int, path string, value any, delta int) {
	switch value := v.withoutGeneratedKeys(path, value).(type) {
	case []any:
		v.countValues(counts, path, len(value), delta)
		for _, item := range value {
			v.countValues(counts, path+"[]", item, delta)
		}
	case map[string]any:
		for key, item := range value {
			counts[[2]string{path + keysSuffix, key}] += delta
			v.countValues(counts, path+"."+key, item, delta)
		}
	default:
		counts[[2]string{path, fmt.Sprint(value)}] += delta
		counts[[2]string{path + outlineSuffix, outline(value)}] += delta
	}
}

// format returns the canonical text of a normalized value: lists are sorted, and volatile fields are "*" and their outline.
func (v volatileFields) format(path string, value any) string {
	if value == nil {
		return "null"
	}
	if v[path+outlineSuffix] {
		return "*"
	}
	switch value := v.withoutGeneratedKeys(path, value).(type) {
	case []any:
		return "[" + strings.Join(v.formatItems(path, value), ", ") + "]"
	case map[string]any:
		var fields []string
		for key, item := range value {
			fields = append(fields, key+"="+v.format(path+"."+key, item))
		}
		slices.Sort(fields)
		return "{" + strings.Join(fields, " ") + "}"
	}
	if v[path] { // a random code may happen to be a number, which is its own outline
		return "*" + strings.TrimPrefix(outline(value), fmt.Sprint(value))
	}
	return fmt.Sprint(value)
}

// formatItems returns the sorted texts of the elements of a list, or the text of any other value.
func (v volatileFields) formatItems(path string, value any) (items []string) {
	list, isList := value.([]any)
	if !isList || v[path] {
		return []string{v.format(path, value)}
	}
	for _, item := range list {
		items = append(items, v.format(path+"[]", item))
	}
	slices.Sort(items)
	return items
}
