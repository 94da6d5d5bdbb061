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

// follows names s as the leader, and reports whether the client soon sends its commands and strong reads there.
func (c remote) follows(sites []site, s site) bool {
	c.t.Helper()
	nameLeader(sites, s.node.Address)
	for i := range 60 {
		if c.sendsTo(s, "put", fmt.Sprint("new", i), i) && c.sendsTo(s, "get", "new0", object{"consistency": "strong"}) {
			return true
		}
		time.Sleep(50 * time.Millisecond) // for the first discovery
	}
	return false
}

// openFollower returns a client that has followed the lead to each of the first n sites. A client may have measured a
// leader as slow on a busy machine, so this may take several.
func (d *driver) openFollower(sites []site, n int) (c remote) {
	d.t.Helper()
	await(d.t, "a client follows the leader", func() bool {
		c = d.openAt("east/a", sites)
		return !slices.ContainsFunc(sites[:n], func(s site) bool { return !c.follows(sites, s) })
	})
	return c
}

func testLeader(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "east/a", "east/a")
	c := d.openFollower(sites, 3)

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
		return slices.ContainsFunc(sites, func(s site) bool {
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, s.url+"/key-value-store/k?quorum=true", nil)
			return recordResponse(s.node, r).Header().Get(leaderHeader) == s.node.Address && c.sendsTo(s, "put", "k", 3)
		})
	})
}

// testBadLeader names leaders that the client has a reason to avoid.
func testBadLeader(t *testing.T, d *driver) {
	sites := startSites(t, core.Config{ShardCount: 1}, "east/a", "east/a", "east/a", "east/b")
	slow, otherZone := sites[2], sites[3]
	slow.editStatus(func(object) { time.Sleep(time.Second) })
	avoids := func(c remote, s site, why string) {
		t.Helper()
		for i := range 3 {
			if c.sendsTo(s, "put", "k", i) {
				t.Fatalf("the client sends a command to a leader that %s", why)
			}
		}
	}
	c := d.openFollower(sites, 2)
	nameLeader(sites, slow.node.Address)
	avoids(c, slow, "is slow")
	nameLeader(sites, otherZone.node.Address)
	avoids(c, otherZone, "is in another zone")

	leader := sites[0]
	nameLeader(sites, leader.node.Address)
	leader.lags.Store(true)
	await(t, "the leader reports its lag", func() bool { return c.sendsTo(leader, "put", "k", 1) })
	avoids(c, leader, "lags")

	leader.lags.Store(false)
	c, leader = d.openFollower(sites, 2), sites[1]
	leader.set(func(int64, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	c.do("put", "k", 1).succeeds()
	avoids(c, leader, "has failed")
}
