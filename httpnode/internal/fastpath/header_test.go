package fastpath

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSetHeader(t *testing.T) {
	var w responseWriter
	w.init(nil, 0)
	values := map[string]string{"A": "first", "B": strings.Repeat("x", len(w.storage.text)), "C": "third", "D": "fourth", "E": "fifth"}
	recorder := httptest.NewRecorder()
	for name, value := range values {
		text := []byte(value)
		SetHeader(&w, name, text)
		SetHeader(recorder, name, text)
		clear(text)
	}
	for name, want := range values {
		if fast, slow := w.header.Get(name), recorder.Header().Get(name); fast != want || slow != want {
			t.Errorf("%s is %q on the fast path and %q otherwise, want %q", name, fast, slow, want)
		}
	}
	text := []byte("short")
	setAll := func() { // a token, an ETag and a revision
		w.storage.reset()
		for _, name := range [...]string{"A", "B", "C"} {
			SetHeader(&w, name, text)
		}
	}
	if n := testing.AllocsPerRun(100, setAll); n > 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
