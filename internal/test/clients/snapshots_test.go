package clients

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// testTornPage has a node that returns torn pages unasked, as one of 0.7.0 does. No listing may yield them.
func testTornPage(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c, want := d.openPinned("a", 20, f.url), list{}
	for _, key := range []string{"a", "\uff01", "😀"} { // UTF-16 has another order
		c.do("put", key, 1).succeeds()
		want = append(want, entry(key, 1, false))
	}
	torn := func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"message":"ok","entries":[{"key":"a","value":0}],"torn":true,"committed":true,"causal-metadata":""}`)
	}
	for _, command := range []list{{"entries", ""}, {"entries", "", available}, {"snapshot", ""}} {
		f.interceptNext(node, torn)
		c.do(command...).returns(want)
	}
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) { torn(w, r) })
	d.openPinned("b", 0.5, f.url).timesOutWith("the page is torn", "entries", "")
}

// testTransact uses the command "sum", which writes the sum of the keys that it has read, and further changes.
func testTransact(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	for _, sendsTags := range []bool{true, false} { // a proxy may drop Prefer
		conflictOn := func(key string, value any) {
			var once sync.Once
			f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
				if !sendsTags {
					r.Header.Del("Prefer")
				}
				if r.Method == http.MethodPost {
					once.Do(func() {
						if err := node.Client().Put(r.Context(), key, value, client.RequireQuorum()); err != nil {
							t.Error(err)
						}
					})
				}
				proxyTo(node, w, r)
			})
		}
		c.do("write", list{object{"key": "x", "value": 1}, object{"key": "y", "delete": true}}).succeeds()
		conflictOn("y", json.RawMessage("1e1")) // a key that was missing, and is only read
		c.do("sum", "z", list{"x", "y"}).succeeds()
		c.do("get", "z").returns(11)
		conflictOn("x", 5) // a key with a bound, which holds only for the new value
		withdraw := list{object{"key": "x", "add": -3, "min": 0}}
		c.do("sum", "z", list{"x", "y"}, withdraw).succeeds()
		c.do("sum", "z", list{"x", "y"}, withdraw).fails("not-met")
		c.do("sum", "z", list{"x"}, list{object{"key": "y", "ifAbsent": true}}).fails("not-met")
		c.do("sum", "z", list{"x"}, list{object{"key": "x", "ifAbsent": true}}).fails("invalid")
		c.do("read", list{"x", "z"}).returns(object{"x": 2, "z": 15})
	}
	sums := list{"together"}
	for range 8 {
		sums = append(sums, list{"sum", "z", list{"x", "z"}})
	}
	c.do(sums...).succeeds()
	c.do("get", "z").returns(15 + 8*2)
}
