//go:build goexperiment.jsonv2

package client

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// marshalUnescaped is like json.Marshal, but escapes neither HTML characters nor U+2028 and U+2029, so it preserves the
// text of a json.RawMessage. A json.Encoder would escape the latter two in spite of SetEscapeHTML(false).
func marshalUnescaped(value any) ([]byte, error) {
	return jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))
}

// marshalValidUTF8 is like json.Marshal, or without escape like marshalUnescaped, but fails if a string in value is not
// valid UTF-8.
func marshalValidUTF8(value any, escape bool) ([]byte, error) {
	options := jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(escape), jsontext.EscapeForJS(escape))
	text, err := jsonv2.Marshal(value, options)
	// The strict option also rejects the lone surrogates in a json.RawMessage, although they are preserved.
	if err != nil || !bytes.Contains(text, []byte("\ufffd")) && !bytes.Contains(text, []byte(`\ufffd`)) {
		return text, err
	}
	return jsonv2.Marshal(value, options, jsontext.AllowInvalidUTF8(false))
}

// encodesItselfInV2 reports whether json.Marshal calls a method of value that it ignores without encoding/json/v2.
func encodesItselfInV2(value any) bool {
	switch value.(type) {
	case jsonv2.MarshalerTo, encoding.TextAppender:
		return true
	}
	return false
}

// decodesItselfInV2 is like encodesItselfInV2, for json.Unmarshal.
func decodesItselfInV2(target any) bool {
	_, ok := target.(jsonv2.UnmarshalerFrom)
	return ok
}
