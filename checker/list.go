package checker

import (
	"encoding/binary"
	"iter"
	"slices"
	"strings"
)

// List is the sequence of elements that a list read returned. Lists can be compared with ==. The zero value is the
// empty list.
type List struct {
	encoded string // for each element, its length as a varint and then its bytes
}

// NewList returns the list of the given elements.
func NewList(elements ...string) List {
	var encoded []byte
	for _, element := range elements {
		encoded = append(binary.AppendUvarint(encoded, uint64(len(element))), element...)
	}
	return List{string(encoded)}
}

// All returns the elements in order.
func (l List) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := l.encoded; rest != ""; {
			length, n := binary.Uvarint([]byte(rest[:min(len(rest), binary.MaxVarintLen32)]))
			end := n + int(length)
			if !yield(rest[n:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}

// HasPrefix reports whether the list begins with the elements of another one.
func (l List) HasPrefix(prefix List) bool { return strings.HasPrefix(l.encoded, prefix.encoded) }

// String returns the elements in brackets, with spaces between them.
func (l List) String() string { return "[" + strings.Join(slices.Collect(l.All()), " ") + "]" }
