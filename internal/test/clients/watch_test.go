package clients

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// step returns a watch step in the drivers' output format.
func step(all bool, changes object) object { return object{"all": all, "changes": changes} }

func testWatch(t *testing.T, d *driver) {
	store := storetest.New(t)
	writer := d.open("a", object{}, store.Addresses()...)
	large := strings.Repeat("é😀", 100_000) // needs several reads, which split characters
	writer.do("put", "w/\n1", large, object{"replicas": "all"}).succeeds()
	c := writer.session("b", "")
	c.do("watch", "w/").succeeds()
	c.do("fresh").returns(false)
	c.do("step").returns(step(true, object{"w/\n1": large}))
	writer.do("put", "other", 1).succeeds()
	writer.do("put", "w/2", nil, object{"ttl": 3}).succeeds()
	before := c.do("seen").text()
	c.do("step").returns(step(false, object{"w/2": nil}))
	if c.do("seen").text() == before {
		t.Error("the session has not seen the step")
	}
	c.do("step").returns(step(false, object{"w/2": "deleted"}))
	var n int
	await(t, "the watch is fresh after a step", func() bool {
		n++
		writer.do("put", "w/3", n).succeeds()
		c.do("step").returns(step(false, object{"w/3": n}))
		return c.do("fresh").is(true)
	})
	wantTokens(t, c, 1) // one token covers all steps
	c.do("unwatch").succeeds()
	c.do("step").returns(nil)
}

// testWatchFailsOver checks that a resumed watch delivers the changes that it missed, and not all keys again.
func testWatchFailsOver(t *testing.T, d *driver) {
	store := storetest.New(t)
	f := newFaultProxy(t, store.Nodes[0])
	c, witness := d.openPinned("a", 20, f.url), store.Nodes[2].Client()
	must(t, witness.Put(t.Context(), "old", 0, client.WaitForAllReplicas()))
	c.do("watch", "").succeeds()
	c.do("step").returns(step(true, object{"old": 0}))

	f.routeTo(store.Nodes[1])
	store.Nodes[0].Kill()
	must(t, witness.Put(t.Context(), "new", 1))
	c.do("step").returns(step(false, object{"new": 1}))

	f.routeTo(store.Nodes[2])
	store.Nodes[1].Hang()
	store.Nodes[0].Start()
	must(t, witness.Put(t.Context(), "new", 2))
	await(t, "the watch is stale", func() bool { return c.do("fresh").is(false) })
	c.do("step").returns(step(false, object{"new": 2}))
}

// testWatchResumesByID has an id that differs from the token. The id of an incomplete event must not count.
func testWatchResumesByID(t *testing.T, d *driver) {
	c := d.openPinned("a", 20, fakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		const data = `data: {"entries":[{"key":"from","value":%q}],"age-ms":0,"elapsed-ms":0,"causal-metadata":%q}`
		fmt.Fprintf(w, "id: %s,\n"+data+"\n\nid: incomplete\n", opaque, r.Header.Get("Last-Event-ID"), opaque)
	}))
	c.do("watch", "").succeeds()
	c.do("step").returns(step(false, object{"from": ""}))
	c.do("step").returns(step(false, object{"from": opaque + ","}))
	c.do("seen").returns(opaque)
}

// testPartialStep serves a stream with one step of two events, and ends it in the middle of the next step.
func testPartialStep(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	must(t, node.Client().Put(t.Context(), "real", 1))
	f := newFaultProxy(t, node)
	const seen = "what-the-session-has-seen"
	f.interceptNext(node, func(w http.ResponseWriter, r *http.Request) {
		if sent := r.Header.Get("X-Causal-Metadata"); sent != seen {
			t.Errorf("the watch begins with the token %q", sent)
		}
		const end = `"age-ms":0,"elapsed-ms":0,"causal-metadata":"of-another-store"}`
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, `data: {"all":true,"entries":[{"key":"a","value":1}],"more":true}`+"\n\n"+
			"id: of-another-store\n"+`data: {"entries":[{"key":"b","value":2}],`+end+"\n\n"+
			`data: {"entries":[{"key":"half","value":3}],"more":true}`+"\n\n"+`data: {"entries":[`)
	})
	c := d.openPinned("a", 20, f.url).session("a", seen)
	c.do("watch", "").succeeds()
	c.do("step").returns(step(true, object{"a": 1, "b": 2}))
	c.do("step").returns(step(true, object{"real": 1}))
}
