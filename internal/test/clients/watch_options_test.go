package clients

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// keysBeyondURL returns the given keys, and so many others that a client sends them in a body.
func keysBeyondURL(keys ...any) list {
	for i := range 1000 {
		keys = append(keys, fmt.Sprintf("missing/%040d", i))
	}
	return keys
}

func testWatchKeys(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 4, 2).Addresses()...)
	for i, keys := range []list{{"b&é", "a", "a"}, keysBeyondURL("a", "b&é")} {
		c.do("put", "a", i).succeeds()
		c.do("put", "ab", i).succeeds()
		c.do("watch", keys).succeeds()
		c.do("step").returns(step(true, object{"a": i}))
		c.do("delete", "ab").succeeds()
		c.do("put", "b&é", i).succeeds()
		c.do("step").returns(step(false, object{"b&é": i}))
		c.do("delete", "b&é").succeeds()
		c.do("step").returns(step(false, object{"b&é": "deleted"}))
		c.do("unwatch").succeeds()
	}
	for _, keys := range []list{{}, {"a", ""}} {
		o := c.do("watch", keys)
		if d.isGo() {
			o = c.do("step")
		}
		o.fails("invalid")
	}
}

func testWatchFromPosition(t *testing.T, d *driver) {
	store := storetest.New(t)
	writer := d.openPinned("writer", 20, store.Nodes[0].Address)
	reader := d.openPinned("reader", 20, store.Nodes[1].Address)
	writer.do("put", "p/old", 0).succeeds()
	writer.do("put", "q", 0).succeeds()
	for _, watched := range []any{"p/", list{"p/old", "p/new"}} {
		writer.do("delete", "p/new").succeeds()
		writer.do("put", "p/new", 0).succeeds()
		writer.do("watch", watched).succeeds()
		position := writer.do("step position").text()
		writer.do("unwatch").succeeds()
		writer.do("delete", "p/new").succeeds()

		for _, test := range []struct {
			watched  any
			position string
			want     object
		}{
			{watched, position, step(false, object{"p/new": "deleted"})},
			{watched, position[:len(position)-1], step(true, object{"p/old": 0})},
			{watched, "no.position\n", step(true, object{"p/old": 0})},
			{"", position, step(true, object{"p/old": 0, "q": 0})},
			{list{"p/old", "p/new", "q"}, position, step(true, object{"p/old": 0, "q": 0})},
		} {
			c := reader.session("resumed", writer.do("seen").text())
			c.do("watch", test.watched, object{"position": test.position}).succeeds()
			c.do("step").returns(test.want)
			c.do("unwatch").succeeds()
		}
	}
}

// testIdlePosition checks that heartbeats advance the position, but not a step that the caller may not have applied. It
// also fixes the format of positions, which programs store, and pass between languages.
func testIdlePosition(t *testing.T, d *driver) {
	url := fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		const event = "id: %s\n" + `data: {"entries":[%s],"age-ms":0,"elapsed-ms":0,"causal-metadata":%q}` + "\n\n"
		fmt.Fprintf(w, event, "idle,", "", opaque)
		sent := fmt.Sprintf(`{"key":"sent","value":"%s %s"}`, r.Header.Get("Last-Event-ID"), r.Header.Get(tokenHeader))
		fmt.Fprintf(w, event, "step,", sent, opaque)
	})
	for scope, watched := range map[string]any{"prefix:é": "é", "1:a3:\uffee4:😀": list{"😀", "a", "\uffee", "a"}} {
		position := func(id string) string { return fmt.Sprintf("%08x.%s", crc32.ChecksumIEEE([]byte(scope+"\n"+id)), id) }
		c := d.openPinned("a", 20, url).session("a", opaque)
		c.do("watch", watched, object{"position": position("saved,")}).succeeds()
		c.do("position").returns(position("saved,"))
		c.do("step").returns(step(false, object{"sent": "saved, " + opaque}))
		c.do("position").returns(position("idle,"))
		c.do("step position").returns(position("step,"))
	}
}

// testWatchNeedsSession checks that a watch waits for its session when it starts or starts over, but not to reconnect.
func testWatchNeedsSession(t *testing.T, d *driver) {
	c := d.openPinned("a", 20, fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		const data = `data: {"all":%t,"entries":[{"key":"sent","value":%q}],"age-ms":0,"elapsed-ms":0,"causal-metadata":%q}`
		last := r.Header.Get("Last-Event-ID")
		fmt.Fprintf(w, "id: %sx\n"+data+"\n\n", last, last != "x", r.Header.Get(tokenHeader), opaque)
	})).session("a", opaque)
	c.do("watch", "").succeeds()
	c.do("step").returns(step(true, object{"sent": opaque}))
	c.do("step").returns(step(false, object{"sent": ""}))
	c.do("step").returns(step(true, object{"sent": opaque}))
}

// testWatchLeavesIsolatedNode has a causal write at an isolated node, which would tie a watch to that node.
func testWatchLeavesIsolatedNode(t *testing.T, d *driver) {
	cluster := startNearCluster(t, 0)
	var target atomic.Pointer[storetest.Node]
	target.Store(cluster.near.node)
	balanced := d.openPinned("balanced", 30, newBalancer(t, &target))
	fresh, local := cluster.open(d, "fresh"), cluster.open(d, "local")
	running := []remote{cluster.open(d, "running"), balanced}
	for _, c := range running {
		c.do("watch", "w/").succeeds()
		c.do("step").returns(step(true, object{}))
	}
	cluster.isolateNear(t)
	target.Store(cluster.other)
	d.openPinned("writer", 30, cluster.other.Address).do("put", "w/committed", 1).succeeds()
	local.do("put", "w/isolated", 1, available).succeeds()

	for _, c := range running {
		c.do("step").returns(step(false, object{"w/committed": 1}))
	}
	fresh.do("watch", "w/isolated").succeeds()
	fresh.do("step").returns(step(true, object{}))
	local.do("watch", "w/").succeeds() // only the isolated node can serve this session
	local.do("step").returns(step(true, object{"w/isolated": 1}))
}

// testWatchReportsStall has a node that is without a quorum, or refuses the watch, for longer than a stall takes.
func testWatchReportsStall(t *testing.T, d *driver) {
	const outage = 7 * time.Second
	const event = `data: {"entries":[%s],"age-ms":0,"elapsed-ms":0,"causal-metadata":%q%s}` + "\n\n"
	for reason, fail := range map[string]func(http.ResponseWriter){
		"no quorum of shard 2": func(w http.ResponseWriter) { fmt.Fprintf(w, event, "", opaque, `,"no-quorum":["2"]`) },
		"Too many": func(w http.ResponseWriter) {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"message":"Error","code":"unavailable","error":"Too many"}`)
		},
	} {
		var began atomic.Pointer[time.Time]
		c := d.openPinned(reason, 20, fakeNode(t, func(w http.ResponseWriter, _ *http.Request) {
			began.CompareAndSwap(nil, new(time.Now()))
			if time.Since(*began.Load()) < outage {
				fail(w)
				return
			}
			fmt.Fprintf(w, event, `{"key":"k","value":1}`, opaque, "")
		}))
		c.do("watch", "").succeeds()
		var reports string
		await(t, "the recovery is reported", func() bool {
			c.do("step").returns(step(false, object{"k": 1}))
			reports += string(c.do("stalls").Result)
			return strings.Contains(reports, "recovered")
		})
		if strings.Count(reports, reason) != 1 {
			t.Errorf("the reports are %s, want one with %q", reports, reason)
		}
		c.do("unwatch").succeeds()
	}
}
