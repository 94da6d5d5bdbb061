package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func wantErr(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

// wantNotMet fails the test unless err is a NotMet error for key.
func wantNotMet(t *testing.T, err error, key string) {
	t.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.NotMet || e.Key != key {
		t.Fatalf("%v, want a condition of %q to fail", err, key)
	}
}

// wantValues checks the values of keys; "" stands for a missing key.
func wantValues(ctx context.Context, t *testing.T, store *client.Store, want map[string]string) {
	t.Helper()
	read, err := store.Read(ctx, slices.Collect(maps.Keys(want))...)
	wantErr(t, err, nil)
	for key, value := range want {
		if got := string(read[key].Value); got != value {
			t.Errorf("%q is %s, want %s", key, got, value)
		}
	}
}

func TestCountersAndSets(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	for _, step := range []struct {
		n, sum int64
		bound  client.Option
		err    error
	}{
		{5, 5, client.Option{}, nil}, {-7, 5, client.AtLeast(0), client.NotMet}, {-5, 0, client.AtLeast(0), nil},
		{0, 0, client.Option{}, nil}, {3, 3, client.AtMost(3), nil}, {1, 3, client.AtMost(3), client.NotMet}, {1, 4, client.WithoutIdempotencyKey(), nil},
	} {
		if sum, err := store.Add(ctx, "stock", step.n, step.bound); sum != step.sum || !errors.Is(err, step.err) {
			t.Errorf("adding %d gives %d, %v; want %d, %v", step.n, sum, err, step.sum, step.err)
		}
	}
	wantErr(t, errors.Join(store.Insert(ctx, "cart", "tea"), store.Insert(ctx, "cart", "milk"), store.Remove(ctx, "cart", "tea")), nil)
	wantErr(t, errOf(store.Write(ctx, client.Insert("cart", 1), client.Remove("cart", "milk"), client.Insert("cart", "<b>"))), nil)
	wantErr(t, errOf(store.Add(ctx, "cart", 1)), client.Invalid)
	wantErr(t, store.Insert(ctx, "none", 1, client.IfExists()), client.NotMet)
	wantValues(ctx, t, store, map[string]string{"stock": "4", "cart": `["<b>",1]`, "none": ""})
}

func TestExpiringCountersAndSets(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	expiry := func(key string, parts ...client.Part) time.Time {
		t.Helper()
		results, err := store.Write(ctx, parts...)
		wantErr(t, err, nil)
		return results[key].Expires
	}
	end := expiry("n", client.Add("n", 1, client.TTL(time.Hour)))
	if kept := expiry("n", client.Add("n", 1, client.TTL(2*time.Hour))); end.IsZero() || !kept.Equal(end) {
		t.Errorf("TTL moved the expiry time from %v to %v", end, kept)
	}
	_, err := store.Add(ctx, "n", 1, client.AtMost(2), client.SlidingTTL(2*time.Hour))
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.NotMet || !e.Expires.Equal(end) {
		t.Errorf("got %#v, want NotMet until %v", err, end)
	}
	if moved := expiry("n", client.Add("n", 1, client.SlidingTTL(2*time.Hour))); moved.Sub(end) < time.Hour {
		t.Errorf("SlidingTTL moved the expiry time from %v to %v, want an hour later", end, moved)
	}
	if expiry("s", client.Insert("s", 1), client.Insert("s", 2, client.TTL(time.Second))).IsZero() {
		t.Error("the time to live of the second insertion was ignored")
	}
	poll.Until(t, "the set to expire", func() bool {
		exists, err := store.Get(ctx, "s", nil)
		return err == nil && !exists
	})
	wantErr(t, store.Insert(ctx, "s", 3), nil)
	wantValues(ctx, t, store, map[string]string{"n": "3", "s": "[3]"})
	wantErr(t, errOf(store.Write(ctx, client.Insert("s", 1, client.TTL(time.Hour)), client.Remove("s", 2, client.SlidingTTL(time.Hour)))), client.Invalid)
}

func TestFullSet(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	wantErr(t, store.Insert(ctx, "s", strings.Repeat("a", 100<<10)), nil)
	for _, size := range []int{100 << 10, 200 << 10} { // the second cannot fit into any set
		err := store.Insert(ctx, "s", strings.Repeat("b", size))
		if wantErr(t, err, client.Invalid); !strings.Contains(err.Error(), "131072 bytes") || !strings.Contains(err.Error(), "one key per element") {
			t.Errorf("the error %q lacks the limit or the alternative", err)
		}
	}
}

// TestBothSidesWrite partitions one node, and checks that both sides accept causal additions, insertions and transactions.
// Until the node detects the partition it may forward an addition to the other side, with an unknown outcome.
func TestBothSidesWrite(t *testing.T) {
	t.Parallel()
	nodes := storetest.New(t)
	nodes.Partition(nodes.Nodes[0])
	poll.Until(t, "the node to detect the partition", func() bool {
		response, err := http.Get("http://" + nodes.Nodes[0].Address + "/key-value-store-view")
		wantErr(t, err, nil)
		defer response.Body.Close()
		view, err := io.ReadAll(response.Body)
		return err == nil && strings.Contains(string(view), `"view":"`+nodes.Nodes[0].Address+`"`)
	})
	var seen []string
	for i, name := range []string{"few", "many"} {
		store, ctx := nodes.Nodes[i].Client(), client.WithSession(client.WithConsistency(t.Context(), client.Available))
		wantErr(t, errOf(store.Add(ctx, "count", 1)), nil)
		wantErr(t, store.Insert(ctx, "set", name), nil)
		wantErr(t, errOf(store.Write(ctx, client.Put(name+"/1", 1), client.Put(name+"/2", 2))), nil)
		seen = append(seen, client.SessionState(ctx))
	}
	nodes.Heal()
	wantValues(client.WithSession(t.Context(), seen...), t, nodes.Client(), map[string]string{"count": "2", "set": `["few","many"]`, "few/2": "2", "many/2": "2"})
}

// TestRequireQuorum stops one of a shard's two replicas. With the setting Available, a transaction of values
// then proceeds, unless it has the option RequireQuorum.
func TestRequireQuorum(t *testing.T) {
	t.Parallel()
	nodes := storetest.Start(t, 2, 1)
	store, ctx := nodes.Nodes[0].Client(), client.WithConsistency(t.Context(), client.Available)
	wantCommitted := func(value int, option client.Option, want bool) {
		t.Helper()
		results, err := store.Write(ctx, client.Put("a", value), client.Put("b", value), option)
		if err != nil || results["a"].Committed != want || results["b"].Committed != want {
			t.Fatalf("writing %d: got %+v, %v; want Committed = %v", value, results, err, want)
		}
	}
	wantCommitted(1, client.RequireQuorum(), true)
	wantCommitted(2, client.WaitForAllReplicas(), false)

	nodes.Nodes[1].Stop()
	wantCommitted(3, client.Option{}, false)
	// The client retries until its timeout. Interrupting an attempt would make the outcome unknown, so this transport
	// instead ends the call after the first rejection.
	var cancel context.CancelFunc
	once := open(t, client.Config{Nodes: []string{nodes.Nodes[0].Address}, Transport: handlerTransport(func(r *http.Request) (int, string) {
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return http.StatusBadGateway, err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body) // a truncated body fails the checks below
		if r.Method != http.MethodGet && strings.Contains(string(body), `"needs":"quorum"`) {
			cancel()
		}
		return response.StatusCode, string(body)
	})})
	for _, rejected := range []call{
		write(client.Put("a", 4), client.Put("c", 4), client.RequireQuorum()),
		write(client.Put("a", 4), client.Put("c", 4), client.RequireQuorum(), client.WithoutIdempotencyKey()),
		put(client.RequireQuorum(), client.WithoutIdempotencyKey()),
	} {
		var callCtx context.Context
		callCtx, cancel = context.WithCancel(ctx)
		wantErr(t, rejected(callCtx, once), client.Unavailable)
		if callCtx.Err() == nil {
			t.Error("no response named the missing quorum")
		}
		cancel()
	}
	wantValues(ctx, t, store, map[string]string{"a": "3", "b": "3", "c": "", "x": ""})

	// The rejected writes must not take effect when the quorum returns.
	nodes.Heal()
	wantErr(t, store.Put(ctx, "d", 5, client.RequireQuorum()), nil)
	wantValues(ctx, t, store, map[string]string{"a": "3", "b": "3", "c": "", "d": "5", "x": ""})
}

func TestWrite(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.Start(t, 4, 2).Client(), t.Context()
	const odd = "\xff/a b"
	results, err := store.Write(ctx, client.Put("a", "<1>", client.TTL(time.Hour)), client.Add("b", 7), client.Put(odd, nil), client.Delete("c"), client.WaitForAllReplicas())
	wantErr(t, err, nil)
	if a, b := results["a"], results["b"]; len(results) != 4 || a.Existed || a.Expires.IsZero() || b.Count != 7 || !b.Expires.IsZero() {
		t.Errorf("%+v", results)
	}
	wantNotMet(t, errOf(store.Write(ctx, client.Delete("a"), client.Add("b", -8, client.AtLeast(0)))), "b")
	wantNotMet(t, errOf(store.Write(ctx, client.Delete("a"), client.Check(odd, client.IfAbsent()))), odd)
	wantNotMet(t, errOf(store.Write(ctx, client.Check("a", client.IfMatch(results["b"].Tag)), client.Delete("a"))), "a")
	wantErr(t, errOf(store.Write(ctx, client.Delete("a"), client.Insert("b", 1))), client.Invalid)
	wantValues(ctx, t, store, map[string]string{"a": `"\u003c1\u003e"`, "b": "7", odd: "null", "c": ""})

	either := client.IfMatch(results["a"].Tag + ", " + results["b"].Tag)
	results, err = store.Write(ctx, client.Delete("a", either), client.Put("b", 0, either), client.Check(odd, client.IfExists()))
	if err != nil || !results["a"].Existed || !results[odd].Existed {
		t.Errorf("%+v, %v", results, err)
	}
	wantValues(ctx, t, store, map[string]string{"a": "", "b": "0", odd: "null"})
}

// TestInvalidWrites checks that invalid writes are rejected before any request is sent.
func TestInvalidWrites(t *testing.T) {
	store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
		t.Errorf("%s %s was sent", r.Method, r.URL)
		return 400, "{}"
	})})
	deep := json.RawMessage(strings.Repeat("[", 9999) + strings.Repeat("]", 9999))
	for why, call := range map[string]call{
		"must have at least one change":   write(client.WaitForAllReplicas()),
		"key must not be empty":           write(client.Put("a", 1), client.Delete("")),
		"cannot encode the value as JSON": write(client.Insert("a", func() {})),
		"cannot encode the request":       write(client.Put("a", deep), client.Delete("b")),
		"changes this key twice":          write(client.Put("a", 1), client.Add("a", 1)),
		"two different conditions":        write(client.Delete("a", client.IfExists()), client.Check("a", client.IfAbsent())),
		"requires a condition":            write(client.Check("a", client.Option{})),
		"apply to one key":                write(client.Put("a", 1), client.IfAbsent()),
		"applies to the whole write":      write(client.Put("a", 1, client.WaitForAllReplicas())),
		"apply only to Add":               put(client.AtLeast(0)),
		"SlidingTTL applies only to Add":  write(client.Put("x", 1, client.SlidingTTL(time.Second))),
		"idempotency key must have 1 to":  put(client.IdempotencyKey("")),
		"printable":                       put(client.IdempotencyKey("a\nb")),
		"must be positive, got 0s":        func(ctx context.Context, s *client.Store) error { return errOf(s.Acquire(ctx, "a", 1, 0)) },
		"a lease generates its own": func(ctx context.Context, s *client.Store) error {
			return errOf(s.Acquire(ctx, "a", 1, 1, client.IdempotencyKey("x")))
		},
		"Update generates its own": func(ctx context.Context, s *client.Store) error {
			return s.Update(ctx, "a", nil, client.IdempotencyKey("x"))
		},
		"sets its own condition": func(ctx context.Context, s *client.Store) error { return s.Update(ctx, "a", nil, client.IfAbsent()) },
	} {
		if err := call(t.Context(), store); !errors.Is(err, client.Invalid) || !strings.Contains(err.Error(), why) {
			t.Errorf("%v, want %q", err, why)
		}
	}
}

// TestTransact makes clients decrement one of two keys while their sum is positive. Without a condition on the key
// that is only read, two clients could both take the last unit (write skew).
func TestTransact(t *testing.T) {
	t.Parallel()
	nodes, ctx := storetest.Start(t, 4, 2), client.WithSession(t.Context())
	store, keys, errEmpty := nodes.Client(), []string{"a", "b"}, errors.New("empty")
	wantErr(t, errOf(store.Write(ctx, client.Put("a", 10), client.Put("b", 10))), nil)
	var clients sync.WaitGroup
	for i, node := range nodes.Nodes {
		store := node.Client()
		clients.Go(func() {
			var err error
			for err == nil {
				_, err = store.Transact(ctx, keys, func(read map[string]client.Entry) ([]client.Part, error) {
					var a, b int
					if err := errors.Join(new(read["a"]).Decode(&a), new(read["b"]).Decode(&b)); err != nil || a+b <= 0 {
						return nil, errors.Join(err, errEmpty)
					}
					return []client.Part{client.Add(keys[i%2], -1), client.Add("taken", 1)}, nil
				})
			}
			if !errors.Is(err, errEmpty) {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	wantValues(ctx, t, store, map[string]string{"taken": "20"})

	// First a key that is only read changes concurrently, which causes a retry. Then the caller's own conditions
	// fail, which must not.
	calls := 0
	_, err := store.Transact(ctx, []string{"new"}, func(read map[string]client.Entry) ([]client.Part, error) {
		if calls++; calls == 1 {
			wantErr(t, store.Put(ctx, "new", 1), nil)
		}
		return []client.Part{client.Put("found", len(read))}, nil
	})
	wantErr(t, err, nil)
	wantValues(ctx, t, store, map[string]string{"found": "1"})
	for key, part := range map[string]client.Part{"new": client.Add("new", -2, client.AtLeast(0)), "found": client.Check("found", client.IfAbsent())} {
		wantNotMet(t, errOf(store.Transact(ctx, []string{"new"}, func(map[string]client.Entry) ([]client.Part, error) { return []client.Part{part}, nil })), key)
	}
}

func TestRawValueKeepsItsText(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	const text = "[\"<R&D>\u2028\u2029\"," + `"\u003c\u2028\/"]`
	wantErr(t, store.Put(ctx, "one", json.RawMessage(text)), nil)
	_, err := store.Write(ctx, client.Put("a", json.RawMessage(text)), client.Put("b", json.RawMessage(text)))
	wantErr(t, err, nil)
	wantValues(ctx, t, store, map[string]string{"one": text, "a": text, "b": text})
}

func TestElementsAreComparedByValue(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	const element, text = "<R&D>\u2028\u2029\\u2028", `["<R&D>` + "\u2028\u2029" + `\\u2028"]`
	wantErr(t, store.Insert(ctx, "one", element), nil)
	_, err := store.Write(ctx, client.Insert("listed", element), client.Put("put", []string{"R&D"}))
	wantErr(t, err, nil)
	wantValues(ctx, t, store, map[string]string{"one": text, "listed": text, "put": `["R\u0026D"]`})
	wantErr(t, store.Remove(ctx, "one", element), nil)
	_, err = store.Write(ctx, client.Remove("listed", element), client.Remove("put", "R&D"))
	wantErr(t, err, nil)
	wantValues(ctx, t, store, map[string]string{"one": "[]", "listed": "[]", "put": "[]"})
}
