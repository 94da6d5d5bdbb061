package clients

import (
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// scripts/test-released-clients adds this file to the tests of the last release.

func init() { cases["available in a partition"] = testAvailableInPartition }

// testAvailableInPartition makes every kind of causal write on both sides of a partition, to keys that the client has
// written before it. Those writes must not have guarded them.
func testAvailableInPartition(t *testing.T, d *driver) {
	store := storetest.New(t)
	settings := object{"discover": false, "consistency": "available"}
	small, large := d.open("a", settings, store.Nodes[0].Address), d.open("b", settings, store.Nodes[1].Address)
	everywhere := object{"replicas": "all"}
	small.do("put", "k", 0, everywhere).succeeds()
	small.do("add", "n", 1, everywhere).returns(1)
	small.do("insert", "s", "milk", everywhere).succeeds()
	store.Partition(store.Nodes[0])
	awaitAlone(t, store.Nodes[0])

	small.do("put", "k", 1).succeeds()
	small.do("add", "n", 10).returns(11)
	small.do("insert", "s", "tea").succeeds()
	small.do("remove", "s", "milk").succeeds()
	small.do("write", list{object{"key": "x", "value": 1}, object{"key": "k", "delete": true}}).succeeds()
	large.do("add", "n", 100).returns(101)

	store.Heal()
	await(t, "both sides have merged", func() bool {
		return large.do("read", list{"k", "n", "s", "x"}).is(object{"n": 111, "s": list{"tea"}, "x": 1})
	})
}
