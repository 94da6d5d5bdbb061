package clients

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// testReadYourWrites reads at a node that cannot have the write. Only the session's token prevents a stale response.
func testReadYourWrites(t *testing.T, d *driver) {
	store := storetest.New(t)
	f := newFaultProxy(t, store.Nodes[0])
	writer := d.open("a", object{"discover": false, "consistency": "available", "timeout": 3}, f.url)
	store.Partition(store.Nodes[2])
	writer.do("put", "k", 1).succeeds()
	seen := writer.do("seen").text()
	f.routeTo(store.Nodes[2])

	stranger := writer.session("b", "")
	stranger.do("get", "k").returns("absent")
	writer.do("get", "k").fails("unavailable")
	writer.session("c", seen).do("keys", "").fails("unavailable")
	stranger.do("merge", seen).succeeds()
	stranger.do("get", "k").fails("unavailable")
	store.Heal()
	d.openPinned("d", 20, f.url).session("e", seen).do("get", "k").returns(1)
}

// testConcurrentCalls has two writes of one session in flight at once, on opposite sides of a partition.
func testConcurrentCalls(t *testing.T, d *driver) {
	store := storetest.New(t)
	f := newFaultProxy(t, store.Nodes[0])
	c := d.openPinned("a", 20, f.url)
	store.Partition(store.Nodes[2])
	var both sync.WaitGroup
	both.Add(2)
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		both.Done()
		both.Wait()
		proxyTo(store.Nodes[n], w, r)
	})
	c.do("together", list{"put", "x", 1, available}, list{"put", "y", 2, available}).succeeds()
	wantTokens(t, c, 2)
	store.Heal()
	f.routeTo(store.Nodes[0])
	c.do("entries", "").returns(list{entry("x", 1, false), entry("y", 2, false)})
	wantTokens(t, c, 1)

	c, adds := d.open("b", object{}, store.Addresses()...), list{"together"}
	for range 16 {
		adds = append(adds, list{"update", "n", 1})
	}
	c.do(adds...).succeeds()
	c.do("get", "n").returns(16)
	wantTokens(t, c, 1)
}

// testMiddleware passes a session between a service and its caller, one of which uses the Go client.
func testMiddleware(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	p := newStrictProxy(t, store, "")
	both := []remote{d.open("a", object{}, store.Addresses()...), newGoDriver(t).open("a", object{}, store.Addresses()...)}
	for i, caller := range both {
		var urls []string
		must(t, json.Unmarshal(both[1-i].do("serve").succeeds().Result, &urls))
		for _, url := range urls {
			caller.do("put", "k", 1).succeeds()
			sent := caller.do("seen").text()
			caller.do("call", url).returns(sent)
			witness := caller.session("witness", "")
			witness.do("get", "visits").succeeds()
			if got, want := p.union(caller.do("seen").text()), p.union(witness.do("seen").text()); !got.Vector.CoversAll(want.Vector) {
				t.Errorf("the caller's session is %v, which lacks the service's write %v", got, want)
			}
			caller.session("stranger", "").do("call", url).returns("")
		}
	}
}

func wantTokens(t *testing.T, c remote, n int) {
	t.Helper()
	if seen := c.do("seen").text(); len(strings.Split(seen, ",")) != n {
		t.Fatalf("the session has seen %s, want %d tokens", seen, n)
	}
}

// testCorruptToken imports a token that appears to cover a good one, but has a wrong MAC. The good one must still count.
func testCorruptToken(t *testing.T, d *driver) {
	store := storetest.New(t)
	writer, ctx := store.Nodes[0].Client(), client.WithSession(t.Context())
	must(t, writer.Put(ctx, "k", 1))
	good := client.SessionState(ctx)
	must(t, writer.Put(ctx, "k", 2))

	p := newStrictProxy(t, store, "")
	c := d.openPinned("a", 20, p.url).session("a", good)
	c.do("merge", corrupt(t, client.SessionState(ctx))).succeeds()
	for range 2 {
		c.do("get", "app/other").returns("absent")
		p.wantCovers("the last request", p.lastSent(), good)
	}
	wantTokens(t, c, 1)
	p.wantCovers("the session", c.do("seen").text(), good)
}

// corrupt returns token with a wrong MAC.
func corrupt(t *testing.T, token string) string {
	t.Helper()
	raw, err := base64.RawURLEncoding.DecodeString(token)
	must(t, err)
	raw[len(raw)-1]++
	return base64.RawURLEncoding.EncodeToString(raw)
}

// testManyImports imports more tokens than a client keeps, and then a corrupt one that covers them. The client must
// report the possible loss, and must not have kept a token for each import.
func testManyImports(t *testing.T, d *driver) {
	const imports = 150
	node := storetest.Start(t, 1, 1).Nodes[0]
	f, writer, ctx := newFaultProxy(t, node), node.Client(), client.WithSession(t.Context())
	c := d.openPinned("a", 20, f.url)
	for i := range imports {
		c.do("merge", client.SessionState(ctx)).succeeds()
		must(t, writer.Put(ctx, "k", i))
	}
	c.do("merge", corrupt(t, client.SessionState(ctx))).succeeds()
	c.do("get", "k").fails("invalid").wantMessage("corrupt")
	f.wantRequests(t, 2, imports/2)
	c.do("get", "k").returns(imports - 1)
	wantTokens(t, c, 1)
}

// testForeignTokens imports a good token among bad ones. The good one still counts.
func testForeignTokens(t *testing.T, d *driver) {
	store := storetest.New(t)
	store.Partition(store.Nodes[2])
	tokenOf := func(node *storetest.Node) string {
		ctx := client.WithSession(t.Context())
		must(t, node.Client().Put(ctx, "k", 1))
		return client.SessionState(ctx)
	}
	good, foreign := tokenOf(store.Nodes[0]), tokenOf(storetest.Start(t, 1, 1).Nodes[0])
	bad := foreign + ", no\ntoken é," + good[:len(good)-4]

	d.openPinned("a", 2, store.Nodes[2].Address).session("a", bad+","+good).do("get", "k", available).fails("unavailable")
	d.openPinned("c", 20, store.Nodes[0].Address).session("c", bad+","+good).do("add", "k", 1).returns(2)
	c := d.openPinned("b", 20, store.Nodes[0].Address).session("b", bad+","+good)
	c.do("put", "k", 2).succeeds()
	c.do("get", "k").returns(2)
	wantTokens(t, c, 2)
	if !strings.Contains(c.do("seen").text(), foreign) {
		t.Error("the session has lost what it has seen of another store")
	}
}
