package clients

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// reportCluster makes f describe itself as a node of the cluster with the given id and members.
func (f *faultProxy) reportCluster(id string, members ...*faultProxy) {
	nodes := list{}
	for _, m := range members {
		nodes = append(nodes, object{"address": strings.TrimPrefix(m.url, "http://"), "shard-id": "1"})
	}
	f.status.Store(&object{"address": strings.TrimPrefix(f.url, "http://"), "cluster": id, "nodes": nodes, "repeat-window-seconds": 300})
}

// testReusedAddress gives the address of a discovered node to another cluster. The client must drop that node, even if
// the configured node reports no cluster at the time. If the configured node changes its cluster instead, the client
// must fail rather than follow it.
func testReusedAddress(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	for name, reported := range map[string]string{"serving": "ours", "starting": "", "taken over": "theirs"} {
		configured, discovered := newFaultProxy(t, node), newFaultProxy(t, node)
		configured.reportCluster("ours", configured, discovered)
		discovered.reportCluster("ours", configured, discovered)
		c := d.open(name, object{}, configured.url)

		// A rejection makes the client try its other node, if it has one, and repeat the discovery soon.
		rejectNext := func() {
			var rejected atomic.Bool
			rejectOnce := func(_ int64, w http.ResponseWriter, r *http.Request) {
				if rejected.Swap(true) {
					proxyTo(node, w, r)
				} else {
					rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
				}
			}
			configured.set(rejectOnce)
			discovered.set(rejectOnce)
		}
		usesDiscovered := func() bool {
			rejectNext()
			c.do("put", "k", 1).succeeds()
			return len(discovered.attempts()) > 0
		}
		await(t, "the client uses the discovered node", usesDiscovered)
		configured.reportCluster(reported, configured, discovered)
		if reported == "theirs" {
			await(t, "a call fails", func() bool { rejectNext(); return c.do("put", "k", 1).Error != "" })
			c.do("get", "k").fails("invalid").wantMessage("different clusters")
			continue
		}
		discovered.reportCluster("theirs", discovered)
		await(t, "the client drops the discovered node", func() bool { return !usesDiscovered() })
	}
}

// testTwoClusters configures a client with nodes of two clusters.
func testTwoClusters(t *testing.T, d *driver) {
	c := d.open("a", object{}, storetest.Start(t, 1, 1).Nodes[0].Address, storetest.Start(t, 1, 1).Nodes[0].Address)
	await(t, "a call fails", func() bool { return c.do("get", "k").Error != "" })
	c.do("get", "k").fails("invalid").wantMessage("different clusters")
}

// testOtherClusterAfterWrite lets another cluster take over a node while a write is being retried. The write may have been
// applied, so it must not fail as invalid.
func testOtherClusterAfterWrite(t *testing.T, d *driver) {
	node := storetest.Start(t, 1, 1).Nodes[0]
	one, two := newFaultProxy(t, node), newFaultProxy(t, node)
	for _, f := range []*faultProxy{one, two} {
		f.reportCluster("ours", one, two)
	}
	c := d.open("a", object{"timeout": 5}, one.url, two.url)
	c.do("put", "k", 1).succeeds()
	for _, f := range []*faultProxy{one, two} {
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			two.reportCluster("theirs", two)
			cutOff(node, -1)(w, r)
		})
	}
	c.do("add", "n", 1).fails("unknown")
}
