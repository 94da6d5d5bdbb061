package clients

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// testLostResponses drops the first response to each kind of write. Applying the write twice would give a different
// result.
func testLostResponses(t *testing.T, d *driver) {
	node := storetest.Start(t, 4, 2).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	lost := func(command ...any) outcome {
		t.Helper()
		f.interceptNext(node, cutOff(node, 0.5))
		defer f.wantAttempts(t, "id1", "id1")
		return c.do(command...)
	}
	lost("add", "n", 5).returns(5)
	lost("add", "n", -5, object{"min": 0}).returns(0)
	lost("add", "n", -1, object{"min": 0}).fails("not-met").wantResult(entry("n", 0, false))
	lost("insert", "n", "tea").fails("invalid")
	lost("put", "k", 0).succeeds()
	lost("delete", "k").returns(true)
	lost("put", "k", 1, object{"ifAbsent": true}).succeeds()
	lost("delete", "k", object{"ifMatch": "*"}).returns(true)
	lost("write", list{object{"key": "n", "add": 1}, object{"key": "m", "add": 2}}).
		returns(list{result("n", true, 1), result("m", false, 2)})
	lost("try acquire", "lease", "ada", 600).succeeds()
	lost("release").succeeds()
	c.do("entries", "").returns(list{entry("m", 2, false), entry("n", 1, false)})
}

// testCausalWrite checks that a causal write is retried after a rejection, but never after an unknown outcome.
func testCausalWrite(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.open("a", object{"discover": false, "consistency": "available"}, f.url)
	f.interceptNext(node, rejection(http.StatusServiceUnavailable, "unavailable", ""))
	c.do("put", "k", 1).succeeds()
	f.wantAttempts(t, "none w=1", "none w=1")

	f.interceptNext(node, cutOff(node, -1))
	c.do("put", "k", 2).fails("unknown")
	f.wantAttempts(t, "none w=1")
	for _, command := range []list{{"add", "n", 1}, {"delete prefix", "k"}} {
		var writes atomic.Int64
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet && writes.Add(1) == 1 {
				rejection(http.StatusServiceUnavailable, "unknown", "")(w, r)
			} else {
				proxyTo(node, w, r)
			}
		})
		c.do(command...).fails("unknown")
	}

	f.routeTo(node)
	c.do("committed", list{object{"key": "x", "value": 1}, object{"key": "y", "value": 1}}, object{"replicas": "all"}).returns(list{false, false})
	c.do("put", "k", 3, object{"id": "own"}).succeeds()
	c.do("put", "k", 4, object{"ifMatch": "*"}).succeeds()
	c.do("add", "n", 1, object{"max": 1}).returns(1)
	if got, want := f.attemptsWithQuorum(), []string{"none w=all", "id1 quorum", "id2 quorum", "id3 quorum"}; !slices.Equal(got, want) {
		t.Errorf("the client has sent %q, want %q", got, want)
	}
}

func testCallerID(t *testing.T, d *driver) {
	store, own := storetest.New(t), object{"id": "order 7"}
	for i, node := range store.Nodes {
		d.openPinned(fmt.Sprint(i), 20, node.Address).do("add", "n", 1, own).returns(1)
	}
	c := d.open("a", object{}, store.Addresses()...)
	c.do("add", "n", 2, own).fails("invalid")
	c.do("add", "n", 1).returns(2)
}

// testHangAfterWrite makes the client's preferred node apply a write and hang before it responds.
func testHangAfterWrite(t *testing.T, d *driver) {
	store := storetest.New(t)
	var hung atomic.Bool
	var urls []string
	for _, node := range store.Nodes {
		f := newFaultProxy(t, node)
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			if hung.Swap(true) {
				proxyTo(node, w, r)
				return
			}
			if response := recordResponse(node, r); response.Code != http.StatusOK {
				t.Errorf("the first attempt gets %d %s", response.Code, response.Body)
			}
			node.Hang()
			<-r.Context().Done()
		})
		urls = append(urls, f.url)
	}
	c := d.openPinned("a", 600, urls...)
	c.do("write", list{object{"key": "x", "add": 1}, object{"key": "y", "add": -1}}).
		returns(list{result("x", false, 1), result("y", false, -1)})
	c.do("read", list{"x", "y"}).returns(object{"x": 1, "y": -1})
}

// testRefusedHealthCheck makes a node refuse connections after it has received a write. Although the health check is
// never sent, the write was, so its outcome is unknown.
func testRefusedHealthCheck(t *testing.T, d *driver) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.SetKeepAlivesEnabled(false)
	server.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
			server.Listener.Close()
			<-r.Context().Done()
		}
	})
	server.Start()
	t.Cleanup(server.Close)
	d.openPinned("a", 10, server.URL).do("put", "k", 1, object{"id": false}).fails("unknown")
}

// testAbortReason aborts a write in flight, with the error of another request that could not connect.
func testAbortReason(t *testing.T, d *driver) {
	remote{d, "a"}.do("abort put", "k").fails("unknown")
}

// testStaysUnknown rejects the retries of a write that was applied. The outcome must remain unknown.
func testStaysUnknown(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	for _, reject := range []http.HandlerFunc{
		rejection(http.StatusForbidden, "denied", ""), rejection(http.StatusServiceUnavailable, "unavailable", "release"),
		rejection(http.StatusServiceUnavailable, "unavailable", "quorum"),
	} {
		var o outcome
		await(t, "the write is retried before its timeout", func() bool {
			f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
				if n == 1 {
					cutOff(node, -1)(w, r)
				}
				if r.Header.Get(idHeader) == "" {
					t.Error("a repetition has no id")
				}
				reject(w, r)
			})
			o = d.openPinned("a", 2, f.url).do("put", "k", 1, object{"replicas": "all"})
			return len(f.attempts()) > 1
		})
		o.fails("unknown")
		f.wantRequests(t, 2, 10)
	}
}

// testMajorityGone checks that a client gives up when the quorum is lost. If it waited for its timeout, it would
// outlive its driver.
func testMajorityGone(t *testing.T, d *driver) {
	store := storetest.New(t)
	node := store.Nodes[0]
	f := newFaultProxy(t, node)
	f.interceptNext(node, func(_ http.ResponseWriter, r *http.Request) {
		recordResponse(node, r)
		store.Nodes[1].Kill()
		store.Nodes[2].Kill()
		awaitAlone(t, node)
		panic(http.ErrAbortHandler)
	})
	c := d.openPinned("a", 600, f.url)
	c.do("add", "n", 1).fails("unknown")
	c.do("get", "n", available).returns(1)
}

// testManyLostResponses loses responses for longer than a client waits for a quorum. No node reports a missing one, so
// the client must keep retrying.
func testManyLostResponses(t *testing.T, d *driver) {
	const lost = 16 // the pauses between them add up to more than 11 s
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
		if n <= lost {
			cutOff(node, -1)(w, r)
		}
		proxyTo(node, w, r)
	})
	d.openPinned("a", 60, f.url).do("add", "n", 1).returns(1)
}

func testWindow(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.editStatus(func(status object) { clear(status) }) // as if a proxy hid it
	f.interceptNext(node, cutOff(node, -1))
	c := d.openPinned("a", 2, f.url)
	c.do("put", "k", 1).fails("unknown")
	c.do("put", "k", 2, object{"id": "own"}).fails("unavailable")
	f.wantAttempts(t, "none")

	const window = 4 * time.Second
	f.editStatus(func(status object) { status["repeat-window-seconds"] = window.Seconds() })
	var first atomic.Pointer[time.Time]
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		now := time.Now()
		if first.CompareAndSwap(nil, &now); now.Sub(*first.Load()) > window {
			t.Error("a repetition comes after the window")
		}
		cutOff(node, -1)(w, r)
	})
	d.openPinned("b", 600, f.url).do("add", "n", 1).fails("unknown")
	f.wantRequests(t, 2, 10)
}

// testUnsupportedNode has a node whose status lacks min-release. It must not receive a write.
func testUnsupportedNode(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.editStatus(func(status object) { delete(status, "min-release") })
	d.openPinned("a", 1, f.url).timesOutWith("upgrade it to release 0.7.0", "put", "k", 1)
	f.wantAttempts(t)
}

// testPartition makes causal writes on both sides of a partition.
func testPartition(t *testing.T, d *driver) {
	store, config := storetest.New(t), object{"discover": false, "consistency": "available"}
	small, large := d.open("a", config, store.Nodes[0].Address), d.open("b", config, store.Nodes[1].Address)
	small.do("add", "n", 1, object{"replicas": "all"}).returns(1)
	store.Partition(store.Nodes[0])
	awaitAlone(t, store.Nodes[0])

	small.do("put", "k", 1).succeeds()
	small.do("add", "n", 10).returns(11)
	small.do("insert", "s", "tea").succeeds()
	small.do("write", list{object{"key": "x", "value": 1}, object{"key": "k", "delete": true}}).succeeds()
	large.do("add", "n", 100).returns(101)
	large.do("insert", "s", "milk").succeeds()
	store.Heal()
	large.do("merge", small.do("seen").text()).succeeds()
	large.do("read", list{"k", "n", "s", "x"}).returns(object{"n": 111, "s": list{"milk", "tea"}, "x": 1})
}
