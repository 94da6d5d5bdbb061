//go:build linux

package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestTooLittleMemory starts a node and restores a backup with too little memory. Both must give the reason, and
// succeed with the suggested limit.
func TestTooLittleMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys = 100
	c, path := newClusterIn(t, t.TempDir(), 1), filepath.Join(t.TempDir(), "backup")
	for i := range keys {
		c.request(t, 0, "PUT", fmt.Sprint(keysPath, i), `{"value":"`+strings.Repeat("v", 350_000)+`"}`)
	}
	command(t, exitOK, "backup", "--cluster", c.addresses[0], path)
	restart := func(variables ...string) {
		c.processes[0].kill()
		c.start(t, 0, variables...)
	}
	restart("MAX_MEMORY=32MiB", "REPLACE_CORRUPT=true")
	select {
	case <-c.processes[0].ended:
	case <-time.After(time.Minute):
		t.Fatal("the node runs with more data than its memory limit")
	}
	advice := regexp.MustCompile(`raise --max-memory.* to about (\d+MiB)`).FindStringSubmatch(c.processes[0].stderr.String())
	if advice == nil {
		t.Fatalf("the log suggests no limit:\n%s", &c.processes[0].stderr)
	}
	wantAllKeys := func() {
		restart("MAX_MEMORY=" + advice[1])
		c.until(t, time.Minute, 0, "/readyz", func(r api.Response) bool { return r.Status == 200 })
		if out, _ := command(t, exitOK, "list", "--no-session", "--endpoints", c.addresses[0]); strings.Count(out, "\n") != keys {
			t.Errorf("want %d keys, got %q", keys, out)
		}
	}
	wantAllKeys()

	c.data = t.TempDir()
	if _, stderr := command(t, exitFailed, "restore", "--data-dir", c.dataDir(0), "--max-memory", "32MiB", path); !strings.Contains(stderr, "the backup takes 33 MiB") {
		t.Errorf("a restore that the node could not load: %s", stderr)
	}
	command(t, exitOK, "restore", "--data-dir", c.dataDir(0), path)
	restart("MAX_MEMORY=64MiB")
	c.until(t, time.Minute, 0, "/readyz", func(r api.Response) bool {
		advice = regexp.MustCompile(`does not fit into memory.* --max-memory (\d+MiB)`).FindStringSubmatch(r.Text)
		return advice != nil
	})
	c.until(t, time.Minute, 0, "/readyz", func(r api.Response) bool { return strings.Contains(r.Text, " 0 of 100 keys") })

	// The waiting restore also stops another node.
	other := loopbackAddresses(t, 1)[0]
	start(t, other, "SOCKET_ADDRESS="+other, "VIEW="+c.addresses[0])
	for _, path := range []string{"/readyz", "/startupz", keysPath + "0", "/key-value-store-keys", "/sequitur/snapshot"} {
		c.client.PollUntil(t, time.Minute, "http://"+other, path, func(r api.Response) bool {
			return r.Status == 503 && strings.Contains(r.Text, c.addresses[0]) && strings.Contains(r.Text, " backup")
		})
	}
	wantAllKeys()
}
