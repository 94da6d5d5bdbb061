package interleave

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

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

// learn adds the fields that differ between a and b, which result from the same serial order with different noise.
func (v volatileFields) learn(path string, a, b any) {
	for pathAndValue, count := range countDifferences(path, a, b) {
		if count != 0 {
			v[pathAndValue[0]] = true
		}
	}
}

// idOrTime matches the path of a field whose name suggests an ID or a time.
var idOrTime = regexp.MustCompile(`((?i:[._](ids?|key|at|time|timestamp|nanos))|[a-z](I[dD]s?|At|Time))(\[\])?$`)

// differingAmounts returns the names of the volatile lists and numbers, except IDs and times, in which a and b differ.
func (v volatileFields) differingAmounts(a, b any) (names []string) {
	for field, count := range countDifferences("", a, b) {
		if _, err := strconv.ParseFloat(field[1], 64); err == nil && count != 0 && v[field[0]] && !idOrTime.MatchString(field[0]) {
			names = append(names, strings.ReplaceAll(strings.TrimPrefix(field[0], "."), "[]", ""))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// countDifferences returns how much more often each pair of a path and a value occurs in a than in b.
func countDifferences(path string, a, b any) map[[2]string]int {
	counts := map[[2]string]int{}
	countValues(counts, path, a, 1)
	countValues(counts, path, b, -1)
	return counts
}

// countValues adds delta to the count of each scalar and each list length in value.
func countValues(counts map[[2]string]int, path string, value any, delta int) {
	switch value := value.(type) {
	case []any:
		countValues(counts, path, len(value), delta)
		for _, item := range value {
			countValues(counts, path+"[]", item, delta)
		}
	case map[string]any:
		for key, item := range value {
			countValues(counts, path+"."+key, item, delta)
		}
	default:
		counts[[2]string{path, fmt.Sprint(value)}] += delta
	}
}

// format returns the canonical text of a normalized value: lists are sorted, and volatile fields are "*".
func (v volatileFields) format(path string, value any) string {
	if value == nil {
		return "null"
	}
	if v[path] {
		return "*"
	}
	switch value := value.(type) {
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
