package client_test

import (
	"cmp"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// TestReportsPlainWrites checks the option Committed and the callback OnFallback.
func TestReportsPlainWrites(t *testing.T) {
	const committed = `200 {"committed":true}`
	for _, test := range []struct {
		name              string
		setting           client.Consistency
		status            string
		lines             []string
		committed, called bool
	}{
		{"a command", "", keepsIDs, []string{noQuorum, committed}, true, false},
		{"a fallback", "", keepsIDs, []string{noQuorum, noQuorum, done}, false, true},
		{"a fallback with an unknown outcome", "", keepsIDs, []string{noQuorum, noQuorum, outcomeUnknown, invalid}, false, true},
		{"a rejected fallback", "", keepsIDs, []string{noQuorum, noQuorum, invalid}, false, false},
		{"plain by setting", client.Available, keepsIDs, []string{done}, false, false},
		{"plain by region", "", twoRegions, []string{done}, false, false},
		{"plain by region, in a new shard", "", twoRegions, []string{`200 {"shard-id":"2"}`}, false, false},
		{"a node that requires a quorum", client.Available, keepsIDs, []string{committed}, true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var keys []string
				store := open(t, client.Config{
					Nodes: []string{"a", "b"}, Transport: &writeRecorder{statuses: []string{test.status}, lines: test.lines},
					Consistency: test.setting, OnFallback: func(key string) { keys = append(keys, key) },
				})
				got := !test.committed
				err := store.Put(t.Context(), "x", 1, client.Committed(&got))
				if got != test.committed || slices.Equal(keys, []string{"x"}) != test.called {
					t.Errorf("committed: %t, fallbacks: %q, error: %v; want %t, and a fallback: %t", got, keys, err, test.committed, test.called)
				}
			})
		})
	}
}

// isolatedTransport simulates a node a without a quorum. The field others determines the other nodes' behavior.
type isolatedTransport struct {
	others  string // "quorum", "isolated" or "waiting"
	status  string // the body of responses to discovery, if it is not empty
	hanging string // a node that does not respond to reads
	reads   atomic.Int64
}

func (i *isolatedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	header, body := http.Header{}, `{"doesExist":true,"value":"current","causal-metadata":"store-one-xy-current"}`
	if !strings.HasPrefix(r.URL.Path, "/key-value-store/") {
		if r.URL.Host != "a" {
			time.Sleep(10 * time.Millisecond) // so that the client prefers a
		}
		body = cmp.Or(i.status, "{}")
	} else if i.reads.Add(1); r.URL.Host == i.hanging || r.URL.Host != "a" && i.others == "waiting" {
		<-r.Context().Done()
		return nil, r.Context().Err()
	} else if r.URL.Host == "a" || i.others == "isolated" {
		header.Set("Sequitur-Quorum", "none")
		body = strings.ReplaceAll(body, "current", "stale")
	}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// TestReadAtIsolatedNode checks the result of a first read, and the cost of later reads.
func TestReadAtIsolatedNode(t *testing.T) {
	for _, test := range []struct {
		setting       client.Consistency
		others, value string
		took          time.Duration
		requests      int64
	}{
		{client.Default, "quorum", "current", 0, 2},
		{client.Default, "isolated", "stale", 0, 3},
		{client.Default, "waiting", "stale", 500 * time.Millisecond, 3},
		{client.Available, "quorum", "stale", 0, 1},
	} {
		t.Run(string(test.setting)+" "+test.others, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := &isolatedTransport{others: test.others}
				store := open(t, client.Config{Nodes: []string{"a", "b", "c"}, Transport: nodes, Consistency: test.setting})
				wantErr(t, errOf(store.Get(client.WithConsistency(t.Context(), client.Available), "discover", nil)), nil)
				time.Sleep(10 * time.Second)
				ctx := client.WithSession(t.Context())
				for range 3 {
					begin, value := time.Now(), ""
					nodes.reads.Store(0)
					wantErr(t, errOf(store.Get(ctx, "x", &value)), nil)
					if seen := client.SessionState(ctx); value != test.value || seen != "store-one-xy-"+test.value {
						t.Errorf("read %q, and the session is %q; want only %q", value, seen, test.value)
					}
					if took := time.Since(begin); took > test.took+20*time.Millisecond || nodes.reads.Load() != test.requests {
						t.Errorf("%d requests in %v, want %d in %v", nodes.reads.Load(), took, test.requests, test.took)
					}
					test.took, test.requests = 0, 1
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// TestStrandedSessionAffectsNoOther checks that nodes which wait for the dependencies of one session still serve the
// reads of others.
func TestStrandedSessionAffectsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := &isolatedTransport{others: "waiting"}
		store := open(t, client.Config{Nodes: []string{"a", "b", "c"}, Transport: nodes})
		stranded := client.WithSession(t.Context())
		wantErr(t, errOf(store.Get(client.WithConsistency(stranded, client.Available), "x", nil)), nil)
		time.Sleep(50 * time.Millisecond) // the discovery has ended, and is too recent to be repeated
		wantErr(t, errOf(store.Get(stranded, "x", nil)), nil)
		synctest.Wait()

		nodes.others = "quorum"
		var value string
		if wantErr(t, errOf(store.Get(client.WithSession(t.Context()), "x", &value)), nil); value != "current" {
			t.Errorf("a new session has read %q, want the current value", value)
		}
	})
}

// TestHangingNodeInIsolatedRegion checks that only one read waits for a hanging node, although the node that responds
// in its place has no quorum.
func TestHangingNodeInIsolatedRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := &isolatedTransport{others: "isolated", status: strings.TrimPrefix(regionsApart, "200 ")}
		store := open(t, client.Config{Nodes: []string{"a", "b"}, Transport: nodes})
		wantErr(t, errOf(store.Get(t.Context(), "discover", nil)), nil)
		time.Sleep(time.Second)
		synctest.Wait()

		nodes.hanging = "a"
		for i := range 3 {
			begin := time.Now()
			wantErr(t, errOf(store.Get(t.Context(), "x", nil)), nil)
			if took := time.Since(begin); (took > 0) != (i == 0) {
				t.Errorf("read %d took %v, want a delay only for read 0", i, took)
			}
		}
	})
}

func TestAbandonedLeaseLeavesVariablesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keyIsUsed = `422 {"code":"invalid"}`
		const acquired = `200 {"results":[{"value":{"number":7,"holder":1}},{"existed":true,"previous":1,"revision":"9"}]}`
		l := &writeRecorder{statuses: []string{keepsIDs}, lines: []string{"broken after 5s", keyIsUsed, acquired, done}}
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: l, Patience: time.Second})
		var previous int
		var revision client.Revision
		put := client.Put("k", 2, client.Previous(&previous), client.ReturnRevision(&revision))
		wantErr(t, errOf(store.TryAcquire(t.Context(), "lease", 1, time.Hour, put)), client.Unknown)
		store.Close()
		if len(l.requests) != 4 || previous != 0 || revision != "" {
			t.Errorf("after %q, the variables are %d and %q; want a release that sets neither", l.requests, previous, revision)
		}
	})
}

// TestCloseReleasesAbandonedLease closes the client right after an acquisition has timed out, as a command does.
func TestCloseReleasesAbandonedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const acquired = `201 {"value":{"number":7,"holder":1}}`
		l := &writeRecorder{statuses: []string{keepsIDs}, lines: []string{"broken after 5s", acquired, done}}
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: l, Patience: time.Second})
		wantErr(t, errOf(store.TryAcquire(t.Context(), "lease", 1, time.Hour)), client.Unknown)
		store.Close()
		if want := []string{"id1 0s", "id1 5s", "id2 if-match 5s"}; !slices.Equal(l.requests, want) {
			t.Errorf("the client has sent %q, want %q", l.requests, want)
		}
	})
}
