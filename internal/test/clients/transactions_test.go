package clients

import (
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// result returns a transaction result in the drivers' output format.
func result(key string, existed bool, value any) object {
	return object{"key": key, "existed": existed, "value": value}
}

func testCountersAndSets(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.New(t).Addresses()...)
	c.do("add", "n", 0).returns(0)
	c.do("add", "n", -1, object{"min": 0}).fails("not-met").wantResult(entry("n", 0, false))
	c.do("add", "n", 1, object{"max": 0}).fails("not-met")
	adds := list{"together"}
	for range 16 {
		adds = append(adds, list{"add", "n", 1})
	}
	c.do(adds...).succeeds()
	c.do("add", "n", 1<<53-17, object{"min": 0, "max": 1<<53 - 1}).returns(1<<53 - 1)
	c.do("add", "n", 1).fails("invalid")

	for _, element := range (list{"tea", nil, list{1}, "tea", object{"é": 0}}) {
		c.do("insert", "s", element).succeeds()
	}
	c.do("remove", "s", list{1}).succeeds()
	c.do("write", list{object{"key": "s", "insert": list{1, 2}, "remove": list{nil}}}).succeeds()
	c.do("get", "s").returns(list{"tea", 1, 2, object{"é": 0}})
	c.do("add", "s", 1).fails("invalid")
}

func testTransactions(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 4, 2).Addresses()...)
	c.do("write", list{
		object{"key": "a&b", "value": nil, "ifAbsent": true}, object{"key": "ключ", "add": 5},
		object{"key": "t", "value": 1, "ttl": 599.5}, object{"key": "gone", "delete": true},
	}).returns(list{result("a&b", false, nil), result("ключ", false, 5), result("t", false, nil), result("gone", false, nil)})
	c.do("entry", "t").returns(entry("t", 1, true))
	c.do("read", list{"a&b", "ключ", "gone", "a&b"}).returns(object{"a&b": nil, "ключ": 5})
	c.do("read", list{}).returns(object{})

	deletion := object{"key": "t", "delete": true}
	for _, failing := range []object{
		{"ifAbsent": true}, {"ifValue": nil}, {"ifMatch": c.do("tag", "t").text()}, {"ifLease": 1}, {"add": -6, "min": 0},
	} {
		if failing["ifLease"] != nil && d.isGo() { // Holding takes a Lease, not a number
			continue
		}
		failing["key"] = "ключ"
		c.do("write", list{deletion, failing}).fails("not-met").wantResult(entry("ключ", 5, false))
	}
	c.do("write", list{deletion, object{"key": "a&b", "ifValue": nil}, object{"key": "ключ", "ifMatch": c.do("tag", "ключ").text()}}).
		returns(list{result("t", true, nil), result("a&b", true, nil), result("ключ", true, nil)})
	c.do("get", "t").returns("absent")
}

// testRequireQuorum stops one of a shard's two replicas. With the setting available, writes then proceed, unless they
// have the option quorum.
func testRequireQuorum(t *testing.T, d *driver) {
	store := storetest.Start(t, 2, 1)
	node := store.Nodes[0]
	f := newFaultProxy(t, node)
	c, quorum := d.open("a", object{"discover": false, "consistency": "available"}, f.url), object{"quorum": true}
	both := func(value int) list {
		return list{object{"key": "a", "value": value}, object{"key": "b", "value": value}}
	}
	c.do("put", "a", 0, quorum).succeeds()
	f.wantAttempts(t, "id1")
	c.do("committed", both(1), quorum).returns(list{true, true})

	store.Nodes[1].Stop()
	awaitAlone(t, node)
	c.do("committed", both(2), object{}).returns(list{false, false})
	impatient := d.open("b", object{"discover": false, "consistency": "available", "timeout": 0.5}, node.Address)
	for _, command := range []list{
		{"committed", both(3), quorum}, {"put", "a", 3, object{"quorum": true, "id": false}}, {"delete", "b", quorum},
		{"add", "n", 1, quorum}, {"insert", "s", 1, quorum}, {"remove", "s", 1, quorum},
	} {
		if o := impatient.do(command...); o.Error != "unknown" { // the timeout may expire during an attempt
			o.fails("unavailable")
		}
	}
	c.do("read", list{"a", "b", "n", "s"}).returns(object{"a": 2, "b": 2})
}

// testMissingTag sends conditional writes with a missing ETag. None of them may be applied.
func testMissingTag(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Prefer")
		proxyTo(node, w, r)
	})
	c := d.openPinned("a", 20, f.url)
	c.do("put", "k", 1).succeeds()
	for _, how := range []string{"write", "put", "delete"} {
		c.do("as read", "k", how).fails("invalid").wantMessage("has no tag")
	}
	for _, empty := range []string{"", " "} {
		c.do("write", list{object{"key": "k", "value": 2, "ifMatch": empty}}).fails("invalid").wantMessage("must not be empty")
		c.do("put", "k", 2, object{"ifMatch": empty}).fails("invalid").wantMessage("must not be empty")
	}
	c.do("get", "k").returns(1)
}

func testNonJSONValues(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	c.do("put", "k", list{nil}).succeeds()
	for _, kind := range []string{"nothing", "function"} {
		for _, field := range []string{"value", "ifValue", "insert", "remove"} {
			c.do("write no JSON", "k", field, kind).fails("invalid").wantMessage("as JSON: ")
		}
	}
	c.do("get", "k").returns(list{nil})
}

func testElementsOfGo(t *testing.T, d *driver) {
	store := storetest.Start(t, 1, 1)
	c, other := d.open("a", object{}, store.Addresses()...), store.Client()
	const element = "<R&D> \u2028\u2029 \\u2028 é\b\f\x01\x7f"
	must(t, other.Insert(t.Context(), "s", element))
	c.do("remove", "s", element).succeeds()
	c.do("get", "s").returns(list{})
	c.do("insert", "s", element).succeeds()
	must(t, other.Remove(t.Context(), "s", element))
	c.do("get", "s").returns(list{})
}

// testLongLease uses a lease whose renewal is further away than the longest JavaScript timer.
func testLongLease(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c, direct := d.openPinned("a", 20, f.url), d.openPinned("b", 20, node.Address)
	c.do("try acquire", "lease", "ada", 365*24*3600).succeeds()
	direct.do("put", "clock", 0, object{"ttl": 1}).succeeds()
	await(t, "a second is over", func() bool { return direct.do("get", "clock").is("absent") })
	c.do("ended").returns(false)
	f.wantAttempts(t, "id1")
}

func testLease(t *testing.T, d *driver) {
	store := storetest.New(t)
	ada, bo := d.open("a", object{}, store.Addresses()...), d.open("b", object{}, store.Addresses()...)
	const ttl = 7 // seconds; the holder may stall for four of them
	first := ada.do("try acquire", "lease", object{"name": "é <ada>"}, ttl).number()
	held := object{"number": first, "holder": object{"name": "é <ada>"}}
	ada.do("put", "clock", 0, object{"ttl": ttl + 1}).succeeds()
	await(t, "the first time to live is over", func() bool { return ada.do("get", "clock").is("absent") })
	ada.do("ended").returns(false)
	bo.do("try acquire", "lease", "bo", 4).fails("not-met").wantResult(entry("lease", held, true))
	if o := bo.do("acquire", "lease", "bo", 4, 0.5); d.isGo() {
		o.fails("unavailable") // as for any call whose context ends
	} else {
		o.fails("not-met")
	}
	ada.do("write holding", list{object{"key": "k", "value": "ada"}}).succeeds()

	ada.do("release").succeeds()
	ada.do("ended").returns(true)
	if second := bo.do("try acquire", "lease", "bo", 24).number(); second <= first {
		t.Errorf("the number %d follows on %d", second, first)
	}
	ada.do("write holding", list{object{"key": "k", "value": "late"}}).fails("not-met")
	ada.do("release").succeeds()
	bo.do("write holding", list{object{"key": "k", "ifValue": "ada"}}).succeeds()

	// The next renewal, 8 s after the start, detects the loss. The lease would otherwise outlast the wait of 20 s.
	must(t, store.Client().Put(t.Context(), "lease", "taken away", client.IfMatch("*")))
	await(t, "the lease ends", func() bool { return bo.do("ended").is(true) })
	bo.do("get", "lease").returns("taken away")
}

// testLeaseCutOff checks that a partitioned holder sees its lease end before another client acquires it.
func testLeaseCutOff(t *testing.T, d *driver) {
	store := storetest.New(t)
	ada, bo := d.openPinned("a", 600, store.Nodes[0].Address), d.openPinned("b", 30, store.Nodes[1].Address)
	ada.do("try acquire", "lease", "ada", 8).succeeds()
	store.Partition(store.Nodes[0])
	ada.do("ended").returns(false)
	bo.do("acquire", "lease", "bo", 600, 40).succeeds()
	ada.do("ended").returns(true)
	store.Heal()
	ada.do("write holding", list{object{"key": "k", "value": 1}}).fails("not-met")
	bo.do("write holding", list{object{"key": "k", "value": 2}}).succeeds()
}

// testUnknownCondition passes options that the compiler would reject, as a JavaScript program can.
func testUnknownCondition(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Addresses()...)
	c.do("put", "k", 1, object{"ifValue": 0}).fails("invalid")
	c.do("add", "k", 1, object{"ifMatch": "*"}).fails("invalid")
	c.do("read", list{"k"}).returns(object{})
}
