package wire

import (
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// Selector selects the keys that begin with Prefix or, if Exact is true, the key that equals it.
type Selector struct {
	Prefix string
	Exact  bool
}

// Includes reports whether s selects all keys that other does.
func (s Selector) Includes(other Selector) bool {
	if s.Exact {
		return s == other
	}
	return strings.HasPrefix(other.Prefix, s.Prefix)
}

// Filter selects the keys of several selectors. They are sorted by prefix, and none includes another.
type Filter []Selector

// NewFilter returns the filter for the given sorted keys or, if there are none, for prefix.
func NewFilter(prefix string, keys []string) Filter {
	if len(keys) == 0 {
		return Filter{{Prefix: prefix}}
	}
	f := make(Filter, 0, len(keys))
	for i, key := range keys {
		if i == 0 || key != keys[i-1] {
			f = append(f, Selector{Prefix: key, Exact: true})
		}
	}
	return f
}

// Includes reports whether one selector of f includes s.
func (f Filter) Includes(s Selector) bool {
	i := sort.Search(len(f), func(i int) bool { return f[i].Prefix > s.Prefix })
	return i > 0 && f[i-1].Includes(s)
}

// Selects reports whether f selects key.
func (f Filter) Selects(key string) bool { return f.Includes(Selector{Prefix: key, Exact: true}) }

func appendFilter(buf []byte, f Filter) []byte {
	for i, s := range f {
		buf = codec.AppendString(buf, s.Prefix)
		buf = codec.AppendBool(buf, s.Exact)
		buf = codec.AppendBool(buf, i+1 < len(f))
	}
	return buf
}

// readFilter decodes a filter that is not empty.
func readFilter(r *codec.Reader) (f Filter) {
	for more := true; more && r.Err() == nil; more = r.Bool() {
		s := Selector{Prefix: r.String(), Exact: r.Bool()}
		if n := len(f); n > 0 && (s.Prefix <= f[n-1].Prefix || f[n-1].Includes(s)) {
			r.Fail()
		}
		f = append(f, s)
	}
	return f
}
