package httpnode

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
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
	h := realNode(t, Config{AllowedHosts: []string{"proxy.test"}}).Handler()
	for _, method := range []string{http.MethodPut, http.MethodGet, http.MethodDelete} {
		w := do(h, method, "http://proxy.test"+keyX, bodyFor(method), "Origin", "http://app.test", "Sec-Fetch-Site", "cross-site")
		if w.Code >= http.StatusBadRequest {
			t.Errorf("%s: %d %s", method, w.Code, w.Body)
		}
	}
}

func TestAllowedHosts(t *testing.T) {
	check := func(config Config, want int, hosts ...string) {
		t.Helper()
		config.ListenAddress = "inner.test:8085"
		config.Machine = core.Config{Address: "node1.test:8085", View: []string{"node2.test:8085"}}
		config.Dialer = noNetwork{}
		h := idleNode(t, config).Handler()
		for _, host := range hosts {
			if w := do(h, http.MethodGet, "http://"+host+healthPath, ""); w.Code != want {
				t.Errorf("with the list %q, the host %q gets %d, want %d", config.AllowedHosts, host, w.Code, want)
			}
		}
	}
	private := []string{
		"node1.test:8081", "node2.test", "inner.test:8085", "node3:8085", "localhost", "localhost:8081", "app.localhost",
		"127.0.0.1:8081", "192.0.2.1", "[::1]", "[2001:db8::1]:8085", "host.docker.internal", "kv.store.svc", "kv.store.svc.cluster.local.", "",
	}
	listed := []string{"kv.example.com", "kv.EXAMPLE.com.:443", "proxy.test"}
	foreign := []string{
		"example.com", "a.kv.example.com", "kv.example.com.other.test", "localhost.other.test", "127.0.0.1.other.test:8081",
		"kv.internal.other.test", "other.notsvc",
	}
	check(Config{}, http.StatusOK, private...)
	check(Config{}, http.StatusForbidden, slices.Concat(listed, foreign)...)
	list := []string{"KV.example.com", "proxy.test:8443"}
	check(Config{AllowedHosts: list}, http.StatusOK, slices.Concat(private, listed)...)
	check(Config{AllowedHosts: list}, http.StatusForbidden, foreign...)
	check(Config{AllowedHosts: []string{"kv.test", anyHost}}, http.StatusOK, foreign...)

	secured := Security{ClientsFile: emptyClientsFile(t)}
	check(Config{Doors: secured}, http.StatusOK, foreign...)
	check(Config{Doors: secured, AllowedHosts: list}, http.StatusForbidden, foreign...)
	public := Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", []byte("anybody - read\n"))}
	check(Config{Doors: public}, http.StatusForbidden, foreign...)

	h := realNode(t, Config{AllowedHosts: list}).Handler()
	if w := do(h, http.MethodGet, "https://other.test"+healthPath, ""); w.Code != http.StatusOK {
		t.Errorf("a request over TLS gets %d", w.Code)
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
