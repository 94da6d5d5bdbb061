package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
)

// site is a node with a location, behind a proxy.
type site struct {
	*faultProxy
	node *storetest.Node // only its Address is set
	stop func()
}

// startSites starts a cluster with one node for each location, which has the form "region/zone".
func startSites(t *testing.T, config core.Config, locations ...string) (sites []site) {
	t.Helper()
	cluster := inproc.Start(t, faultnet.Loopback(t), len(locations), func(at inproc.Place) (*httpnode.Node, error) {
		config.Address, config.View = at.Address, at.View
		config.Location.Region, config.Location.Zone, _ = strings.Cut(locations[at.Index], "/")
		return httpnode.New(httpnode.Config{Machine: config, Listener: at.Port})
	})
	for _, member := range cluster.Members {
		node := &storetest.Node{Address: member.Address()}
		sites = append(sites, site{newFaultProxy(t, node), node, func() { must(t, member.Stop()) }})
	}
	for _, s := range sites {
		await(t, "the node lists all locations", func() bool {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, s.url+"/sequitur/nodes", nil)
			return strings.Count(recordResponse(s.node, r).Body.String(), `"zone"`) == len(sites)
		})
	}
	return sites
}

// openAt creates a client with a location, which uses only the proxies of sites.
func (d *driver) openAt(location string, sites []site) remote {
	d.t.Helper()
	var urls []string
	for _, s := range sites {
		urls = append(urls, s.url)
	}
	region, zone, _ := strings.Cut(location, "/")
	return d.open(location, object{"discover": false, "region": region, "zone": zone}, urls...)
}

// awaitUse waits until the client sends two writes to each of eight keys to s. The second write knows the key's shard.
func (c remote) awaitUse(s site) {
	c.t.Helper()
	await(c.t, "the client in "+c.name+" uses the nearest node", func() bool {
		s.routeTo(s.node)
		for i := range 16 {
			c.do("put", fmt.Sprint("k", i/2), i).succeeds()
		}
		return len(s.attempts()) == 16
	})
}

func testNearestNode(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "east/b", "west/a")
	d.openAt("/b", sites).awaitUse(sites[1])
	d.openAt("west/", sites).awaitUse(sites[2])
	c := d.openAt("east/a", sites)
	for _, s := range sites {
		c.awaitUse(s)
		s.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			rejection(http.StatusServiceUnavailable, "unavailable", "")(w, r)
		})
	}
}

// testRegionBeforeReplica has a region with a replica of only one of two shards.
func testRegionBeforeReplica(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 2}, "east/a", "west/a", "west/b", "west/c")
	d.openAt("east/b", sites).awaitUse(sites[0])
}

func testLocalWrite(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "east/b", "west/a", "west/b")
	east, local := sites[0], object{"replicas": "local"}
	c := d.openAt("east/a", sites[:1])
	c.do("put", "k", 1, local).succeeds()
	if got := slices.Compact(east.attemptsWithQuorum()); !slices.Equal(got, []string{"id1 w=local quorum"}) {
		t.Errorf("the client has sent %q, want a command with w=local", got)
	}

	local["consistency"] = "available"
	sites[2].stop()
	sites[3].stop()
	east.routeTo(east.node)
	c.do("put", "k", 2, local).succeeds()
	c.do("delete", "k", local).returns(true)
	c.do("add", "n", 1, local).returns(1)
	east.wantAttempts(t, "none w=local", "none w=local", "none w=local")

	sites[1].stop()
	c.do("put", "k", 3, local).fails("took-effect")
}

// testLaggingNode lets the nearest node report lasting lag. The client must avoid it, and return to it once the lag has
// ended.
func testLaggingNode(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "eu/a", "us/b")
	near, c := sites[0], d.openAt("eu/a", sites)
	usesNear := func() bool {
		near.routeTo(near.node)
		c.do("put", "k", 1).succeeds()
		return len(near.attempts()) > 0
	}
	await(t, "the client uses the nearest node", usesNear)
	near.lags.Store(true)
	// During its first discovery, the client may try the other node without knowing of the lag.
	await(t, "the client avoids the node", func() bool { return !usesNear() && near.lagReported.Load() })
	for range 5 {
		if usesNear() {
			t.Fatal("the client uses a node that lags")
		}
	}
	near.lags.Store(false)
	await(t, "the client returns to the nearest node", usesNear)
}
