package client_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

func TestOptionCommitted(t *testing.T) {
	for _, test := range []struct {
		name    string
		setting client.Consistency
		lines   []string
		want    bool
	}{
		{"a command", "", []string{noQuorum, done}, true},
		{"a rejected command", "", []string{invalid}, false},
		{"a causal write", client.Available, []string{done}, false},
		{"a guarded key", client.Available, []string{committed}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := &writeRecorder{statuses: []string{keepsIDs}, lines: test.lines}
			store := open(t, client.Config{Nodes: []string{"a", "b"}, Transport: nodes, Consistency: test.setting})
			got := !test.want
			if err := store.Put(t.Context(), "x", 1, client.Committed(&got)); got != test.want {
				t.Errorf("%s: committed is %t, want %t; error: %v", test.name, got, test.want, err)
			}
		})
	}
}

// TestAdviceWithoutQuorum checks that an error names the setting Available only if that would help.
func TestAdviceWithoutQuorum(t *testing.T) {
	const causal = "No quorum; for a causal call, which needs no quorum, use client.Available"
	update := func(ctx context.Context, s *client.Store) error {
		return errOf(client.Update(ctx, s, "x", func(int, bool) (int, error) { return 1, nil }))
	}
	for _, test := range []struct {
		name string
		call call
		want string
	}{
		{"put", put(), causal},
		{"addition", with(client.Default, add()), causal},
		{"read", get, causal},
		{"condition", put(client.IfAbsent()), "No quorum"},
		{"own idempotency key", with(client.Available, put(client.IdempotencyKey("own"))), "No quorum"},
		{"update", update, "No quorum"},
		{"guarded key", with(client.Available, put()), "No quorum; the key takes only commands, which need a quorum"},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := open(t, client.Config{Nodes: []string{"a", "b"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
				if strings.HasPrefix(r.URL.Path, "/key-value-store") {
					return http.StatusServiceUnavailable, strings.TrimPrefix(noQuorum, "503 ")
				}
				return http.StatusOK, strings.TrimPrefix(keepsIDs, "200 ")
			})})
			if err := test.call(t.Context(), store); !errors.Is(err, client.Unavailable) || !strings.Contains(err.Error(), test.want) ||
				strings.Contains(err.Error(), test.want+";") {
				t.Errorf("%s: got %v, want Unavailable with the reason %q", test.name, err, test.want)
			}
		})
	}
}

// TestReadAtIsolatedNode reads three times while the nearest node has no quorum.
func TestReadAtIsolatedNode(t *testing.T) {
	for setting, want := range map[client.Consistency]struct {
		value    string
		requests int64
	}{"": {"current", 4}, client.Available: {"stale", 3}} {
		synctest.Test(t, func(t *testing.T) {
			var reads atomic.Int64
			nodes := handlerTransport(func(r *http.Request) (int, string) {
				isolated := r.URL.Host == "a"
				if !strings.HasPrefix(r.URL.Path, "/key-value-store/") {
					if !isolated {
						time.Sleep(10 * time.Millisecond)
					}
					return http.StatusOK, "{}"
				}
				switch reads.Add(1); {
				case !isolated:
					return http.StatusOK, `{"doesExist":true,"value":"current","committed":true}`
				case r.URL.Query().Has("quorum"):
					return http.StatusServiceUnavailable, strings.TrimPrefix(noQuorum, "503 ")
				}
				return http.StatusOK, `{"doesExist":true,"value":"stale"}`
			})
			store := open(t, client.Config{Nodes: []string{"a", "b", "c"}, Transport: nodes, Consistency: setting})
			wantErr(t, with(client.Available, get)(t.Context(), store), nil)
			synctest.Sleep(10 * time.Second) // until the discovery has measured the latencies
			reads.Store(0)
			for range 3 {
				var value string
				if wantErr(t, errOf(store.Get(t.Context(), "x", &value)), nil); value != want.value {
					t.Errorf("with the setting %q, the value is %q, want %q", setting, value, want.value)
				}
			}
			if reads.Load() != want.requests {
				t.Errorf("with the setting %q, the reads took %d requests, want %d", setting, reads.Load(), want.requests)
			}
		})
	}
}

// TestTornPageIsRetried lists keys at a node that first returns a torn page, as a node of 0.7.0 can.
func TestTornPageIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &scriptedTransport{lines: map[string][]string{"a": {
			`200 {"committed":true,"torn":true,"entries":[{"key":"album"}]}`,
			`200 {"committed":true,"entries":[{"key":"album"},{"key":"photo"}]}`,
		}}}
		var keys []string
		for entry, err := range open(t, client.Config{Nodes: []string{"a"}, Transport: node}).Entries(t.Context(), "") {
			wantErr(t, err, nil)
			keys = append(keys, entry.Key)
		}
		if want := []string{"album", "photo"}; !slices.Equal(keys, want) {
			t.Errorf("the keys are %q, want %q", keys, want)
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
