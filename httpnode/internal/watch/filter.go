package watch

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// maxSelectors limits the filter that each query of a feed carries.
const maxSelectors = 128

// widenFilter returns a filter that includes f and s, and reuses the memory of f. To stay within maxSelectors, it
// replaces the most similar selectors with their common prefix.
func widenFilter(f wire.Filter, s wire.Selector) wire.Filter {
	if f.Includes(s) {
		return f
	}
	f = slices.DeleteFunc(f, s.Includes)
	at, _ := slices.BinarySearchFunc(f, s, compareSelectors)
	f = slices.Insert(f, at, s)
	if len(f) <= maxSelectors {
		return f
	}
	longest := ""
	for i := 1; i < len(f); i++ {
		if common := commonPrefix(f[i-1 : i+1]); len(common) > len(longest) {
			longest = common
		}
	}
	return widenFilter(f, wire.Selector{Prefix: longest})
}

func compareSelectors(a, b wire.Selector) int { return strings.Compare(a.Prefix, b.Prefix) }

// commonPrefix returns the longest prefix of all keys that f selects. f must not be empty.
func commonPrefix(f wire.Filter) string {
	first, last := f[0].Prefix, f[len(f)-1].Prefix
	n := 0
	for n < len(first) && n < len(last) && first[n] == last[n] {
		n++
	}
	return first[:n]
}
