package fastpath

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestResponseHeaderBehavesLikeMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var h responseHeader
	for response := range 1000 {
		want := http.Header{}
		for step := range random.IntN(10) {
			name := strconv.Itoa(random.IntN(6))
			want[name] = []string{strconv.Itoa(step)}
			switch random.IntN(10) {
			case 0:
				delete(want, name)
				delete(h.asMap(), name)
			case 1:
				h.asMap()[name] = want[name]
			default:
				h.set(name, want[name])
			}
		}
		matches := func(f headerField, name string) bool { return f.name == name && slices.Equal(f.values, want[name]) }
		if got := h.sorted(); !slices.EqualFunc(got, slices.Sorted(maps.Keys(want)), matches) {
			t.Fatalf("response %d has the fields %v, want %v", response, got, want)
		}
		h.reset()
	}
}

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
		if fast, slow := w.Header().Get(name), recorder.Header().Get(name); fast != want || slow != want {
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
