// Package words formats numbers, durations and lists consistently for English text.
package words

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// Counted formats a count with its noun: "1 fault", "2,000 faults".
func Counted[N int | uint64](n N, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return Grouped(uint64(n)) + " " + what + "s"
}

// Grouped formats n with commas as thousands separators.
func Grouped(n uint64) string {
	digits := strconv.FormatUint(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// List joins items like "n1", "n1 and n2" or "n1, n2 and n3".
func List(items []string) string {
	if len(items) < 2 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:len(items)-1], ", ") + " and " + items[len(items)-1]
}

// FormatDuration formats a duration like "2 s" or "150 ms". Durations above a second are truncated to milliseconds.
func FormatDuration(d time.Duration) string {
	if d > time.Second || d < -time.Second {
		d -= d % time.Millisecond
	}
	sign := ""
	if d < 0 {
		sign, d = "-", -d
	}
	for _, unit := range []struct {
		name string
		is   time.Duration
	}{{"s", time.Second}, {"ms", time.Millisecond}, {"us", time.Microsecond}} {
		if d >= unit.is {
			return sign + strconv.FormatFloat(float64(d)/float64(unit.is), 'f', -1, 64) + " " + unit.name
		}
	}
	if d == 0 {
		return "0 s"
	}
	return sign + strconv.FormatInt(int64(d), 10) + " ns"
}

// QuoteForShell quotes a word for a shell, if necessary.
func QuoteForShell(word string) string {
	if word != "" && !strings.ContainsAny(word, " \t\n'\"\\$`&|;<>()*?[]#~!{}") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// JSON is like json.MarshalIndent without a prefix, but does not escape HTML characters. With an empty indent, the
// result is one line.
func JSON(value any, indent string) (string, error) {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", indent)
	err := encoder.Encode(value)
	return strings.TrimSuffix(b.String(), "\n"), err
}
