package client_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
)

func TestVaryIsOneLine(t *testing.T) {
	for _, test := range []struct {
		name         string
		outer, inner http.Header // what is added before the middleware, and by its handler
		want         string
	}{
		{name: "none", want: "X-Causal-Metadata, Cookie"},
		{name: "empty", inner: http.Header{"Vary": {"", " ,"}}, want: "X-Causal-Metadata, Cookie"},
		{
			name:  "several lines",
			outer: http.Header{"Vary": {"Origin"}},
			inner: http.Header{"Vary": {"Accept,Authorization", "origin"}},
			want:  "Origin, Accept, Authorization, X-Causal-Metadata, Cookie",
		},
		{name: "lower case", inner: http.Header{"vary": {"cookie"}}, want: "cookie, X-Causal-Metadata"},
		{name: "star", outer: http.Header{"Vary": {"Accept", "*"}}, want: "*"},
	} {
		add := func(w http.ResponseWriter, header http.Header) {
			for name, lines := range header {
				w.Header()[name] = append(w.Header()[name], lines...)
			}
		}
		handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { add(w, test.inner) })
		w := httptest.NewRecorder()
		add(w, test.outer)
		client.CookieHandler(client.Handler(handler)).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
		sent := map[string][]string(w.Header())
		if got := slices.Concat(sent["Vary"], sent["vary"]); !slices.Equal(got, []string{test.want}) {
			t.Errorf("%s: Vary is %q, want %q", test.name, got, test.want)
		}
	}
}
