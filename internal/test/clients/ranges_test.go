package clients

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// fill writes n keys, whose value is their index, and returns them in byte order. They are as long as a UUID.
func fill(t *testing.T, c remote, prefix string, n int) (keys []string) {
	t.Helper()
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%08d-aaaa-4bbb-8ccc-dddddddddddd", prefix, i))
	}
	for first := 0; first < n; first += 128 {
		var changes list
		for i := first; i < min(n, first+128); i++ {
			changes = append(changes, object{"key": keys[i], "value": i})
		}
		c.do("write", changes).succeeds()
	}
	return keys
}

func reversed(keys []string) []string {
	keys = slices.Clone(keys)
	slices.Reverse(keys)
	return keys
}

func testRanges(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 4, 2).Addresses()...)
	keys := fill(t, c, "k/", 1100)
	fill(t, c, "l/", 1)
	c.do("keys", "k/", object{"end": keys[3]}).returns(keys[:3])
	c.do("keys", "k/", object{"after": keys[9]}).returns(keys[10:])
	c.do("keys", "k/", object{"after": keys[9], "reverse": true}).returns(reversed(keys[10:]))
	c.do("entries", "k/", object{"after": keys[9], "limit": 1}).returns(list{entry(keys[10], 10, false)})
	c.do("keys", "k/", object{"limit": 2}).returns(keys[:2])
	c.do("keys", "k/", object{"limit": 1050}).returns(keys[:1050])
	c.do("keys", "k/", object{"limit": 5000}).returns(keys)
	c.do("keys", "k/", object{"reverse": true}).returns(reversed(keys))
	c.do("keys", "k/", object{"reverse": true, "end": keys[1090], "limit": 1020, "consistency": "available"}).returns(reversed(keys[70:1090]))
	c.do("entries", "k/", object{"reverse": true, "limit": 1}).returns(list{entry(keys[1099], 1099, false)})
	c.do("keys", "k/", object{"limit": -1}).fails("invalid")
}

func testDeletePrefix(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 4, 2).Addresses()...)
	fill(t, c, "k/", 1100)
	kept := fill(t, c, "k", 1)
	c.do("delete prefix", "").fails("invalid")
	c.do("delete prefix", "k/").returns(1100)
	c.do("delete prefix", "k/").returns(0)
	c.do("keys", "").returns(kept)

	// A node that lags must not hide a committed key.
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	lagBehind(t, f, node, "/key-value-store-keys?prefix=k")
	d.openPinned("b", 20, node.Address).do("put", "k", 1).succeeds()
	d.openPinned("c", 20, f.url).do("delete prefix", "k").returns(1)
}

func testReadManyKeys(t *testing.T, d *driver) {
	node := storetest.Start(t, 4, 2).Nodes[0]
	f := newFaultProxy(t, node)
	c := d.openPinned("a", 20, f.url)
	keys := fill(t, c, "user/", 1000)
	values := func(keys []string) object {
		all := object{}
		for i, key := range keys {
			all[key] = i
		}
		return all
	}
	c.do("read", append(keys, "missing")).returns(values(keys))
	c.do("read", keys, available).returns(values(keys))
	f.interceptNext(node, cutOff(node, 0.5)) // although it is a POST, it is retried like any read
	c.do("read", keys).returns(values(keys))

	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/key-value-store-read" {
			rejection(http.StatusNotFound, "not-found", "")(w, r)
			return
		}
		proxyTo(node, w, r)
	})
	c.do("read", keys).fails("invalid") // a missing route does not mean that the keys are missing
}

func testTouchAndKeepTTL(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	wantTTL := func(key string, seconds int64) {
		t.Helper()
		var expiry float64
		must(t, json.Unmarshal(c.do("expiry", key).succeeds().Result, &expiry))
		if left := int64(expiry) - time.Now().Unix(); left < seconds-60 || left > seconds+2 {
			t.Fatalf("%s expires in %d s, want %d", key, left, seconds)
		}
	}
	c.do("touch", "k", 1000).returns(false)
	c.do("get", "k").returns("absent")
	c.do("put", "k", 1).succeeds()
	c.do("touch", "k", 1000).returns(true)
	c.do("get", "k").returns(1)
	wantTTL("k", 1000)

	c.do("put", "k", 2, object{"keepTtl": true, "ttl": 5000}).succeeds()
	c.do("update", "k", 1, object{"keepTtl": true}).returns(3)
	c.do("put", "k", 9, object{"keepTtl": true, "ifAbsent": true}).fails("not-met").wantResult(entry("k", 3, true))
	wantTTL("k", 1000)
	c.do("put", "new", 1, object{"keepTtl": true, "ttl": 2000}).succeeds()
	wantTTL("new", 2000)

	c.do("write", list{object{"key": "k", "touch": true, "ttl": 3000}, object{"key": "new", "value": 2, "keepTtl": true}}).succeeds()
	wantTTL("k", 3000)
	wantTTL("new", 2000)
	c.do("read", list{"k", "new"}).returns(object{"k": 3, "new": 2})
	c.do("update", "k", 1).returns(4)
	c.do("expiry", "k").returns(0)
}

// testCookieMiddleware lets a browser alternate between services in Go and in the driver's language.
func testCookieMiddleware(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	p := newStrictProxy(t, store, "")
	var urls, ofGo []string
	must(t, json.Unmarshal(d.open("a", object{}, store.Addresses()...).do("serve cookies").succeeds().Result, &urls))
	must(t, json.Unmarshal(newGoDriver(t).open("a", object{}, store.Addresses()...).do("serve cookies").succeeds().Result, &ofGo))
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser, previous := http.Client{Jar: jar}, ""
	defer browser.CloseIdleConnections()
	for _, url := range slices.Concat(urls, ofGo, urls, ofGo) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
		must(t, err)
		response, err := browser.Do(r)
		must(t, err)
		seen, err := io.ReadAll(response.Body)
		response.Body.Close()
		if must(t, err); previous != "" && !p.union(string(seen)).Vector.CoversAll(p.union(previous).Vector) {
			t.Errorf("%s continues the session %q, which lacks the previous write %q", url, seen, previous)
		}
		if cookies := jar.Cookies(r.URL); len(cookies) != 1 {
			t.Errorf("the browser has the cookies %v after a visit to %s, want one", cookies, url)
		}
		witness := client.WithSession(t.Context())
		_, err = store.Client().Get(witness, "visits", nil)
		must(t, err)
		previous = client.SessionState(witness)
	}
}
