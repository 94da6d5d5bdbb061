package invariants

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// This file escapes arbitrary keys and long values as single words for replay files (capsules), such as k%FF,
// "A-3~{500}", and "" for the empty string.

// maxPadding bounds the padding that one ~{N} can expand to.
const maxPadding = 1 << 20

// expandPadding is the inverse of shell.CompressPadding.
func expandPadding(word string) string {
	before, after, _ := strings.Cut(word, shell.Padding+"{")
	count, rest, closed := strings.Cut(after, "}")
	n, err := strconv.Atoi(count)
	if !closed || err != nil || n < 0 || n > maxPadding {
		return word
	}
	return before + strings.Repeat(shell.Padding, n) + expandPadding(rest)
}

// escapeKey escapes a key or prefix as a word without spaces, quotes or commas.
func escapeKey(key string) string {
	if key == "" {
		return `""`
	}
	var word []byte
	for _, c := range []byte(key) {
		if c <= ' ' || c > '~' || strings.IndexByte(`"#%,\{`, c) >= 0 {
			word = fmt.Appendf(word, "%%%02X", c)
		} else {
			word = append(word, c)
		}
	}
	return shell.CompressPadding(string(word))
}

// unescapeKey is the inverse of escapeKey. A percent sign that is not followed by two hex digits is literal.
func unescapeKey(word string) string {
	if word == `""` {
		return ""
	}
	if word = expandPadding(word); !strings.Contains(word, "%") {
		return word
	}
	var key []byte
	for i := 0; i < len(word); i++ {
		c := word[i]
		if c == '%' && i+2 < len(word) {
			if n, err := strconv.ParseUint(word[i+1:i+3], 16, 8); err == nil {
				c, i = byte(n), i+2
			}
		}
		key = append(key, c)
	}
	return string(key)
}

// formatKeyList formats keys as one word, sorted and without duplicates.
func formatKeyList(keys []string) string {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	for i := range keys {
		keys[i] = escapeKey(keys[i])
	}
	return strings.Join(keys, ",")
}

// parseKeyList is the inverse of formatKeyList.
func parseKeyList(list string) []string {
	keys := strings.Split(list, ",")
	for i := range keys {
		keys[i] = unescapeKey(keys[i])
	}
	return keys
}
