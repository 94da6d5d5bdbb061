package clients

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSessionSize runs its cases with all three clients. It runs them one at a time, because a burst would make other cases time out.
func TestSessionSize(t *testing.T) {
	tier.Slow(t)
	run := func(t *testing.T, newDriver func(*testing.T) *driver) {
		t.Helper()
		for name, test := range sizeCases {
			t.Run(name, func(t *testing.T) { test(t, newDriver(t)) })
		}
	}
	t.Run("Go", func(t *testing.T) { run(t, newGoDriver) })
	t.Run("Python", func(t *testing.T) {
		optIn(t)
		run(t, func(t *testing.T) *driver { return &driver{t: t, command: python("driver.py")} })
	})
	t.Run("TypeScript", func(t *testing.T) {
		optIn(t)
		command := typeScript(t)
		run(t, func(t *testing.T) *driver { return &driver{t: t, command: command} })
	})
}

var sizeCases = map[string]func(*testing.T, *driver){
	"burst":                     func(t *testing.T, d *driver) { testBurst(t, d, "") },
	"burst, padded":             func(t *testing.T, d *driver) { testBurst(t, d, padding) },
	"oversized session":         func(t *testing.T, d *driver) { testOversized(t, d, "") },
	"oversized session, padded": func(t *testing.T, d *driver) { testOversized(t, d, padding) },
	"merging fails":             testMergingFails,
	"merging in a partition":    testMergingInPartition,
	"queue":                     testQueue,
	"queue behind retries":      testQueueBehindRetries,
	"shared health check":       testSharedHealthCheck,
	"watch keeps the clock":     testWatchKeepsClock,
	"watch, opaque tokens":      testWatchOpaqueTokens,
}

const (
	padding     = "-padding-padding"
	maxExported = 1024 // bytes
)

// testBurst begins 1,000 writes of one session before any of them ends, so that they all carry the same token.
// The driver keeps most of them waiting in the client, because a busy machine cannot serve them all at once.
func testBurst(t *testing.T, d *driver, padding string) {
	const calls = 1000
	p := newStrictProxy(t, storetest.Start(t, 6, 3), padding)
	c := d.openPinned("a", 50, p.url)
	c.do("put", "app/first", 0).succeeds()

	var mu sync.Mutex
	written, first := map[string]string{}, c.do("seen").text()
	record := func(r *http.Request, token string) {
		mu.Lock()
		defer mu.Unlock()
		if sent := r.Header.Get(tokenHeader); sent != first {
			t.Errorf("%s carries %.100q, want %q", r.URL.Path, sent, first)
		}
		written[r.URL.Path] = token
	}
	p.onPut.Store(&record)
	puts := list{"burst"}
	for i := range calls {
		puts = append(puts, list{"put", fmt.Sprint("app/", i), i})
	}
	c.do(puts...).succeeds()

	mu.Lock()
	want := strings.Join(slices.Collect(maps.Values(written)), ",")
	mu.Unlock()
	wantSmall(p, c, want)
	c.do("get", "app/999").returns(999)
	p.wantCovers("the next request", p.lastSent(), want)
	wantTokens(t, c, 1)
}

// wantSmall checks that the exported session is small and covers a list of tokens.
func wantSmall(p *strictProxy, c remote, want string) {
	p.t.Helper()
	seen := c.do("seen").text()
	if len(seen) > maxExported {
		p.t.Fatalf("the session has %d bytes, want at most %d", len(seen), maxExported)
	}
	p.wantCovers("the session", seen, want)
}

// oversized returns an unpruned session of 300 concurrent writes. Every node's last write is covered by one token
// only, and these tokens are spread over the list.
func oversized(t *testing.T, store *storetest.Store, padding string) string {
	t.Helper()
	const writes = 300
	var tokens []string
	for _, node := range store.Nodes {
		writer := node.Client()
		for range writes / len(store.Nodes) {
			ctx := client.WithConsistency(client.WithSession(t.Context()), client.Available)
			must(t, writer.Put(ctx, fmt.Sprint("app/", len(tokens)), len(tokens)))
			tokens = append(tokens, client.SessionState(ctx)+padding)
		}
	}
	return strings.Join(tokens, ",")
}

// testOversized starts each kind of request from an oversized session.
func testOversized(t *testing.T, d *driver, padding string) {
	store := storetest.Start(t, 4, 2)
	p, saved := newStrictProxy(t, store, padding), oversized(t, store, padding)
	root := d.openPinned("root", 20, p.url)
	for _, command := range []list{
		{"get", "app/7"}, {"get", "app/absent"}, {"keys", "app/29"}, {"read", list{"app/1", "app/2"}},
		{"put", "app/1", 1}, {"delete", "app/2"}, {"add", "app/3", 1},
	} {
		c := root.session("a", saved)
		c.do(command...).succeeds()
		p.wantCovers(fmt.Sprint("the request of ", command), p.lastSent(), saved)
		wantSmall(p, c, saved)
	}

	var watched atomic.Value // the tokens of the watch request; requests that merge tokens follow it
	record := func(r *http.Request) int {
		if r.Header.Get("Accept") == "text/event-stream" {
			watched.Store(r.Header.Get(tokenHeader))
		}
		return 0
	}
	p.reject.Store(&record)
	c := root.session("watcher", saved)
	c.do("watch", "app/299").succeeds()
	c.do("step").returns(step(true, object{"app/299": 299}))
	p.wantCovers("the request of the watch", watched.Load().(string), saved)

	writeOnly := func(r *http.Request) int {
		if r.Method == http.MethodGet {
			return http.StatusForbidden
		}
		return 0
	}
	p.reject.Store(&writeOnly)
	c = root.session("writer", saved)
	c.do("put", "app/1", 2).succeeds()
	p.wantCovers("the request without read permission", p.lastSent(), saved)
	wantSmall(p, c, saved)
}

// testMergingFails lets only the first batch of tokens reach a node. The session must lose nothing, and recover.
func testMergingFails(t *testing.T, d *driver) {
	store := storetest.New(t)
	p, saved := newStrictProxy(t, store, padding), oversized(t, store, padding)
	var requests atomic.Int64
	reject := func(*http.Request) int {
		if requests.Add(1) > 1 {
			return http.StatusForbidden
		}
		return 0
	}
	p.reject.Store(&reject)
	c := d.openPinned("a", 20, p.url).session("a", saved)
	c.do("get", "app/7").fails("denied")
	p.wantCovers("the session", c.do("seen").text(), saved)
	p.reject.Store(nil)
	c.do("get", "app/7").returns(7)
	wantSmall(p, c, saved)
}

// testMergingInPartition uses an oversized session at a node that is cut off. All keys of its shard must stay available.
func testMergingInPartition(t *testing.T, d *driver) {
	store := storetest.Start(t, 4, 2)
	p, saved := newStrictProxy(t, store, padding), oversized(t, store, padding)
	node := store.Nodes[0]
	local := localKeys(t, node, saved)
	store.Partition(node)
	p.routeTo(node)
	root := d.openPinned("root", 20, p.url)
	for _, key := range local {
		root.session("a", saved).do("get", key, available).succeeds()
		p.wantCovers("the read of "+key, p.lastSent(), saved)
	}
	root.session("a", saved).do("put", local[0], 1, available).succeeds()
	p.wantCovers("the write", p.lastSent(), saved)
}

// localKeys returns eight keys of a node's shard, once the node has applied every write in seen.
func localKeys(t *testing.T, node *storetest.Node, seen string) (keys []string) {
	t.Helper()
	shardOf := func(path string) string {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Address+path, nil)
		r.Header.Set(tokenHeader, strings.ReplaceAll(seen, padding, ""))
		var fields struct {
			Shard string `json:"shard-id"`
		}
		must(t, json.Unmarshal(recordResponse(node, r).Body.Bytes(), &fields))
		return fields.Shard
	}
	own := shardOf("/key-value-store-shard/node-shard-id")
	for i := 0; len(keys) < 8 && i < 300; i++ {
		if key := fmt.Sprint("app/", i); shardOf("/key-value-store/"+key) == own {
			keys = append(keys, key)
		}
	}
	if len(keys) < 8 {
		t.Fatalf("shard %q has only the keys %q", own, keys)
	}
	// A read can be proxied to a sibling, but a write waits until the node itself has the dependencies.
	ctx := client.WithSession(t.Context(), strings.ReplaceAll(seen, padding, ""))
	must(t, node.Client().Put(client.WithConsistency(ctx, client.Available), keys[0], 0))
	return keys
}
