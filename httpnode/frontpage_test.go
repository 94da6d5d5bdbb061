package httpnode

import (
	"net/http"
	"strings"
	"testing"
)

// TestFrontPage checks that only browsers get the page, and only if it is enabled.
func TestFrontPage(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	for _, test := range []struct {
		method, path, accept string
		off                  bool
		want                 int
	}{
		{"GET", "/", browser, false, 200},
		{"HEAD", "/", browser, false, 200},
		{"GET", "/", browser, true, 404},
		{"GET", "/", "*/*", false, 404},
		{"PUT", "/", browser, false, 404},
		{"GET", "/index.html", browser, false, 404},
	} {
		n := fakeNode(t, &fakeMachine{}, Config{NoPage: test.off})
		w := do(n.Handler(), test.method, test.path, "", "Accept", test.accept)
		if w.Code != test.want {
			t.Errorf("%+v: status %d", test, w.Code)
		}
		if test.want != http.StatusOK {
			continue
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("policy: %s", policy)
		}
		if strings.Contains(w.Body.String(), "{{") {
			t.Error("a part of the page is missing")
		}
	}
}
