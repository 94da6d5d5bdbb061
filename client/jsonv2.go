//go:build goexperiment.jsonv2

package client

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// marshalUnescaped is like json.Marshal, but escapes neither HTML characters nor U+2028 and U+2029, so it preserves the
// text of a json.RawMessage. A json.Encoder would escape the latter two in spite of SetEscapeHTML(false).
func marshalUnescaped(value any) ([]byte, error) {
	return jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.EscapeForJS(false))
}
