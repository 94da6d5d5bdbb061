package clients

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// splitStreamKey returns the stream of an idempotency key, and the number of its call.
func splitStreamKey(t *testing.T, id string) (stream string, number uint64) {
	t.Helper()
	dot := strings.LastIndexByte(id, '.')
	number, err := strconv.ParseUint(id[dot+1:], 10, 64)
	if err != nil || !strings.HasPrefix(id, "sequitur-auto-s.") {
		t.Fatalf("the idempotency key %q is on no stream", id)
	}
	return id[:dot], number
}

// testSharedStream plays a copy of the client's process, which has resumed from the same memory snapshot, and so
// continues the same streams with the same additions.
func testSharedStream(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f, copied := newFaultProxy(t, node), node.Client()
	c := d.openPinned("a", 20, f.url)
	lastKey := func() (string, uint64) {
		ids := slices.DeleteFunc(f.ids(), func(id string) bool { return id == "" }) // reads have none
		return splitStreamKey(t, ids[len(ids)-1])
	}
	addAsCopy := func(key, stream string, number uint64) error {
		_, err := copied.Add(t.Context(), key, 1, client.IdempotencyKey(fmt.Sprint(stream, ".", number)))
		return err
	}
	const farAhead = 1 << 62

	// The copy has made the call with the next number.
	c.do("add", "n", 1).returns(1)
	stream, number := lastKey()
	must(t, addAsCopy("n", stream, number+1))
	c.do("add", "n", 1).returns(3)

	// The copy is ahead on two streams. The first rejection makes the client leave both.
	c.do("add", "other", 1).returns(1)
	otherStream, _ := lastKey()
	must(t, addAsCopy("other", otherStream, farAhead))
	must(t, addAsCopy("n", stream, farAhead))
	c.do("add", "n", 1).returns(5)
	f.routeTo(node)
	c.do("add", "other", 1).returns(3)
	if first, _ := splitStreamKey(t, f.ids()[0]); first == otherStream {
		t.Errorf("the client has continued %s after it had found a copy of itself", first)
	}

	// The same for a transaction.
	otherStream, _ = lastKey()
	must(t, addAsCopy("other", otherStream, farAhead))
	c.do("write", list{object{"key": "other", "add": 1}, object{"key": "p", "add": 1}}).succeeds()
	c.do("get", "other").returns(5)

	// The copy overtakes a call whose response is lost. A new stream would apply that call twice.
	c.do("add", "n", 1).returns(6)
	stream, _ = lastKey()
	f.interceptNext(node, func(_ http.ResponseWriter, r *http.Request) {
		recordResponse(node, r)
		if err := addAsCopy("n", stream, farAhead); err != nil {
			t.Error(err)
		}
		panic(http.ErrAbortHandler)
	})
	c.do("add", "n", 1).fails("unknown")
	c.do("add", "n", 1).returns(9)
}
