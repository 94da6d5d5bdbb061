//go:build goexperiment.jsonv2

package client

import (
	"encoding/json/jsontext"
	"testing"
)

// streamed is a string that has only the methods of encoding/json/v2.
type streamed string

func (*streamed) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String("encoded"))
}

func (s *streamed) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	*s = "decoded"
	return d.SkipValue()
}

type appended string

func (appended) AppendText(text []byte) ([]byte, error) { return append(text, "encoded"...), nil }

func TestBinaryStringWithMethodsOfV2(t *testing.T) {
	for _, value := range []any{new(streamed("\xff")), appended("\xff")} {
		if text, err := marshalValue(value); err != nil || string(text) != `"encoded"` {
			t.Errorf(`%T is encoded as %s, %v; want "encoded"`, value, text, err)
		}
	}
	var got streamed
	if err := unmarshalValue([]byte(`"\udcff"`), &got); err != nil || got != "decoded" {
		t.Errorf(`got %q, %v; want "decoded"`, got, err)
	}
}
