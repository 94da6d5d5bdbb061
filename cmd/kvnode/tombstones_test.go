//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// statusOf decodes a response from /sequitur/status.
func statusOf(t *testing.T, a api.Response) (s httpnode.Status) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.Text), &s); err != nil {
		t.Fatalf("%v: %v", err, a)
	}
	return s
}

// TestTombstonesAreDropped checks that tombstones disappear from memory and disk once all members have confirmed the
// deletions. Until then, the status names the member that delays this.
func TestTombstonesAreDropped(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys = 300
	c := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2")
	token := ""
	ask := func(i int, method string, key, status int) {
		t.Helper()
		body := `{"causal-metadata":"` + token + `"}`
		if method == http.MethodPut {
			body = `{"value":1,"causal-metadata":"` + token + `"}`
		}
		path := fmt.Sprint("/key-value-store/k", key)
		if method != http.MethodGet {
			path += "?w=1"
		}
		a := c.request(t, i, method, path, body)
		if a.Status != status {
			t.Fatalf("%s k%d at node %d: %v, want %d", method, key, i+1, a, status)
		}
		token = a.Token()
	}
	noTombstones := func(nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			c.until(t, i, "/sequitur/status", func(a api.Response) bool {
				s := statusOf(t, a)
				return s.Tombstones == 0 && s.KeptFor == ""
			})
		}
	}
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		for key := range keys {
			ask(key%4, method, key, map[string]int{http.MethodPut: 201, http.MethodDelete: 200}[method])
		}
	}
	noTombstones(0, 1, 2, 3)
	ask(2, http.MethodGet, 7, 404)

	c.Nodes[3].Kill()
	ask(0, http.MethodPut, 7, 201)
	ask(1, http.MethodDelete, 7, 200)
	kept := false
	waits := func(a api.Response) bool {
		s := statusOf(t, a)
		kept = kept || s.KeptFor == c.Addresses[3] && s.KeptWhy == "is down"
		return s.Tombstones == 0 || s.KeptFor == c.Addresses[3] && s.KeptWhy == "is down"
	}
	for i := range 3 {
		c.until(t, i, "/sequitur/status", waits)
	}
	if !kept {
		t.Error("no node keeps the tombstone for the member that is down")
	}
	c.start(t, 3)
	noTombstones(0, 1, 2, 3)

	// The tombstones do not return after a restart.
	terminate(t, c.Nodes[0])
	c.start(t, 0)
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool { return statusOf(t, a).Serving })
	if s := statusOf(t, c.request(t, 0, "GET", "/sequitur/status", "")); s.Tombstones != 0 || s.Keys != 0 {
		t.Errorf("%d keys and %d tombstones after a restart", s.Keys, s.Tombstones)
	}
	ask(0, http.MethodGet, 7, 404)
}
