package clients

import "testing"

// testDetour isolates the nearest node of a shard that spans regions. Sessions must move to the quorum, unless only the
// isolated node has their writes.
func testDetour(t *testing.T, d *driver) {
	cluster := startNearCluster(t, 0)
	cluster.spansRegions.Store(true)
	adder, reader, stranded := cluster.open(d, "a"), cluster.open(d, "b"), cluster.open(d, "c")
	bank := d.openPinned("bank", 30, cluster.other.Address)
	for _, c := range []remote{adder, reader, stranded} {
		c.do("put", "login", "ada", object{"replicas": "all"}).succeeds()
	}
	cluster.isolateNear(t)
	stranded.do("put", "own", 1).succeeds()
	bank.do("add", "account", 100, strong).returns(100)
	bank.do("delete", "login", strong).succeeds()

	await(t, "a read leaves the isolated node", func() bool { return reader.do("get", "login").is("absent") })
	reader.do("put", "new", 1).succeeds()
	await(t, "a plain write reaches the quorum", func() bool { return bank.do("get", "new").is(1) })

	adder.do("add", "account", 10).returns(110)
	adder.do("put", "after", 1).succeeds() // the isolated node does not have the addition
	await(t, "the session stays with the quorum", func() bool { return bank.do("get", "after").is(1) })

	stranded.do("add", "n", 1).returns(1)
	stranded.do("put", "own", 2).succeeds()
	stranded.do("get", "own").returns(2)

	cluster.Heal()
	reader.awaitUse(cluster.near)
}
