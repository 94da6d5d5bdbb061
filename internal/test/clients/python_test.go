package clients

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/base/cookie"
)

func TestPythonPolicy(t *testing.T) {
	optIn(t)
	t.Parallel()
	runCommand(t, []string{pythonPath, scenarios}, python("policy_test.py")...)
}

func TestPythonFork(t *testing.T) {
	optIn(t)
	t.Parallel()
	runCommand(t, []string{pythonPath, "NODE=" + storetest.Start(t, 1, 1).Nodes[0].Address}, python("fork_test.py")...)
}

// TestPythonCookies sends the same requests to Go's and Python's middleware. Both must find the same session in the
// cookies, and set the same cookies.
func TestPythonCookies(t *testing.T) {
	optIn(t)
	t.Parallel()
	store, ctx := storetest.Start(t, 1, 1).Client(), client.WithSession(t.Context())
	var tokens []string // each covers the ones before it
	for i := range 40 {
		must(t, store.Put(ctx, "k", i))
		tokens = append(tokens, client.SessionState(ctx))
	}
	const header = "X-Causal-Metadata"
	old, latest := tokens[0], tokens[len(tokens)-1]
	long, twoParts := strings.Repeat("ab", cookie.MaxTokenLength)+"the-rest_0123", strings.Repeat("cd", cookie.MaxTokenLength)

	handler := client.CookieHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, client.SessionState(r.Context())) // a recorder does not fail
	}))
	var requests list
	for name, h := range map[string]http.Header{
		"no session":         {},
		"new token":          {header: {latest}},
		"unchanged":          {"Cookie": {cookiesOf(latest)}},
		"replaced":           {header: {latest}, "Cookie": {cookiesOf(old)}},
		"several headers":    {"Cookie": {cookiesOf(old), cookiesOf(latest)}},
		"other cookies":      {"Cookie": {`a="b c"; flag; sequitur-session=cookie; ` + cookiesOf(old) + `; json={"a":1,"é":2}`}},
		"damaged":            {"Cookie": {cookiesOf(old) + "x; x" + cookiesOf(latest)}},
		"too many to delete": {"Cookie": {cookiesOf(tokens...)}},
		"new long token":     {header: {long}},
		"long tokens":        {"Cookie": {cookiesOf(long, twoParts)}},
		"missing part":       {"Cookie": {strings.Split(cookiesOf(long), "; ")[0]}},
		"TLS at a proxy":     {header: {latest}, "X-Forwarded-Proto": {"HTTPS, http"}},
		"no TLS at a proxy":  {header: {latest}, "X-Forwarded-Proto": {"http"}},
	} {
		for _, scheme := range []string{"http", "https"} {
			r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, scheme+"://service/", nil), httptest.NewRecorder()
			r.Header = h
			handler.ServeHTTP(w, r)
			requests = append(requests, object{"name": name, "scheme": scheme, "header": h, "seen": w.Body.String(), "set": w.Header()["Set-Cookie"]})
		}
	}
	file := filepath.Join(t.TempDir(), "cases.json")
	must(t, os.WriteFile(file, encode(t, requests), 0o600))
	runCommand(t, []string{pythonPath, "CASES=" + file}, python("cookies_test.py")...)
}

// cookiesOf returns the Cookie header of a browser that has stored tokens.
func cookiesOf(tokens ...string) string {
	response := http.Header{}
	cookie.ReplaceTokens(response, new(http.Request), tokens, nil)
	var pairs []string
	for _, line := range response["Set-Cookie"] {
		pair, _, _ := strings.Cut(line, ";")
		pairs = append(pairs, pair)
	}
	return strings.Join(pairs, "; ")
}
