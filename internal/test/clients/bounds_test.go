package clients

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/token"
)

// opaque is a token that no client can decode.
const opaque = "opaque-token-"

// fakeNode serves requests on keys with handle, and returns its URL.
func fakeNode(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
		if strings.HasPrefix(r.URL.Path, "/key-value-store") {
			handle(w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// testQueue begins more writes than a client runs at once. The node holds them until it has the limit, and the client
// has since renewed a lease.
func testQueue(t *testing.T, d *driver) {
	const limit, calls = 256, 300
	const ttl = 15 // seconds; a client that stalls for most of them loses the lease, and never renews it
	var held atomic.Int64
	open, release := context.WithCancel(t.Context())
	defer release()
	c := d.openPinned("a", 50, fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/app/") {
			held.Add(1)
			select {
			case <-open.Done():
			case <-r.Context().Done(): // a health check has timed out
			}
			held.Add(-1)
		} else if n := held.Load(); n >= limit && open.Err() == nil {
			if n != limit {
				t.Errorf("%d writes are in flight, want %d", n, limit)
			}
			release()
		}
		fmt.Fprintf(w, `{"message":"ok","causal-metadata":%q,"value":{"number":1},"results":[{"key":"lease","existed":false,"value":{"number":1}}]}`, opaque)
	}))
	c.do("try acquire", "lease", "me", ttl).succeeds()
	puts := list{"together"}
	for i := range calls {
		puts = append(puts, list{"put", fmt.Sprint("app/", i), i})
	}
	c.do(puts...).succeeds()
}

// testSharedHealthCheck holds many writes until the node has passed a slow health check. A check for each write would
// double the connections to a node that is already slow, and could time out for that reason alone.
func testSharedHealthCheck(t *testing.T, d *driver) {
	var checking atomic.Int64
	checked, release := context.WithCancel(t.Context())
	defer release()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case r.URL.Path == "/readyz":
			if checking.Add(1) == 2 {
				t.Error("two health checks are in flight")
			}
			time.Sleep(100 * time.Millisecond) // the other writes become due for a check
			checking.Add(-1)
			release()
		case r.Method == http.MethodPut:
			<-checked.Done()
			fmt.Fprintf(w, `{"message":"ok","causal-metadata":%q}`, opaque)
		}
	}))
	t.Cleanup(server.Close)
	puts := list{"together"}
	for i := range 10 {
		puts = append(puts, list{"put", fmt.Sprint("app/", i), i})
	}
	d.openPinned("a", 50, server.URL).do(puts...).succeeds()
}

// testQueueBehindRetries checks that calls that are retrying let queued calls start. The node rejects each write until it
// has seen all of them.
func testQueueBehindRetries(t *testing.T, d *driver) {
	const calls = 260
	var mu sync.Mutex
	seen := make(map[string]bool)
	c := d.openPinned("a", 50, fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		seen[r.URL.Path] = true
		all := len(seen) >= calls
		mu.Unlock()
		if !all {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"error":"Shard is down","code":"unavailable","message":"Error in PUT"}`)
			return
		}
		fmt.Fprintf(w, `{"message":"ok","causal-metadata":%q}`, opaque)
	}))
	puts := list{"together"}
	for i := range calls {
		puts = append(puts, list{"put", fmt.Sprint("app/", i), i})
	}
	c.do(puts...).succeeds()
}

// watchTokens consumes a step for each token from a fake node, and returns the session. The node merges tokens by
// returning the last one.
func watchTokens(t *testing.T, d *driver, tokens ...string) string {
	t.Helper()
	c := d.openPinned("a", 20, fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept") != "text/event-stream" {
			sent := r.Header.Get(tokenHeader)
			fmt.Fprintf(w, `{"message":"ok","causal-metadata":%q}`, sent[strings.LastIndex(sent, ",")+1:])
			return
		}
		for _, text := range tokens {
			fmt.Fprintf(w, `data: {"entries":[{"key":"k","value":1}],"age-ms":0,"elapsed-ms":0,"causal-metadata":%q}`+"\n\n", text)
		}
	}))
	c.do("watch", "").succeeds()
	for range tokens {
		c.do("step").returns(step(false, object{"k": 1}))
	}
	return c.do("seen").text()
}

// testWatchKeepsClock has an event whose token covers the writes of the previous one, but not its clock.
func testWatchKeepsClock(t *testing.T, d *driver) {
	issue := func(clock hlc.Time, seq uint64) string {
		text, _ := token.NewCodec(1, token.Secret{1}).Append(nil, nil, causal.Context{Epoch: 1, Clock: clock, Vector: causal.Vector{{Replica: 1, Seq: seq}}})
		return string(text)
	}
	if got, want := watchTokens(t, d, issue(9, 1), issue(5, 2), issue(6, 3)), issue(9, 1)+","+issue(6, 3); got != want {
		t.Errorf("the session is %s, want %s", got, want)
	}
}

// testWatchOpaqueTokens checks that a watch bounds a session that the client cannot prune.
func testWatchOpaqueTokens(t *testing.T, d *driver) {
	tokens := make([]string, 50)
	for i := range tokens {
		tokens[i] = fmt.Sprintf("%s%0200d", opaque, i)
	}
	if seen := watchTokens(t, d, tokens...); len(seen) > 4096 || !strings.HasSuffix(seen, tokens[len(tokens)-1]) {
		t.Errorf("the session has %d bytes, want at most 4096 and the last token", len(seen))
	}
}
