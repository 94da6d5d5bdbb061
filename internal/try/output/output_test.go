package output

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
)

func newWriter() (*Writer, *strings.Builder) {
	var secrets secret.Set
	secrets.AddSetting("--env", "DB_PASS", "hunter2")
	secrets.AddSetting("--env", "PIN", "123456")
	var b strings.Builder
	return NewWriter(&b, &secrets), &b
}

// TestWriter writes each text one byte at a time.
func TestWriter(t *testing.T) {
	defer func(before bool) { color.NoColor = before }(color.NoColor)
	color.NoColor = false
	for text, want := range map[string]string{
		"a hunter2\nb hunter2":             "a SECRET\nb SECRET",
		"hun\x1b[1mter2\x1b[0m\r\n":        "SECRET\n",
		"\x1b[2J\x1b]0;x\a\rok\b\x7f\x00":  `\x1b[2J\x1b]0;x\a\rok\b\x7f\x00`,
		"\u009b\u0085\u202e\u2066\u2028":   `\u009b\u0085\u202e\u2066\u2028`,
		"\xff\x9b é → \t\ufffd":            `\xff\x9b` + " é → \t\ufffd",
		"::error::x\n \u00a0::stop\n[::1]": "\\x3a:error::x\n \u00a0\\x3a:stop\n[::1]",
		"a ##[error]x":                     `a #\x23[error]x`,
		"\x1b[0m::error::x":                `\x3a:error::x`,
		Bad.Paint("hunter2\x1b") + " b":    "\x1b[31;1mSECRET\\x1b\x1b[0m b",
	} {
		w, got := newWriter()
		for i := range len(text) {
			if _, err := io.WriteString(w, text[i:i+1]); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Flush(); err != nil || got.String() != want {
			t.Errorf("%q is printed as %q, want %q (%v)", text, got, want, err)
		}
	}
}

func TestStatus(t *testing.T) {
	for terminal, want := range map[bool]string{false: "at SECRET\\r\n", true: "\r\x1b[Kat SECRET\\r\r\x1b[K"} {
		w, got := newWriter()
		w.terminal = terminal
		w.ShowStatus("at hunter2\r")
		w.ShowStatus("")
		if got.String() != want {
			t.Errorf("terminal %v: got %q, want %q", terminal, got, want)
		}
	}
}

func TestJSON(t *testing.T) {
	type report struct {
		Text   string
		Number int
	}
	const controls = "\x1b\x7f\u009b\u202e ##[x] \"\\"
	w, printed := newWriter()
	if err := w.WriteJSON(report{"hunter2 123456 " + controls, 123456}); err != nil {
		t.Fatal(err)
	}
	var got report
	if err := json.Unmarshal([]byte(printed.String()), &got); err != nil || got != (report{"SECRET SECRET " + controls, 123456}) {
		t.Errorf("got %+v, %v", got, err)
	}
	if escapeText(printed.String()) != printed.String() {
		t.Errorf("%q is not escaped", printed)
	}
}

func TestFiles(t *testing.T) {
	w, _ := newWriter()
	path := filepath.Join(t.TempDir(), "new", "file")
	if err := errors.Join(CreateFile(path, "a long text", w.secrets), ReplaceFile(path, "kept", w.secrets)); err != nil {
		t.Fatal(err)
	}
	if err := CreateFile(path, "other", w.secrets); !errors.Is(err, fs.ErrExist) {
		t.Errorf("creating an existing file: %v", err)
	}
	if err := ReplaceFile(path, "DB_PASS=hunter2", w.secrets); err == nil || !strings.Contains(err.Error(), "DB_PASS from --env") {
		t.Errorf("saving a secret: %v", err)
	}
	if text, err := os.ReadFile(path); string(text) != "kept" {
		t.Errorf("the file has %q, %v", text, err)
	}
}

func TestKeyIsMaskedLineByLine(t *testing.T) {
	const begin, end, other = "-----BEGIN PRIVATE KEY-----\n", "-----END PRIVATE KEY-----\n", "anOrdinaryIdentifierAfterIt\n"
	w, got := newWriter()
	for _, line := range []string{begin, "k3Zq7Xw4Vk9Jm2Rt5Ny8+Qa1\n", "p0Lm/Xc8Bv2Nd6Fg4Hs7Jt9w\n", end, other} {
		if _, err := io.WriteString(w, line); err != nil {
			t.Fatal(err)
		}
	}
	if want := begin + "SECRET\nSECRET\n" + end + other; got.String() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
