package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// oddSpelling is a value that no client would encode in this way.
const oddSpelling = `{"b":2.0,"a":"caf\u00e9 \u0026"}`

func testListedTags(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	must(t, store.Client().Put(t.Context(), "k", json.RawMessage(oddSpelling)))
	c := d.open("a", object{}, store.Addresses()...)
	tag := c.do("tag", "k").text()
	c.do("watch", "k").succeeds()
	c.do("listed tags", "k").returns(list{tag, tag, tag})
}

func testComparisonByValue(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	must(t, store.Client().Put(t.Context(), "k", json.RawMessage(oddSpelling)))
	must(t, store.Client().Insert(t.Context(), "s", json.RawMessage(oddSpelling)))
	c, same := d.open("a", object{}, store.Addresses()...), object{"a": "café &", "b": 2}
	swap := list{object{"key": "k", "value": 1, "ifValue": same}}
	c.do("write", swap).succeeds()
	c.do("write", swap).fails("not-met")
	for _, want := range []int{1, 0} {
		c.do("removed", list{object{"key": "s", "remove": list{same, same, "other"}}}).returns(list{want})
	}
	c.do("get", "s").returns(list{})
}

// testHugeNumber has an integer with more digits than Python converts. It must not hide the other keys.
func testHugeNumber(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	must(t, store.Client().Put(t.Context(), "huge", json.RawMessage(strings.Repeat("9", 5000))))
	c := d.open("a", object{}, store.Addresses()...)
	c.do("entries", "").succeeds()
	c.do("watch", "").succeeds()
	c.do("step").succeeds()
	c.do("put", "k", 1).succeeds()
	c.do("step").returns(step(false, object{"k": 1}))
}

// deepeningWriter replaces the string "deep" in a response with a value that only release 0.7.0 would have stored.
type deepeningWriter struct{ http.ResponseWriter }

func (w deepeningWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w deepeningWriter) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

func (w deepeningWriter) Write(data []byte) (int, error) {
	deep := strings.Repeat(`[{"a":`, 5000) + "12345678901234567891" + strings.Repeat("}]", 5000)
	_, err := w.ResponseWriter.Write(bytes.ReplaceAll(data, []byte(`"deep"`), []byte(deep)))
	return len(data), err
}

// testDeepValue reads, lists and watches a value of 10,000 levels.
func testDeepValue(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	must(t, store.Client().Put(t.Context(), "k", "deep"))
	proxy := newFaultProxy(t, store.Nodes[0])
	proxy.set(func(_ int64, w http.ResponseWriter, r *http.Request) { proxyTo(store.Nodes[0], deepeningWriter{w}, r) })
	c := d.openPinned("a", 20, proxy.url)
	c.do("watch", "k").succeeds()
	c.do("listed tags", "k").succeeds()
	if len(proxy.attempts()) < 3 {
		t.Errorf("the proxy has seen only %v", proxy.attempts())
	}
}

func testExpiringCountersAndSets(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	c := d.open("a", object{}, store.Addresses()...)
	for _, command := range []string{"add", "insert", "remove"} {
		expiry := func(options object) time.Time {
			c.do(command, command, 1, options).succeeds()
			e, _, err := store.Client().GetEntry(t.Context(), command)
			must(t, err)
			return e.Expires
		}
		first, kept := expiry(object{"ttl": 600}), expiry(object{"ttl": 6000})
		if refreshed := expiry(object{"ttl": 6000, "refresh": true}); first.IsZero() || !kept.Equal(first) || refreshed.Sub(first) < time.Hour {
			t.Errorf("%s: the key expires at %v, then at %v, and after a refresh at %v", command, first, kept, refreshed)
		}
	}
}

// testSlowUpload delays each body for longer than the usual deadline of a write.
func testSlowUpload(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if id := r.Header.Get(idHeader); !strings.HasPrefix(id, "sequitur-auto-") {
			t.Errorf("the generated idempotency key %q lacks the prefix", id)
		}
		body, _ := io.ReadAll(r.Body) // the node rejects a truncated body
		r.Body = io.NopCloser(bytes.NewReader(body))
		time.Sleep(3100 * time.Millisecond)
		proxyTo(node, w, r)
	})
	d.openPinned("a", 30, f.url).do("put", "k", strings.Repeat("x", 100_000)).succeeds()
}
