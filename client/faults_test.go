package client_test

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// hangingTransport simulates a cluster in which the node that receives the first request for x never responds again.
type hangingTransport struct {
	mu   sync.Mutex
	node string
}

func (h *hangingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	h.mu.Lock()
	if strings.Contains(r.URL.RequestURI(), "x") && h.node == "" {
		h.node = r.URL.Host
	}
	hangs := h.node == r.URL.Host
	h.mu.Unlock()
	if hangs {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	body := `{"committed":true}`
	if r.Header.Get("Accept") != "" {
		body = `data: {"all":true}` + "\n\n"
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// TestHungNodeDelaysOneCall checks that a hung node delays only the first call, for every kind of call and timeout.
func TestHungNodeDelaysOneCall(t *testing.T) {
	for name, call := range map[string]func(context.Context, *client.Store){
		"Put":      func(ctx context.Context, s *client.Store) { _ = s.Put(ctx, "x", 1) },
		"IfAbsent": func(ctx context.Context, s *client.Store) { _ = s.Put(ctx, "x", 1, client.IfAbsent()) },
		"Delete":   func(ctx context.Context, s *client.Store) { _, _ = s.Delete(ctx, "x") },
		"Get":      func(ctx context.Context, s *client.Store) { _, _ = s.Get(ctx, "x", nil) },
		"Snapshot": func(ctx context.Context, s *client.Store) { _, _ = s.Snapshot(ctx, "x") },
		"Watch": func(ctx context.Context, s *client.Store) {
			s.Watch(ctx, "x")(func(client.Step, error) bool { return false })
		},
	} {
		for _, timeout := range []time.Duration{10 * time.Millisecond, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				h := new(hangingTransport)
				store := open(t, client.Config{Nodes: []string{"a", "b", "c"}, Transport: h})
				if err := store.Put(t.Context(), "y", 1); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // the client has now found all nodes healthy
				for i := range 100 {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					begin := time.Now()
					call(ctx, store)
					cancel()
					if took := time.Since(begin); took > 3*time.Second || i > 0 && took > 0 {
						t.Fatalf("%s within %v: call %d takes %v", name, timeout, i, took)
					}
					time.Sleep(time.Second)
				}
			})
		}
	}
}

// TestCanceledCallsLeaveHungNode cancels calls that have no deadline.
func TestCanceledCallsLeaveHungNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := open(t, client.Config{Nodes: []string{"a", "b", "c"}, Transport: new(hangingTransport)})
		wantErr(t, store.Put(t.Context(), "y", 1), nil)
		synctest.Wait()
		for _, want := range []error{client.Unknown, nil, nil, nil} {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(500*time.Millisecond, cancel)
			wantErr(t, store.Put(ctx, "x", 1), want)
			time.Sleep(2 * time.Second)
		}
	})
}

// TestRetriesAreBounded sends many calls to a node that rejects them all.
func TestRetriesAreBounded(t *testing.T) {
	for _, do := range []call{put(), get} {
		synctest.Test(t, func(t *testing.T) {
			const calls = 500
			node := &scriptedTransport{lines: map[string][]string{"a": {busy}}}
			store := open(t, client.Config{Nodes: []string{"a"}, Transport: node, Patience: 10 * time.Second})
			var running sync.WaitGroup
			for range calls {
				running.Go(func() { wantErr(t, do(t.Context(), store), client.Unavailable) })
			}
			running.Wait()
			if retries := len(node.requests) - calls; retries > 256+10*50 {
				t.Errorf("%d retries in 10 s, want at most 256 and 50 per second", retries)
			}
		})
	}
}

// TestAge checks that the age of a watch grows while its node is partitioned and while a shard is down.
func TestAge(t *testing.T) {
	for name, fault := range map[string]func(t *testing.T) (*storetest.Store, func()){
		"cut": func(t *testing.T) (*storetest.Store, func()) {
			s := storetest.New(t)
			return s, func() { s.Partition(s.Nodes[0]) }
		},
		"shard": func(t *testing.T) (*storetest.Store, func()) {
			s := storetest.Start(t, 6, 3)
			return s, func() {
				for _, n := range s.Nodes {
					if n.Shard() == s.Nodes[0].Shard()%3+1 {
						n.Hang()
					}
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, begin := fault(t)
			c := store.Nodes[0].Client()
			if err := c.Put(t.Context(), "x", 1); err != nil {
				t.Fatal(err)
			}
			w := c.Watcher("")
			go w.Steps(t.Context())(func(client.Step, error) bool { return true })
			fresh := func() bool { return w.Age() < time.Second }
			poll.Until(t, "the first step", fresh)
			begin()
			poll.Until(t, "an old watch", func() bool { return w.Age() > 3*time.Second })
			store.Heal()
			poll.Until(t, "a fresh watch", fresh)
		})
	}
}

// TestStreamAheadOfNode resumes a stream at a node that lacks a write which the stream has already delivered. The
// node must reject that stream and still serve other watchers.
func TestStreamAheadOfNode(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t), client.WithSession(client.WithConsistency(t.Context(), client.Available))
	store.Partition(store.Nodes[0])
	if err := store.Nodes[0].Client().Put(ctx, "x", 1); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		last   string
		status int
	}{{client.SessionState(ctx), 503}, {"", 200}} {
		r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+store.Nodes[1].Address+"/key-value-store-keys", http.NoBody)
		r.Header = http.Header{"Accept": {"text/event-stream"}, "Last-Event-Id": {test.last}}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != test.status {
			t.Errorf("after %q: %s, want %d", test.last, response.Status, test.status)
		}
	}
}

// handlerTransport is a RoundTripper that gets the status and body of each response from a function.
type handlerTransport func(*http.Request) (int, string)

func (a handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := a(r)
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// TestAgeOfSlowLoop checks that the age includes the time that events wait in a buffer.
func TestAgeOfSlowLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(*http.Request) (int, string) {
			time.Sleep(900 * time.Millisecond) // a slow start does not add to the age
			return 200, strings.Repeat(`data: {"all":true,"age-ms":500,"elapsed-ms":0}`+"\n\n", 3)
		})}).Watcher("")
		var ages []time.Duration
		for _, err := range w.Steps(t.Context()) {
			if ages = append(ages, w.Age()); len(ages) == 3 || err != nil {
				break
			}
			time.Sleep(10 * time.Second)
		}
		if want := []time.Duration{math.MaxInt64, 10500 * time.Millisecond, 20500 * time.Millisecond}; !slices.Equal(ages, want) {
			t.Errorf("%v, want %v", ages, want)
		}
	})
}

// TestSnapshotFromWatch takes a snapshot that is larger than a page.
func TestSnapshotFromWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
			switch query := r.URL.Query(); {
			case r.Header.Get("Accept") == "":
				return 200, `{"committed":true,"next":"/key-value-store-keys?after=reply","entries":[{"key":"reply"}]}`
			case query.Get("prefix") == "down":
				return 503, `{"error":"Shard is down","code":"unavailable"}`
			}
			return 200, `data: {"all":true,"more":true,"entries":[{"key":"reply"},{"key":"gone"}]}` + "\n\n" +
				`data: {"entries":[{"key":"gone","deleted":true},{"key":"post"}]}` + "\n\n"
		})})
		if got, err := store.Snapshot(t.Context(), ""); len(got) != 2 || got[0].Key != "post" {
			t.Errorf("%v, %v", got, err)
		}
		if got, err := store.Snapshot(t.Context(), "down"); !errors.Is(err, client.Unavailable) || !strings.Contains(err.Error(), "Shard is down") {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// TestLateResponseKeepsSession writes while a slow read of the same session is in flight and gets hedged. The
// response to the first read request does not cover the write, so it must not replace the write's token.
func TestLateResponseKeepsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
			if strings.HasSuffix(r.URL.Path, "/slow") {
				time.Sleep(1500 * time.Millisecond)
			}
			return 200, `{"committed":true,"causal-metadata":"store-one-xy-` + r.Method + `"}`
		})})
		ctx := client.WithSession(t.Context())
		go func() { _, _ = store.Get(ctx, "slow", nil) }()
		synctest.Wait()
		err := store.Put(ctx, "x", 1)
		time.Sleep(3 * time.Second)
		if seen := client.SessionState(ctx); seen != "store-one-xy-PUT,store-one-xy-GET" {
			t.Errorf("the session has seen %q: %v", seen, err)
		}
	})
}
