package bytesvalue

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := bytes.Repeat(rapid.SliceOf(rapid.Byte()).Draw(t, "data"), rapid.IntRange(1, 300).Draw(t, "times"))
		contentType := rapid.StringMatching(`[ -~]{1,255}`).Draw(t, "type")
		text, err := Encode(data, contentType)
		if err != nil || len(text) > MaxEncodedLen(len(data)) || Size(text) != len(data) {
			t.Fatalf("Encode = %s, %v, with the size %d", text, err, Size(text))
		}
		var indented bytes.Buffer
		if err := json.Indent(&indented, text, "", " "); err != nil {
			t.Fatal(err)
		}
		for _, text := range [][]byte{text, indented.Bytes()} {
			if got, gotType, ok := Decode(text); !ok || !bytes.Equal(got, data) || gotType != contentType {
				t.Fatalf("Decode(%s) = %q, %q, %v", text, got, gotType, ok)
			}
		}
	})
}

func TestOtherSpellings(t *testing.T) {
	for _, text := range []string{
		`{"content-type":"application/octet-stream","$bytes":"/w=="}`,
		`{"\u0024bytes":"\/w==","content-type":"application\/octet-stream"}`,
		` {"$bytes":"/w==","content-type":""} `,
	} {
		if data, contentType, ok := Decode([]byte(text)); !ok || string(data) != "\xff" || contentType != DefaultType {
			t.Errorf("Decode(%s) = %q, %q, %v", text, data, contentType, ok)
		}
	}
}

func TestOtherValues(t *testing.T) {
	for _, text := range []string{
		``, `null`, `"aGk="`, `{}`, `["$bytes","aGk=","content-type","a"]`,
		`{"$bytes":"aGk="}`,
		`{"$bytes":"aGk=","$bytes":"aGk="}`,
		`{"$BYTES":"aGk=","content-type":"a"}`,
		`{"$bytes":"aGk","content-type":"a"}`,
		`{"$bytes":"aGk=aGk=","content-type":"a"}`,
		`{"$bytes":"====","content-type":"a"}`,
		`{"$bytes":"aG\nk","content-type":"a"}`,
		`{"$bytes":null,"content-type":"a"}`,
		`{"$bytes":"aGk=","content-type":null}`,
		`{"$bytes":"aGk=","content-type":"a\r\nb: c"}`,
		`{"$bytes":"aGk=","content-type":"` + strings.Repeat("a", MaxTypeLength+1) + `"}`,
		`{"$bytes":"aGk=","content-type":"a","more":"b"}`,
		`{"$bytes":"aGk=","content-type":"a"}1`,
	} {
		if _, _, ok := Decode([]byte(text)); ok || Size([]byte(text)) != len(text) {
			t.Errorf("%s counts as bytes", text)
		}
	}
}

func TestSizeLimitsEscapes(t *testing.T) {
	withData := func(group string) []byte {
		return []byte(`{"$bytes":"` + strings.Repeat(group, 1000) + `","content-type":"a"}`)
	}
	if got := Size(withData(`AAAAAAAAAAA\/`)); got != 9000 {
		t.Errorf("9000 bytes with few escapes have the size %d", got)
	}
	if got := Size(withData(`\u0041\u0041\u0041\u0041`)); got < 15000 {
		t.Errorf("24 kB of escapes have the size %d", got)
	}
}
