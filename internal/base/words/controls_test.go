package words

import (
	"strings"
	"testing"
)

func TestJSONEscaper(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\t\"é\": \"😀\\n\"\n}\n":     "{\n\t\"é\": \"😀\\n\"\n}\n",
		"\"\u009b2J\x7f\u202e\u2028é\"": `"\u009b2J\u007f\u202e\u2028é"`,
		"\"\\\\\u0085\"":                `"\\\u0085"`,
		"\"\x9b\"":                      "\"\ufffd\"",
	} {
		var got strings.Builder
		if n, err := (JSONEscaper{To: &got}).Write([]byte(text)); n != len(text) || err != nil || got.String() != want {
			t.Errorf("Write(%q) = %d, %v and wrote %q, want %q", text, n, err, &got, want)
		}
	}
}
