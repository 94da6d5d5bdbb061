package kvsim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Keys of any bytes and long values as words of a capsule: k%FF, "A-3~{500}", and "" for no bytes.

// maxPadding bounds the memory that a word of a capsule can ask for.
const maxPadding = 1 << 20

// folded writes each long run of padding as ~{N}.
func folded(text string) string {
	before, _, found := strings.Cut(text, padding+padding+padding+padding)
	if !found {
		return text
	}
	rest := strings.TrimLeft(text[len(before):], padding)
	return fmt.Sprintf("%s%s{%d}%s", before, padding, len(text)-len(before)-len(rest), folded(rest))
}

// unfolded reads what folded wrote.
func unfolded(word string) string {
	before, after, _ := strings.Cut(word, padding+"{")
	count, rest, closed := strings.Cut(after, "}")
	n, err := strconv.Atoi(count)
	if !closed || err != nil || n < 0 || n > maxPadding {
		return word
	}
	return before + strings.Repeat(padding, n) + unfolded(rest)
}

// keyWord is a key, or a part of one, as a word without spaces, quotes and commas.
func keyWord(key string) string {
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
	return folded(string(word))
}

// keyOf reads what keyWord wrote. A percent sign without two digits stands for itself.
func keyOf(word string) string {
	if word == `""` {
		return ""
	}
	if word = unfolded(word); !strings.Contains(word, "%") {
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

// keyList is several keys as one word, in byte order and each once.
func keyList(keys []string) string {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	for i := range keys {
		keys[i] = keyWord(keys[i])
	}
	return strings.Join(keys, ",")
}

// keysOf reads what keyList wrote.
func keysOf(list string) []string {
	keys := strings.Split(list, ",")
	for i := range keys {
		keys[i] = keyOf(keys[i])
	}
	return keys
}

// printable is a text for people: padding is folded, and bytes that no terminal shows are escaped.
func printable(text string) string {
	var b strings.Builder
	for text = folded(text); text != ""; {
		c, size := utf8.DecodeRuneInString(text)
		if c == utf8.RuneError && size == 1 || c < ' ' && c != '\n' && c != '\t' {
			fmt.Fprintf(&b, "%%%02X", text[0])
		} else {
			b.WriteRune(c)
		}
		text = text[size:]
	}
	return b.String()
}
