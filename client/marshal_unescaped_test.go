package client

import (
	"encoding/json"
	"testing"
)

// TestMarshalUnescaped also runs with nojsonv2.go as the only other file, so it must use nothing else of the package.
func TestMarshalUnescaped(t *testing.T) {
	const raw = "[\"<R&D>\u2028\u2029\"," + `"\u003c\u2028\/"]`
	got, err := marshalUnescaped([]any{json.RawMessage(raw), "<"})
	if want := "[" + raw + `,"<"]`; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestMarshalValidUTF8(t *testing.T) {
	for text, isValid := range map[string]bool{"\ufffd": true, `\ufffd`: true, "\xff": false, "\\\xff": false} {
		if _, err := marshalValidUTF8([]string{text}, true); (err == nil) != isValid {
			t.Errorf("%q: got the error %v", text, err)
		}
	}
}
