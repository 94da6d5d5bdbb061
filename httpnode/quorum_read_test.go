package httpnode

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// wantResponse sends a request to n, and checks that the response has the status and contains all parts.
func (n *faultyNode) wantResponse(t *testing.T, method, path, body string, status int, parts ...string) http.Header {
	t.Helper()
	w := do(n.Handler(), method, path, body)
	if w.Code != status || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(w.Body.String(), part) }) {
		t.Errorf("%s %s %.100s: %d %.300s; want %d with %.100q", method, path, body, w.Code, w.Body, status, parts)
	}
	return w.Header()
}

// isolate cuts the links between n and the other nodes, and waits until n has noticed.
func (n *faultyNode) isolate(t *testing.T, nodes []*faultyNode) {
	t.Helper()
	for _, other := range nodes {
		n.cutLinkTo(other)
		other.cutLinkTo(n)
	}
	poll.Until(t, "the loss of the quorum", func() bool { return lacksQuorum(n.Status().Problems) })
}

func TestQuorumReadsAtIsolatedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		leader, follower, isolated := nodes[0], nodes[1], nodes[2]
		const key = keyPathPrefix + "k"
		leader.wantResponse(t, "PUT", key+"?w=all", `{"value":"old"}`, http.StatusCreated)
		isolated.isolate(t, nodes)
		leader.wantResponse(t, "PUT", key+"?quorum=true", `{"value":"new"}`, http.StatusOK)

		for _, read := range [][2]string{
			{key + "?quorum=true"},
			{key + "?Quorum=TRUE"},
			{key, `{"quorum":true}`},
			{key + "?consistent"},
			{key + "?consistency=strong"},
			{listingPath + "?key=k&key=missing&quorum=true"},
			{listingPath + "?prefix=k&values=true&quorum=true"},
		} {
			follower.wantResponse(t, "GET", read[0], read[1], http.StatusOK, `"new"`, `"committed":true`)
			isolated.wantResponse(t, "GET", read[0], read[1], http.StatusServiceUnavailable, `"needs":"quorum"`)
		}
		isolated.wantResponse(t, "GET", nodesPath, "", http.StatusOK, leader.Address(), follower.Address())
		follower.wantResponse(t, "GET", key+"2?quorum=true", "", http.StatusNotFound, `"committed":true`)
		isolated.wantResponse(t, "PUT", key+"?quorum=true", `{"value":1}`, http.StatusServiceUnavailable, `"needs":"quorum","shard-id":"1"`)

		for _, path := range []string{key, key + "?quorum=false", key + "?consistency=eventual", listingPath + "?key=k", listingPath + "?values=true"} {
			if got := isolated.wantResponse(t, "GET", path, "", http.StatusOK, `"old"`).Get(quorumHeader); got != "none" {
				t.Errorf("GET %s at the isolated node: %s is %q", path, quorumHeader, got)
			}
			if got := leader.wantResponse(t, "GET", path, "", http.StatusOK, `"new"`).Get(quorumHeader); got != "" {
				t.Errorf("GET %s at the leader: %s is %q", path, quorumHeader, got)
			}
		}
		leader.wantResponse(t, "GET", listingPath+"?quorum=1", "", http.StatusBadRequest)
	})
}

// A strong page must not make its session depend on plain writes outside its range.
func TestQuorumPageIgnoresOtherKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		leader, isolated := nodes[0], nodes[2]
		leader.wantResponse(t, "PUT", keyPathPrefix+"k?quorum=true&w=all", `{"value":1}`, http.StatusCreated)
		isolated.isolate(t, nodes)
		leader.wantResponse(t, "PUT", keyPathPrefix+"a?w=majority", `{"value":1}`, http.StatusCreated)
		leader.wantResponse(t, "PUT", keyPathPrefix+"z?w=majority", `{"value":1}`, http.StatusCreated)

		for bounds, want := range map[string]int{
			"after=a&end=z": http.StatusOK,
			"after=a":       http.StatusServiceUnavailable,
			"end=z":         http.StatusServiceUnavailable,
		} {
			page := do(leader.Handler(), "GET", listingPath+"?quorum=true&"+bounds, "")
			read := do(isolated.Handler(), "GET", keyPathPrefix+"k", "", tokenHeader, tokenOf(t, page))
			if read.Code != want {
				t.Errorf("read at the isolated node after a page with %s: got %d %s, want %d", bounds, read.Code, read.Body, want)
			}
		}
	})
}

func TestQuorumReadOfLargeValues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, nil)
		path, value := listingPath+"?quorum=true", strings.Repeat("x", 600_000)
		var entries []string
		for i := range 3 {
			nodes[0].wantResponse(t, "PUT", fmt.Sprintf("%sk%d?quorum=true", keyPathPrefix, i), `{"value":"`+value+`"}`, http.StatusCreated)
			path, entries = fmt.Sprintf("%s&key=k%d", path, i), append(entries, fmt.Sprintf(`{"key":"k%d","value":"%s"}`, i, value))
		}
		nodes[1].wantResponse(t, "GET", path, "", http.StatusOK, strings.Join(entries, ","))
		nodes[1].wantResponse(t, "GET", listingPath+"?quorum=true&prefix=k&limit=1", "", http.StatusOK, `"keys":["k0"]`, `quorum=true"`)
	})
}

func TestRequireQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes, _ := faultyCluster(t, func(c *Config) { c.RequireQuorum = true })
		nodes[2].isolate(t, nodes)
		for _, r := range []struct {
			method, path, body string
			status             int
		}{
			{"PUT", keyPathPrefix + "k", `{"value":1}`, http.StatusCreated},
			{"PUT", keyPathPrefix + "k?w=1&quorum=false", `{"value":2}`, http.StatusOK},
			{"POST", keyPathPrefix + "k", `{"add":1}`, http.StatusOK},
			{"POST", listingPath + "?w=1", `{"changes":[{"key":"a","value":1},{"key":"b","value":1}]}`, http.StatusOK},
			{"GET", keyPathPrefix + "k", "", http.StatusOK},
			{"GET", listingPath + "?key=a&key=b", "", http.StatusOK},
			{"GET", listingPath, "", http.StatusOK},
			{"DELETE", keyPathPrefix + "k", "", http.StatusOK},
		} {
			nodes[1].wantResponse(t, r.method, r.path, r.body, r.status, `"committed":true`)
			nodes[2].wantResponse(t, r.method, r.path, r.body, http.StatusServiceUnavailable, `"needs":"quorum"`)
		}
		nodes[1].wantResponse(t, "GET", statusPath, "", http.StatusOK, `"require-quorum":true`)
	})
}

func TestMultiRegionShards(t *testing.T) {
	members := []MemberStatus{
		{Shard: "1", Region: "eu"}, {Shard: "2", Region: "eu"}, {Region: "eu"},
		{Shard: "1", Region: "eu"}, {Shard: "2", Region: "us"}, {Region: "us"},
		{Shard: "2", Region: "asia"},
	}
	if got := multiRegionShards(members); !slices.Equal(got, []string{"2"}) {
		t.Errorf("got %q, want only shard 2", got)
	}
}
