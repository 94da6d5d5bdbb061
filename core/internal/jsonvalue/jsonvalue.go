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
// itself. The result for invalid JSON is unspecified.
func Key(text []byte) []byte {
	if n := len(text); n > 0 && text[0] == '"' && text[n-1] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	key, _ := appendValue(make([]byte, 0, len(text)+1), skip(text))
	return key
}

// skip removes the leading white space and separators.
func skip(text []byte) []byte { return bytes.TrimLeft(text, " \t\r\n,:") }

// appendValue appends the key of the value at the start of text, and returns the text after that value.
func appendValue(key, text []byte) (_, rest []byte) {
	if len(text) == 0 {
		return key, nil
	}
	switch text[0] {
	case '"':
		return appendString(key, text[1:])
	case '{':
		return appendObject(key, text[1:])
	case '[':
		key = append(key, '[')
		for text = skip(text[1:]); len(text) > 0 && text[0] != ']'; text = skip(text) {
			key, text = appendValue(key, text)
			key = append(key, ',')
		}
		return append(key, ']'), text[min(1, len(text)):]
	}
	end := 1 + bytes.IndexAny(text[1:], " \t\r\n,]}")
	if end == 0 {
		end = len(text)
	}
	if text[0] > '9' { // true, false or null
		return append(key, text[:end]...), text[end:]
	}
	return appendNumber(key, text[:end]), text[end:]
}

// appendObject appends the sorted members, or their hash if that is shorter, so that nested objects are not copied once
// per level.
func appendObject(key, text []byte) (_, rest []byte) {
	type member struct{ name, value, end int32 } // offsets in key
	var members []member
	start := len(key)
	for text = skip(text); len(text) > 0 && text[0] != '}'; text = skip(text) {
		name := len(key)
		key, text = appendValue(key, text)
		value := len(key)
		key, text = appendValue(key, skip(text))
		members = append(members, member{int32(name), int32(value), int32(len(key))})
	}
	compareNames := func(a, b member) int { return bytes.Compare(key[a.name:a.value], key[b.name:b.value]) }
	slices.SortStableFunc(members, compareNames)
	sorted := append(make([]byte, 0, len(key)-start+len("{}")), '{')
	for i, m := range members {
		if i+1 == len(members) || compareNames(m, members[i+1]) != 0 {
			sorted = append(sorted, key[m.name:m.end]...)
		}
	}
	if sorted = append(sorted, '}'); len(sorted) > sha256.Size {
		sum := sha256.Sum256(sorted)
		sorted = append(append(sorted[:0], '#'), sum[:]...)
	}
	return append(key[:start], sorted...), text[min(1, len(text)):]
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
