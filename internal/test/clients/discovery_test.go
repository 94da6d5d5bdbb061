package clients

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// twoClusters starts two clusters of one node. The key "owner" distinguishes them.
func twoClusters(t *testing.T) (ours, theirs *storetest.Node) {
	t.Helper()
	ours = storetest.Start(t, 1, 1).Nodes[0]
	theirs = storetest.Start(t, 1, 1).Nodes[0]
	must(t, ours.Client().Put(t.Context(), "owner", "us"))
	must(t, theirs.Client().Put(t.Context(), "owner", "them"))
	return ours, theirs
}

// wantUntouched checks that a cluster of twoClusters has no further key.
func wantUntouched(t *testing.T, node *storetest.Node) {
	t.Helper()
	for e, err := range node.Client().Entries(t.Context(), "") {
		must(t, err)
		if e.Key != "owner" {
			t.Errorf("the client has written %q to the other cluster", e.Key)
		}
	}
}

// openAndDiscover creates a client for the first few of the addresses, and waits until it has completed a discovery and
// used all of them. Its session has a token.
func (d *driver) openAndDiscover(name string, addresses []*reusableAddress, configured int) remote {
	d.t.Helper()
	var hosts []string
	for _, a := range addresses[:configured] {
		hosts = append(hosts, a.host)
	}
	c := d.open(name, object{"timeout": 50}, hosts...)
	isPending := func(a *reusableAddress) bool { return a.requests.Load() == 0 || a.statuses.Load() < 2 }
	for _, a := range addresses {
		o := *a.occupant.Load()
		defer a.assign(o)
		o.onKeys = func(w http.ResponseWriter, r *http.Request) {
			if slices.ContainsFunc(addresses, isPending) { // a rejection causes a failover, and another discovery
				rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
			} else {
				proxyTo(o.node, w, r)
			}
		}
		a.assign(o)
	}
	c.do("get", "owner").returns("us")
	return c
}

// awaitDiscoveries waits until a client that is retrying a read has completed a discovery from start to end. One
// discovery can send two status requests.
func (a *reusableAddress) awaitDiscoveries(t *testing.T) {
	t.Helper()
	want := a.statuses.Load() + 4
	await(t, "the client has repeated its discovery", func() bool { return a.statuses.Load() >= want })
}

// testReusedAddress gives the address that the client prefers to another cluster. Each kind of call must fail over.
func testReusedAddress(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	read := func(c remote) { c.do("get", "owner").returns("us") }
	write := func(c remote) { c.do("put", "k", 1).succeeds() }
	watch := func(c remote) {
		c.do("watch", "owner").succeeds()
		c.do("step").returns(step(true, object{"owner": "us"}))
		c.do("unwatch").succeeds()
	}
	for _, test := range []struct {
		name           string
		configured     int
		unnamed, token bool
		call           func(remote)
	}{
		{"read", 1, false, false, read},
		{"write", 2, false, false, write},
		{"write with a token", 1, false, true, write},
		{"watch", 1, false, false, watch},
		{"listing", 1, false, false, func(c remote) { c.do("entries", "owner").returns(list{entry("owner", "us", false)}) }},
		{"several keys", 2, false, false, func(c remote) { c.do("read", list{"owner"}).returns(object{"owner": "us"}) }},
		{"lease", 1, false, false, func(c remote) { c.do("acquire", "lease", "me", 600, 20).succeeds() }},
		{"read without the header", 1, true, false, read},
		{"write without the header", 2, true, true, write},
		{"watch without the header", 1, true, true, watch},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			d := newDriver(t, d.command)
			addresses := newAddresses(t, 2, ours)
			c := d.openAndDiscover("a", addresses, test.configured)
			if !test.token {
				c = c.session("b", "")
			}
			var reused atomic.Bool
			for _, a := range addresses {
				a.assign(occupant{node: ours, members: addresses, onKeys: func(w http.ResponseWriter, r *http.Request) {
					if reused.Swap(true) {
						proxyTo(ours, w, r)
						return
					}
					a.assign(occupant{node: theirs, unnamed: test.unnamed})
					a.ServeHTTP(w, r)
				}})
			}
			test.call(c)
			wantUntouched(t, theirs)
		})
	}
}

// testNoProofOfReplacement gives the first address to another cluster, while no node of the client's cluster serves it.
// The client must wait, and use the address again once it leads to a member.
func testNoProofOfReplacement(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	busy := rejection(http.StatusServiceUnavailable, "unavailable", "")
	for _, test := range []struct {
		name       string
		configured int
		ownAddress bool // the node at the first address reports it as its own
		forming    bool // it reports no cluster
		second     occupant
	}{
		{"a member remains", 1, true, false, occupant{node: ours, onKeys: busy}},
		{"only a discovered node has a cluster", 1, true, true, occupant{node: theirs}},
		{"a discovered node is silent", 1, false, false, occupant{}},
		{"a configured node is silent", 2, false, false, occupant{}},
		{"a configured node has no cluster", 2, false, false, occupant{node: theirs, forming: true}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			d := newDriver(t, d.command)
			addresses := newAddresses(t, 2, ours)
			c := d.openAndDiscover("a", addresses, test.configured)
			first := occupant{node: theirs, forming: test.forming}
			if test.ownAddress {
				first.members = addresses[:1]
			}
			addresses[0].assign(first)
			addresses[1].assign(test.second)
			c.send("get", "owner")
			addresses[0].awaitDiscoveries(t)
			addresses[0].assign(occupant{node: ours, members: addresses})
			c.receive().returns("us")
		})
	}
}

// testMinorityCluster stops all members, and starts another cluster under the name of the first, as when that node boots
// without its volume. The client must wait for the other members.
func testMinorityCluster(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	for _, test := range []struct {
		name                string
		members, configured int
		unrelated           int // further members of the other cluster
	}{
		{"one of three configured nodes", 3, 3, 0},
		{"the only configured node", 3, 1, 0},
		{"one of two nodes", 2, 2, 0},
		{"with unrelated members", 3, 3, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			addresses := newAddresses(t, test.members, ours)
			c := newDriver(t, d.command).openAndDiscover("a", addresses, test.configured)
			for _, a := range addresses {
				a.vacate()
			}
			addresses[0].assign(occupant{node: theirs, members: append(newAddresses(t, test.unrelated, nil), addresses[0])})
			c.send("get", "owner")
			addresses[0].awaitDiscoveries(t)
			// The client may have dropped the addresses that it had only discovered.
			addresses[test.configured-1].assign(occupant{node: ours, members: addresses})
			c.receive().returns("us")
			c.do("get", "owner").returns("us")
		})
	}
}

// testReplacedCluster gives all configured addresses to a new cluster, in which a discovered one is silent.
func testReplacedCluster(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	t.Run("restored on one node of three", func(t *testing.T) {
		t.Parallel()
		addresses := newAddresses(t, 3, ours)
		c := newDriver(t, d.command).openAndDiscover("a", addresses, 3)
		addresses[1].vacate()
		addresses[2].vacate()
		addresses[0].assign(occupant{node: theirs, members: addresses[:1], restored: true})
		c.do("get", "owner").returns("them")
	})
	t.Run("one configured node responds", func(t *testing.T) {
		t.Parallel()
		followRestoreAtOneAddress(t, newDriver(t, d.command), ours, theirs)
	})
	for _, test := range []struct {
		name                       string
		configured                 int
		balancer, renamed, unnamed bool
	}{
		{"one address", 1, false, false, false},
		{"two addresses", 2, false, false, false},
		{"two addresses of nodes with other names", 2, false, true, false},
		{"load balancer", 1, true, true, false},
		{"without the header", 1, false, false, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			d := newDriver(t, d.command)
			addresses := newAddresses(t, test.configured+1, ours)
			successor := occupant{node: theirs, members: addresses, unnamed: test.unnamed}
			if test.balancer {
				addresses[0].assign(occupant{node: ours, members: addresses[1:]})
			}
			if test.renamed {
				successor.members = newAddresses(t, test.configured, nil)
			}
			c := d.openAndDiscover("a", addresses, test.configured)
			seen := c.do("seen").text()
			addresses[test.configured].vacate()
			for _, a := range addresses[:test.configured] {
				a.assign(successor)
			}
			c.do("get", "owner").returns("them")

			// A token of the previous cluster, as from a cookie, must not make a node appear foreign.
			c.session("returning", seen).do("get", "owner").returns("them")
			d.open("new", object{}, addresses[0].host).session("new", seen).do("put", "k", 1).succeeds()
		})
	}
}

// testSmallerCluster recreates a cluster with at most half of its members, at all configured addresses.
func testSmallerCluster(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	for name, test := range map[string]struct{ before, configured, after int }{
		"two of five":                 {5, 2, 2},
		"two of four, one configured": {4, 1, 2},
		"one node at three addresses": {3, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addresses := newAddresses(t, test.before, ours)
			c := newDriver(t, d.command).openAndDiscover("a", addresses, test.configured)
			for _, a := range addresses {
				a.vacate()
			}
			successor := occupant{node: theirs}
			if test.after > 1 {
				successor.members = addresses[:test.after]
			}
			for _, a := range addresses[:test.configured] {
				a.assign(successor)
			}
			c.do("get", "owner").returns("them")
		})
	}
}

// followRestoreAtOneAddress restores a cluster on two of its three nodes, of which the client reaches one.
// If the previous cluster then returns at the third, the client must not choose between them.
func followRestoreAtOneAddress(t *testing.T, d *driver, ours, theirs *storetest.Node) {
	addresses := newAddresses(t, 3, ours)
	c := d.openAndDiscover("a", addresses, 3)
	addresses[1].vacate()
	addresses[2].vacate()
	addresses[0].assign(occupant{node: theirs, members: addresses[:2]})
	c.do("get", "owner").returns("them")

	addresses[2].assign(occupant{node: ours, members: addresses})
	addresses[0].assign(occupant{node: theirs, members: addresses[:2], onKeys: func(w http.ResponseWriter, r *http.Request) {
		if addresses[0].requests.Load()%2 == 0 { // a rejection causes another discovery
			rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
		} else {
			proxyTo(theirs, w, r)
		}
	}})
	await(t, "a call fails", func() bool { return c.do("get", "owner").Error != "" })
	c.do("get", "owner").fails("invalid").wantMessage("different clusters")
}

// testRecreatedCluster erases the disk of a cluster's only node under a watch.
func testRecreatedCluster(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	c := d.open("a", object{}, node.Address)
	c.do("add", "n", 5).returns(5)
	c.do("watch", "").succeeds()
	c.do("step").returns(step(true, object{"n": 5}))
	node.LoseDisk()
	node.Start()
	c.do("step").returns(step(true, object{}))
	c.do("add", "n", 1).returns(1)
}

// testTwoClusters configures a client with nodes of two clusters.
func testTwoClusters(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Nodes[0].Address, storetest.Start(t, 1, 1).Nodes[0].Address)
	await(t, "a call fails", func() bool { return c.do("get", "k").Error != "" })
	c.do("get", "k").fails("invalid").wantMessage("different clusters")
}

// openInOrder creates a client for all addresses. The others delay their status until it has adopted the first one's cluster.
func (d *driver) openInOrder(addresses ...*reusableAddress) remote {
	d.t.Helper()
	served := make(chan struct{})
	defer close(served)
	hosts := []string{addresses[0].host}
	for _, a := range addresses[1:] {
		hosts = append(hosts, a.host)
		o := *a.occupant.Load()
		defer a.assign(o)
		o.beforeStatus = func() { <-served }
		o.onKeys = rejection(http.StatusServiceUnavailable, "unavailable", "")
		a.assign(o)
	}
	first := *addresses[0].occupant.Load()
	defer addresses[0].assign(first)
	var adopted atomic.Bool
	first.onKeys = func(w http.ResponseWriter, r *http.Request) {
		adopted.Store(r.Header.Get("Sequitur-Cluster") != "")
		proxyTo(first.node, w, r)
	}
	addresses[0].assign(first)
	c := d.open("a", object{"timeout": 50}, hosts...)
	await(d.t, "the client names a cluster", func() bool {
		c.do("get", "owner").succeeds()
		return adopted.Load()
	})
	return c
}

// testStrayNode configures a new client with a member, and with a node that has founded its own cluster. Calls must
// succeed once that node is gone, whichever cluster the client has met first.
func testStrayNode(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	for name, first := range map[string]int{"member first": 0, "stray node first": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addresses := newAddresses(t, 2, ours)
			addresses[0].assign(occupant{node: ours, members: addresses[:1]})
			addresses[1].assign(occupant{node: theirs, members: addresses[1:]})
			c := newDriver(t, d.command).openInOrder(addresses[first], addresses[1-first])
			await(t, "a call fails", func() bool { return c.do("get", "owner").Error != "" })
			c.do("get", "owner").fails("invalid").wantMessage("different clusters")
			addresses[1].vacate()
			await(t, "a call succeeds", func() bool { return c.do("get", "owner").Error == "" })
			c.do("get", "owner").returns("us")
		})
	}
}

// testForeignNodeFirst starts a client while a configured address is reused, and lets that address respond first.
func testForeignNodeFirst(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	addresses := newAddresses(t, 2, ours)
	addresses[0].assign(occupant{node: theirs})
	c := d.openInOrder(addresses...)
	await(t, "the client reads from its cluster", func() bool { return string(c.do("get", "owner").Result) == `"us"` })
}

// testOtherClusterAfterWrite replaces the cluster after it has applied a write, whose response is lost. The new cluster
// cannot determine the outcome, so the write must not be retried there.
func testOtherClusterAfterWrite(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	addresses := newAddresses(t, 1, ours)
	c := d.openAndDiscover("a", addresses, 1)
	addresses[0].assign(occupant{node: ours, members: addresses, onKeys: func(w http.ResponseWriter, r *http.Request) {
		addresses[0].assign(occupant{node: theirs, members: addresses})
		cutOff(ours, -1)(w, r)
	}})
	c.do("add", "n", 1).fails("unknown")
	wantUntouched(t, theirs)
	c.do("get", "owner").returns("them")
}

// testForeignHealthCheck gives the address of a node to another cluster while a write waits for it, and a discovery is
// running. The health of the new occupant must not keep the write waiting, whether or not the client follows it.
func testForeignHealthCheck(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	for name, restored := range map[string]bool{"unrelated": false, "restored": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addresses := newAddresses(t, 1, ours)
			a := addresses[0]
			c := newDriver(t, d.command).openAndDiscover("a", addresses, 1)
			during, after := occupant{node: theirs}, occupant{node: ours, members: addresses}
			if restored {
				during.members = addresses
				after = during
			}
			var discovering atomic.Bool
			reassigned := make(chan struct{})
			release := sync.OnceFunc(func() { close(reassigned) })
			defer release()
			holdStatus := func() {
				if !discovering.Swap(true) {
					<-reassigned
				}
			}
			a.assign(occupant{node: ours, members: addresses, beforeStatus: holdStatus, onKeys: func(w http.ResponseWriter, r *http.Request) {
				if !discovering.Load() { // a rejection causes a discovery
					rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
					return
				}
				recordResponse(ours, r)
				a.assign(during)
				a.checks.Store(0)
				release()
				<-r.Context().Done()
				a.assign(after)
			}})
			result := c.do("add", name, 1)
			if !restored {
				result.returns(1)
				return
			}
			result.fails("unknown")
			wantUntouched(t, theirs)
			if checks := a.checks.Load(); checks > 2 {
				t.Errorf("the write has waited through %d health checks of the new cluster", checks)
			}
		})
	}
}

// testWatchAtForeignNode breaks a watch, and lets it reconnect to another cluster through a proxy that drops
// Sequitur-Cluster. It must then resume at its own cluster, instead of starting over.
func testWatchAtForeignNode(t *testing.T, d *driver) {
	handlers := map[string]http.HandlerFunc{
		"position ignored":  nil,
		"position rejected": rejection(http.StatusBadRequest, "drop-metadata", ""),
	}
	for name, onKeys := range handlers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ours, theirs := twoClusters(t)
			addresses := newAddresses(t, 1, ours)
			a := addresses[0]
			c := newDriver(t, d.command).openAndDiscover("a", addresses, 1)
			c.do("watch", "").succeeds()
			c.do("step").returns(step(true, object{"owner": "us"}))

			var reused atomic.Bool
			a.assign(occupant{node: ours, members: addresses, onKeys: func(w http.ResponseWriter, r *http.Request) {
				a.assign(occupant{node: theirs, unnamed: true, onKeys: onKeys})
				reused.Store(true)
				a.ServeHTTP(w, r)
			}})
			a.server.CloseClientConnections()
			c.send("step")
			await(t, "the watch has reconnected", reused.Load)
			a.awaitDiscoveries(t)
			must(t, ours.Client().Put(t.Context(), "k", 1))
			a.assign(occupant{node: ours, members: addresses})
			c.receive().returns(step(false, object{"k": 1}))
		})
	}
}

// testReusedBeforeFirstContact reuses a configured address that has been down since the client started. That is no
// mistake in the configuration.
func testReusedBeforeFirstContact(t *testing.T, d *driver) {
	ours, theirs := twoClusters(t)
	addresses := newAddresses(t, 2, ours)
	addresses[0].assign(occupant{node: ours, members: addresses[:1], onKeys: rejection(http.StatusServiceUnavailable, "unavailable", "")})
	addresses[1].vacate()
	c := d.open("a", object{"timeout": 50}, addresses[0].host, addresses[1].host)
	c.send("get", "owner")
	addresses[0].awaitDiscoveries(t)
	addresses[1].assign(occupant{node: theirs})
	addresses[1].awaitDiscoveries(t)
	addresses[0].assign(occupant{node: ours, members: addresses[:1]})
	c.receive().returns("us")
	c.do("get", "owner").returns("us")
}
