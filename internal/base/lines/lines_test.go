package lines

import (
	"io"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestLongLine checks that an overlong line is dropped and that reading continues after it.
func TestLongLine(t *testing.T) {
	tier.Slow(t)
	for length, end := range map[int64]string{MaxLength + 100: "\r\n", MaxLength - 1: "\r"} { // the second ends exactly at the buffer's limit
		long := io.LimitReader(letters{}, length)
		lines, err := NewScanner(io.MultiReader(strings.NewReader("first\n"), long, strings.NewReader(end+end+"last")))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for lines.Scan() {
			if line := lines.Bytes(); IsTooLong(line) {
				got = append(got, "…")
			} else {
				got = append(got, string(line))
			}
		}
		if text := strings.Join(got, "|"); text != "first|…||last" || lines.Err() != nil {
			t.Errorf("%d letters: %.100q, %v", length, text, lines.Err())
		}
	}
}

// TestUTF16 checks that U+FFFD is an ordinary character, whereas an unpaired surrogate becomes an invalid byte.
func TestUTF16(t *testing.T) {
	for text, want := range map[string]string{
		"a\x00\xfd\xff":         "a\ufffd",
		"a\x00\x3d\xd8\x00\xde": "a\U0001f600",
		"a\x00\x3d\xd8b\x00":    "a\xff",
	} {
		lines, err := NewScanner(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if !lines.Scan() || lines.Text() != want {
			t.Errorf("%q is read as %q, want %q", text, lines.Text(), want)
		}
	}
}

type letters struct{}

func (letters) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 'x'
	}
	return len(b), nil
}
