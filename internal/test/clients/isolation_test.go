package clients

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// nearCluster is a cluster of three nodes behind proxies, which claim that only one node is in the clients' zone.
type nearCluster struct {
	*storetest.Store
	near  site
	urls  []string
	other *storetest.Node // one of the other nodes
}

func startNearCluster(t *testing.T, near int) *nearCluster {
	t.Helper()
	n := &nearCluster{Store: storetest.New(t)}
	for i, node := range n.Nodes {
		f := newFaultProxy(t, node)
		f.editStatus(func(status object) {
			members, _ := status["nodes"].(list)
			for _, member := range members {
				member.(object)["zone"] = fmt.Sprint("near-", member.(object)["address"] == n.Nodes[near].Address)
			}
		})
		if n.urls = append(n.urls, f.url); i == near {
			n.near = site{faultProxy: f, node: node}
		} else {
			n.other = node
		}
	}
	return n
}

// open creates a client that reaches all nodes, and prefers the near one.
func (n *nearCluster) open(d *driver, name string) remote {
	d.t.Helper()
	c := d.open(name, object{"discover": false, "zone": "near-true"}, n.urls...)
	c.awaitUse(n.near)
	return c
}

// isolateNear cuts the near node off from the others, and waits until it has noticed.
func (n *nearCluster) isolateNear(t *testing.T) {
	t.Helper()
	n.Partition(n.near.node)
	awaitAlone(t, n.near.node)
}

// testIsolatedNode isolates the node that the clients prefer. They must move to the quorum, unless they are available.
func testIsolatedNode(t *testing.T, d *driver) {
	cluster := startNearCluster(t, 0)
	adder, putter, reader, lister, local := cluster.open(d, "a"), cluster.open(d, "b"), cluster.open(d, "c"), cluster.open(d, "d"), cluster.open(d, "e")
	bank := d.openPinned("bank", 30, cluster.other.Address)
	bank.do("put", "login", "ada", object{"replicas": "all"}).succeeds()
	bank.do("put", "account", 100, object{"replicas": "all"}).succeeds()
	cluster.isolateNear(t)
	bank.do("delete", "login").returns(true)

	adder.do("add", "account", 10).returns(110)
	bank.do("update", "account", -1).returns(109)
	putter.do("put", "k", "current").succeeds()
	bank.do("get", "k").returns("current")
	reader.do("get", "login").returns("absent")
	watcher := reader.session("watcher", "") // its client knows that the node has no quorum
	watcher.do("watch", "login").succeeds()
	watcher.do("step").returns(step(true, object{}))
	lister.do("keys", "login").returns(list{})

	local.do("get", "login", available).returns("ada")
	local.do("put", "own", 1, available).succeeds()
	bank.do("get", "own").returns("absent")
	local.do("get", "own", available).returns(1) // only the isolated node can serve this session

	d.openPinned("hasty", 1, cluster.near.url).timesOutWith("quorum", "get", "login")

	cluster.Heal()
	bank.do("merge", adder.do("seen").text()).succeeds()
	bank.do("get", "account").returns(109)
}

// lagBehind makes f respond to causal reads as node does now, like a replica that lags but has a quorum. paths are the
// reads that it records.
func lagBehind(t *testing.T, f *faultProxy, node *storetest.Node, paths ...string) {
	t.Helper()
	stale := map[string]http.HandlerFunc{}
	for _, path := range paths {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.url+path, http.NoBody)
		must(t, err)
		r.Header.Set("Prefer", "tags")
		stale[r.URL.Path] = replay(recordResponse(node, r))
	}
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if respond := stale[r.URL.Path]; respond != nil && r.Method == http.MethodGet && !r.URL.Query().Has("quorum") {
			respond(w, r)
			return
		}
		proxyTo(node, w, r)
	})
}

// testStaleRefusal has callbacks that refuse to write if a key is missing, as it is at a lagging node.
func testStaleRefusal(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	f := newFaultProxy(t, node)
	c, author := d.openPinned("a", 20, f.url), d.openPinned("b", 20, node.Address)
	lagBehind(t, f, node, "/key-value-store/n", "/key-value-store-keys?key=draft")
	c.do("publish", "draft", "post").returns("refused")
	c.do("increment existing", "n").returns("refused")

	author.do("put", "draft", "text").succeeds()
	author.do("put", "n", 1).succeeds()
	c.do("publish", "draft", "post", available).returns("refused")
	c.do("publish", "draft", "post").returns("published")
	c.do("increment existing", "n").returns(2)
	author.do("read", list{"draft", "post", "n"}).returns(object{"post": "text", "n": 2})
}

// testLeaseSurvivesNode isolates or hangs the node that a holder prefers, which may be the leader.
func testLeaseSurvivesNode(t *testing.T, d *driver) {
	const ttl = 15 // seconds; the renewal has nine, for the failover and for a stall of the machine
	for name, fault := range map[string]func(*nearCluster){
		"isolated": func(n *nearCluster) { n.Partition(n.near.node) }, "hung": func(n *nearCluster) { n.near.node.Hang() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := startNearCluster(t, 2)
			holder := cluster.open(newDriver(t, d.command), "a")
			holder.do("try acquire", "lease", "ada", ttl).succeeds()
			expired := time.After(ttl * time.Second)
			time.Sleep(ttl * time.Second / 4) // the first renewal comes before the node notices
			fault(cluster)
			<-expired
			holder.do("ended").returns(false)
			holder.do("write holding", list{object{"key": "k", "value": 1}}).succeeds()
		})
	}
}

// testAbandonedAcquire withholds the response to an acquisition until the caller has given up.
func testAbandonedAcquire(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	other, tries := newGoDriver(t).openPinned("b", 20, node.Address), 0
	for _, withChanges := range []bool{false, true} {
		var key string
		await(t, "the caller gives up after the lease is acquired", func() bool { // on a busy machine it may do so before
			tries++
			key = fmt.Sprint("lease/", tries)
			changes := list{}
			if withChanges {
				changes = list{object{"key": key + "/started", "add": 1}}
			}
			return abandonAcquisition(t, d, node, key, changes)
		})
		await(t, "the lease is free", func() bool { return other.do("get", key).is("absent") })
		if withChanges {
			other.do("get", key+"/started").returns(1)
		}
	}
}

// abandonAcquisition lets a new client time out while it acquires a lease, and reports whether node had granted it.
func abandonAcquisition(t *testing.T, d *driver, node *storetest.Node, key string, changes list) bool {
	t.Helper()
	var applied, gaveUp atomic.Bool
	defer gaveUp.Store(true)
	f := newFaultProxy(t, node)
	f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
		if _, waits := ticketOf(r, "wait"); waits || r.Header.Get(idHeader) == "" || gaveUp.Load() {
			proxyTo(node, w, r)
			return
		}
		if recordResponse(node, r).Code < http.StatusMultipleChoices {
			applied.Store(true)
		}
		<-r.Context().Done()
	})
	if o := d.openPinned(key, 1, f.url).do("acquire", key, "ada", 600, 0.5, changes); o.Error == "" {
		t.Fatalf("acquire returned %s without a response", o.Result)
	}
	return applied.Load()
}
