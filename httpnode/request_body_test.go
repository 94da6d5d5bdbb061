package httpnode

import (
	"bytes"
	"compress/gzip"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestEncodedBody sends compressed bodies and byte order marks.
func TestEncodedBody(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write([]byte(`{"value":1}`)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusCreated, Shard: 1}, &asked), Config{})
	const advice = "; send it uncompressed, without Content-Encoding"
	const compressed = "Body is compressed" + advice
	for _, test := range []struct {
		name, body, encoding string
		status               int
		error                string
	}{
		{"gzip", packed.String(), "gzip", 415, `Body has the encoding \"gzip\"` + advice},
		{"gzip that no header names", packed.String(), "", 415, compressed},
		{"zstd", "\x28\xb5\x2f\xfd\x04", "", 415, compressed},
		{"what only the header names", "\x0b\x05\x80{\"value\":1}\x03", "br", 415, `Body has the encoding \"br\"` + advice},
		{"plain in spite of the header", `{"value":1}`, "utf-8", 415, `Body has the encoding \"utf-8\"` + advice},
		{"no JSON", `value=1`, "identity", 400, "Body is not a valid JSON object: unexpected character at byte 0"},
		{"byte order mark", "\ufeff{\"value\":1}\r\n", "", 201, ""},
		{"byte order mark alone", "\ufeff\r\n", "", 400, "Value is missing"},
	} {
		t.Run(test.name, func(t *testing.T) {
			answer := do(n.Handler(), "PUT", "/key-value-store/x", test.body, "Content-Encoding", test.encoding)
			if test.error == "" {
				if answer.Code != test.status {
					t.Errorf("%d %s", answer.Code, answer.Body)
				}
				return
			}
			wantJSON(t, answer, test.status, `{"error":"`+test.error+`","message":"Error in PUT"}`)
			if got := answer.Header().Get("Accept-Encoding"); (got == "identity") != (test.status == 415) {
				t.Errorf("Accept-Encoding is %q", got)
			}
		})
	}
}
