package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core"
)

// ticketOf returns the ticket in r, and reports whether r has the action "wait" or "leave".
func ticketOf(r *http.Request, action string) (ticket string, ok bool) {
	body, _ := io.ReadAll(r.Body) // the node rejects a truncated body
	r.Body = io.NopCloser(bytes.NewReader(body))
	var fields object
	_ = json.Unmarshal(body, &fields) // reads have no body
	ticket, ok = fields[action].(string)
	return ticket, ok
}

// testArrivalOrder queues four waiters at different nodes, each of which gets one 503, and two waiters that die.
func testArrivalOrder(t *testing.T, d *driver) {
	// A waiter that is silent for one heartbeat interval counts as dead, so allow for a busy machine.
	config := core.Config{ShardCount: 1, HeartbeatInterval: 4 * time.Second, SuspectAfter: 12 * time.Second, RetryInterval: 100 * time.Millisecond}
	sites := startSites(t, config, "/a", "/b", "/c")
	holder := d.openPinned("a", 20, sites[0].url)
	holder.do("try acquire", "lease", "holder", 600).succeeds()
	url := sites[0].url + "/key-value-store/lease"
	var waiters []remote
	for i := range 4 {
		node := sites[i%len(sites)].node
		f := newFaultProxy(t, node)
		waiter := d.another().openPinned("a", 20, f.url)
		if i%2 == 0 {
			dead := recordResponse(node, httptest.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(`{"wait":""}`)))
			if dead.Code != http.StatusOK {
				t.Fatalf("the waiter that dies got %d %s", dead.Code, dead.Body)
			}
		}
		var polls atomic.Int64
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			switch ticket, waits := ticketOf(r, "wait"); {
			case r.Method == http.MethodGet, waits && ticket == "" && polls.Load() > 0:
				t.Errorf("waiter %d sent a %s without its ticket", i, r.Method)
			case ticket != "" && polls.Add(1) == 1:
				rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
				return
			}
			proxyTo(node, w, r)
		})
		waiter.send("take turn", "lease")
		await(t, "the waiter is in the queue", func() bool { return polls.Load() > 1 })
		waiters = append(waiters, waiter)
	}
	holder.do("release").succeeds()
	holder.send("take turn", "lease") // the previous holder must go last
	var tokens []int64
	for _, waiter := range append(waiters, holder) {
		tokens = append(tokens, waiter.receive().number())
	}
	if !slices.IsSorted(tokens) {
		t.Errorf("the fencing tokens in order of arrival are %d", tokens)
	}
}

// testWaiterFailsOver has a waiter whose requests hang, and whose call timeout is shorter than a long poll.
func testWaiterFailsOver(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	proxies := []*faultProxy{newFaultProxy(t, node), newFaultProxy(t, node)}
	for _, f := range proxies {
		f.set(func(_ int64, _ http.ResponseWriter, r *http.Request) {
			if _, waits := ticketOf(r, "wait"); waits {
				<-r.Context().Done()
			}
		})
	}
	d.openPinned("a", 0.5, proxies[0].url, proxies[1].url).send("take turn", "lease")
	await(t, "the waiter has tried both nodes", func() bool { return len(proxies[0].attempts()) > 0 && len(proxies[1].attempts()) > 0 })
}

// testLeaveQueue has a waiter that cannot use its turn.
func testLeaveQueue(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	var left atomic.Bool
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if ticket, _ := ticketOf(r, "leave"); ticket != "" {
			left.Store(true)
		}
		proxyTo(node, w, r)
	})
	c := d.openPinned("a", 20, f.url)
	await(t, "the waiter leaves", func() bool {
		c.do("acquire", "lease", "ada", 600, 600, list{object{"key": "job", "ifMatch": "*"}}).fails("not-met")
		return left.Load()
	})
}

// testTimedOutWaiter has a waiter whose time runs out while the lease is free, but it is another waiter's turn.
func testTimedOutWaiter(t *testing.T, d *driver) {
	config := core.Config{ShardCount: 1, HeartbeatInterval: time.Minute, SuspectAfter: 3 * time.Minute, RetryInterval: 100 * time.Millisecond}
	site := startSites(t, config, "/a")[0]
	c := d.openPinned("a", 20, site.url)
	c.do("add", "ready", 1, object{}).succeeds()
	first := httptest.NewRequestWithContext(t.Context(), http.MethodPost, site.url+"/key-value-store/lease", strings.NewReader(`{"wait":""}`))
	if response := recordResponse(site.node, first); response.Code != http.StatusOK {
		t.Fatalf("the first waiter got %d %s", response.Code, response.Body)
	}
	if o := c.do("acquire", "lease", "second", 600, 3); d.isGo() {
		o.fails("unavailable") // as for any call whose context ends
	} else {
		o.fails("not-met")
	}
	c.do("read", list{"lease"}).returns(object{})
}

// testRejectedWait checks that a waiter reports a permanent rejection, and does not overtake the queue.
func testRejectedWait(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.interceptNext(node, rejection(http.StatusForbidden, "denied", ""))
	d.openPinned("a", 20, f.url).do("acquire", "lease", "ada", 600, 600).fails("denied")
	f.wantAttempts(t, "none")
}

func testLeaseWithChanges(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	start := list{object{"key": "job", "ifMatch": "*"}, object{"key": "started", "add": 1}}
	c.do("acquire", "lease", "ada", 600, 600, list{object{"key": "workers", "insert": list{"ada"}}}).succeeds()
	c.do("release").succeeds()
	c.do("read", list{"workers"}).returns(object{"workers": list{"ada"}})
	finish := list{object{"key": "finished", "add": 1, "max": 1}}
	c.do("try acquire", "lease", "ada", 600, start).fails("not-met")
	c.do("put", "job", 0).succeeds()
	for _, want := range []string{"", "not-met"} { // the lease is released even if the bound fails
		c.do("acquire", "lease", "ada", 600, 600, start).succeeds()
		c.do("acquire", "lease", "bo", 0, 600).fails("invalid") // without waiting
		c.do("release", finish).fails(want)
	}
	c.do("release", start).fails("not-met")
	c.do("read", list{"lease", "started", "finished"}).returns(object{"started": 2, "finished": 1})
}

// testLateLeaseWithChanges delays the response to an acquisition until the lease has expired. Its changes are committed,
// so the client must neither repeat them nor report a failure.
func testLateLeaseWithChanges(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f, store := newFaultProxy(t, node), node.Client()
	var delayed atomic.Bool
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if _, waits := ticketOf(r, "wait"); waits || delayed.Swap(true) {
			proxyTo(node, w, r)
			return
		}
		response := recordResponse(node, r)
		await(t, "the lease expires", func() bool {
			held, err := store.Get(t.Context(), "lease", nil)
			return err == nil && !held
		})
		w.WriteHeader(response.Code)
		w.Write(response.Body.Bytes())
	})
	c := d.openPinned("a", 20, f.url)
	c.do("acquire", "lease", "ada", 1, 600, list{object{"key": "started", "add": 1}}).succeeds()
	c.do("read", list{"started"}).returns(object{"started": 1})
	c.do("ended").returns(true)
}
