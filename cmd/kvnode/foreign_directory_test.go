//go:build linux

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestDirectoryOfAnotherStore starts a node with the data directory that an earlier cluster used at the same address.
func TestDirectoryOfAnotherStore(t *testing.T) {
	tier.Long(t)
	data := t.TempDir()
	old := newClusterIn(t, filepath.Join(data, "old"), 3, "SHARD_COUNT=1")
	old.want(t, 0, "PUT", keysPath+"x", `{"value":"old"}`, 201, `{"message":"Added successfully","causal-metadata":"*","shard-id":"1","replaced":false}`)
	old.until(t, 2, keysPath+"x", func(r api.Response) bool { return r.Members["value"] == "old" })
	for _, p := range old.Nodes {
		terminate(t, p)
	}
	c := newStoppedCluster(t, filepath.Join(data, "new"), old.Addresses, old.Env...)
	c.startAll(t)
	put := c.write(t, 0, "PUT", keysPath+"x", `{"value":"new"}`)

	// Swap the directory. The node's own directory is untouched, and the other nodes keep serving.
	terminate(t, c.Nodes[2])
	c.start(t, 2, "DATA_DIR="+old.DataDir(2))
	swapped := c.Nodes[2]
	foreign := func(r api.Response) bool {
		reason, _ := r.Members["error"].(string)
		return r.Status == 503 && strings.Contains(reason, "belongs to another cluster") && strings.Contains(reason, "--data-dir")
	}
	for _, path := range []string{keysPath + "x", viewPath, "/readyz"} {
		c.until(t, 2, path, foreign)
	}
	if a := c.request(t, 2, "PUT", keysPath+"x", `{"value":"nowhere"}`); !foreign(a) {
		t.Errorf("PUT at a node with the data of another store: %v", a)
	}
	c.until(t, 2, "/sequitur/status", func(r api.Response) bool {
		return r.Members["serving"] == false && strings.Contains(fmt.Sprint(r.Members["obstacle"]), c.Addresses[0]+", "+c.Addresses[1])
	})
	c.until(t, 0, viewPath, func(r api.Response) bool { return r.Members["view"] == strings.Join(c.Addresses[:2], ",") })
	put = c.write(t, 1, "PUT", keysPath+"x", `{"value":"newer"}`, api.TokenHeader, put.Token())
	terminate(t, swapped)
	if log := swapped.Log(); strings.Count(log, `"level":"ERROR"`) != 1 || !strings.Contains(log, "belongs to another cluster") {
		t.Errorf("log of a node with the data of another store:\n%s", log)
	}

	// With its own directory the node resumes its incarnation. With an empty one it rejoins as after data loss.
	for _, remedy := range []string{c.DataDir(2), filepath.Join(data, "empty")} {
		c.start(t, 2, "DATA_DIR="+remedy)
		c.waitServing(t)
		if a := c.request(t, 2, "GET", keysPath+"x", "", api.TokenHeader, put.Token()); a.Members["value"] != "newer" {
			t.Errorf("GET after a start with %s: %v", remedy, a)
		}
		terminate(t, c.Nodes[2])
	}
	for _, p := range c.Nodes[:2] {
		terminate(t, p)
	}

	// The old cluster has lost nothing.
	old.startAll(t)
	for i := range old.Nodes {
		if a := old.request(t, i, "GET", keysPath+"x", ""); a.Members["value"] != "old" {
			t.Errorf("GET at node %d of the old store: %v", i+1, a)
		}
	}
	if entries, err := filepath.Glob(filepath.Join(old.DataDir(2), "set-aside-*")); err != nil || len(entries) != 0 {
		t.Errorf("set aside in the old directory: %v, %v", entries, err)
	}
}
