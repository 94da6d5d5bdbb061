package httpnode

import (
	"bytes"
	"iter"
)

// jsonSpan is the text of one valid JSON value within a larger text that has been scanned.
type jsonSpan struct {
	text   []byte // aliases the scanned text; nil if the value is absent
	spaced bool   // contains white space between tokens
	depth  int    // the levels of arrays and objects; set only by scanJSONObject
}

// isString reports whether the value is a string.
func (s jsonSpan) isString() bool { return len(s.text) > 0 && s.text[0] == '"' }

// isNull reports whether the value is null.
func (s jsonSpan) isNull() bool { return len(s.text) > 0 && s.text[0] == 'n' }

// isArray reports whether the value is an array.
func (s jsonSpan) isArray() bool { return len(s.text) > 0 && s.text[0] == '[' }

// stringValue returns the decoded content of a JSON string.
func (s jsonSpan) stringValue() string { return string(unquoteJSON(s.text[1 : len(s.text)-1])) }

// piecesWithoutWhiteSpace yields the pieces of the text that remain when insignificant white space is removed.
func (s jsonSpan) piecesWithoutWhiteSpace(yield func([]byte) bool) {
	start := 0
	for i := 0; s.spaced && i < len(s.text); i++ {
		if c := s.text[i]; c == '"' {
			i = closingQuote(s.text, i)
		} else if isSpace(c) {
			if i > start && !yield(s.text[start:i]) {
				return
			}
			start = i + 1
		}
	}
	yield(s.text[start:])
}

// compactSize returns the length of the text without insignificant white space.
func (s jsonSpan) compactSize() (n int) {
	for run := range s.piecesWithoutWhiteSpace {
		n += len(run)
	}
	return n
}

// compactCopy returns a copy of the value's text without insignificant white space.
func (s jsonSpan) compactCopy() []byte {
	if !s.spaced {
		return bytes.Clone(s.text)
	}
	out := make([]byte, 0, s.compactSize())
	for run := range s.piecesWithoutWhiteSpace {
		out = append(out, run...)
	}
	return out
}

// asArray returns the value, which must be a JSON array, without white space. The result may share memory with s.
func (s jsonSpan) asArray() jsonArray {
	if s.spaced {
		return s.compactCopy()
	}
	return s.text
}

// closingQuote returns the index of the quote that ends the valid string at text[start].
func closingQuote(text []byte, start int) int {
	i := start + 1
	for ; text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// jsonArray is the text of a valid JSON array without white space. It is kept as text to save memory: an element can be
// as short as two bytes, but would take 24 bytes as a slice header. Callers count and iterate over the text, and build
// a slice of the elements only after they have checked their size limits.
type jsonArray []byte

// elementAt returns the element that begins at an offset.
func (a jsonArray) elementAt(start int) []byte {
	for i, depth := start, 0; ; i++ {
		switch c := a[i]; {
		case c == '"':
			i = closingQuote(a, i)
		case c == '[' || c == '{':
			depth++
		case depth == 0 && (c == ',' || c == ']'):
			return a[start:i:i]
		case c == ']' || c == '}':
			depth--
		}
	}
}

// all yields the offset and the text of each element.
func (a jsonArray) all() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for start := len("["); start < len(a)-len("]"); {
			element := a.elementAt(start)
			if !yield(start, element) {
				return
			}
			start += len(element) + len(",")
		}
	}
}

func (a jsonArray) count() (n int) {
	for range a.all() {
		n++
	}
	return n
}

// elements returns all elements. They alias the array.
func (a jsonArray) elements() [][]byte {
	elements := make([][]byte, 0, a.count())
	for _, element := range a.all() {
		elements = append(elements, element)
	}
	return elements
}

// distinctElements returns copies of the elements, without duplicates and in order of first occurrence. It stops early
// and returns false if a JSON array of those elements would be longer than limit bytes.
func (a jsonArray) distinctElements(limit int) (elements [][]byte, ok bool) {
	var seen offsetSet
	size := len("[")
	for start, element := range a.all() {
		same := func(other uint32) bool {
			rest, found := bytes.CutPrefix(a[other:], element)
			return found && (rest[0] == ',' || rest[0] == ']')
		}
		if !seen.add(uint32(start), hashText(element), same, func(other uint32) uint32 { return hashText(a.elementAt(int(other))) }) {
			continue
		}
		if size += len(element) + len(","); size > limit {
			return nil, false
		}
	}
	elements = make([][]byte, 0, seen.count)
	texts := make([]byte, 0, size)
	for _, start := range seen.takeSortedOffsets() {
		begin := len(texts)
		texts = append(texts, a.elementAt(int(start))...)
		elements = append(elements, texts[begin:len(texts):len(texts)])
	}
	return elements, true
}
