package httpnode

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// unquoteJSON decodes the escapes in raw, the already validated text between the quotes of a JSON string. If there are
// none, it returns raw itself. An unpaired UTF-16 surrogate is encoded as three bytes instead of U+FFFD, so that
// different strings never decode to the same bytes.
func unquoteJSON(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw
	}
	return appendUnquoted(make([]byte, 0, len(raw)), raw)
}

func appendUnquoted(out, raw []byte) []byte {
	for i := 0; i < len(raw); i++ {
		if raw[i] != '\\' {
			out = append(out, raw[i])
			continue
		}
		i++
		switch raw[i] {
		case 'u':
			r := parseHex4(raw[i+1:])
			i += 4
			if utf16.IsSurrogate(r) && len(raw) > i+6 && raw[i+1] == '\\' && raw[i+2] == 'u' {
				if pair := utf16.DecodeRune(r, parseHex4(raw[i+3:])); pair != utf8.RuneError {
					r = pair
					i += 6
				}
			}
			out = appendRuneOrSurrogate(out, r)
		case 'b', 'f', 'n', 'r', 't':
			out = append(out, "\b\f\n\r\t"[strings.IndexByte("bfnrt", raw[i])])
		default:
			out = append(out, raw[i])
		}
	}
	return out
}

func parseHex4(digits []byte) rune {
	n, _ := strconv.ParseUint(string(digits[:4]), 16, 16) // the scanner saw four hexadecimal digits
	return rune(n)
}

func appendRuneOrSurrogate(out []byte, r rune) []byte {
	if utf16.IsSurrogate(r) {
		return append(out, 0xE0|byte(r>>12), 0x80|byte(r>>6)&0x3F, 0x80|byte(r)&0x3F)
	}
	return utf8.AppendRune(out, r)
}

// appendJSONString appends text as a JSON string; bytes that are not UTF-8 become U+FFFD.
func appendJSONString[T string | []byte](buf []byte, text T) []byte {
	const hex = "0123456789abcdef"
	buf = append(buf, '"')
	for _, r := range string(text) {
		switch {
		case r == '"' || r == '\\':
			buf = append(buf, '\\', byte(r))
		case r < ' ':
			buf = append(buf, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		default:
			buf = utf8.AppendRune(buf, r)
		}
	}
	return append(buf, '"')
}
