// Package jsonvalue compares JSON texts by the values that they denote.
//
// White space, escapes in strings and the order of object members are insignificant. Of members with the same name, the
// last one counts. Numbers are compared as exact decimals: unlike in RFC 8785, they are never rounded to 64-bit floats,
// so large integers stay distinct.
package jsonvalue

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Key returns a byte string that is the same for two JSON texts exactly if their values are equal. It may return text
// itself. The result for invalid JSON is unspecified. Hashes of keys are stored and sent to peers, so the key of a
// value must never change.
//
// Key does not recurse: a deeply nested value would grow the stack of each calling goroutine to megabytes.
func Key(text []byte) []byte {
	if n := len(text); n > 0 && text[0] == '"' && text[n-1] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	e := encoder{text: skip(text), key: make([]byte, 0, len(text)+1)}
	for e.encodeToken(); len(e.open) > 0; {
		if e.nextValue() {
			e.encodeToken()
		}
	}
	return e.key
}

// encoder builds the key of a JSON text.
type encoder struct {
	text    []byte // the rest of the input
	key     []byte
	open    []container // outermost first
	members []member    // of all open objects
	sorted  []byte      // a buffer for closeObject
}

// container is an array or an object whose end has not been read yet.
type container struct {
	members int32 // index of an object's first member in encoder.members
	after   position
}

// position is the part of a container that was read last.
type position uint8

const (
	afterBracket position = iota
	afterElement
	afterBrace
	afterName
	afterMember
)

// member holds the offsets of an object member in encoder.key.
type member struct{ name, value, end int32 }

// skip removes the leading white space and separators.
func skip(text []byte) []byte { return bytes.TrimLeft(text, " \t\r\n,:") }

// push is like append, but doubles the capacity of long slices too, which leaves less garbage.
func push[T any](list []T, item T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(4, len(list)))
	}
	return append(list, item)
}

// encodeToken encodes a string, a number or a literal, or opens a container.
func (e *encoder) encodeToken() {
	if len(e.text) == 0 {
		return
	}
	switch e.text[0] {
	case '"':
		e.key, e.text = appendString(e.key, e.text[1:])
	case '{':
		e.open, e.text = push(e.open, container{members: int32(len(e.members)), after: afterBrace}), e.text[1:]
	case '[':
		e.open, e.text = push(e.open, container{after: afterBracket}), e.text[1:]
		e.key = append(e.key, '[')
	default:
		end := 1 + bytes.IndexAny(e.text[1:], " \t\r\n,]}")
		if end == 0 {
			end = len(e.text)
		}
		if e.text[0] > '9' { // true, false or null
			e.key = append(e.key, e.text[:end]...)
		} else {
			e.key = appendNumber(e.key, e.text[:end])
		}
		e.text = e.text[end:]
	}
}

// nextValue moves to the next element, member name or member value of the innermost container. If there is none, it
// closes the container and returns false.
func (e *encoder) nextValue() bool {
	c := &e.open[len(e.open)-1]
	switch e.text = skip(e.text); c.after {
	case afterElement:
		e.key = append(e.key, ',')
		fallthrough
	case afterBracket:
		if len(e.text) > 0 && e.text[0] != ']' {
			c.after = afterElement
			return true
		}
		e.key = append(e.key, ']')
	case afterName:
		e.members[len(e.members)-1].value, c.after = int32(len(e.key)), afterMember
		return true
	case afterMember:
		e.members[len(e.members)-1].end = int32(len(e.key))
		fallthrough
	case afterBrace:
		if len(e.text) > 0 && e.text[0] != '}' {
			e.members, c.after = push(e.members, member{name: int32(len(e.key))}), afterName
			return true
		}
		e.closeObject(e.members[c.members:])
		e.members = e.members[:c.members]
	}
	e.open, e.text = e.open[:len(e.open)-1], e.text[min(1, len(e.text)):]
	return false
}

// closeObject replaces the members at the end of the key by the sorted members, or by their hash if that is shorter, so
// that nested objects are not copied once per level.
func (e *encoder) closeObject(members []member) {
	key, start := e.key, len(e.key)
	if len(members) > 0 {
		start = int(members[0].name)
	}
	compareNames := func(a, b member) int { return bytes.Compare(key[a.name:a.value], key[b.name:b.value]) }
	slices.SortStableFunc(members, compareNames)
	sorted := append(slices.Grow(e.sorted[:0], len(key)-start+len("{}")), '{')
	for i, m := range members {
		if i+1 == len(members) || compareNames(m, members[i+1]) != 0 {
			sorted = append(sorted, key[m.name:m.end]...)
		}
	}
	if sorted = append(sorted, '}'); len(sorted) > sha256.Size {
		sum := sha256.Sum256(sorted)
		sorted = append(append(sorted[:0], '#'), sum[:]...)
	}
	e.key, e.sorted = append(key[:start], sorted...), sorted
}

// appendString decodes all escapes, except for quotes, backslashes and unpaired surrogates.
func appendString(key, text []byte) (_, rest []byte) {
	key = append(key, '"')
	for len(text) > 1 && text[0] != '"' {
		if text[0] != '\\' {
			key, text = append(key, text[0]), text[1:]
			continue
		}
		var r rune
		if r, text = readEscape(text); utf16.IsSurrogate(r) && bytes.HasPrefix(text, []byte(`\u`)) {
			if low, after := readEscape(text); utf16.DecodeRune(r, low) != utf8.RuneError {
				r, text = utf16.DecodeRune(r, low), after
			}
		}
		switch {
		case r == '"' || r == '\\':
			key = append(key, '\\', byte(r))
		case utf16.IsSurrogate(r):
			key = strconv.AppendInt(append(key, `\u`...), int64(r), 16)
		default:
			key = utf8.AppendRune(key, r)
		}
	}
	return append(key, '"'), text[min(1, len(text)):]
}

// readEscape decodes the escape sequence at the start of text, which has at least two bytes.
func readEscape(text []byte) (r rune, rest []byte) {
	if n := len(`\u0000`); text[1] == 'u' && len(text) >= n {
		code, _ := strconv.ParseUint(string(text[2:n]), 16, 16)
		return rune(code), text[n:]
	}
	if i := bytes.IndexByte([]byte("bfnrt"), text[1]); i >= 0 {
		return rune("\b\f\n\r\t"[i]), text[2:]
	}
	return rune(text[1]), text[2:]
}

// appendNumber appends the significant digits of a number, and its exponent unless that is zero. A number whose
// exponent does not fit into 32 bits keeps its spelling.
func appendNumber(key, text []byte) []byte {
	mantissa, negative := bytes.CutPrefix(text, []byte("-"))
	var exponent int64
	if e := bytes.IndexAny(mantissa, "eE"); e >= 0 {
		var err error
		if exponent, err = strconv.ParseInt(string(mantissa[e+1:]), 10, 32); err != nil {
			return append(key, text...)
		}
		mantissa = mantissa[:e]
	}
	whole, fraction, _ := bytes.Cut(mantissa, []byte("."))
	digits := bytes.TrimLeft(append(slices.Clip(whole), fraction...), "0")
	significant := bytes.TrimRight(digits, "0")
	if len(significant) == 0 {
		return append(key, '0')
	}
	if negative {
		key = append(key, '-')
	}
	key = append(key, significant...)
	if exponent += int64(len(digits) - len(significant) - len(fraction)); exponent != 0 {
		key = strconv.AppendInt(append(key, 'e'), exponent, 10)
	}
	return key
}
