package clienttest

import (
	"encoding/json"
	"fmt"
	"log/slog"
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

// front is a proxy. A case decides what becomes of each request about keys.
type front struct {
	url    string
	handle atomic.Pointer[disturbance]
	window atomic.Pointer[string] // which it tells in place of the node's

	mu    sync.Mutex
	asked []request // about keys, since the last call of set
}

// request is what a case wants to know of one.
type request struct{ id, w string }

// disturbance handles a request about keys; n counts them from 1.
type disturbance func(n int64, w http.ResponseWriter, r *http.Request)

func newFront(t *testing.T, node *storetest.Node) *front {
	t.Helper()
	f := new(front)
	f.leadTo(node)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch window := f.window.Load(); {
		case strings.HasPrefix(r.URL.Path, "/key-value-store"):
			f.mu.Lock()
			f.asked = append(f.asked, request{r.Header.Get(idHeader), r.URL.Query().Get("w")})
			n := len(f.asked)
			f.mu.Unlock()
			(*f.handle.Load())(int64(n), w, r)
		case r.URL.Path == "/sequitur/nodes" && window != nil:
			var told object
			if json.Unmarshal(recorded(node, r).Body.Bytes(), &told) != nil {
				panic(http.ErrAbortHandler)
			}
			if told["repeat-window-seconds"] = json.Number(*window); *window == "" {
				delete(told, "repeat-window-seconds")
			}
			_ = json.NewEncoder(w).Encode(told) // the client may be gone
		default:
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
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = nil
	f.handle.Store(&d)
}

// tellWindow sets for how many seconds the node seems to keep ids; "": it does not tell.
func (f *front) tellWindow(seconds string) { f.window.Store(&seconds) }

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

// attempts describes the requests so far: "none" has no id, and "id2 w=1" has the second id and that w.
func (f *front) attempts() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	names := map[string]string{"": "none"}
	for _, r := range f.asked {
		if names[r.id] == "" {
			names[r.id] = fmt.Sprint("id", len(names))
		}
		all = append(all, strings.TrimSuffix(names[r.id]+" w="+r.w, " w="))
	}
	return all
}

func (f *front) wantAttempts(t *testing.T, want ...string) {
	t.Helper()
	if got := f.attempts(); !slices.Equal(got, want) {
		t.Fatalf("the client has sent %q, want %q", got, want)
	}
}

func (f *front) wantAsked(t *testing.T, least, most int) {
	t.Helper()
	if n := len(f.attempts()); n < least || n > most {
		t.Fatalf("the client has sent %d requests, want %d to %d", n, least, most)
	}
}

func pass(node *storetest.Node, w http.ResponseWriter, r *http.Request) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Address})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.ServeHTTP(w, r)
}

// recorded is the answer of a node.
func recorded(node *storetest.Node, r *http.Request) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	pass(node, answer, r)
	return answer
}

// awaitAlone waits until a node counts all others as down.
func awaitAlone(t *testing.T, node *storetest.Node) {
	t.Helper()
	await(t, "the node is alone", func() bool {
		view := recorded(node, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Address+"/key-value-store-view", nil))
		return strings.Contains(view.Body.String(), fmt.Sprintf(`"view":%q`, node.Address))
	})
}

// refusal answers as a node does that has done nothing.
func refusal(status int, code, needs string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error":"refused","code":%q,"needs":%q,"message":"Error in %s"}`, code, needs, r.Method)
	}
}

// cutOff has a node answer, and breaks the connection after a share of the body; below 0, before the status.
func cutOff(node *storetest.Node, share float64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		whole := recorded(node, r)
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
