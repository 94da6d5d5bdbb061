package clienttest

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// front is a proxy. A case decides what becomes of each request about keys.
type front struct {
	url    string
	handle atomic.Pointer[disturbance]
	asked  atomic.Int64 // requests about keys since the last call of set
}

// disturbance handles a request about keys; n counts them from 1.
type disturbance func(n int64, w http.ResponseWriter, r *http.Request)

func newFront(t *testing.T, node *storetest.Node) *front {
	t.Helper()
	f := new(front)
	f.leadTo(node)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/key-value-store") {
			(*f.handle.Load())(f.asked.Add(1), w, r)
		} else {
			pass(node, w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	f.url = server.URL
	return f
}

func (f *front) set(d disturbance) {
	f.asked.Store(0)
	f.handle.Store(&d)
}

func (f *front) leadTo(node *storetest.Node) {
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) { pass(node, w, r) })
}

// first disturbs the next request alone.
func (f *front) first(node *storetest.Node, disturb http.HandlerFunc) {
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		if n == 1 {
			disturb(w, r)
		} else {
			pass(node, w, r)
		}
	})
}

func (f *front) wantAsked(t *testing.T, least, most int64) {
	t.Helper()
	if n := f.asked.Load(); n < least || n > most {
		t.Fatalf("the client has sent %d requests, want %d to %d", n, least, most)
	}
}

func pass(node *storetest.Node, w http.ResponseWriter, r *http.Request) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Address})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.ServeHTTP(w, r)
}

// cutOff has a node answer, and breaks the connection after a share of the body; below 0, before the status.
func cutOff(node *storetest.Node, share float64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		whole := httptest.NewRecorder()
		pass(node, whole, r)
		if share >= 0 {
			for name, values := range whole.Header() {
				w.Header()[name] = values
			}
			w.WriteHeader(whole.Code)
			w.Write(whole.Body.Bytes()[:int(share*float64(whole.Body.Len()))])
			w.(http.Flusher).Flush()
		}
		panic(http.ErrAbortHandler)
	}
}
