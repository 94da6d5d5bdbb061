package httpnode

import (
	"bytes"
	"iter"
)

// span is the text of one JSON value that the scanner has accepted.
type span struct {
	text   []byte // aliases the scanned text; nil if the value is absent
	spaced bool   // contains white space between tokens
}

// isString reports whether the value is a string.
func (s span) isString() bool { return len(s.text) > 0 && s.text[0] == '"' }

// isNull reports whether the value is null.
func (s span) isNull() bool { return len(s.text) > 0 && s.text[0] == 'n' }

// isArray reports whether the value is an array.
func (s span) isArray() bool { return len(s.text) > 0 && s.text[0] == '[' }

// str is the decoded content of a string value.
func (s span) str() string { return string(unquote(s.text[1 : len(s.text)-1])) }

// runs yields the pieces of the text between insignificant white space.
func (s span) runs(yield func([]byte) bool) {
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

// size is the length of the text without insignificant white space.
func (s span) size() (n int) {
	for run := range s.runs {
		n += len(run)
	}
	return n
}

// compact returns a copy of the value's text without insignificant white space.
func (s span) compact() []byte {
	if !s.spaced {
		return bytes.Clone(s.text)
	}
	out := make([]byte, 0, s.size())
	for run := range s.runs {
		out = append(out, run...)
	}
	return out
}

// array returns the value, which must be an array. The result may alias the span.
func (s span) array() array {
	if s.spaced {
		return s.compact()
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

// array is the text of a valid JSON array without white space. An element can take two bytes of it and 24 bytes as a
// slice, so callers count and iterate in place, and build a slice only after they have checked their limits.
type array []byte

// at returns the element that begins at an offset.
func (a array) at(start int) []byte {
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
func (a array) all() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for start := len("["); start < len(a)-len("]"); {
			element := a.at(start)
			if !yield(start, element) {
				return
			}
			start += len(element) + len(",")
		}
	}
}

func (a array) count() (n int) {
	for range a.all() {
		n++
	}
	return n
}

// elements returns all elements. They alias the array.
func (a array) elements() [][]byte {
	elements := make([][]byte, 0, a.count())
	for _, element := range a.all() {
		elements = append(elements, element)
	}
	return elements
}

// distinct returns a copy of the first occurrence of each element. ok is false, and the search ends early, if an array
// of these would be longer than limit bytes.
func (a array) distinct(limit int) (elements [][]byte, ok bool) {
	var seen offsetSet
	size := len("[")
	for start, element := range a.all() {
		same := func(other uint32) bool {
			rest, found := bytes.CutPrefix(a[other:], element)
			return found && (rest[0] == ',' || rest[0] == ']')
		}
		if !seen.add(uint32(start), hashText(element), same, func(other uint32) uint32 { return hashText(a.at(int(other))) }) {
			continue
		}
		if size += len(element) + len(","); size > limit {
			return nil, false
		}
	}
	elements = make([][]byte, 0, seen.count)
	texts := make([]byte, 0, size)
	for _, start := range seen.drain() {
		begin := len(texts)
		texts = append(texts, a.at(int(start))...)
		elements = append(elements, texts[begin:len(texts):len(texts)])
	}
	return elements, true
}
