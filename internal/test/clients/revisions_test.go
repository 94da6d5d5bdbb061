package clients

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

func ifRevision(revision string) object { return object{"ifRevision": revision} }

func testRevisions(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	old := c.do("write revision", object{"key": "k", "value": 1}).text()
	c.do("watch", "k").succeeds()
	c.do("step revision", "k").returns(old)
	c.do("revisions", "k").returns(list{old, old, old})
	deleted := c.do("write revision", object{"key": "k", "delete": true, "ifRevision": old}).text()
	c.do("step revision", "k").returns(deleted)
	c.do("put", "k", 1, ifRevision(deleted)).fails("not-met")

	current := c.do("write revision", object{"key": "k", "value": 1}).text() // it has the old tag again
	if old >= deleted || deleted >= current {
		t.Errorf("the revisions %q, %q and %q do not rise", old, deleted, current)
	}
	for _, command := range []list{{"put", "k", 2}, {"delete", "k"}, {"take", "k"}, {"touch", "k", 60}} {
		c.do(append(command, ifRevision(old))...).fails("not-met").wantResult(entry("k", 1, false))
		for _, bad := range []string{"", "0", "-1", "x", strings.Repeat("9", 20)} {
			c.do(append(command, ifRevision(bad))...).fails("invalid").wantMessage("evision")
		}
	}
	c.do("write revision", object{"key": "k", "value": 2, "ifRevision": old}).returns("not met at " + current)
	c.do("sum", "total", list{"k"}, list{object{"key": "k", "ifRevision": old}}).fails("invalid") // it would retry forever
	c.do("write", list{object{"key": "other", "value": 1}, object{"key": "k", "ifRevision": current}}).succeeds()
	c.do("write", list{object{"key": "k", "value": 2, "ifRevision": old, "ifValue": 1}}).fails("not-met")
	c.do("write", list{object{"key": "k", "value": 2, "ifRevision": current, "ifValue": 3}}).fails("not-met")
	c.do("write", list{object{"key": "k", "value": 2, "ifRevision": current, "ifValue": 1}}).succeeds()
	c.do("get", "k").returns(2)
}

func testPreviousValue(t *testing.T, d *driver) {
	node := storetest.Start(t, 4, 2).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.open("a", object{"discover": false, "consistency": "available"}, f.url)
	lost := func(command ...any) outcome {
		t.Helper()
		f.interceptNext(node, cutOff(node, 0.5))
		defer f.wantAttempts(t, "id1", "id1")
		return c.do(command...)
	}
	lost("swap", "k", nil).returns("absent")
	lost("swap", "k", "code").returns(nil)
	lost("take", "k").returns("code")
	lost("take", "k").returns("absent")

	large := strings.Repeat("x", 4<<10)
	c.do("put", "k", large).succeeds()
	c.do("take", "k").fails("invalid")
	c.do("get", "k").returns(large)
}

func testBytes(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	c := d.open("a", object{}, node.Address)
	data := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	text := hex.EncodeToString(data)
	for _, how := range []string{"put", "write"} {
		c.do("put bytes", how, how, text, "image/png").succeeds()
		served := recordResponse(node, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/key-value-store-bytes/"+how, nil))
		if !bytes.Equal(served.Body.Bytes(), data) || served.Header().Get("Content-Type") != "image/png" {
			t.Errorf("after %s, the node serves %d bytes with %v", how, served.Body.Len(), served.Header())
		}
	}
	c.do("get bytes", "get", "put").returns(list{text, "image/png"})
	for _, small := range []string{"", "fbff"} {
		c.do("put bytes", "put", "k", small, "").succeeds()
		for _, how := range []string{"get", "read", "take"} {
			c.do("get bytes", how, "k").returns(list{small, "application/octet-stream"})
		}
	}
	c.do("put bytes", "put", "k", "00", "a/b\n").fails("invalid").wantMessage("content type")
	for _, similar := range []object{
		{"$bytes": "AA=="},
		{"$bytes": "AA", "content-type": "a/b"},
		{"$bytes": "AA==", "content-type": 1},
		{"$bytes": "AA==", "content-type": "a/b", "more": 1},
	} {
		c.do("put", "k", similar).succeeds()
		c.do("get", "k").returns(similar)
	}
}

func testDirectory(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 4, 2).Addresses()...)
	for _, key := range []string{"d/", "d/a/1", "d/a/2/x", "d/b", "d/\uffee/1", "d/😀", "e/1"} { // UTF-16 has another order
		c.do("put", key, 1).succeeds()
	}
	b := entry("d/b", 1, false)
	c.do("directory", "d/").returns(list{entry("d/", 1, false), "d/a/", b, "d/\uffee/", entry("d/😀", 1, false)})
	c.do("directory", "d/", object{"after": "d/a/", "limit": 2}).returns(list{b, "d/\uffee/"})
	c.do("directory", "d/", object{"end": "d/\uffee/", "reverse": true, "limit": 2}).returns(list{b, "d/a/"})
	c.do("names", "", object{"delimiter": "/"}).returns(list{"d/", "e/"})

	children := fill(t, c, "k/", 1100)
	for i := range children {
		children[i] = fmt.Sprintf("k/%08d-", i)
	}
	c.do("names", "k/", object{"delimiter": "-", "limit": 1050}).returns(children[:1050])
	c.do("names", "k/", object{"delimiter": "-", "reverse": true}).returns(reversed(children))
}

// testNoWeakerWrite checks that a write that returns the previous value is never resent in a weaker form.
func testNoWeakerWrite(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	rejectOften := func(needs string, command ...any) {
		t.Helper()
		f.set(func(n int64, w http.ResponseWriter, r *http.Request) {
			if r.Header.Get(idHeader) == "" || r.URL.Query().Has("w") {
				t.Errorf("%v: attempt %d is plain", command, n)
			}
			if n <= 2 {
				rejection(http.StatusServiceUnavailable, "unavailable", needs)(w, r)
			} else {
				proxyTo(node, w, r)
			}
		})
		c.do(command...).succeeds()
	}
	rejectOften("release", "swap", "other", 1)
	rejectOften("quorum", "take", "other")
}
