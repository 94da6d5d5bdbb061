package clients

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core"
)

var available = object{"consistency": "available"}

// testSettings checks the requests of each setting, for a client and for a single call.
func testSettings(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	values := list{object{"key": "x", "value": 1}, object{"key": "y", "delete": true}}
	commands := []list{
		{"put", "k", 1}, {"get", "k"}, {"read", list{"k"}}, {"keys", "k"}, {"delete", "k"}, {"add", "n", 1}, {"committed", values},
		{"delete prefix", "x"},
	}
	requests := func(read, write string) []string {
		return []string{write, read, read, read, write, write, write, read, write}
	}
	for setting, want := range map[string][]string{
		"strong":    requests("none quorum", "id1 quorum"),
		"default":   requests("none quorum", "id1 quorum"),
		"available": requests("none", "none w=1"),
	} {
		other := map[string]string{"strong": "available", "default": "available", "available": "strong"}[setting]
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
		if _, err := away.Client().Get(client.WithConsistency(t.Context(), client.Available), "order", &value); err != nil {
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
		other.do("get", "order").returns("canceled")
	} else {
		other.do("get", "order").returns("paid")
	}
}

// testCrashInPair kills or hangs one node of a shard of two. Causal calls must move to the other, and then be fast.
func testCrashInPair(t *testing.T, d *driver) {
	for name, crash := range map[string]func(*storetest.Node){"dies": (*storetest.Node).Kill, "hangs": (*storetest.Node).Hang} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := storetest.Start(t, 2, 1)
			c := newDriver(t, d.command).open("a", available, store.Addresses()...)
			c.do("put", "k", 0, object{"replicas": "all"}).succeeds()
			crash(store.Nodes[0])
			if o := c.do("put", "k", 1); o.Error != "unknown" { // it may have been sent to that node
				o.succeeds()
			}

			const rounds = 10
			begin := time.Now()
			for i := range rounds {
				c.do("put", "k", i).succeeds()
				c.do("get", "k").returns(i)
				c.do("add", "n", 1).returns(i + 1)
				c.do("insert", "s", i).succeeds()
				c.do("committed", list{object{"key": "x", "value": i}, object{"key": "y", "value": i}}, object{}).returns(list{false, false})
				c.do("delete", "k").returns(true)
			}
			if took := time.Since(begin); took > rounds*time.Second {
				t.Errorf("%d rounds took %v, so calls wait for the node that is down", rounds, took)
			}
		})
	}
}

// testNoQuorum stops one of a shard's two replicas. An error must name the setting available only if that would help.
func testNoQuorum(t *testing.T, d *driver) {
	store := storetest.Start(t, 2, 1)
	node := store.Nodes[0]
	patient := d.openPinned("a", 20, node.Address)
	patient.do("put", "guarded", 1, object{"ifAbsent": true, "replicas": "all"}).succeeds()
	store.Nodes[1].Stop()
	awaitAlone(t, node)

	advice := `; for a causal call, which needs no quorum, use consistency="available"`
	if d.isGo() {
		advice = "; for a causal call, which needs no quorum, use client.Available"
	} else if d.isTypeScript() {
		advice = strings.Replace(advice, "=", ": ", 1)
	}
	c := d.openPinned("b", 0.5, node.Address)
	for _, test := range []struct {
		command list
		advice  string
	}{
		{list{"get", "k"}, advice},
		{list{"keys", ""}, advice},
		{list{"put", "k", 1}, advice},
		{list{"add", "n", 1}, advice},
		{list{"put", "k", 1, object{"ifAbsent": true}}, ""},
		{list{"update", "k", 1}, ""},
		{list{"put", "k", 1, object{"consistency": "available", "quorum": true}}, ""},
		{list{"put", "k", 1, object{"consistency": "available", "id": "own"}}, ""},
		{list{"put", "guarded", 2, available}, "; the key takes only commands, which need a quorum"},
	} {
		var o outcome
		await(t, "a node's refusal ends the call", func() bool { // the timeout may expire during an attempt
			o = c.do(test.command...)
			return o.Error == "" || o.Error == "unavailable" && strings.Contains(o.Text, "more than half")
		})
		if o.fails("unavailable").wantMessage(test.advice); test.advice != advice && strings.Contains(o.Text, "causal call") {
			t.Errorf("%s: %s; the setting available would not help", o.command, o.Text)
		}
	}
	patient.do("read", list{"k", "n", "guarded"}, available).returns(object{"guarded": 1})
}

// testMultiRegion checks that calls are strong also if their shard spans regions.
func testMultiRegion(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "west/a", "west/b")
	east, c := sites[0], d.openAt("east/a", sites)
	c.awaitUse(east)
	east.routeTo(east.node)
	c.do("put", "k", 1).succeeds()
	c.do("get", "k").returns(1)
	c.do("put", "k", 2, available).succeeds()
	if got, want := slices.Compact(east.attemptsWithQuorum()), []string{"id1 quorum", "none quorum", "none w=1"}; !slices.Equal(got, want) {
		t.Errorf("the client has sent %q, want %q", got, want)
	}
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
	for _, command := range []list{{"get", "k"}, {"get", "missing"}, {"read", list{"k"}}, {"keys", "k"}} {
		hasty.timesOutWith("no quorum has confirmed", command...)
		for range 4 { // some of these clients prefer the dropping proxy
			d.openPinned("b", 20, dropping.url, intact.url).do(command...).succeeds()
		}
	}
}
