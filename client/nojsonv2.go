//go:build !goexperiment.jsonv2

package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
)

// This file replaces jsonv2.go in programs that are built with GOEXPERIMENT=nojsonv2.

// marshalUnescaped is like json.Marshal, but does not escape HTML characters, so it preserves the text of a
// json.RawMessage.
func marshalUnescaped(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), err
}

// replacedByte matches the escape that stands for an invalid byte. A genuine U+FFFD is not escaped.
var replacedByte = regexp.MustCompile(`[^\\](\\\\)*\\ufffd`)

// marshalValidUTF8 is like json.Marshal, or without escape like marshalUnescaped, but fails if a string in value is not
// valid UTF-8.
func marshalValidUTF8(value any, escape bool) ([]byte, error) {
	marshal := marshalUnescaped
	if escape {
		marshal = json.Marshal
	}
	text, err := marshal(value)
	if err == nil && bytes.Contains(text, []byte(`\ufffd`)) && replacedByte.Match(text) {
		return nil, errors.New("invalid UTF-8 in a string")
	}
	return text, err
}

func encodesItselfInV2(any) bool { return false }
func decodesItselfInV2(any) bool { return false }
