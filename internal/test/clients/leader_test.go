package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

const leaderHeader = "Sequitur-Leader"

// startReplicas starts the replicas of one shard, and waits until all know their leader. Their status requests take
// 150 ms, so that the noise of a busy machine does not make one of them seem much slower than the others.
func startReplicas(t *testing.T, locations ...string) []site {
	t.Helper()
	sites := startSites(t, core.Config{ShardCount: 1}, locations...)
	for _, s := range sites {
		await(t, "the node names a leader", func() bool { return s.realLeader(t) != "" })
		s.editStatus(func(object) { time.Sleep(150 * time.Millisecond) })
	}
	return sites
}

// realLeader returns the leader that the node of s names, or "".
func (s site) realLeader(t *testing.T) string {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, s.url+"/key-value-store/k?quorum=true", strings.NewReader(`{"value":0}`))
	return recordResponse(s.node, r).Header().Get(leaderHeader)
}

// nameLeader makes all sites name the given address as the leader, or none if it is "". It clears their requests.
func nameLeader(sites []site, address string) {
	for _, s := range sites {
		s.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			response := recordResponse(s.node, r)
			if response.Header().Del(leaderHeader); address != "" {
				response.Header().Set(leaderHeader, address)
			}
			replay(response)(w, r)
		})
	}
}

// sendsTo reports whether the client sends a call to s.
func (c remote) sendsTo(s site, command ...any) bool {
	c.t.Helper()
	before := len(s.attempts())
	c.do(command...).succeeds()
	return len(s.attempts()) > before
}

// follow names s as the leader, and waits until the client sends its commands and strong reads there.
func (c remote) follow(sites []site, s site) {
	c.t.Helper()
	nameLeader(sites, s.node.Address)
	i := 0
	await(c.t, "the client follows the leader", func() bool {
		i++ // the client does not know the shard of a new key
		return c.sendsTo(s, "put", fmt.Sprint("new", i), i) && c.sendsTo(s, "get", "k", object{"consistency": "strong"})
	})
}

func testLeader(t *testing.T, d *driver) {
	sites := startReplicas(t, "east/a", "east/a", "east/a")
	c := d.openAt("east/a", sites)
	for _, s := range sites {
		c.follow(sites, s)
	}

	// A hint is no reason to connect to an address.
	stranger := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the client uses an address that only the hint has named")
	}))
	defer stranger.Close()
	for _, address := range []string{strings.TrimPrefix(stranger.URL, "http://"), "no address", ""} {
		nameLeader(sites, address)
		c.do("put", "k", 1).succeeds()
		c.do("put", "k", 2).succeeds()
	}

	// The nodes' own hint leads the client to a node that names itself.
	for _, s := range sites {
		s.routeTo(s.node)
	}
	await(t, "the client uses the real leader", func() bool {
		c.do("put", "k", 3).succeeds() // the response has the hint
		return slices.ContainsFunc(sites, func(s site) bool { return s.realLeader(t) == s.node.Address && c.sendsTo(s, "put", "k", 4) })
	})
}

// testBadLeader names leaders that the client has a reason to avoid.
func testBadLeader(t *testing.T, d *driver) {
	sites := startReplicas(t, "east/a", "east/a", "east/a", "east/b")
	slow, otherZone := sites[2], sites[3]
	slow.editStatus(func(object) { time.Sleep(time.Second) })
	c := d.openAt("east/a", sites)
	avoids := func(s site, why string) {
		t.Helper()
		for i := range 3 {
			if c.sendsTo(s, "put", "k", i) {
				t.Fatalf("the client sends a command to a leader that %s", why)
			}
		}
	}
	c.follow(sites, sites[0])
	c.follow(sites, sites[1])
	nameLeader(sites, slow.node.Address)
	avoids(slow, "is slow")
	nameLeader(sites, otherZone.node.Address)
	avoids(otherZone, "is in another zone")

	lagging, failing := sites[0], sites[1]
	c.follow(sites, lagging)
	lagging.lags.Store(true)
	c.do("put", "k", 1).succeeds()
	avoids(lagging, "lags")

	c.follow(sites, failing)
	failing.set(func(int64, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	c.do("put", "k", 1).succeeds()
	avoids(failing, "has failed")
}
