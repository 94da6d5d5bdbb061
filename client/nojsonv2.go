//go:build !goexperiment.jsonv2

package client

import (
	"bytes"
	"encoding/json"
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

func encodesItselfInV2(any) bool { return false }
func decodesItselfInV2(any) bool { return false }
