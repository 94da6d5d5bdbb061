package client

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/internal/deepjson"
)

// Package json passes over its input twice, one function call per byte, and a value would go through it once in the
// response and once more on its own. So the common responses are split into fields here.

// decode decodes the body of a response into a, which may keep a reference to text.
func (a *nodeResponse) decode(text []byte) error {
	if quick := *a; quick.decodeCommonFields(text) {
		*a = quick
		return nil
	}
	return deepjson.Unmarshal(text, a)
}

// decodeCommonFields decodes a successful response about one key, as a node formats it. It returns false for anything
// else. It does not validate the key's value, which the node has done.
func (a *nodeResponse) decodeCommonFields(text []byte) bool {
	for separator := `{"`; string(text) != "}"; separator = `,"` {
		if !bytes.HasPrefix(text, []byte(separator)) {
			return false
		}
		name, rest, _ := bytes.Cut(text[len(separator):], []byte(`":`))
		n := valueLength(rest)
		if n == 0 || !a.setCommonField(name, rest[:n]) {
			return false
		}
		text = rest[n:]
	}
	return a.Token != ""
}

// setCommonField stores one field of a response, and reports whether it could.
func (a *nodeResponse) setCommonField(name, value []byte) (ok bool) {
	switch string(name) {
	case "message", "replaced":
		ok = true
	case "value":
		a.Value = slices.Clip(value)
		ok = len(bytes.TrimSpace(value)) == len(value)
	case "doesExist":
		a.Exists, ok = decodeBool(value)
	case "committed":
		a.Committed, ok = decodeBool(value)
	case "shard-id":
		a.Shard, ok = decodePlainString(value)
	case "causal-metadata":
		a.Token, ok = decodePlainString(value)
	case "expires":
		ok = a.Expires.UnmarshalJSON(value) == nil
	}
	return ok
}

// valueLength returns the length of the JSON value at the start of text, up to the comma or bracket that follows it.
// It returns 0 if there is none.
func valueLength(text []byte) int {
	for i, depth := 0, 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = endOfString(text, i)
		case c == '{', c == '[':
			depth++
		case depth == 0 && (c == ',' || c == '}' || c == ']'):
			return i
		case c == '}', c == ']':
			depth--
		}
	}
	return 0
}

// endOfString returns the index of the quote that closes the one at start, or len(text).
func endOfString(text []byte, start int) int {
	for end := start; ; {
		n := bytes.IndexByte(text[end+1:], '"')
		if n < 0 {
			return len(text)
		}
		end += n + 1
		backslashes := 0
		for text[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end
		}
	}
}

func decodeBool(text []byte) (value, ok bool) {
	return string(text) == "true", string(text) == "true" || string(text) == "false"
}

// decodePlainString decodes a JSON string without escapes. ok is false for any other text.
func decodePlainString(text []byte) (value string, ok bool) {
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return "", false
	}
	text = text[1 : len(text)-1]
	for _, c := range text {
		if c < ' ' || c == '"' || c == '\\' {
			return "", false
		}
	}
	return string(text), utf8.Valid(text)
}
