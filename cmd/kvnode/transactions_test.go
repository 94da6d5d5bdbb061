//go:build linux

package main

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestChangesAfterRestartAndRestore checks that idempotency records survive a kill, and that a counter, a set and a
// lease are restored from a backup.
func TestChangesAfterRestartAndRestore(t *testing.T) {
	tier.Long(t)
	c := newClusterIn(t, t.TempDir(), 2, "SHARD_COUNT=1", "IDEMPOTENCY_WINDOW=10m")
	if a := c.request(t, 0, "GET", "/sequitur/nodes", ""); a.Members["repeat-window-seconds"] != 600.0 {
		t.Errorf("the window is not 10 min: %v", a)
	}
	token := ""
	ask := func(method, path, body, id string, status int, value string) api.Response {
		t.Helper()
		header := []string{api.TokenHeader, token}
		if id != "" {
			header = append(header, "Idempotency-Key", id)
		}
		a := c.retry(t, 0, method, path, body, header...)
		if token = a.Token(); a.Status != status || value != "" && fmt.Sprint(a.Members["value"]) != value {
			t.Fatalf("%s %s %s: %v; want %d %s", method, path, body, a, status, value)
		}
		return a
	}
	ask("POST", keysPath+"counter", `{"add":5}`, "five", 201, "5")
	ask("POST", "/key-value-store-keys", `{"changes":[{"key":"counter","add":2},{"key":"set","insert":["tea","milk"]}]}`, "both", 200, "")
	lease := ask("POST", keysPath+"lease", `{"lease":"ada","ttl":600}`, "", 201, "").Members["value"].(map[string]any)

	for i, p := range c.Nodes {
		p.Kill()
		c.start(t, i)
	}
	c.waitServing(t)
	ask("POST", keysPath+"counter", `{"add":5}`, "five", 201, "5")
	ask("GET", keysPath+"counter", "", "", 200, "7")

	file := filepath.Join(t.TempDir(), "backup")
	if err := saveNode(t, c.Addresses[0], file); err != nil {
		t.Fatal(err)
	}
	if saved := savedIn(t, file); len(saved) != 3 {
		t.Errorf("the backup has %d keys; clients have written 3", len(saved))
	}
	c.restoreAll(t, 1, map[int][]string{0: {file}})
	token = ""
	ask("POST", keysPath+"counter", `{"add":1}`, "", 200, "8")
	ask("POST", keysPath+"counter", `{"add":-8,"min":0}`, "all", 200, "0")
	ask("POST", "/key-value-store-keys", fmt.Sprintf(`{"changes":[{"key":"lease","if-lease":%.0f},{"key":"set","remove":["milk"],"insert":["rum"]}]}`, lease["number"]), "", 200, "")
	ask("GET", keysPath+"set", "", "", 200, "[rum tea]")
}
