// Package keylist reads and writes the list of the keys for which a node keeps the data of an earlier incarnation. Each
// line has a label, a space, and a key as a quoted Go string. The package also encodes keys for reports in JSON.
package keylist

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Label describes the write that the cluster lacks.
type Label string

// The labels.
const (
	Written Label = "written" // a value
	Deleted Label = "deleted" // a deletion
	Updated Label = "updated" // an update of a counter or set, which may have other updates in the cluster
	Unknown Label = "unknown" // a value whose key is absent, and may have been deleted since
)

// List maps keys to their labels.
type List map[string]Label

// Keys returns the keys in byte order.
func (l List) Keys() []string { return slices.Sorted(maps.Keys(l)) }

// Append appends the lines of l.
func (l List) Append(buf []byte) []byte {
	for _, key := range l.Keys() {
		buf = fmt.Appendf(buf, "%s %q\n", l[key], key)
	}
	return buf
}

// Parse parses the output of Append.
func Parse(text string) (List, error) {
	list := List{}
	for line := range strings.Lines(text) {
		key, label, ok := ParseLine(strings.TrimSuffix(line, "\n"))
		if !ok {
			return nil, fmt.Errorf("the list of keys has the invalid line %.100q", line)
		}
		list[key] = label
	}
	return list, nil
}

// ParseLine parses one line without its newline.
func ParseLine(line string) (key string, label Label, ok bool) {
	word, quoted, _ := strings.Cut(line, " ")
	key, err := strconv.Unquote(quoted)
	label = Label(word)
	return key, label, err == nil && quoted[0] == '"' && slices.Contains([]Label{Written, Deleted, Updated, Unknown}, label)
}
