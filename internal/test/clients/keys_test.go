package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
)

// testKeysAndValues also reads each key with the Go client, which catches encoding errors that a round trip would
// cancel out.
func testKeysAndValues(t *testing.T, d *driver) {
	store := storetest.Start(t, 4, 2)
	c, witness := d.open("a", object{}, store.Nodes[0].Address), store.Client()
	stored := func(key string, want any) {
		t.Helper()
		got := outcome{t: t, command: []byte(key)}
		_, err := witness.Get(client.WithSession(t.Context(), c.do("seen").text()), key, &got.Result)
		must(t, err)
		got.wantResult(want)
	}
	for i, key := range []string{
		"a", "a/b", "/", "a//b", "x/", ".", "..", "../..", "a/./b", "../key-value-store-view", "%2e%2e",
		"a b", "a+b", "%", "%41", "a?w=2#c", "a&b=c;d", `\"'`, "\x00\t\r\n", "ключ😀\u2028", "__proto__",
	} {
		c.do("get", key).returns("absent")
		c.do("put", key, i).succeeds()
		stored(key, i)
		c.do("entry", key).returns(entry(key, i, false))
		c.do("keys", key).returns(list{key})
		c.do("delete", key).returns(true)
		c.do("delete", key).returns(false)
	}
	for _, value := range (list{
		nil, false, 0, -1.5e300, "", "\x00\"\\\n\u2028é😀", list{}, object{"a": list{1, nil}}, strings.Repeat("é", 400_000),
	}) {
		c.do("put", "v", value).succeeds()
		stored("v", value)
		c.do("get", "v").returns(value)
	}
}

// testSurrogates uses strings with unpaired surrogates, which in a key stand for bytes that are not UTF-8.
func testSurrogates(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	c := d.open("a", object{}, store.Addresses()...)
	const bytes = `"b/\udcff\udce2\udc82-\udced\udca0\udc80"` // neither this key nor its value is valid UTF-8
	c.do("put", json.RawMessage(bytes), json.RawMessage(`"\ud800"`)).succeeds()
	var stored json.RawMessage
	if _, err := store.Client().Get(t.Context(), "b/\xff\xe2\x82-\xed\xa0\x80", &stored); string(stored) != `"\ud800"` {
		t.Errorf("the Go client reads %q: %v", stored, err)
	}
	if got := string(c.do("entries", "b/").Result); !strings.Contains(got, bytes) || !strings.Contains(got, `"\ud800"`) {
		t.Errorf("the listing is %s", got)
	}
	key := json.RawMessage(`"b/\udcff"`)
	c.do("write", list{object{"key": key, "value": 7}, object{"key": "t", "delete": true}}).succeeds()
	c.do("get", key).returns(7)
	if got := string(c.do("read", list{key}).Result); !strings.Contains(got, string(key)) {
		t.Errorf("the read returns %s", got)
	}
}

func testConditions(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.New(t).Addresses()...)
	c.do("put", "k", 1, object{"ifAbsent": true}).returns(true)
	c.do("put", "k", 2, object{"ifAbsent": true}).fails("not-met").wantResult(entry("k", 1, false))
	one := object{"ifMatch": c.do("tag", "k").text()}
	c.do("put", "k", 2, one).succeeds()
	c.do("put", "k", 3, one).fails("not-met").wantResult(entry("k", 2, false))
	c.do("delete", "k", one).fails("not-met")
	c.do("delete", "k", object{"ifMatch": c.do("tag", "k").text()}).returns(true)
	c.do("put", "k", 3, one).fails("not-met").wantResult(nil)
	c.do("put", "k", 3, object{"ifMatch": ""}).fails("invalid") // must not become an unconditional write

	c.do("put", "k", 5, object{"ttl": 599.5}).succeeds()
	c.do("update", "k", 0).returns(5)
	c.do("entries", "k").returns(list{entry("k", 5, true)})
	c.do("update", "k", 1).returns(6)
	c.do("entry", "k").returns(entry("k", 6, false))
	for range 2 {
		c.do("update away", "k").returns(true)
		c.do("get", "k").returns("absent")
	}
}

func testListing(t *testing.T, d *driver) {
	store := storetest.Start(t, 4, 2)
	ctx, witness := client.WithSession(t.Context()), store.Client()
	var keys, entries list
	for i := range 1100 { // more than a page, by number and by size
		key, value := fmt.Sprintf("p+ &/%04d", i), strings.Repeat("v", 1500)
		must(t, witness.Put(ctx, key, value))
		keys, entries = append(keys, key), append(entries, entry(key, value, false))
	}
	must(t, witness.Put(ctx, "q", 0))
	c := d.open("a", object{}, store.Addresses()...).session("b", client.SessionState(ctx))
	c.do("keys", "p+ &/").returns(keys)
	c.do("entries", "p+ &/").returns(entries)
	c.do("snapshot", "p+ &/").returns(entries)
	c.do("keys", "").returns(append(keys, "q"))
	c.do("keys", "r").returns(list{})
}

func testBadInput(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0].Address
	c := d.open("a", object{}, node)
	for _, nodes := range []list{{}, {""}, {"ftp://" + node}, {node + "/path"}, {"u:p@" + node}, {"127.0.0.1:99999"}} {
		c.do("open", nodes, object{}).fails("invalid")
	}
	c.do("open", list{node}, object{"secret": "a\nb"}).fails("invalid")
	c.do("open", list{node}, object{"timeout": -1}).fails("invalid")
	for _, command := range []list{
		{"get", ""}, {"put NaN", "k"}, {"put", strings.Repeat("k", 1025), 1},
		{"put", "k", strings.Repeat("v", 1<<20)}, {"put", "k", 1, object{"ttl": -5}},
		{"put", "k", 1, object{"ifMatch": "a\nb"}},
		{"put", "k", 1, object{"id": ""}}, {"put", "k", 1, object{"id": "é"}}, {"put", "k", 1, object{"id": strings.Repeat("i", 256)}},
		{"add", "", 1}, {"read", list{"k", ""}}, {"try acquire", "k", "ada", 0}, {"write", list{}},
		{"write", list{object{"key": "k", "value": 1, "add": 1}}},
		{"write", list{object{"key": "k", "value": 1, "ifMatch": ""}}},
		{"write", list{object{"key": "k", "value": 1}, object{"key": "k", "value": 2}}},
	} {
		c.do(command...).fails("invalid")
	}
	c.do("keys", "").returns(list{})
}

func testBadTypes(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	for _, command := range []list{
		{"get", json.RawMessage(`"\ud800"`)}, {"put", "k", 1, object{"replicas": "some"}}, {"add", "k", 0.5}, {"read", "k"},
		{"keys", "", object{"after": 5}}, {"keys", "", object{"end": 5}},
		{"put", "k", 1, object{"ttl": 0}}, // Go rounds it up to a second
		{"write", list{object{"key": "k", "insert": "tea"}}}, {"write", list{object{"key": "k", "value": 1, "ifLease": 0}}},
	} {
		c.do(command...).fails("invalid")
	}
	c.do("keys", "").returns(list{})
}

func testSecuredCluster(t *testing.T, d *driver) {
	dir, secret := t.TempDir(), auth.NewSecret()
	file := func(text []byte) string {
		path := filepath.Join(dir, auth.HashSecret(string(text))[10:20])
		must(t, os.WriteFile(path, text, 0o600))
		return path
	}
	start := func() (url, caFile string) {
		ca, err := auth.NewCA()
		must(t, err)
		cert, key, err := ca.Issue("127.0.0.1")
		must(t, err)
		clients := file([]byte("app " + auth.HashSecret(secret) + " read,write app/ stock/\n"))
		cluster := inproc.Start(t, faultnet.Loopback(t), 1, func(at inproc.Place) (*httpnode.Node, error) {
			return httpnode.New(httpnode.Config{
				Machine:  core.Config{Address: at.Address},
				Listener: at.Port,
				Doors:    httpnode.Security{CertFile: file(cert), KeyFile: file(key), ClientsFile: clients},
			})
		})
		return "https://" + cluster.Addresses[0], file(ca.PEM)
	}
	stranger, _ := start()
	var url string
	url, d.caFile = start()
	// A client that waited for this timeout would outlive its driver.
	config := func(secret string) object { return object{"secret": secret, "authority": d.caFile, "timeout": 600} }

	c := d.open("a", config(secret+"\n"), url)
	c.do("put", "app/k", 1).succeeds()
	c.do("get", "app/k").returns(1)
	c.do("put", "other", 1).fails("denied")
	c.do("write", list{object{"key": "app/k", "value": 2}, object{"key": "other", "value": 2}}).fails("denied")
	c.do("put", "stock/tea", 2).succeeds()
	c.do("read", list{"app/k", "stock/tea"}).succeeds()
	c.do("read", list{"app/k", "stock/tea", "toys"}).fails("denied")
	var tooLongForURL []string
	for i := range 50 {
		tooLongForURL = append(tooLongForURL, fmt.Sprintf("other/%01000d", i))
	}
	c.do("read", tooLongForURL).fails("denied")
	c.do("watch", "app/").succeeds()
	c.do("step").returns(step(true, object{"app/k": 1}))
	for code, c := range map[string]remote{
		"denied": d.open("b", config(auth.NewSecret()), url), "unavailable": d.open("c", config(secret), stranger),
	} {
		c.do("put", "app/k", 2).fails(code)
		c.do("watch", "app/").succeeds()
		c.do("step").fails(code)
	}
}
