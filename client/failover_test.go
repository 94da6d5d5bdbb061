package client_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// scriptedTransport simulates nodes that respond with the next of their lines, "STATUS BODY". The last line repeats
// forever. The line "silence" sends no response, and "broken" breaks the connection.
type scriptedTransport struct {
	mu       sync.Mutex
	lines    map[string][]string
	requests []string        // the node and the tokens of each request, in order
	dead     map[string]bool // the first address of the node to get a request ignores probes
	first    string
}

func (s *scriptedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	line := s.line(r)
	switch line {
	case "silence":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "broken":
		return nil, io.ErrUnexpectedEOF
	}
	status, body, _ := strings.Cut(line, " ")
	response := &http.Response{StatusCode: map[string]int{"200": 200, "400": 400, "404": 404, "412": 412, "502": 502, "503": 503}[status], Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
	return response, nil
}

func (s *scriptedTransport) line(r *http.Request) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	node := r.URL.Hostname()
	switch r.URL.Path {
	case "/sequitur/nodes":
		return "404 {}"
	case "/readyz", "/healthz":
		if s.dead[node] && r.URL.Host == s.first {
			return "silence"
		}
		return "200 {}"
	}
	s.requests = append(s.requests, strings.TrimSuffix(node+" "+r.Header.Get("X-Causal-Metadata"), " "))
	s.first = cmp.Or(s.first, r.URL.Host)
	lines := s.lines[node]
	if len(lines) > 1 {
		s.lines[node] = lines[1:]
	}
	return lines[0]
}

// Canned responses.
const (
	done           = `200 {"message":"Updated successfully","causal-metadata":"store-one-xy-2"}`
	committed      = `200 {"committed":true}`
	busy           = `503 {"error":"Shard is down","code":"unavailable"}`
	outcomeUnknown = `503 {"error":"Outcome unknown","code":"unknown"}`
	tookEffect     = `503 {"error":"The write took effect","code":"took-effect","causal-metadata":"store-one-xy-2"}`
	invalid        = `400 {"error":"Key is too long","code":"invalid"}`
	unmet          = `412 {"error":"The condition is not met","code":"not-met","doesExist":true,"value":1}`
	foreignToken   = `400 {"error":"causal-metadata comes from another store; drop it","code":"drop-metadata"}`
)

// TestWrites gives one write a sequence of responses and checks the result.
func TestWrites(t *testing.T) {
	for _, test := range []struct {
		name    string
		lines   []string // shared by all nodes
		dead    bool     // the node also ignores health checks
		options []client.Option
		asked   int
		code    client.Code // "" for success
		after   time.Duration
	}{
		{"made", []string{done}, false, nil, 1, "", 0},
		{"not made at first", []string{busy, busy, done}, false, nil, 3, "", 50 * time.Millisecond},
		{"nobody knows", []string{outcomeUnknown, done}, false, nil, 1, client.Unknown, time.Second},
		{"nobody knows, and it may be repeated", []string{outcomeUnknown, done}, false, []client.Option{client.Repeatable()}, 2, "", time.Second},
		{"a proxy has no answer", []string{"502 <html>", done}, false, nil, 1, client.Unknown, 3 * time.Second},
		{"no tag", []string{done}, false, []client.Option{client.IfMatch("\n")}, 0, client.Invalid, 0},
		{"broken off", []string{"broken", done}, false, nil, 1, client.Unknown, 3 * time.Second},
		{"made, with fewer replicas", []string{tookEffect, done}, false, []client.Option{client.WaitForAllReplicas()}, 1, client.TookEffect, 0},
		{"wrong", []string{invalid, done}, false, nil, 1, client.Invalid, 0},
		{"no HTML of a proxy is a success", []string{"200 <html>"}, false, nil, 1, client.Unknown, 3 * time.Second},
		{"a node that is paused", []string{"silence", done}, true, nil, 1, client.Unknown, 3 * time.Second},
		{"a node that is paused, and it may be repeated", []string{"silence", done}, true, []client.Option{client.Repeatable()}, 2, "", 3 * time.Second},
		{"a node that is slow", []string{"silence"}, false, nil, 1, client.Unknown, 30 * time.Second},
		{"nobody knows, and then nobody can", []string{outcomeUnknown, busy}, false, []client.Option{client.Repeatable()}, 0, client.Unknown, 30 * time.Second},
		{"a condition is not met", []string{unmet}, false, []client.Option{client.IfAbsent(), client.Repeatable()}, 1, client.NotMet, 0},
		{"the repetition meets the write itself", []string{outcomeUnknown, unmet}, false, []client.Option{client.IfAbsent(), client.Repeatable()}, 2, client.Unknown, time.Second},
		{"the repetition is refused", []string{outcomeUnknown, invalid}, false, []client.Option{client.Repeatable()}, 2, client.Unknown, time.Second},
		{"nobody can", []string{busy}, false, nil, 0, client.Unavailable, 30 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// Both names lead to the same script.
				s := &scriptedTransport{lines: map[string][]string{"a": test.lines}, dead: map[string]bool{"a": test.dead}}
				store, err := client.New(client.Config{Nodes: []string{"a:1", "a:2"}, Transport: s})
				if err != nil {
					t.Fatal(err)
				}
				defer store.Close()
				begin := time.Now()
				err = store.Put(t.Context(), "x", 1, test.options...)
				if test.code == "" && err != nil || test.code != "" && !errors.Is(err, test.code) {
					t.Errorf("error %v, want %q", err, test.code)
				}
				if took := time.Since(begin); took != test.after {
					t.Errorf("it took %v, want %v", took, test.after)
				}
				if test.asked > 0 && len(s.requests) != test.asked {
					t.Errorf("%d requests, want %d", len(s.requests), test.asked)
				}
			})
		})
	}
}

// TestHedgedRead checks that another node serves a read promptly if the first one hangs.
func TestHedgedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const found = `200 {"doesExist":true,"value":7,"causal-metadata":"store-one-xy-1"}`
		s := &scriptedTransport{lines: map[string][]string{"a": {"silence"}, "b": {found}}}
		store, err := client.New(client.Config{Nodes: []string{"a", "b"}, Transport: s, Consistency: client.Available})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		for range 10 {
			begin, n := time.Now(), 0
			if exists, err := store.Get(t.Context(), "x", &n); !exists || err != nil || n != 7 || time.Since(begin) > 100*time.Millisecond {
				t.Errorf("%d %t %v after %v", n, exists, err, time.Since(begin))
			}
		}
	})
}

// TestHedgedReadThroughBalancer uses a single URL that leads first to a hung node and then to a healthy one.
func TestHedgedReadThroughBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, begin := open(t, client.Config{Nodes: []string{"a"}, Transport: &scriptedTransport{lines: map[string][]string{"a": {"silence", committed}}}}), time.Now()
		if _, err := store.Get(t.Context(), "x", nil); err != nil || time.Since(begin) != time.Second {
			t.Errorf("%v after %v", err, time.Since(begin))
		}
	})
}

func TestHedgedListingThroughBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		balancer := &scriptedTransport{lines: map[string][]string{"a": {"silence", "silence", committed}}}
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: balancer})
		wantErr(t, errOf(store.Snapshot(t.Context(), "x")), nil)
	})
}

// stalePool is a transport whose many idle connections all lead to a node without a quorum.
type stalePool struct{ scriptedTransport }

func (s *stalePool) CloseIdleConnections() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines["a"] = []string{done}
}

func TestRefusalClosesIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := &stalePool{scriptedTransport{lines: map[string][]string{"a": {noQuorum}}}}
		store, err := client.New(client.Config{Nodes: []string{"a"}, Transport: pool}) // open would wrap the transport
		wantErr(t, err, nil)
		defer store.Close()
		wantErr(t, store.Put(t.Context(), "x", 1), nil)
	})
}

// TestQueuedCallTimesOut checks that a write that times out in the queue is never sent, and fails as unavailable.
func TestQueuedCallTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 256
		s := &scriptedTransport{lines: map[string][]string{"a": append(slices.Repeat([]string{"silence"}, limit), done)}}
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: s})
		var calls sync.WaitGroup
		for range limit {
			calls.Go(func() { _ = store.Put(t.Context(), "x", 1) }) // times out
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begin := time.Now()
		if err := store.Put(ctx, "x", 2); !errors.Is(err, client.Unavailable) || time.Since(begin) != time.Second {
			t.Errorf("the queued write returned %v after %v, want unavailable after 1s", err, time.Since(begin))
		}
		calls.Wait()
		if err := store.Put(t.Context(), "x", 3); err != nil || len(s.requests) != limit+1 {
			t.Errorf("a later write returned %v after %d requests, want nil after %d", err, len(s.requests), limit+1)
		}
	})
}

// TestOtherStores covers sessions that hold tokens of another cluster, and a session whose cluster was replaced.
func TestOtherStores(t *testing.T) {
	const found = `200 {"doesExist":true,"value":7,"causal-metadata":"store-one-xy-2"}`
	for _, test := range []struct {
		name  string
		lines []string
		seen  string
		asked []string // the requests of two reads
		after string
	}{
		{"another store", []string{foreignToken, foreignToken, found}, "store-two-xy-1,store-one-xy-1",
			[]string{"a store-two-xy-1,store-one-xy-1", "a store-two-xy-1", "a store-one-xy-1", "a store-one-xy-2"}, "store-two-xy-1,store-one-xy-2"},
		{"another store alone", []string{foreignToken, found}, "store-two-xy-1", []string{"a store-two-xy-1", "a", "a store-one-xy-2"}, "store-two-xy-1,store-one-xy-2"},
		{"replaced", []string{`200 {"doesExist":true,"value":7,"causal-metadata":"store-two-xy-2"}`, foreignToken, found}, "store-two-xy-1",
			[]string{"a store-two-xy-1", "a store-two-xy-2", "a"}, "store-one-xy-2"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scriptedTransport{lines: map[string][]string{"a": test.lines}}
				store, err := client.New(client.Config{Nodes: []string{"a"}, Transport: s, Consistency: client.Available})
				if err != nil {
					t.Fatal(err)
				}
				defer store.Close()
				ctx := client.WithSession(context.Background(), test.seen)
				for range 2 {
					if _, err := store.Get(ctx, "x", nil); err != nil {
						t.Error(err)
					}
				}
				if !slices.Equal(s.requests, test.asked) || client.SessionState(ctx) != test.after {
					t.Errorf("asked %q\nwant  %q\nseen %q, want %q", s.requests, test.asked, client.SessionState(ctx), test.after)
				}
			})
		})
	}
}

func TestConfig(t *testing.T) {
	for _, nodes := range [][]string{nil, {""}, {"http://a:1/key-value-store"}, {"ftp://a"}, {"a b"}, {"http://user:secret@a"}, {"a:99999"}, {"a:0"}} {
		if _, err := client.New(client.Config{Nodes: nodes}); err == nil {
			t.Errorf("%q is taken for nodes", nodes)
		}
	}
}

// TestCancelCauseKeepsOutcome cancels a write in flight with the error of another call, as an errgroup does.
func TestCancelCauseKeepsOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := client.New(client.Config{Nodes: []string{"a:1"}, Transport: &scriptedTransport{lines: map[string][]string{"a": {"silence"}}}})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(100*time.Millisecond, func() { cancel(&client.Error{Code: client.Unavailable}) })
		err = store.Put(ctx, "k", 1, client.WithoutIdempotencyKey())
		if !errors.Is(err, client.Unknown) || errors.Is(err, client.Unavailable) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want an error that matches Unknown and context.Canceled, but not Unavailable", err)
		}
	})
}
