package clients

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

const idHeader = "Idempotency-Key"

// faultProxy is a reverse proxy that lets a test case intercept the requests on keys.
type faultProxy struct {
	url    string
	handle atomic.Pointer[interceptor]
	edit   atomic.Pointer[func(object)] // if set, changes the status that the node reports
	lags   atomic.Bool                  // if set, all responses say that the node lags

	lagReported atomic.Bool // a response has reported the lag

	mu       sync.Mutex
	requests []request // the requests on keys since the last call of set
}

// request holds the idempotency key and the parameters w and quorum of a recorded request.
type request struct {
	id, w  string
	quorum bool
}

// interceptor handles a request on keys. n numbers the requests from 1.
type interceptor func(n int64, w http.ResponseWriter, r *http.Request)

func newFaultProxy(t *testing.T, node *storetest.Node) *faultProxy {
	t.Helper()
	f := new(faultProxy)
	f.routeTo(node)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.lags.Load() {
			w.Header().Set("Sequitur-Lagging", "true")
			f.lagReported.Store(true)
		}
		switch edit := f.edit.Load(); {
		case strings.HasPrefix(r.URL.Path, "/key-value-store"):
			f.mu.Lock()
			f.requests = append(f.requests, request{r.Header.Get(idHeader), r.URL.Query().Get("w"), r.URL.Query().Get("quorum") == "true"})
			n := len(f.requests)
			f.mu.Unlock()
			(*f.handle.Load())(int64(n), w, r)
		case r.URL.Path == "/sequitur/nodes" && edit != nil:
			var status object
			if json.Unmarshal(recordResponse(node, r).Body.Bytes(), &status) != nil {
				panic(http.ErrAbortHandler)
			}
			(*edit)(status)
			_ = json.NewEncoder(w).Encode(status) // the client may be gone
		default:
			proxyTo(node, w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	f.url = server.URL
	return f
}

func (f *faultProxy) set(d interceptor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = nil
	f.handle.Store(&d)
}

func (f *faultProxy) editStatus(edit func(status object)) { f.edit.Store(&edit) }

func (f *faultProxy) routeTo(node *storetest.Node) {
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) { proxyTo(node, w, r) })
}

// interceptNext intercepts the next request only, and forwards later ones to node.
func (f *faultProxy) interceptNext(node *storetest.Node, disturb http.HandlerFunc) {
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		if n == 1 {
			disturb(w, r)
		} else {
			proxyTo(node, w, r)
		}
	})
}

// attempts describes the requests so far. "none" is a request without an idempotency key, and "id2 w=1" is one with
// the second distinct idempotency key and w=1.
func (f *faultProxy) attempts() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	names := map[string]string{"": "none"}
	for _, r := range f.requests {
		if names[r.id] == "" {
			names[r.id] = fmt.Sprint("id", len(names))
		}
		all = append(all, strings.TrimSuffix(names[r.id]+" w="+r.w, " w="))
	}
	return all
}

// attemptsWithQuorum is like attempts, but appends " quorum" for a request with quorum=true.
func (f *faultProxy) attemptsWithQuorum() []string {
	all := f.attempts()
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range all {
		if f.requests[i].quorum {
			all[i] += " quorum"
		}
	}
	return all
}

// ids returns the idempotency keys of the requests so far.
func (f *faultProxy) ids() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.requests {
		all = append(all, r.id)
	}
	return all
}

func (f *faultProxy) wantAttempts(t *testing.T, want ...string) {
	t.Helper()
	if got := f.attempts(); !slices.Equal(got, want) {
		t.Fatalf("the client has sent %q, want %q", got, want)
	}
}

func (f *faultProxy) wantRequests(t *testing.T, least, most int) {
	t.Helper()
	if n := len(f.attempts()); n < least || n > most {
		t.Fatalf("the client has sent %d requests, want %d to %d", n, least, most)
	}
}

func proxyTo(node *storetest.Node, w http.ResponseWriter, r *http.Request) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Address})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.ServeHTTP(w, r)
}

// recordResponse forwards r to node and returns the response.
func recordResponse(node *storetest.Node, r *http.Request) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	proxyTo(node, response, r)
	return response
}

// awaitAlone waits until node considers all other nodes down.
func awaitAlone(t *testing.T, node *storetest.Node) {
	t.Helper()
	await(t, "the node is alone", func() bool {
		view := recordResponse(node, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Address+"/key-value-store-view", nil))
		return strings.Contains(view.Body.String(), fmt.Sprintf(`"view":%q`, node.Address))
	})
}

// rejection returns a handler that responds like a node that rejects a request without applying it.
func rejection(status int, code, needs string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error":"refused","code":%q,"needs":%q,"message":"Error in %s"}`, code, needs, r.Method)
	}
}

// replay returns a handler that repeats a recorded response.
func replay(response *httptest.ResponseRecorder) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		maps.Copy(w.Header(), response.Header())
		w.Header().Del("Date") // clients set their deadlines by it
		w.WriteHeader(response.Code)
		w.Write(response.Body.Bytes())
	}
}

// cutOff returns a handler that forwards a request to node and breaks the connection after the given fraction of the
// response body. With a negative fraction, it breaks the connection before the status.
func cutOff(node *storetest.Node, share float64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		whole := recordResponse(node, r)
		if share >= 0 {
			maps.Copy(w.Header(), whole.Header())
			w.WriteHeader(whole.Code)
			w.Write(whole.Body.Bytes()[:int(share*float64(whole.Body.Len()))])
			w.(http.Flusher).Flush()
		}
		panic(http.ErrAbortHandler)
	}
}
