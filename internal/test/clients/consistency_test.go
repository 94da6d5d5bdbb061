package clients

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core"
)

var (
	strong    = object{"consistency": "strong"}
	available = object{"consistency": "available"}
)

// testSettings checks the requests of each setting, for a client and for a single call.
func testSettings(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	values := list{object{"key": "x", "value": 1}, object{"key": "y", "delete": true}}
	commands := []list{{"put", "k", 1}, {"get", "k"}, {"read", list{"k"}}, {"keys", "k"}, {"delete", "k"}, {"add", "n", 1}, {"committed", values}}
	for setting, want := range map[string][]string{
		"strong":    {"id1 quorum", "none quorum", "none quorum", "none quorum", "id1 quorum", "id1 quorum", "id1 quorum"},
		"default":   {"id1", "none", "none", "none", "id1", "id1", "id1"},
		"available": {"id1 w=1", "none", "none", "none", "id1 w=1", "none", "none w=1"},
	} {
		other := map[string]string{"strong": "available", "default": "strong", "available": "strong"}[setting]
		for ofClient, ofCall := range map[string]object{setting: {}, other: {"consistency": setting}} {
			c := d.open("a", object{"discover": false, "consistency": ofClient}, f.url)
			var got []string
			for _, command := range commands {
				f.routeTo(node)
				c.do(append(slices.Clip(command), ofCall)...).succeeds()
				got = append(got, slices.Compact(f.attemptsWithQuorum())...) // a slow request is repeated
			}
			if !slices.Equal(got, want) {
				t.Errorf("a %s client with the options %v has sent %q, want %q", ofClient, ofCall, got, want)
			}
			c.do("fallbacks").returns(list{})
		}
	}
	remote{d, "b"}.do("open", list{f.url}, object{"consistency": "eventual"}).fails("invalid")
	remote{d, "a"}.do("get", "k", object{"consistency": "eventual"}).fails("invalid")
}

// testStreams checks that consecutive calls on a key share a stream of idempotency keys until one ends as unknown.
func testStreams(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	c.do("put", "n", 0).succeeds()
	c.do("put", "n", 2, object{"ifAbsent": true}).fails("not-met")
	c.do("delete", "n").succeeds()
	ids := slices.Compact(f.ids()) // a slow request is repeated
	stream, _ := splitStreamKey(t, ids[0])
	var last uint64
	for _, id := range ids {
		name, number := splitStreamKey(t, id)
		if len(ids) != 3 || name != stream || number <= last {
			t.Fatalf("the idempotency keys are %q, want three of one stream, with rising numbers", ids)
		}
		last = number
	}
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		if n == 1 {
			cutOff(node, -1)(w, r)
		}
		rejection(http.StatusForbidden, "denied", "")(w, r)
	})
	c.do("add", "n", 1).fails("unknown")
	f.routeTo(node)
	c.do("add", "n", 1).returns(2)
	if id := f.ids()[0]; strings.HasPrefix(id, stream) {
		t.Errorf("the key %s continues a stream whose last call had an unknown outcome", id)
	}
}

// testDeleteBesideSwap deletes a key while another client replaces it if it exists. In either order, the key is gone.
func testDeleteBesideSwap(t *testing.T, d *driver) {
	store := storetest.New(t)
	swapper, other := d.openPinned("a", 20, store.Nodes[0].Address), d.another()
	deleters := []remote{other.openPinned("b", 20, store.Nodes[1].Address), other.openPinned("c", 20, store.Nodes[2].Address)}
	for i := range 60 {
		key, deleter := fmt.Sprint("login/", i), deleters[i%2]
		swapper.do("put", key, "old", object{"replicas": "all"}).succeeds()
		deleter.send("delete", key)
		if o := swapper.do("put", key, "extended", object{"ifMatch": "*"}); o.Error != "" {
			o.fails("not-met")
		}
		deleter.receive().returns(true)
	}
	for _, deleter := range deleters {
		swapper.do("merge", deleter.do("seen").text()).succeeds()
	}
	swapper.do("keys", "login/").returns(list{})
}

// testPutOnce isolates a node just before it gets a write, whose response is then lost. If that node applied the write,
// the retry must not apply it again over a later one.
func testPutOnce(t *testing.T, d *driver) {
	store := storetest.New(t)
	away, rest := store.Nodes[0], store.Nodes[1]
	f := newFaultProxy(t, away)
	c, other := d.openPinned("a", 30, f.url), newGoDriver(t).openPinned("b", 30, rest.Address)
	c.do("put", "order", "new", object{"replicas": "all"}).succeeds()
	var visible atomic.Bool
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		if n > 1 {
			proxyTo(rest, w, r)
			return
		}
		store.Partition(away)
		recordResponse(away, r)
		var value string
		if _, err := away.Client().Get(t.Context(), "order", &value); err != nil {
			t.Error(err)
		}
		visible.Store(value == "paid")
		if err := rest.Client().Put(t.Context(), "order", "canceled"); err != nil {
			t.Error(err)
		}
		panic(http.ErrAbortHandler)
	})
	c.do("put", "order", "paid").succeeds()
	if visible.Load() {
		other.do("get", "order", strong).returns("canceled")
	} else {
		other.do("get", "order", strong).returns("paid")
	}
}

// testCrashInPair stops either node of a shard of two, one of which is the leader. All calls that need no quorum must
// work right away, and then be fast.
func testCrashInPair(t *testing.T, d *driver) {
	for name, crash := range map[string]func([]*storetest.Node){
		"first dies": func(n []*storetest.Node) { n[0].Kill() }, "second dies": func(n []*storetest.Node) { n[1].Kill() },
		"first hangs": func(n []*storetest.Node) { n[0].Hang() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := storetest.Start(t, 2, 1)
			c := newDriver(t, d.command).open("a", object{}, store.Addresses()...)
			c.do("put", "k", 0, object{"replicas": "all"}).succeeds()
			crash(store.Nodes)
			c.do("put", "k", 1).succeeds()
			c.do("fallbacks").returns(list{"k"})

			const rounds = 10
			begin := time.Now()
			for i := range rounds {
				c.do("put", "k", i).succeeds()
				c.do("get", "k").returns(i)
				c.do("add", "n", 1).returns(i + 1)
				c.do("insert", "s", i).succeeds()
				c.do("committed", list{object{"key": "x", "value": i}, object{"key": "y", "value": i}}, object{}).returns(list{false, false})
				c.do("delete", "k").returns(true)
				c.do("increment existing", "k").returns("refused")
				c.do("fallbacks").returns(list{"k", "n", "s", "x", "k"})
			}
			if took := time.Since(begin); took > rounds*time.Second {
				t.Errorf("%d rounds took %v, so calls wait for the node that is down", rounds, took)
			}
			store.Heal()
			await(t, "writes are commands again", func() bool {
				c.do("put", "k", 2).succeeds()
				return c.do("fallbacks").is(list{})
			})
		})
	}
}

// testNoKeyAfterIsolation sends a write without an idempotency key to a node that has not noticed yet that it has lost
// its quorum. The write must fall back, although it must not be repeated while there is a quorum.
func testNoKeyAfterIsolation(t *testing.T, d *driver) {
	store, noKey := storetest.Start(t, 2, 1), object{"id": false}
	node := store.Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	c.do("put", "k", 0, object{"replicas": "all"}).succeeds()
	f.interceptNext(node, rejection(http.StatusServiceUnavailable, "unknown", ""))
	c.do("put", "k", 1, noKey).fails("unknown")
	c.do("get", "k").returns(0)

	// Whether a real node reports an unknown outcome first depends on its role, so the proxy does it here.
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		switch {
		case n == 1:
			rejection(http.StatusServiceUnavailable, "unknown", "")(w, r)
		case r.URL.Query().Has("quorum") || r.Header.Get("If-Match") != "": // a command or a probe
			rejection(http.StatusServiceUnavailable, "unavailable", "quorum")(w, r)
		default:
			proxyTo(node, w, r)
		}
	})
	other := d.openPinned("b", 20, f.url)
	other.do("put", "other", 1, noKey).succeeds()
	other.do("fallbacks").returns(list{"other"})

	f.routeTo(node)
	store.Partition(node)
	c.do("put", "k", 2, noKey).succeeds()
	c.do("fallbacks").returns(list{"k"})
	store.Heal()
	c.do("add", "k", 0, strong).returns(2)
}

// testMultiRegion checks that the default setting stays in the client's region, even if that is cut off.
func testMultiRegion(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "west/a", "west/b")
	east, c := sites[0], d.openAt("east/a", sites)
	first := d.openAt("east/b", sites[:1])
	first.do("put", "k", 0).succeeds()
	east.wantAttempts(t, "id1 w=1")
	c.awaitUse(east)
	for _, s := range sites {
		s.routeTo(s.node)
	}
	c.do("put", "k", 1).succeeds()
	c.do("delete", "k").returns(true)
	c.do("put", "k", 2, strong).succeeds()
	c.do("fallbacks").returns(list{})
	east.wantAttempts(t, "id1 w=1", "id2 w=1", "id3")

	sites[1].silent.Store(true)
	sites[2].silent.Store(true)
	east.set(func(_ int64, w http.ResponseWriter, r *http.Request) { // as if the link between the regions were down
		if r.Header.Get(idHeader) != "" && !r.URL.Query().Has("w") {
			rejection(http.StatusServiceUnavailable, "unavailable", "quorum")(w, r)
			return
		}
		proxyTo(east.node, w, r)
	})
	c.do("add", "n", 1).returns(1)
	c.do("put", "k", 3).succeeds()
	refusals := 12 // the proxy could be a load balancer
	if d.isTypeScript() {
		// It adds one for each spare connection: at most those of a discovery, a probe and the search for a detour.
		east.wantRequests(t, refusals+2, refusals+2+3)
		refusals = len(east.attempts()) - 2
	}
	east.wantAttempts(t, append(slices.Repeat([]string{"id1"}, refusals), "none", "id2 w=1")...)
	sites[1].wantAttempts(t)
	sites[2].wantAttempts(t)

	await(t, "a read stays in the region", func() bool { // a slow one is also sent to another node
		east.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Sequitur-Quorum", "none")
			proxyTo(east.node, w, r)
		})
		for _, s := range sites[1:] {
			s.routeTo(s.node)
		}
		reader := c.session("reader", "")
		reader.do("get", "k").succeeds()
		return len(sites[1].attempts())+len(sites[2].attempts()) == 0 && reader.do("seen").text() != ""
	})
}

// testUnconfirmedRead has a proxy that drops quorum=true. A strong read must not return the causal result.
func testUnconfirmedRead(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	dropping, intact := newFaultProxy(t, node), newFaultProxy(t, node)
	dropping.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		query.Del("quorum")
		r.URL.RawQuery = query.Encode()
		proxyTo(node, w, r)
	})
	d.openPinned("c", 20, intact.url).do("put", "k", 1).succeeds()
	hasty := d.openPinned("a", 1, dropping.url)
	for _, command := range []list{{"get", "k", strong}, {"get", "missing", strong}, {"read", list{"k"}, strong}, {"keys", "k", strong}} {
		hasty.timesOutWith("no quorum has confirmed", command...)
		for range 4 { // some of these clients prefer the dropping proxy
			d.openPinned("b", 20, dropping.url, intact.url).do(command...).succeeds()
		}
	}
}
