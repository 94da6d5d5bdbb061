package format

import (
	"bytes"
	"fmt"
	"strconv"
)

// shape is the type of a value.
type shape uint8

const (
	null     shape = iota // nil or null
	atom                  // a number, a symbol, true or false
	keyword               // its text omits the colon
	quoted                // a string
	sequence              // a vector, a list or an array
	mapping               // its items alternate between names and values
	set
)

// value is a value of EDN or JSON. It is valid until its scanner reads the next record. The methods
// accept nil, which stands for a value that is not there.
type value struct {
	shape shape
	line  int
	text  []byte
	items []value
}

func (v *value) isNil() bool      { return v == nil || v.shape == null }
func (v *value) isScalar() bool   { return v != nil && v.shape >= atom && v.shape <= quoted }
func (v *value) isSequence() bool { return v != nil && v.shape == sequence }
func (v *value) isPair() bool     { return v.isSequence() && len(v.items) == 2 }
func (v *value) isBool() bool     { return v != nil && v.shape == atom && (v.is("true") || v.is("false")) }

// is reports whether the value is a word of ASCII, in any letter case, and whether as a keyword or not.
func (v *value) is(word string) bool {
	return v.isScalar() && len(v.text) == len(word) && (string(v.text) == word || bytes.EqualFold(v.text, []byte(word)))
}

// item returns an item of a sequence, or nil.
func (v *value) item(i int) *value {
	if !v.isSequence() || i >= len(v.items) {
		return nil
	}
	return &v.items[i]
}

// field returns the value with a name in a mapping, or nil.
func (v *value) field(name string) *value {
	if v == nil || v.shape != mapping {
		return nil
	}
	for i := 0; i < len(v.items); i += 2 {
		if v.items[i].is(name) {
			return &v.items[i+1]
		}
	}
	return nil
}

// integer returns the whole number that the value is.
func (v *value) integer() (n int64, ok bool) {
	if v == nil || v.shape != atom {
		return 0, false
	}
	n, err := strconv.ParseInt(string(v.text), 10, 64)
	return n, err == nil
}

// name returns the value as the name of a key or a version. EDN and JSON give the same names.
func (v *value) name() []byte {
	if v.isScalar() {
		return v.text
	}
	return v.appendTo(nil, true)
}

// appendTo appends the value as text. If sorted is true, mappings and sets are in canonical order.
func (v *value) appendTo(b []byte, sorted bool) []byte {
	switch {
	case v.isNil():
		return append(b, "nil"...)
	case v.isScalar():
		return append(b, word(string(v.text))...)
	}
	brackets := map[shape][2]string{sequence: {"[", "]"}, mapping: {"{", "}"}, set: {"#{", "}"}}[v.shape]
	b = append(b, brackets[0]...)
	if sorted && v.shape != sequence {
		return append(v.appendSorted(b), brackets[1]...)
	}
	for i := range v.items {
		b = v.items[i].appendTo(append(b, unlessFirst(i, " ")...), sorted)
	}
	return append(b, brackets[1]...)
}

// String returns the beginning of the value for a message, without control characters.
func (v *value) String() string {
	text := v.appendTo(nil, false)
	if short := fmt.Sprintf("%.100s", text); len(short) < len(text) {
		return short + "…"
	}
	return string(text)
}
