package httpnode

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

const bytesX = bytesPathPrefix + "x"

func wantStatusAndText(t *testing.T, w *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("got %d %.200q, want %d with %q", w.Code, w.Body, status, text)
	}
}

func TestBytesRoundTrip(t *testing.T) {
	n := realNode(t, Config{})
	h := n.Handler()
	for _, test := range []struct{ body, sent, returned string }{
		{"", "", bytesvalue.DefaultType},
		{"\x1f\x8b\x00", formType, bytesvalue.DefaultType},
		{`{ "value": "add", "a": {"ttl": 0}, "b": "}\"ttl\":" }`, "application/json", "application/json"},
		{"é", `text/plain; charset="utf-8"`, `text/plain; charset="utf-8"`},
		{strings.Repeat("\xff\x00", DefaultMaxValueSize/2), "image/png", "image/png"},
	} {
		written := do(h, "POST", bytesX, test.body, "Content-Type", test.sent)
		w := do(h, "GET", bytesX, "")
		if w.Body.String() != test.body || w.Header().Get("Content-Type") != test.returned {
			t.Errorf("%.30q is returned as %.30q with %v", test.body, w.Body, w.Header())
		}
		if got := do(h, "HEAD", bytesX, "").Header().Get("Content-Length"); got != strconv.Itoa(len(test.body)) {
			t.Errorf("HEAD states %s bytes, want %d", got, len(test.body))
		}
		for _, path := range []string{bytesX, keyX} {
			wantStatusAndText(t, do(h, "GET", path, "", ifNoneMatch, written.Header().Get("Etag")), http.StatusNotModified, "")
		}
	}
	do(h, "PUT", keyX, `{"value":{"$bytes":"?"}}`)
	wantJSON(t, do(h, "GET", bytesX, ""), 200, `{"$bytes":"?"}`)
	wantNothingReserved(t, n)
}

func TestBytesOptions(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for range 2 {
		wantStatusAndText(t, do(h, "POST", bytesX+"?ttl=600", "a", ifNoneMatch, "*", idempotencyKeyHeader, "1"), 201, `"expires"`)
	}
	wantStatusAndText(t, do(h, "PUT", bytesX+"?keep-ttl=true", "kept"), 200, `"expires"`)
	wantStatusAndText(t, do(h, "POST", bytesX, "b", idempotencyKeyHeader, "1"), 422, "")
	wantStatusAndText(t, do(h, "PUT", bytesX, "b", ifNoneMatch, "*"), 412, `"$bytes":"a2VwdA=="`)
	wantStatusAndText(t, do(h, "PUT", bytesX+"?nx", "b"), 400, "not a parameter")
	wantStatusAndText(t, do(h, "PUT", bytesX, "b", "Content-Type", "é"), 400, "printable ASCII")
	wantStatusAndText(t, do(h, "PUT", bytesX, "b", "Content-Range", "bytes 1-1/2"), 400, "Content-Range")
	for _, encoding := range []string{"gzip", "aws-chunked", "identity, br"} {
		wantStatusAndText(t, do(h, "PUT", bytesX, "b", "Content-Encoding", encoding), 415, encoding)
	}
	wantStatusAndText(t, do(h, "PUT", bytesPathPrefix, "b"), 404, bytesPathPrefix)
	wantStatusAndText(t, do(h, "GET", bytesX+"?quorum=true", ""), 200, "kept")
}

func TestChangeDoesNotReplaceBytes(t *testing.T) {
	n := realNode(t, Config{})
	h := n.Handler()
	for _, change := range []string{
		`{"touch":true,"ttl":60}`, "\ufeff {\"touch\": true}\n", `{"tuch":true,"ttl":60}`, `{"touch":true,"ttl":60`,
		`{"a":["}"], "add" :1}`, `{"insert":[1]}`, `{"remove":[1]}`, `{"lease":"a"}`, `{"wait":""}`, `{"leave":"1"}`,
	} {
		do(h, "PUT", bytesX, "file")
		for _, contentType := range []string{"", formType, "application/json", "text/plain;charset=UTF-8"} {
			wantStatusAndText(t, do(h, "POST", bytesX, change, "Content-Type", contentType), 400, "POST it to "+keyPathPrefix)
		}
		wantStatusAndText(t, do(h, "GET", bytesX, ""), 200, "file")
		do(h, "PUT", bytesX, change)
		wantStatusAndText(t, do(h, "GET", bytesX, ""), 200, change)
	}
	wantNothingReserved(t, n)
}

func TestBytesCountWithoutEncoding(t *testing.T) {
	const limit = 3000
	h := realNode(t, Config{MaxValueSize: limit}).Handler()
	encoded := func(size int) string {
		text, _ := bytesvalue.Encode(make([]byte, size), "")
		return string(text)
	}
	do(h, "PUT", bytesX, "")
	wantStatusAndText(t, do(h, "PUT", bytesX, strings.Repeat("x", limit+1)), 413, "the limit of a value is 3000 bytes")
	for size, status := range map[int]int{limit: 200, limit + 1: 413} {
		wantStatusAndText(t, do(h, "PUT", bytesX, strings.Repeat("x", size)), status, "")
		wantStatusAndText(t, do(h, "PUT", keyX, `{"value":`+encoded(size)+`}`), status, "")
		changes := `{"changes":[{"key":"a","value":` + encoded(size-3) + `},{"key":"b","value":123}]}`
		wantStatusAndText(t, do(h, "POST", listingPath, changes), status, "")
	}
}

func TestBytesPermissions(t *testing.T) {
	secret := auth.NewSecret()
	clients := writeTestFile(t, t.TempDir(), "clients", []byte("uploader "+auth.HashSecret(secret)+" write x\n"))
	h := realNode(t, Config{Doors: Security{ClientsFile: clients}}).Handler()
	bearer := "Bearer " + secret
	wantStatusAndText(t, do(h, "POST", bytesX, "a", "Authorization", bearer), 201, "")
	wantStatusAndText(t, do(h, "POST", bytesPathPrefix+"y", "a", "Authorization", bearer), 403, "")
	wantStatusAndText(t, do(h, "POST", bytesX, "a", "Authorization", bearer, ifNoneMatch, "*"), 403, "read permission")
	wantStatusAndText(t, do(h, "POST", bytesX+"?keep-ttl", "a", "Authorization", bearer), 403, "read permission")
}

func TestStoredContentCannotRun(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for _, contentType := range []string{"text/html", "image/svg+xml", "text/javascript"} {
		do(h, "PUT", bytesX, "content", "Content-Type", contentType)
		header := do(h, "GET", bytesX, "", "Sec-Fetch-Dest", "document").Header()
		for name, want := range map[string]string{
			"Content-Disposition":          "attachment",
			"Content-Security-Policy":      "sandbox; default-src 'none'",
			"Cross-Origin-Resource-Policy": "same-origin",
			"X-Content-Type-Options":       "nosniff",
		} {
			if got := header.Get(name); got != want {
				t.Errorf("%s: %s is %q, want %q", contentType, name, got, want)
			}
		}
	}
	wantStatusAndText(t, do(h, "GET", bytesX, "", "Sec-Fetch-Dest", "script"), 403, "script")
	wantStatusAndText(t, do(h, "GET", bytesX, "", "Sec-Fetch-Dest", "worker"), 403, "script")
	wantStatusAndText(t, do(h, "GET", bytesX, "", "Service-Worker", "script"), 403, "script")
	if policy := strings.Replace(loadFrontPage().policy, "connect-src 'self'", "", 1); strings.Contains(policy, "'self'") {
		t.Errorf("the node's page may load stored content: %s", policy)
	}
}
