package clients

import (
	"fmt"
	"slices"
	"testing"
)

// testDetour isolates the nearest node of a shard that spans regions. Sessions must move to the quorum, unless only the
// isolated node has their writes.
func testDetour(t *testing.T, d *driver) {
	cluster := startNearCluster(t, 0)
	cluster.spansRegions.Store(true)
	reader, stranded := cluster.open(d, "a"), cluster.open(d, "b")
	adders := []remote{cluster.open(d, "c"), cluster.open(d, "d"), cluster.open(d, "e")}
	bank := d.openPinned("bank", 30, cluster.other.Address)
	for _, c := range append([]remote{reader, stranded}, adders...) {
		c.do("put", "login", "ada", object{"replicas": "all"}).succeeds()
	}
	hasty := d.open("hasty", object{"discover": false, "zone": "near-true", "timeout": 1}, cluster.urls...)
	cluster.isolateNear(t)
	stranded.do("put", "own", 1).succeeds()
	bank.do("delete", "login", strong).succeeds()

	await(t, "a read leaves the isolated node", func() bool { return reader.do("get", "login").is("absent") })
	// A stall of the machine makes the other nodes seem slow, and the session then stays at the isolated node for good.
	// So each try has its own session, or its own client if that must not know of the isolation yet.
	tries := 0
	await(t, "a plain write reaches the quorum", func() bool {
		tries++
		reader.session(fmt.Sprint("writer", tries), "").do("put", "new", 1).succeeds()
		return bank.do("get", "new").is(1)
	})

	moved := slices.IndexFunc(adders, func(adder remote) bool {
		tries++
		account := fmt.Sprint("account", tries)
		bank.do("add", account, 100, strong).returns(100)
		return adder.do("add", account, 10).is(110)
	})
	if moved < 0 {
		t.Fatal("the first addition of each client has missed the quorum")
	}
	adders[moved].do("put", "after", 1).succeeds() // the isolated node does not have the addition
	await(t, "the session stays with the quorum", func() bool { return bank.do("get", "after").is(1) })

	await(t, "a futile detour leaves time for the isolated node", func() bool {
		tries++
		key := fmt.Sprint("hasty", tries)
		s := hasty.session(key, "")
		s.do("put", key, 1, available)
		hasDetour := bank.do("get", key).is("absent") && string(hasty.session(key+"-other", "").do("get", key).Result) == `"absent"`
		return hasDetour && string(s.do("get", key).Result) == "1"
	})

	stranded.do("add", "n", 1).returns(1)
	stranded.do("put", "own", 2).succeeds()
	stranded.do("get", "own").returns(2)

	cluster.Heal()
	reader.awaitUse(cluster.near)
}
