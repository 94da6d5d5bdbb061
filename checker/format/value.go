package format

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// valueKind is the type of a parsed EDN or JSON value, such as a keyword, a sequence or a mapping.
type valueKind uint8

const (
	null     valueKind = iota // nil or null
	atom                      // a number, a symbol, true or false
	keyword                   // its text omits the colon
	quoted                    // a string
	sequence                  // a vector, a list or an array
	mapping                   // its items alternate between names and values
	set
)

// parsedValue is a value of EDN or JSON. It is valid until its scanner reads the next record. The methods accept nil,
// which stands for a missing value.
type parsedValue struct {
	shape valueKind
	line  int
	text  []byte
	items []parsedValue
}

func (v *parsedValue) isNil() bool      { return v == nil || v.shape == null }
func (v *parsedValue) isScalar() bool   { return v != nil && v.shape >= atom && v.shape <= quoted }
func (v *parsedValue) isSequence() bool { return v != nil && v.shape == sequence }
func (v *parsedValue) isPair() bool     { return v.isSequence() && len(v.items) == 2 }
func (v *parsedValue) isBool() bool {
	return v != nil && v.shape == atom && (v.isWord("true") || v.isWord("false"))
}

// isWord reports whether v is a scalar whose text equals word, ignoring case. A keyword matches without its colon.
func (v *parsedValue) isWord(word string) bool {
	return v.isScalar() && len(v.text) == len(word) && (string(v.text) == word || bytes.EqualFold(v.text, []byte(word)))
}

// item returns an item of a sequence, or nil.
func (v *parsedValue) item(i int) *parsedValue {
	if !v.isSequence() || i >= len(v.items) {
		return nil
	}
	return &v.items[i]
}

// field returns the value stored under the key name if v is an EDN map or a JSON object, or else nil.
func (v *parsedValue) field(name string) *parsedValue {
	if v == nil || v.shape != mapping {
		return nil
	}
	for i := 0; i < len(v.items); i += 2 {
		if v.items[i].isWord(name) {
			return &v.items[i+1]
		}
	}
	return nil
}

// integer returns the value of v as an integer, and reports whether it is one.
func (v *parsedValue) integer() (n int64, ok bool) {
	if v == nil || v.shape != atom {
		return 0, false
	}
	n, err := strconv.ParseInt(string(v.text), 10, 64)
	return n, err == nil
}

// isQuotedInteger reports whether v is a string such as "4".
func (v *parsedValue) isQuotedInteger() bool {
	return v != nil && v.shape == quoted && spellsInteger(string(v.text))
}

func spellsInteger(text string) bool {
	return isCanonicalNumber(strings.TrimPrefix(text, "-")) && text != "-0"
}

// canonicalText returns the text that represents v as a key or version. Equal values give the same text in EDN and
// JSON.
func (v *parsedValue) canonicalText() []byte {
	if v.isScalar() {
		return v.text
	}
	return v.appendTo(nil, true)
}

// appendTo appends the value as text. If sorted is true, mappings and sets are in canonical order.
func (v *parsedValue) appendTo(b []byte, sorted bool) []byte {
	switch {
	case v.isNil():
		return append(b, "nil"...)
	case v.isScalar():
		return append(b, quoteWordIfNeeded(string(v.text))...)
	}
	brackets := map[valueKind][2]string{sequence: {"[", "]"}, mapping: {"{", "}"}, set: {"#{", "}"}}[v.shape]
	b = append(b, brackets[0]...)
	if sorted && v.shape != sequence {
		return append(v.appendSorted(b), brackets[1]...)
	}
	for i := range v.items {
		b = v.items[i].appendTo(append(b, separatorUnlessFirst(i, " ")...), sorted)
	}
	return append(b, brackets[1]...)
}

// String returns the beginning of the value for a message, without control characters.
func (v *parsedValue) String() string {
	text := v.appendTo(nil, false)
	if short := fmt.Sprintf("%.100s", text); len(short) < len(text) {
		return short + "…"
	}
	return string(text)
}
