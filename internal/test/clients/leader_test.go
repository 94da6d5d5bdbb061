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
	await(c.t, "the client follows the leader", func() bool { return c.followsSoon(sites, s) })
}

// followsSoon names s as the leader, and reports whether the client follows it within a few calls.
func (c remote) followsSoon(sites []site, s site) bool {
	c.t.Helper()
	nameLeader(sites, s.node.Address)
	for i := range 3 {
		key := fmt.Sprint("new", time.Now().UnixNano()) // the client does not know its shard
		if c.sendsTo(s, "put", key, i) && c.sendsTo(s, "get", "k") {
			return true
		}
	}
	return false
}

// avoids reports whether the client sends none of a few commands to s.
func (c remote) avoids(s site) bool {
	c.t.Helper()
	for i := range 3 {
		if c.sendsTo(s, "put", "k", i) {
			return false
		}
	}
	return true
}

// openFollowing returns a client that has followed each of the leaders, and has avoided each slow one. A client measures
// a node's latency once in 30 s, so a stall can make any node seem slow for that long. Another client is then tried.
func (d *driver) openFollowing(t *testing.T, sites, leaders []site, slow ...site) (c remote) {
	t.Helper()
	ignores := func(s site) bool { // a new client follows no leader until its discovery has ended
		return !holdsWithin(3*time.Second, func() bool { return c.followsSoon(sites, s) })
	}
	uses := func(s site) bool {
		nameLeader(sites, s.node.Address)
		return !c.avoids(s)
	}
	if !holdsWithin(time.Minute, func() bool {
		c = d.openAt("east/a", sites)
		return !slices.ContainsFunc(leaders, ignores) && !slices.ContainsFunc(slow, uses)
	}) {
		t.Fatal("no client follows each leader that is not slow, and no other")
	}
	return c
}

func testLeader(t *testing.T, d *driver) {
	sites := startReplicas(t, "east/a", "east/a", "east/a")
	c := d.openFollowing(t, sites, sites)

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
	c := d.openFollowing(t, sites, sites[:2], slow)
	if nameLeader(sites, otherZone.node.Address); !c.avoids(otherZone) {
		t.Fatal("the client sends a command to a leader in another zone")
	}

	lagging, failing := sites[0], sites[1]
	c.follow(sites, lagging)
	lagging.lags.Store(true)
	if c.do("put", "k", 1).succeeds(); !c.avoids(lagging) {
		t.Fatal("the client sends a command to a leader that lags")
	}

	await(t, "the client avoids a leader that has failed", func() bool { // it does so for only two seconds
		c.follow(sites, failing)
		failing.set(func(int64, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		c.do("put", "k", 1).succeeds()
		return c.avoids(failing)
	})
}
