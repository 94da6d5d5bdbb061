package clients

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// newBalancer returns the URL of a proxy that acts like a TCP load balancer. A connection stays with the node that was
// the target when it was opened, and ends when that node closes it.
func newBalancer(t *testing.T, target *atomic.Pointer[storetest.Node]) string {
	t.Helper()
	type nodeKey struct{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		proxy := httputil.ReverseProxy{
			Rewrite: func(p *httputil.ProxyRequest) {
				p.Out.URL.Scheme = "http"
				p.Out.URL.Host = r.Context().Value(nodeKey{}).(*storetest.Node).Address
			},
			ModifyResponse: func(response *http.Response) error {
				if response.Close {
					w.Header().Set("Connection", "close")
				}
				return nil
			},
			ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		}
		proxy.ServeHTTP(w, r)
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, nodeKey{}, target.Load())
	}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// testBalancer isolates the node to which all of the clients' connections lead.
func testBalancer(t *testing.T, d *driver) {
	store := storetest.New(t)
	var target atomic.Pointer[storetest.Node]
	target.Store(store.Nodes[0])
	var clients [2]remote
	for i := range clients {
		clients[i] = d.openPinned(fmt.Sprint(i), 30, newBalancer(t, &target))
		clients[i].do("put", "login", "ada", object{"replicas": "all"}).succeeds()
	}
	store.Partition(store.Nodes[0])
	awaitAlone(t, store.Nodes[0])
	d.openPinned("direct", 30, store.Nodes[1].Address).do("delete", "login").returns(true)
	for _, c := range clients {
		c.do("get", "login", available).returns("ada")
	}
	target.Store(store.Nodes[1])

	clients[0].do("put", "k", 1).succeeds()
	clients[1].do("get", "login").returns("absent")
}

// testSlowNode delays every response of the only node for longer than a probe or a discovery waits.
func testSlowNode(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	var writes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			writes.Add(1)
		}
		response := recordResponse(node, r)
		time.Sleep(2500 * time.Millisecond)
		replay(response)(w, r)
	}))
	t.Cleanup(server.Close)
	c := d.openPinned("a", 30, server.URL)
	c.do("put", "k", 1).succeeds()
	c.do("get", "k").returns(1)
	if n := writes.Load(); n != 1 {
		t.Errorf("the write was sent %d times, want once", n)
	}
}

// testProxyWithoutReadiness hangs a node behind a proxy that passes /healthz, but responds to /readyz itself.
func testProxyWithoutReadiness(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	for _, status := range []int{http.StatusOK, http.StatusNotFound, http.StatusServiceUnavailable} {
		var hung atomic.Value // the address that has received the write
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				hung.Store(r.Host)
			}
			switch {
			case r.URL.Path == "/readyz":
				w.WriteHeader(status)
			case hung.Load() == r.Host:
				_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
				<-r.Context().Done()
			default:
				proxyTo(node, w, r)
			}
		})
		var urls []string
		for range 2 {
			server := httptest.NewServer(handler)
			t.Cleanup(server.Close)
			urls = append(urls, server.URL)
		}
		o := d.openPinned(fmt.Sprint(status), 20, urls...).do("put", "k", 1, object{"id": false})
		o.fails("unknown").wantMessage("the node stopped responding")
		if strings.Contains(o.Text, "Error(") {
			t.Errorf("the message %q names the class of an exception", o.Text)
		}
	}
}

// testProxyWithoutNode starts a client while its proxy cannot reach the node, or loses it during a response. That does
// not show that the node ignores idempotency keys, so the first write must have one.
func testProxyWithoutNode(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	for name, fail := range map[string]http.HandlerFunc{
		"502":       func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) },
		"504":       func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) },
		"truncated": cutOff(node, 0.5),
	} {
		var statusRequests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/sequitur/nodes" && statusRequests.Add(1) <= 3 {
				fail(w, r)
				return
			}
			if r.Method == http.MethodPut && r.Header.Get(idHeader) == "" {
				t.Errorf("%s: the write has no idempotency key", name)
			}
			proxyTo(node, w, r)
		}))
		t.Cleanup(server.Close)
		d.openPinned(name, 30, server.URL).do("put", "k", 1).succeeds()
	}
}
