package main

import (
	"compress/gzip"
	"encoding/base64"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestUsage checks the errors for bad arguments and for a package that does not compile.
func TestUsage(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"a", "b"}, "expected at most one package"},
		{[]string{"-o", t.TempDir(), "./no-such-package"}, "does not compile for the browser"},
	} {
		if err := run(t.Context(), test.args, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: %v, want %q", test.args, err, test.want)
		}
	}
}

func TestNotMain(t *testing.T) {
	tier.Long(t)
	err := run(t.Context(), []string{"-o", t.TempDir(), "../../core/internal/heap"}, io.Discard, io.Discard)
	if want := "is not a main package"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// TestPacked checks that the program is compressed in transit and arrives unchanged.
func TestPacked(t *testing.T) {
	dir := t.TempDir()
	random := make([]byte, 300_000)
	if _, err := rand.NewChaCha8([32]byte{}).Read(random); err != nil {
		t.Fatal(err)
	}
	text := base64.StdEncoding.EncodeToString(random)
	if err := os.WriteFile(filepath.Join(dir, "module.js"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, encoding := range []string{"gzip, br", ""} {
		r := httptest.NewRequest(http.MethodGet, "/module.js", nil)
		r.Header.Set("Accept-Encoding", encoding)
		w := httptest.NewRecorder()
		withGzippedWasmScript(http.FileServer(http.Dir(dir))).ServeHTTP(w, r)
		size, body := w.Body.Len(), io.Reader(w.Body)
		if encoding != "" {
			if size > 305_000 {
				t.Errorf("%d bytes travel for %d", size, len(random))
			}
			unpacked, err := gzip.NewReader(w.Body)
			if err != nil {
				t.Fatal(err)
			}
			body = unpacked
		}
		if got, err := io.ReadAll(body); err != nil || string(got) != text {
			t.Errorf("%q: %d bytes arrive of %d, %v", encoding, len(got), len(text), err)
		}
	}
}
