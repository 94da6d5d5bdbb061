package clients

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// openAndDiscover creates a client configured with the first node, and waits until it has discovered the others.
func openAndDiscover(d *driver, store *storetest.Store) remote {
	d.t.Helper()
	c := d.open("a", object{}, store.Nodes[0].Address)
	c.do("put", "k", 0, object{"replicas": "all"}).succeeds()
	await(d.t, "the client has reached all nodes", func() bool {
		if c.do("reached").is(len(store.Nodes)) {
			return true
		}
		c.do("get", "k") // only a call repeats a probe that has timed out
		return false
	})
	return c
}

// testNodeDies kills each node in turn, which includes the client's preferred node.
func testNodeDies(t *testing.T, d *driver) {
	store := storetest.New(t)
	c := openAndDiscover(d, store)
	for i, node := range store.Nodes {
		node.Kill()
		c.do("put", "k", i+1, object{"replicas": "majority"}).succeeds()
		c.do("get", "k").returns(i + 1)
		node.Start()
	}
	for _, node := range store.Nodes {
		node.Kill()
	}
	d.openPinned("b", 0.5, store.Addresses()...).do("put", "k", 0).fails("unavailable")
}

func testNodeHangs(t *testing.T, d *driver) {
	store := storetest.New(t)
	c := openAndDiscover(d, store)
	pinned := d.openPinned("b", 8, store.Nodes[0].Address)
	pinned.do("put", "k", 0, object{"replicas": "all"}).succeeds()
	store.Nodes[0].Hang()
	store.Nodes[1].Hang()
	// The write comes first: a client that has noticed the hang does not send it, and retries until its timeout.
	pinned.do("put", "k", 1, available).fails("unknown")
	c.do("get", "k", available).returns(0)
	store.Nodes[1].Resume()
	store.Nodes[2].Hang()
	c.do("get", "k", available).returns(0)
}

func testTruncatedResponse(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 6, f.url)
	for _, share := range []float64{-1, 0.5} {
		f.interceptNext(node, cutOff(node, share))
		c.do("put", "k", share, object{"id": false}).fails("unknown")
		f.wantRequests(t, 1, 1)
		f.interceptNext(node, cutOff(node, share))
		c.do("get", "k").returns(share)
		f.wantRequests(t, 2, 3)
	}
}

// testLateWrite delivers a write after the client has reported an unknown outcome. The node must reject it.
func testLateWrite(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	held := make(chan *http.Request, 1)
	f.interceptNext(node, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		late := r.Clone(context.WithoutCancel(r.Context()))
		late.Body = io.NopCloser(bytes.NewReader(body))
		held <- late
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	c.do("put", "k", "late", object{"id": false}).fails("unknown")
	if response := recordResponse(node, (<-held).WithContext(t.Context())); response.Code != http.StatusServiceUnavailable {
		t.Errorf("the late write gets %d %s", response.Code, response.Body)
	}
	c.do("get", "k").returns("absent")
}

// testRejectedWrites makes the node reject writes as too late. They were not applied, so the client retries them.
func testRejectedWrites(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	reject := func(w http.ResponseWriter, r *http.Request) {
		r.URL.RawQuery = "until=2000-01-01T00:00:00Z"
		proxyTo(node, w, r)
	}
	f.interceptNext(node, reject)
	d.openPinned("a", 20, f.url).do("put", "k", 1).succeeds()
	f.wantRequests(t, 2, 2)
	await(t, "a write is retried, and fails as unavailable", func() bool { // on a busy machine it may time out in an attempt
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) { reject(w, r) })
		o := d.openPinned("b", 2.5, f.url).do("put", "k", 2)
		f.wantRequests(t, 0, 6) // the backoff doubles from 50 ms
		return o.Error == "unavailable" && len(f.attempts()) >= 3
	})
}

func testTookEffect(t *testing.T, d *driver) {
	store := storetest.New(t)
	store.Nodes[2].Kill()
	c := d.openPinned("a", 20, store.Nodes[0].Address)
	c.do("put", "k", 1, object{"replicas": "all"}).fails("took-effect") // after 5 s, at a healthy node
	if c.do("seen").text() == "" {
		t.Error("the session has not seen its write")
	}
}
