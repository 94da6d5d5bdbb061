package httpnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

const eventStreamType = "text/event-stream"

// openStream requests a stream and returns the response once its header has arrived.
func openStream(t *testing.T, client *http.Client, url string, header ...string) *http.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), longTimeout)
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", eventStreamType)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response
}

// readUntil reads a stream up to the text want, or to its end if want is "".
func readUntil(t *testing.T, response *http.Response, want string) string {
	t.Helper()
	var text strings.Builder
	for want == "" || !strings.HasSuffix(text.String(), want) {
		if _, err := io.CopyN(&text, response.Body, 1); want == "" && errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("%s: no %q: %v, after %q", response.Status, want, err, &text)
		}
	}
	return text.String()
}

// wantRefusal checks that a program gets 503, and that a browser gets a stream that makes it retry.
func wantRefusal(t *testing.T, url, reason string) {
	t.Helper()
	r := openStream(t, http.DefaultClient, url)
	if text := readUntil(t, r, ""); r.StatusCode != 503 || !strings.Contains(text, reason) {
		t.Errorf("a program gets %s %s", r.Status, text)
	}
	r = openStream(t, http.DefaultClient, url, "User-Agent", "Mozilla/5.0", "Cache-Control", "no-cache")
	if text := readUntil(t, r, ""); r.StatusCode != 200 || r.Header.Get("Content-Type") != eventStreamType || !strings.Contains(text, reason) {
		t.Errorf("a browser gets %s %s", r.Status, text)
	}
}

func TestStreamAtDeletedNode(t *testing.T) {
	t.Parallel()
	nodes := serveCluster(t, 3, Config{}).Nodes()
	url := "http://" + nodes[2].Address() + listingPath
	r := openStream(t, http.DefaultClient, url)
	send(t, "DELETE", "http://"+nodes[0].Address()+"/key-value-store-view", `{"socket-address":"`+nodes[2].Address()+`"}`)
	readUntil(t, r, "")
	wantRefusal(t, url, "was deleted")
}

// TestStreamAtStop checks that a stream continues during shutdown for as long as requests are served, and then ends.
func TestStreamAtStop(t *testing.T) {
	n, address := serveNode(t, nil, Config{})
	n.leaving.Store(true)
	r := openStream(t, http.DefaultClient, "http://"+address+listingPath)
	send(t, "PUT", "http://"+address+keyPathPrefix+"a", `{"value":"late"}`)
	readUntil(t, r, "late")
	n.startDraining()
	readUntil(t, r, "")
	wantRefusal(t, "http://"+address+listingPath, "is shutting down; watch")
}

func TestStreamBegins(t *testing.T) {
	t.Parallel()
	n, address := serveNode(t, nil, Config{})
	other, _ := serveNode(t, nil, Config{})
	tokenOf := func(n *Node) string {
		return do(n.Handler(), "PUT", keyPathPrefix+"a", `{"value":1}`).Header().Get(tokenHeader)
	}
	own, foreign := tokenOf(n), tokenOf(other)
	for _, test := range []struct{ query, last, want string }{
		{"", own, ": age-ms "},
		{"", foreign, `"all":true`},
		{"", "damaged", `"all":true`},
		{"causal-metadata=" + foreign + "," + own, "", `"all":true`},
		{"pulse=1&last-event-id=" + own, "", `data: {"entries":[],"age-ms":`},
		{"last-event-id=" + foreign, own, ": age-ms "},
	} {
		r := openStream(t, http.DefaultClient, "http://"+address+listingPath+"?"+test.query, "Last-Event-ID", test.last)
		if text := readUntil(t, r, "\n\n"); !strings.Contains(text, test.want) {
			t.Errorf("%+v: %q", test, text)
		}
	}
	for _, query := range []string{"pulse=0", "pulse=16", "pulse=1s", "pulse=1&pulse=2", "values=no", "key=a&prefix=", "key=", "limit=1", "%zz"} {
		if w := do(n.Handler(), "HEAD", listingPath+"?"+query, "", "Accept", eventStreamType); w.Code != 400 {
			t.Errorf("%s: %d", query, w.Code)
		}
	}
	if w := do(n.Handler(), "HEAD", listingPath, "", "Accept", eventStreamType); w.Code != 200 || w.Body.Len() > 0 {
		t.Errorf("HEAD: %d %s", w.Code, w.Body)
	}
}

// TestStreamsOfSecuredCluster opens streams on one HTTP/2 connection, and revokes the permission for one of them.
func TestStreamsOfSecuredCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority, cert, key := issueCert(t)
	list := func(prefix string) string {
		return writeTestFile(t, dir, "clients", fmt.Appendf(nil, "app %s read,write\npage %s read,write %s\n", auth.HashSecret("a"), auth.HashSecret("p"), prefix))
	}
	_, address := serveNode(t, nil, Config{MaxConnections: 2, Doors: Security{CertFile: writeTestFile(t, dir, "cert", cert), KeyFile: writeTestFile(t, dir, "key", key), ClientsFile: list("b")}})
	client := tlsClient(t, authority.PEM, true)
	client.Transport.(*http.Transport).ForceAttemptHTTP2 = true
	base, cookie := "https://"+address, secretCookie+"=p"
	wide, narrow := openStream(t, client, base+listingPath+"?prefix=b", "Cookie", cookie), openStream(t, client, base+listingPath+"?prefix=bb", "Cookie", cookie)
	if wide.ProtoMajor != 2 || wide.StatusCode != 200 {
		t.Fatal(wide.Proto, wide.Status)
	}
	for path, want := range map[string]int{listingPath + "?prefix=b": 503, listingPath + "?prefix=a": 403, listingPath + "?key=b": 503, keyPathPrefix + "b": 401} {
		if r := openStream(t, client, base+path, "Cookie", cookie); r.StatusCode != want {
			t.Errorf("%s with the cookie: %s, want %d", path, r.Status, want)
		}
	}
	if r := openStream(t, client, base+keyPathPrefix+"b?session=cookie", "Authorization", "Bearer a"); len(r.Cookies()) == 0 || !r.Cookies()[0].Secure {
		t.Errorf("cookies of a session: %v", r.Cookies())
	}
	list("bb")
	readUntil(t, wide, "")
	if _, err := httpStatus(client, "PUT", base+keyPathPrefix+"bb", `{"value":"news"}`, "a"); err != nil {
		t.Fatal(err)
	}
	readUntil(t, narrow, "news")
}
