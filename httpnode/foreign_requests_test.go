package httpnode

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

func TestEveryRouteRejectsForeignRequests(t *testing.T) {
	n := realNode(t, Config{AllowedHosts: []string{"kv.test"}})
	for _, r := range append(n.routes(n.clients), route{method: http.MethodGet, path: "/"}) {
		w := do(n.Handler(), r.method, "http://other.test"+r.path, "")
		if body := w.Body.String(); w.Code != http.StatusForbidden || !strings.Contains(body, "other.test") || !strings.Contains(body, "--host-allowlist") {
			t.Errorf("%s %s for another host: %d %.200s", r.method, r.path, w.Code, body)
		}
		if r.method != http.MethodPost {
			continue
		}
		w = do(n.Handler(), r.method, "http://kv.test"+r.path, "", "Origin", "http://other.test", "Content-Type", "text/plain")
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "cross-site") {
			t.Errorf("a cross-site form for %s: %d %.200s", r.path, w.Code, w.Body)
		}
	}
}

// TestForeignRequestsOnConnection covers the fast path, and a peer's request whose body does not end.
func TestForeignRequestsOnConnection(t *testing.T) {
	_, address := serveNode(t, nil, Config{AllowedHosts: []string{"kv.test"}})
	c := connect(t, address)
	const post = "POST %s HTTP/1.1\r\nHost: %s\r\n%sContent-Length: 9\r\n\r\n" + `{"add":1}`
	c.send(fmt.Sprintf(post, keyX, "other.test", ""))
	c.wantResponse(t, http.StatusForbidden, "other.test")
	c.send(fmt.Sprintf(post, keyX, "kv.test", "Sec-Fetch-Site: cross-site\r\n"))
	c.wantResponse(t, http.StatusForbidden, "cross-site")
	c.send("GET " + keyX + " HTTP/1.1\r\nHost: kv.test\r\n\r\n")
	c.wantResponse(t, http.StatusNotFound, "does not exist")
	c.send("POST " + peers.Path + " HTTP/1.1\r\nHost: other.test\r\nTransfer-Encoding: chunked\r\n\r\n")
	c.wantResponse(t, http.StatusForbidden, "other.test")
}

// TestProxyMayAllowOtherSites sends the requests that follow a preflight request to a proxy.
func TestProxyMayAllowOtherSites(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for _, method := range []string{http.MethodPut, http.MethodGet, http.MethodDelete} {
		w := do(h, method, "http://proxy.test"+keyX, `{"value":1}`, "Origin", "http://app.test", "Sec-Fetch-Site", "cross-site")
		if w.Code >= http.StatusBadRequest {
			t.Errorf("%s: %d %s", method, w.Code, w.Body)
		}
	}
}

func TestAllowedHosts(t *testing.T) {
	status := func(allowed []string, host string) int {
		config := Config{AllowedHosts: allowed, ListenAddress: "inner.test:8085"}
		config.Machine.Address = "node1:8085"
		r := httptest.NewRequest(http.MethodGet, "/", http.NoBody)
		r.Host = host
		w := httptest.NewRecorder()
		rejectForeignRequests(newHostList(&config), http.HandlerFunc(serveOptions)).ServeHTTP(w, r)
		return w.Code
	}
	list := []string{"KV.example.com", "proxy.test:8443"}
	for _, host := range []string{
		"kv.example.com", "kv.EXAMPLE.com.:443", "proxy.test", "node1:8085", "node1:8081", "inner.test:8085",
		"localhost", "localhost:8081", "app.localhost", "127.0.0.1:8081", "192.0.2.1", "[::1]", "[2001:db8::1]:8085", "",
	} {
		if got := status(list, host); got != http.StatusNoContent {
			t.Errorf("the host %q gets %d", host, got)
		}
	}
	for _, host := range []string{"example.com", "a.kv.example.com", "kv.example.com.other.test", "localhost.other.test", "127.0.0.1.other.test:8081", "node2:8085"} {
		if got := status(list, host); got != http.StatusForbidden {
			t.Errorf("the host %q gets %d", host, got)
		}
		for _, open := range [][]string{nil, {"kv.test", anyHost}} {
			if got := status(open, host); got != http.StatusNoContent {
				t.Errorf("with the list %q, the host %q gets %d", open, host, got)
			}
		}
	}
}

func TestMalformedAllowedHosts(t *testing.T) {
	for host, valid := range map[string]bool{
		"kv.test": true, "kv.test:443": true, "::1": true, "[::1]": true, "*": true,
		"": false, "https://kv.test": false, "kv.test/": false, "*.kv.test": false, ".kv.test": false, "a.test b.test": false,
	} {
		config := Config{AllowedHosts: []string{host}}
		config.Machine.Address = testAddress
		if err := config.Check(); (err == nil) != valid {
			t.Errorf("%q: %v", host, err)
		}
	}
}
